package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/request"
)

func TestMembersAreListedBySpendForWhoMayReadIt(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	_, bobs := w.colleague("bob", "search")
	w.colleague("cy", "search")
	zed, _ := w.colleague("zed", "zebra")
	w.must("PUT", "/v1/accounts/acme/members/"+zed+"/roles", `{"roles":[{"role":"member","entity":"zebra"},{"role":"member","entity":"search"}]}`)
	w.must("POST", "/v1/accounts/acme/assignments/"+bobs+"/raises", `{"amount":5}`)
	w.spent("cy@acme.test", "large", 900, 40)
	w.spent("bob@acme.test", "large", 3, 0)
	w.spent("zed@acme.test", "small", 7, 0)
	list := func(token, query string) (names string, items []client.MemberSpend) {
		for after := ""; ; {
			page := decoded[client.List[client.MemberSpend]](t, w.call(token, "GET", "/v1/accounts/acme/member-spend?limit=2&"+query+after, "").body)
			if items = append(items, page.Items...); page.Next == nil {
				break
			}
			after = "&after=" + *page.Next
		}
		for _, m := range items {
			names += " " + m.Member.Name
		}
		return strings.TrimSpace(names), items
	}
	for query, want := range map[string]string{
		"":                        "zed bob cy quagga",
		"sort_by=today&order=asc": "cy quagga bob zed",
		"sort_by=name":            "bob cy quagga zed",
		"sort_by=limit":           "bob cy zed quagga",
		"search=Y":                "cy",
	} {
		if got, _ := list(w.root, query); got != want {
			t.Errorf("%q: %s, want %s", query, got, want)
		}
	}
	got, items := list(w.ada(people.ProjectAdmin, "search"), "sort_by=last_call")
	if got != "bob Ada cy zed" {
		t.Fatalf("the project's admin sees %s", got)
	}
	bob, cy, other := items[0], items[2], items[3]
	if *bob.Today != 3 || *bob.Month != 3 || *bob.Limit != *cy.Limit+5 || bob.Every != "day" || time.Since(*bob.LastCall) > 10*time.Minute || *cy.Month != 0 || cy.LastCall != nil {
		t.Errorf("bob is %+v, and cy %+v", bob, cy)
	}
	if other.Today != nil || other.Month != nil || other.Limit != nil || other.LastCall != nil {
		t.Errorf("the admin reads the spend of a member who also works elsewhere: %+v", other)
	}
	wantStatus(t, "a cursor of another list", w.call(w.root, "GET", "/v1/accounts/acme/member-spend?after=mem_1", ""), 400)
}

// fileFor files a request as a waiting call of a colleague does.
func (w *walk) fileFor(name, member, assignment string) {
	budget, _ := w.machine.Assignment("acme", assignment)
	w.apply(request.Body(request.Command{File: &request.Request{
		ID: "req_" + name, Account: "acme", Number: budget.Num, Amount: 5, Limit: budget.Limit, Until: time.Now().Add(time.Hour).UnixMilli(),
		By: "key_" + name, ByType: fsm.ActorKey, KeyOwner: member, Call: &request.Call{Model: "large", Amount: 14},
	}}))
}

func TestARoleThatOnlyApprovesSeesTheCallAndWhatTheBudgetBought(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/roles/approver", `{"tier":"project","permissions":["request:approve"]}`)
	w.must("PUT", "/v1/accounts/acme/defaults/each", strings.Replace(eachMember, "{", `{"approval_limits":{"usd":10},`, 1))
	lead := w.ada("approver", "search")
	for name, entity := range map[string]string{"bob": "search", "zed": "zebra"} {
		member, budget := w.colleague(name, entity)
		w.spent(name+"@acme.test", name+"s-model", 3, 0)
		w.fileFor(name, member, budget)
	}
	seen := decoded[client.List[client.Request]](t, w.call(lead, "GET", requests, "").body).Items
	if len(seen) != 1 || *seen[0].Call != (client.RefusedCall{Model: "large", Amount: 14}) {
		t.Fatalf("the lead sees %+v", seen)
	}
	spend := decoded[client.RequestSpend](t, w.call(lead, "GET", requests+"/req_bob/spend", "").body)
	if len(spend.Today.Items) != 1 || *spend.Today.Items[0].ID != "bobs-model" || spend.Month.Total.Usage["usd"] != 3 {
		t.Errorf("bob's spend is %+v", spend)
	}
	wantStatus(t, "another project's member", w.call(lead, "GET", requests+"/req_zed/spend", ""), 404)
	wantStatus(t, "the approval", w.call(lead, "POST", requests+"/req_bob/approve", ""), 200)
	wantStatus(t, "after it", w.call(lead, "GET", requests+"/req_bob/spend", ""), 404)
}

func TestARemovalEndsTheMembersRequestAndForecast(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	bob, bobs := w.colleague("bob", "search")
	cy, cys := w.colleague("cy", "search")
	w.fileFor("bob", bob, bobs)
	w.fileFor("cy", cy, cys)
	w.must("DELETE", "/v1/accounts/acme/members/"+bob, "")
	if got := w.must("GET", "/v1/accounts/acme/tree?subjects=true&live_keys=true", "").items("assignment"); slices.Contains(got, bobs) || !slices.Contains(got, cys) {
		t.Errorf("the budgets that can run out are %v, of which bob's is %s", got, bobs)
	}
	w.must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"search"}]}`)
	if got := w.must("GET", requests+"?state=pending", "").items("id"); !slices.Equal(got, []string{"req_cy"}) {
		t.Errorf("pending are %v", got)
	}
	wantStatus(t, "an approval", w.call(w.root, "POST", requests+"/req_bob/approve", ""), 409)
}

func TestSpendByKeyNamesThePersonBehindEachLogin(t *testing.T) {
	w := newWalk(t)
	for _, name := range []string{"bob", "cy"} {
		w.colleague(name, "search")
		w.event(name, "gpt", "key_"+name, "search", "eng", "acme")
	}
	var owners []string
	for _, item := range decoded[client.Top](t, w.must("GET", "/v1/accounts/acme/usage/top?group_by=key", "").body).Items {
		owners = append(owners, item.Owner+" "+item.Name)
	}
	if want := []string{"bob Sign-in", "cy Sign-in"}; !slices.Equal(owners, want) {
		t.Errorf("the keys are %q, want %q", owners, want)
	}
	w.must("PUT", "/v1/accounts/acme/roles/mapper", `{"tier":"project","permissions":["entity:read"]}`)
	for role, want := range map[string]string{people.ProjectAdmin: "bob", "mapper": ""} {
		names := decoded[client.List[client.Name]](t, w.call(w.holding(role, "search"), "POST", "/v1/accounts/acme/names", `{"ids":["key_bob"]}`).body).Items
		if len(names) != 1 || names[0].Owner != want {
			t.Errorf("%s gets %+v, want the owner %q", role, names, want)
		}
	}
}

func TestTheKeyOfARunThatHasEndedStillNamesItsMember(t *testing.T) {
	w := newWalk(t)
	w.colleague("bob", "search")
	w.apply(access.Body(access.MakeChild{ID: "key_run", Name: "run sh", Digest: TokenDigest("run"), Trusted: &access.TrustedParent{
		Account: "acme", Key: "key_bob", Until: time.Now().Add(time.Hour).UnixMilli(),
	}}))
	expect := func(want string) {
		t.Helper()
		names := decoded[client.List[client.Name]](t, w.must("POST", "/v1/accounts/acme/names", `{"ids":["key_run"]}`).body).Items
		if len(names) != 1 || names[0].Owner+" "+names[0].Name != want {
			t.Errorf("the key is %+v, want %s", names, want)
		}
	}
	expect("bob run sh")
	sweep, err := fsm.Encode(&fsm.Command{ID: "sweep", At: time.Now().Add(2 * time.Hour).UnixMilli(), Leader: 1, Body: access.Body(access.SweepChildren{Account: "acme", Top: "key_bob"})})
	if err != nil {
		t.Fatal(err)
	}
	var index uint64
	w.machine.View(func(v *fsm.View) { index = v.Index() })
	if _, err := w.machine.Apply([]fsm.Entry{{Index: index + 1, Term: 1, Data: sweep}}); err != nil {
		t.Fatal(err)
	}
	expect("bob Sign-in")
}

func TestAMemberSeesTheModelsThatTheyMayUseAtTheirProvidersPrices(t *testing.T) {
	w := newWalk(t)
	bob, _ := w.colleague("bob", "search")
	w.must("PUT", "/v1/prices", `{
		"big":{"litellm_provider":"openai","input_cost_per_token":2e-6,"output_cost_per_token":8e-6},
		"big-pro":{"litellm_provider":"openai","input_cost_per_token":1e-4,"output_cost_per_token":4e-4},
		"big-2026-01-01":{"litellm_provider":"openai","input_cost_per_token":2e-6,"output_cost_per_token":8e-6},
		"embed":{"litellm_provider":"openai","input_cost_per_token":1e-7,"output_cost_per_token":0},
		"poet":{"litellm_provider":"anthropic","input_cost_per_token":3e-6,"output_cost_per_token":15e-6},
		"unserved":{"litellm_provider":"mistral","input_cost_per_token":1e-6,"output_cost_per_token":1e-6}}`)
	w.must("PUT", "/v1/accounts/acme/providers/first", `{"kind":"openai","base_url":"https://api.openai.com/v1","models":["big*","embed*"],"price_factor":"0.5"}`)
	w.must("PUT", "/v1/accounts/acme/providers/second", `{"kind":"anthropic","base_url":"https://llm.acme.test","aliases":{"writer":"poet","local":"homemade"},"aliases_only":true}`)
	w.must("PUT", "/v1/accounts/acme/policies/cheap", `{"models":{"block":["*-pro"]}}`)
	w.must("PUT", "/v1/accounts/acme/policies/cheap/bindings", `{"entities":["eng"]}`)
	var got []string
	for _, m := range decoded[client.Activity](t, w.must("GET", "/v1/accounts/acme/members/"+bob+"/activity", "").body).Models.Items {
		if m.Input == nil {
			got = append(got, m.Model+" "+m.Path)
		} else {
			got = append(got, fmt.Sprint(m.Model, " ", m.Path, " ", *m.Input, *m.Output))
		}
	}
	want := []string{"local /v1/messages", "writer /v1/messages 3000000000 15000000000", "big /v1/chat/completions 1000000000 4000000000"}
	if !slices.Equal(got, want) {
		t.Errorf("the models are\n%q, want\n%q", got, want)
	}
}

// The console's own test opens these pages in a browser.
func TestEveryPermissionOpensAPageWhereItCounts(t *testing.T) {
	w := newWalk(t)
	menusOf := func(p people.Permission, tier, entity string) []string {
		w.must("PUT", "/v1/accounts/acme/roles/at-"+tier, fmt.Sprintf(`{"tier":%q,"permissions":[%q]}`, tier, p))
		return decoded[client.Me](t, w.call(w.ada("at-"+tier, entity), "GET", "/v1/me", "").body).Accounts[0].Menus
	}
	for _, p := range people.Permissions {
		if menus := menusOf(p, "account", "acme"); len(menus) == 0 && p != "entity:read" { // it only names places for other permissions
			t.Errorf("%s opens no page", p)
		}
	}
	for _, p := range []people.Permission{"audit:read", "provider:write", "account:read", "token:read", "content:read"} {
		if menus := menusOf(p, "project", "search"); len(menus) > 0 {
			t.Errorf("%s at a project opens %v, which need it at the account", p, menus)
		}
	}
}
