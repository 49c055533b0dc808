package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// summary writes budgets as "of name remaining/limit", and without a limit if none is shown.
func summary(all []client.Allowance) string {
	var parts []string
	for _, x := range all {
		text := fmt.Sprint(x.Of, " ", x.Name, " ", *x.Remaining)
		if x.Limit != nil || x.Used != nil {
			text += fmt.Sprint("/", *x.Limit)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func TestAMembersHomeHasWhatIsTheirsAndNoMore(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ada := w.Ada(people.Ordinary, "search")
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","capability":"usd","limit":15,"cadence":"month"},
		{"entity":"eng","capability":"usd","limit":999,"cadence":"month"},{"entity":"alice","capability":"usd","limit":1,"cadence":"month"}]}`)
	w.Must("POST", "/v1/accounts/acme/keys", `{"name":"shared","entity":"search"}`)
	key := w.Call(ada, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`).JSON["id"].(string)
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: "e", Key: key, Member: "ada@acme.test", Chain: []string{key, "search", "eng", "acme"},
		Usage: []schema.Quantity{{Capability: "usd", Amount: 3}}, At: api.Now(), Node: 1,
	}}}}})
	home := admintest.Decoded[client.Home](t, w.Call(ada, "GET", "/v1/accounts/acme/me", "").Body)
	if got, want := summary(home.Budgets), "member Ada 20/20, shared search 12"; got != want {
		t.Errorf("budgets: %s, want %s", got, want)
	}
	if len(home.Keys) != 1 || summary(home.Keys[0].Budgets) != "key laptop 2/5" || home.Keys[0].Spend.Month["usd"] != 3 || home.Spend.Today["usd"] != 3 {
		t.Errorf("keys %+v, spend %v", home.Keys, home.Spend)
	}
	if want := []client.KeyPlace{{ID: "search", Type: "project"}}; !slices.Equal(home.Places, want) {
		t.Errorf("places %v, want %v", home.Places, want)
	}
}

func TestAMemberAsksForMoreOfADefaultBudget(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	boss := f.Join("boss@acme.test")
	f.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"}]}`)
	f.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"search","type":"project"}]}`)
	f.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	ada := f.Plane.Ada(people.Ordinary, "search")
	mine := func() client.Allowance {
		return admintest.Decoded[client.Home](t, f.Call(ada, "GET", "/v1/accounts/acme/me", "").Body).Budgets[0]
	}
	before := mine().Assignment // before her first call
	made := admintest.Decoded[client.Request](t, f.Call(ada, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":10}`, before)).Body)
	if r := made.Review; r == nil || made.ByName != "Ada" || made.By.Name != "" || made.BudgetName != "Ada" || r.MayDecide || !r.MayWithdraw || *r.RemainingAfter != 30 ||
		len(r.Approvers) != 1 || r.Approvers[0].Email != "boss@acme.test" {
		t.Fatalf("%+v\n%+v", made, r)
	}
	admintest.WantStatus(t, "once more, by the id from before", f.Call(ada, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":10}`, before)), 409)
	budget, err := f.Machine.Assignment("acme", made.Assignment)
	if err != nil {
		t.Fatal(err)
	}
	f.Settle("over", budget, 24)
	if r := admintest.Decoded[client.List[client.Request]](t, boss.Must(0, "GET", admintest.RequestsPath, "").Body).Items[0].Review; !r.MayDecide || r.Overage != 4 || *r.RemainingAfter != 6 {
		t.Errorf("the approver sees %+v, want 6 after an overage of 4", r)
	}
	if done := boss.Must(0, "POST", admintest.RequestsPath+"/"+made.ID+"/approve", ""); done.JSON["decided_by_name"] == nil || *mine().Remaining != 6 {
		t.Errorf("%s; she has %d left", done.Body, *mine().Remaining)
	}

	his := admintest.Decoded[client.Home](t, boss.Must(0, "GET", "/v1/accounts/acme/me", "").Body).Budgets[0].Assignment
	real := boss.Must(0, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, his)).JSON["assignment"]
	for _, id := range []any{his, real} {
		admintest.WantStatus(t, "for a colleague's budget", f.Call(ada, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, id)), 404)
	}
	refusal := `{"refusal":{"entity":"acme","type":"account","subject":"member:ada@acme.test","capability":"usd","scope":[],"cadence":"day","limit":30,"used":24,"reserved":0,"requested":9,"resets_at":null}}`
	if r := f.Call(ada, "POST", admintest.RequestsPath, refusal); r.JSON["assignment"] != made.Assignment || r.JSON["amount"] != 3.0 {
		t.Errorf("by a refusal: %d %s", r.Status, r.Body)
	}
}

func TestAMembersKeyDoesNotReplaceTheDefaultForKeysWithMore(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ada := w.Ada(people.Ordinary, "search")
	w.Must("PUT", "/v1/accounts/acme/defaults/keys", `{"type":"key","budgets":[{"capability":"usd","limit":20,"cadence":"day"}]}`)
	for budget, want := range map[string]int{
		`"limit":20,"cadence":"day"`: 200, `"limit":99,"cadence":"month"`: 200,
		`"limit":21,"cadence":"day"`: 403, `"limit":null,"cadence":"day"`: 403, `"limit":1,"cadence":"day","enforcement":"soft"`: 403,
	} {
		body := `{"name":"k","entity":"search","budgets":[{"capability":"usd",` + budget + `}]}`
		admintest.WantStatus(t, budget, w.Call(ada, "POST", "/v1/accounts/acme/keys", body), want)
		w.Must("POST", "/v1/accounts/acme/keys", body)
	}
}

func TestARequestTellsAMemberNothingOfOthers(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ada := w.Ada(people.Ordinary, "search")
	for entity, shown := range map[string]bool{"alice": false, "search": true} {
		budget := w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"`+entity+`","capability":"usd","limit":7,"cadence":"week"}]}`)
		id := budget.JSON["assignments"].([]any)[0].(map[string]any)["id"]
		r := w.Call(ada, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, id))
		made := admintest.Decoded[client.Request](t, r.Body)
		if made.Review == nil || (made.Review.Remaining != nil) != shown {
			t.Fatalf("what is left of %s's budget is shown: %v, want %v: %s", entity, !shown, shown, r.Body)
		}
		if denied := w.Must("POST", admintest.RequestsPath+"/"+made.ID+"/deny", `{}`); denied.JSON["decided_by_name"] == nil {
			t.Errorf("the cluster's token does not see its own name: %s", denied.Body)
		}
	}
	if r := w.Call(ada, "GET", admintest.RequestsPath, ""); r.Status != 200 || strings.Contains(string(r.Body), "decided_by_name") {
		t.Errorf("a member sees the name of the cluster's token: %d %s", r.Status, r.Body)
	}
}
