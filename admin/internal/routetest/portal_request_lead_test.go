package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestALeadDecidesForTheirMembersUpToTheApprovalLimit(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	lead, asker := w.Ada(people.ProjectAdmin, "search"), w.Token(schema.RoleAdmin, "acme")
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	_, bob := w.Colleague("bob", "search")
	zedID, zed := w.Colleague("zed", "zebra")
	ask := func(budget string, amount int) string {
		until := time.Now().AddDate(0, 1, 0).Format(time.RFC3339)
		return admintest.RequestsPath + "/" + w.Call(asker, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":%d,"until":%q}`, budget, amount, until)).JSON["id"].(string)
	}
	first, other := ask(bob, 8), ask(zed, 1)
	admintest.WantStatus(t, "without an approval limit", w.Call(lead, "POST", first+"/approve", ""), 403)

	w.Must("PUT", "/v1/accounts/acme/defaults/each", strings.Replace(admintest.EachMember, "{", `{"approval_limits":{"usd":10},`, 1))
	seen := admintest.Decoded[client.List[client.Request]](t, w.Call(lead, "GET", admintest.RequestsPath+"?order=desc", "").Body).Items
	if len(seen) != 1 || !seen[0].Review.MayDecide || seen[0].Review.ApprovalLimit != 10 {
		t.Fatalf("the lead sees %+v", seen)
	}
	admintest.WantStatus(t, "another project's member", w.Call(lead, "POST", other+"/approve", ""), 403)
	w.Must("PUT", "/v1/accounts/acme/members/"+zedID+"/roles", `{"roles":[{"role":"member","entity":"zebra"},{"role":"member","entity":"search"}]}`)
	admintest.WantStatus(t, "a member who has no key in the lead's project", w.Call(lead, "POST", other+"/approve", ""), 403)
	admintest.WantStatus(t, "more than the limit", w.Call(lead, "POST", first+"/approve", `{"amount":11}`), 403)
	admintest.WantStatus(t, "within it", w.Call(lead, "POST", first+"/approve", ""), 200)
	raises := admintest.Decoded[client.List[client.Raise]](t, w.Must("GET", "/v1/accounts/acme/assignments/"+bob+"/raises", "").Body).Items
	if len(raises) != 1 || time.Until(*raises[0].Until) > 24*time.Hour {
		t.Errorf("a lead's raise outlasts the period: %+v", raises)
	}
	w.Must("POST", "/v1/accounts/acme/assignments/"+bob+"/raises", `{"amount":-5}`)
	second := ask(bob, 8)
	admintest.WantStatus(t, "more than the period has left", w.Call(lead, "POST", second+"/approve", `{"amount":3}`), 403)
	approved := w.Call(lead, "POST", second+"/approve", `{"amount":2}`)
	admintest.WantStatus(t, "what it has left", approved, 200)
	if g := admintest.Decoded[client.Request](t, approved.Body).Granted; g == nil || g.Amount != 2 || !g.Until.Equal(*raises[0].Until) {
		t.Errorf("the request says that %+v was granted, want 2 until %v", g, raises[0].Until)
	}
	admintest.WantStatus(t, "once that is gone", w.Call(lead, "POST", ask(bob, 1)+"/deny", ""), 403)

	for _, wrong := range []string{`"approval_limits":{"tokens":1},`, `"approval_limits":{"usd":0},`} {
		if r := w.Call(asker, "PUT", "/v1/accounts/acme/defaults/each", strings.Replace(admintest.EachMember, "{", "{"+wrong, 1)); r.Status/100 != 4 || !strings.Contains(string(r.Body), "approval_limits.") {
			t.Errorf("%s: %d %s", wrong, r.Status, r.Body)
		}
	}
}

func TestARequestOfWaitingCallsEndsWithItsLimitOrItsWithdrawal(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	bob, id := w.Colleague("bob", "search")
	budget, _ := w.Machine.Assignment("acme", id)
	file := func(name, key string, limit int64) {
		w.Apply(request.Body(request.Command{File: &request.Request{
			ID: name, Account: "acme", Entity: budget.Entity, Assignment: id, Number: budget.Num, Capability: "usd", Amount: 5, Limit: limit,
			Until: time.Now().Add(time.Hour).UnixMilli(), By: key, ByType: fsm.ActorKey, KeyOwner: strings.Replace(key, "key_bob", bob, 1),
		}}))
	}
	expect := func(pending string, expired ...string) {
		t.Helper()
		home := admintest.Decoded[client.Activity](t, w.Must("GET", "/v1/accounts/acme/members/"+bob+"/activity", "").Body).Pending
		if got := w.Must("GET", admintest.RequestsPath+"?state=pending&limit=1", "").Items("id"); !slices.Equal(got, []string{pending}) || len(home) != 1 || home[0].ID != pending {
			t.Errorf("pending are %v, and on the member's page %+v; want %s", got, home, pending)
		}
		if got := w.Must("GET", admintest.RequestsPath+"?state=expired", "").Items("id"); !slices.Equal(got, expired) {
			t.Errorf("expired are %v, want %v", got, expired)
		}
	}
	file("req_1", "key_ci", budget.Limit)
	expect("req_1")
	w.Must("POST", "/v1/accounts/acme/assignments/"+id+"/raises", `{"amount":1}`)
	file("req_2", "key_bob", budget.Limit+1)
	expect("req_2", "req_1")
	w.Apply(request.Body(request.Command{Decide: &request.Decide{Account: "acme", ID: "req_2", By: bob, To: request.Withdrawn}}))
	file("req_3", "key_bob", budget.Limit+1) // who has withdrawn does not ask again at once
	file("req_4", "key_other", budget.Limit+1)
	expect("req_4", "req_1")
}

func TestAPersonsActivityIsForThemAndForWhoReadsAllTheirPlaces(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	lead := w.Ada(people.ProjectAdmin, "search")
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	bob, _ := w.Colleague("bob", "search")
	zed, _ := w.Colleague("zed", "zebra")
	w.Spent("bob@acme.test", "large", 7, 2)
	w.Spent("bob@acme.test", "small", 3, 0)
	w.Spent("zed@acme.test", "small", 5, 0)
	got := admintest.Decoded[client.Activity](t, w.Call(lead, "GET", "/v1/accounts/acme/members/"+bob+"/activity", "").Body)
	if got.Month.Total.Usage["usd"] != 10 || len(got.Month.Series) != 2 || got.Spend.Today["usd"] != 3 || len(got.Calls) != 2 || got.Calls[0].Model != "small" {
		t.Errorf("%+v", got)
	}
	admintest.WantStatus(t, "of another project's member", w.Call(lead, "GET", "/v1/accounts/acme/members/"+zed+"/activity", ""), 404)
	plain := w.Ada(people.Ordinary, "search")
	admintest.WantStatus(t, "of a colleague", w.Call(plain, "GET", "/v1/accounts/acme/members/"+bob+"/activity", ""), 404)
	admintest.WantStatus(t, "their own", w.Call(plain, "GET", "/v1/accounts/acme/members/mem_test/activity", ""), 200)
	if found := w.Must("GET", "/v1/accounts/acme/members?search=BOB@", "").Items("id"); !slices.Equal(found, []string{bob}) {
		t.Errorf("the search finds %v", found)
	}
}

func TestMembersBudgetsRankWithTheRestAndEndedKeysDoNot(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	_, id := w.Colleague("bob", "search")
	budget, _ := w.Machine.Assignment("acme", id)
	w.Settle("nearly", budget, 19)
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"old","entity":"search","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`).JSON["id"].(string)
	w.Must("DELETE", "/v1/accounts/acme/keys/"+key, "")
	const ranked = "/v1/accounts/acme/tree?sort_by=utilization&order=desc"
	if r := w.Must("GET", ranked+"&subjects=true&live_keys=true", ""); r.Items("assignment")[0] != id || slices.Contains(r.Items("id"), key) {
		t.Errorf("%s", r.Body)
	}
	if r := w.Must("GET", ranked, ""); slices.Contains(r.Items("assignment"), id) {
		t.Errorf("a program that asks for entities gets members: %s", r.Body)
	}
}

func TestATeamHasMembersWhoseKeysAreItsOwn(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ranking","type":"team","parent":"search"},{"id":"crawl","type":"team","parent":"search"}]}`)
	w.Ada(people.Ordinary, "search")
	w.Must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"ranking"}]}`)
	ada := w.Ada(people.Ordinary, "ranking")
	for entity, want := range map[string]int{"ranking": 200, "crawl": 403, "search": 403} {
		admintest.WantStatus(t, "a key for "+entity, w.Call(ada, "POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":"mine","entity":%q}`, entity)), want)
	}
}
