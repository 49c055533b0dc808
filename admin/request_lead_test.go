package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
)

func TestALeadDecidesForTheirMembersUpToTheApprovalLimit(t *testing.T) {
	w := newWalk(t)
	lead, asker := w.ada(people.ProjectAdmin, "search"), w.token(fsm.RoleAdmin, "acme")
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	_, bob := w.colleague("bob", "search")
	zedID, zed := w.colleague("zed", "zebra")
	ask := func(budget string, amount int) string {
		until := time.Now().AddDate(0, 1, 0).Format(time.RFC3339)
		return requests + "/" + w.call(asker, "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":%d,"until":%q}`, budget, amount, until)).json["id"].(string)
	}
	first, other := ask(bob, 8), ask(zed, 1)
	wantStatus(t, "without an approval limit", w.call(lead, "POST", first+"/approve", ""), 403)

	w.must("PUT", "/v1/accounts/acme/defaults/each", strings.Replace(eachMember, "{", `{"approval_limits":{"usd":10},`, 1))
	seen := decoded[client.List[client.Request]](t, w.call(lead, "GET", requests+"?order=desc", "").body).Items
	if len(seen) != 1 || !seen[0].Review.MayDecide || seen[0].Review.ApprovalLimit != 10 {
		t.Fatalf("the lead sees %+v", seen)
	}
	wantStatus(t, "another project's member", w.call(lead, "POST", other+"/approve", ""), 403)
	w.must("PUT", "/v1/accounts/acme/members/"+zedID+"/roles", `{"roles":[{"role":"member","entity":"zebra"},{"role":"member","entity":"search"}]}`)
	wantStatus(t, "a member who has no key in the lead's project", w.call(lead, "POST", other+"/approve", ""), 403)
	wantStatus(t, "more than the limit", w.call(lead, "POST", first+"/approve", `{"amount":11}`), 403)
	wantStatus(t, "within it", w.call(lead, "POST", first+"/approve", ""), 200)
	raises := decoded[client.List[client.Raise]](t, w.must("GET", "/v1/accounts/acme/assignments/"+bob+"/raises", "").body).Items
	if len(raises) != 1 || time.Until(*raises[0].Until) > 24*time.Hour {
		t.Errorf("a lead's raise outlasts the period: %+v", raises)
	}
	w.must("POST", "/v1/accounts/acme/assignments/"+bob+"/raises", `{"amount":-5}`)
	second := ask(bob, 8)
	wantStatus(t, "more than the period has left", w.call(lead, "POST", second+"/approve", `{"amount":3}`), 403)
	wantStatus(t, "what it has left", w.call(lead, "POST", second+"/approve", `{"amount":2}`), 200)
	wantStatus(t, "once that is gone", w.call(lead, "POST", ask(bob, 1)+"/deny", ""), 403)

	for _, wrong := range []string{`"approval_limits":{"tokens":1},`, `"approval_limits":{"usd":0},`} {
		if r := w.call(asker, "PUT", "/v1/accounts/acme/defaults/each", strings.Replace(eachMember, "{", "{"+wrong, 1)); r.status/100 != 4 || !strings.Contains(string(r.body), "approval_limits.") {
			t.Errorf("%s: %d %s", wrong, r.status, r.body)
		}
	}
}

func TestARequestOfWaitingCallsEndsWithItsLimitOrItsWithdrawal(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	bob, id := w.colleague("bob", "search")
	budget, _ := w.machine.Assignment("acme", id)
	file := func(name, key string, limit int64) {
		w.apply(request.Body(request.Command{File: &request.Request{
			ID: name, Account: "acme", Entity: budget.Entity, Assignment: id, Number: budget.Num, Capability: "usd", Amount: 5, Limit: limit,
			Until: time.Now().Add(time.Hour).UnixMilli(), By: key, ByType: fsm.ActorKey, KeyOwner: strings.Replace(key, "key_bob", bob, 1),
		}}))
	}
	expect := func(pending string, expired ...string) {
		t.Helper()
		home := decoded[client.Activity](t, w.must("GET", "/v1/accounts/acme/members/"+bob+"/activity", "").body).Pending
		if got := w.must("GET", requests+"?state=pending&limit=1", "").items("id"); !slices.Equal(got, []string{pending}) || len(home) != 1 || home[0].ID != pending {
			t.Errorf("pending are %v, and on the member's page %+v; want %s", got, home, pending)
		}
		if got := w.must("GET", requests+"?state=expired", "").items("id"); !slices.Equal(got, expired) {
			t.Errorf("expired are %v, want %v", got, expired)
		}
	}
	file("req_1", "key_ci", budget.Limit)
	expect("req_1")
	w.must("POST", "/v1/accounts/acme/assignments/"+id+"/raises", `{"amount":1}`)
	file("req_2", "key_bob", budget.Limit+1)
	expect("req_2", "req_1")
	w.apply(request.Body(request.Command{Decide: &request.Decide{Account: "acme", ID: "req_2", By: bob, To: request.Withdrawn}}))
	file("req_3", "key_bob", budget.Limit+1) // who has withdrawn does not ask again at once
	file("req_4", "key_other", budget.Limit+1)
	expect("req_4", "req_1")
}

func TestAPersonsActivityIsForThemAndForWhoReadsAllTheirPlaces(t *testing.T) {
	w := newWalk(t)
	lead := w.ada(people.ProjectAdmin, "search")
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	bob, _ := w.colleague("bob", "search")
	zed, _ := w.colleague("zed", "zebra")
	w.spent("bob@acme.test", "large", 7, 2)
	w.spent("bob@acme.test", "small", 3, 0)
	w.spent("zed@acme.test", "small", 5, 0)
	got := decoded[client.Activity](t, w.call(lead, "GET", "/v1/accounts/acme/members/"+bob+"/activity", "").body)
	if got.Month.Total.Usage["usd"] != 10 || len(got.Month.Series) != 2 || got.Spend.Today["usd"] != 3 || len(got.Calls) != 2 || got.Calls[0].Model != "small" {
		t.Errorf("%+v", got)
	}
	wantStatus(t, "of another project's member", w.call(lead, "GET", "/v1/accounts/acme/members/"+zed+"/activity", ""), 404)
	plain := w.ada(people.Ordinary, "search")
	wantStatus(t, "of a colleague", w.call(plain, "GET", "/v1/accounts/acme/members/"+bob+"/activity", ""), 404)
	wantStatus(t, "their own", w.call(plain, "GET", "/v1/accounts/acme/members/mem_test/activity", ""), 200)
	if found := w.must("GET", "/v1/accounts/acme/members?search=BOB@", "").items("id"); !slices.Equal(found, []string{bob}) {
		t.Errorf("the search finds %v", found)
	}
}

func TestMembersBudgetsRankWithTheRestAndEndedKeysDoNot(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	_, id := w.colleague("bob", "search")
	budget, _ := w.machine.Assignment("acme", id)
	w.settle("nearly", budget, 19)
	key := w.must("POST", "/v1/accounts/acme/keys", `{"name":"old","entity":"search","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`).json["id"].(string)
	w.must("DELETE", "/v1/accounts/acme/keys/"+key, "")
	const ranked = "/v1/accounts/acme/tree?sort_by=utilization&order=desc"
	if r := w.must("GET", ranked+"&subjects=true&live_keys=true", ""); r.items("assignment")[0] != id || slices.Contains(r.items("id"), key) {
		t.Errorf("%s", r.body)
	}
	if r := w.must("GET", ranked, ""); slices.Contains(r.items("assignment"), id) {
		t.Errorf("a program that asks for entities gets members: %s", r.body)
	}
}

func TestATeamHasMembersWhoseKeysAreItsOwn(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`)
	w.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"ranking","type":"team","parent":"search"},{"id":"crawl","type":"team","parent":"search"}]}`)
	w.ada(people.Ordinary, "search")
	w.must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"ranking"}]}`)
	ada := w.ada(people.Ordinary, "ranking")
	for entity, want := range map[string]int{"ranking": 200, "crawl": 403, "search": 403} {
		wantStatus(t, "a key for "+entity, w.call(ada, "POST", "/v1/accounts/acme/keys", fmt.Sprintf(`{"name":"mine","entity":%q}`, entity)), want)
	}
}
