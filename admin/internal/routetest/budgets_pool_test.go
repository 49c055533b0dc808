package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/trust"
)

const allBudgets = "/v1/accounts/acme/assignments"

func dollarsOf(entity string, limit int, mode string) string {
	return fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"usd","limit":%d,"cadence":"month","mode":%q}]}`, entity, limit, mode)
}

func TestOnlyWhoMayDivideAPoolGivesOfIt(t *testing.T) {
	t.Parallel()
	for name, author := range map[string]func(w *admintest.Walk) string{
		"a project's admin": func(w *admintest.Walk) string { return w.Ada(people.ProjectAdmin, "search") },
		"an embedded view": func(w *admintest.Walk) string {
			view := `{"entity":"search","permissions":["entity:write","assignment:write","request:approve"],"capabilities":["usd"]}`
			return w.Must("POST", "/v1/accounts/acme/embeds", view).JSON["token"].(string)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := admintest.NewWalk(t)
			who := author(w)
			w.Must("PUT", allBudgets, dollarsOf("eng", 100, "cap"))
			admintest.WantStatus(t, "a new allocation", w.Call(who, "PUT", allBudgets, dollarsOf("alice", 10, "allocated")), 403)
			w.Must("PUT", allBudgets, dollarsOf("alice", 10, "allocated"))
			id := w.Assignment("alice", "usd").ID
			raises := allBudgets + "/" + id + "/raises"
			asked := w.Call(w.Token(schema.RoleAdmin, "acme"), "POST", admintest.RequestsPath,
				fmt.Sprintf(`{"assignment":%q,"amount":1}`, id)).JSON["id"].(string)
			admintest.WantStatus(t, "an approval", w.Call(who, "POST", admintest.RequestsPath+"/"+asked+"/approve", ""), 403)
			admintest.WantStatus(t, "the same again", w.Call(who, "PUT", allBudgets, dollarsOf("alice", 10, "allocated")), 200)
			admintest.WantStatus(t, "a higher limit", w.Call(who, "PUT", allBudgets, dollarsOf("alice", 11, "allocated")), 403)
			admintest.WantStatus(t, "a raise", w.Call(who, "POST", raises, `{"amount":1}`), 403)
			admintest.WantStatus(t, "a cut that ends", w.Call(who, "POST", raises, `{"amount":-1}`), 403)
			admintest.WantStatus(t, "a lower limit", w.Call(who, "PUT", allBudgets, dollarsOf("alice", 9, "allocated")), 200)
			admintest.WantStatus(t, "archiving", w.Call(who, "POST", "/v1/accounts/acme/entities/alice/archive", ""), 200)
			admintest.WantStatus(t, "restoring", w.Call(who, "POST", "/v1/accounts/acme/entities/alice/unarchive", ""), 403)

			w.Must("PUT", allBudgets, dollarsOf("search", 50, "allocated"))
			admintest.WantStatus(t, "restoring into the project's own pool", w.Call(who, "POST", "/v1/accounts/acme/entities/alice/unarchive", ""), 200)
			admintest.WantStatus(t, "a raise from that pool", w.Call(who, "POST", raises, `{"amount":1}`), 200)
		})
	}
}

func TestWhoMayNotGiveOfAPoolIsNotOfferedItsRequests(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	lead := w.Ada(people.ProjectAdmin, "search")
	w.Must("PUT", allBudgets, dollarsOf("eng", 100, "cap"))
	w.Must("PUT", allBudgets, dollarsOf("alice", 10, "allocated"))
	w.Must("POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, w.Assignment("alice", "usd").ID))
	seen := admintest.Decoded[client.List[client.Request]](t, w.Call(lead, "GET", admintest.RequestsPath, "").Body).Items
	if len(seen) != 1 || seen[0].Review.MayDecide || len(seen[0].Review.Approvers) != 0 {
		t.Errorf("the project's admin sees %+v", seen[0].Review)
	}
}

func TestAKeyThatATrustHasPlacedMakesNobodyALead(t *testing.T) {
	t.Parallel()
	for name, place := range map[string]func(w *admintest.Walk, member string){
		"the key says so": func(w *admintest.Walk, member string) {
			key := access.NewSignInKey("acme", member, "search", "key_placed", api.TokenDigest("placed"), access.Seed{9})
			key.Key.ByTrust = true
			w.Apply(access.Body(key))
		},
		"an older key is where a trust puts them": func(w *admintest.Walk, member string) {
			w.Apply(trust.Body(trust.Command{Put: &trust.Trust{Account: "acme", ID: "chat", Issuer: "https://sso.test", Audience: "chat", MemberClaim: "email", Entity: "search"}}))
			w.Apply(access.Body(access.NewSignInKey("acme", member, "search", "key_placed", api.TokenDigest("placed"), access.Seed{9})))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := admintest.NewWalk(t)
			lead := w.Ada(people.ProjectAdmin, "search")
			w.Must("PUT", "/v1/accounts/acme/defaults/each", `{"approval_limits":{"usd":10},`+admintest.EachMember[1:])
			zed, budget := w.Colleague("zed", "zebra")
			place(w, zed)
			w.Must("PUT", "/v1/accounts/acme/members/"+zed+"/roles", `{"roles":[{"role":"member","entity":"zebra"},{"role":"member","entity":"search"}]}`)
			asked := w.Must("POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)).JSON["id"].(string)
			admintest.WantStatus(t, "the admin of where the key is", w.Call(lead, "POST", admintest.RequestsPath+"/"+asked+"/approve", ""), 403)
		})
	}
}

func TestAnAllocationIsNotGivenBackUnderItsRunningCalls(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	lead := w.Ada(people.ProjectAdmin, "search")
	w.Must("PUT", allBudgets, `{"assignments":[{"entity":"eng","capability":"usd","limit":100,"cadence":"never","guarantee_allocations":true},
		{"entity":"alice","capability":"usd","limit":40,"cadence":"never","mode":"allocated"}]}`)
	alice := w.Assignment("alice", "usd")
	start, _ := period.Newest().Period(alice.Cadence, api.Now())
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Holds: []schema.Hold{{
		Reservation: "batch", Account: "acme", Expires: api.Now() + time.Hour.Milliseconds(),
		Amounts: []schema.HoldAmount{{Budget: lease.BudgetKey{Assignment: alice.Num, Start: start}, Total: 20}},
	}}}}})
	lowered := func(limit int) string {
		return strings.Replace(dollarsOf("alice", limit, "allocated"), "month", "never", 1)
	}
	admintest.WantStatus(t, "deleting", w.Call(lead, "DELETE", allBudgets+"/"+alice.ID, ""), 403)
	admintest.WantStatus(t, "archiving", w.Call(lead, "POST", "/v1/accounts/acme/entities/alice/archive", ""), 403)
	admintest.WantStatus(t, "less than is reserved", w.Call(lead, "PUT", allBudgets, lowered(19)), 403)
	admintest.WantStatus(t, "what is reserved", w.Call(lead, "PUT", allBudgets, lowered(20)), 200)
	w.Must("DELETE", allBudgets+"/"+alice.ID, "")
}

func TestAViewAllocatesNoMoreThanItsPool(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/capabilities", admintest.SellCredits)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"credits","limit":100,"cadence":"month"}]}`)
	view := p.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["entity:read","assignment:read","assignment:write"],"capabilities":["credits"]}`).JSON["token"].(string)
	for _, step := range []struct {
		budget string
		status int
	}{
		{`"entity":"alice","capability":"credits","limit":60,"cadence":"month","mode":"allocated"`, 200},
		{`"entity":"bob","capability":"credits","limit":41,"cadence":"month","mode":"allocated"`, 409},
		{`"entity":"bob","capability":"credits","limit":41,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"mode":"allocated"`, 409},
		{`"entity":"bob","capability":"credits","limit":41,"cadence":"month"`, 200},
		{`"entity":"bob","capability":"credits","limit":null,"cadence":"month","mode":"allocated"`, 400},
		{`"entity":"bob","capability":"credits","limit":1,"cadence":"day","mode":"allocated"`, 403},
		{`"entity":"bob","capability":"usd","limit":1,"cadence":"month"`, 403},
		{`"entity":"bob","capability":"credits","limit":15,"cadence":"month","mode":"allocated"`, 200},
	} {
		if r := p.Call(view, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[{%s}]}`, step.budget)); r.Status != step.status {
			t.Errorf("%s: %d %s, want %d", step.budget, r.Status, r.Body, step.status)
		}
	}
	if r := p.Call(view, "GET", "/v1/accounts/acme/entities/team-a/chain", ""); !strings.Contains(string(r.Body), `"unallocated":25`) || !strings.Contains(string(r.Body), `"set_aside":75`) {
		t.Errorf("the pool: %s", r.Body)
	}
	others := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"acme","capability":"credits","limit":500,"cadence":"month"},
		{"entity":"team-a","capability":"usd","limit":500,"cadence":"month"},{"entity":"team-a","capability":"credits","limit":100,"cadence":"month"}]}`)
	for i, a := range admintest.Decoded[client.Assignments](t, others.Body).Assignments { // above the view, hidden from it, and its pool
		if r, want := p.Call(view, "PUT", "/v1/accounts/acme/assignments/"+a.ID+"/guarantee", `{"guarantee_allocations":true}`), []int{403, 404, 200}[i]; r.Status != want {
			t.Errorf("a guarantee for %s of %s: %d %s, want %d", a.Capability, a.Entity, r.Status, r.Body, want)
		}
	}
	if r := p.Call(view, "GET", "/v1/accounts/acme/entities/team-a/chain", ""); !strings.Contains(string(r.Body), `"unallocated_used":0`) {
		t.Errorf("the pool with its guarantee: %s", r.Body)
	}
	if r := p.Must("GET", "/v1/audit?action=assignment.put", ""); strings.Count(string(r.Body), `"guarantee_allocations":true`) != 1 {
		t.Errorf("the audit trail: %s", r.Body)
	}
	if r := p.Call(view, "GET", "/v1/capabilities", ""); !slices.Equal(r.Items("id"), []string{"credits"}) {
		t.Errorf("capabilities: %s", r.Body)
	}
}

func TestABalanceIsDividedIntoWhatIsSetAsideAndTheRest(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", allBudgets+"/"+p.CreditBudget("team-a")+"/credit-grants/pack", `{"amount":1000}`)
	p.Must("PUT", allBudgets, `{"assignments":[{"entity":"alice","capability":"output_tokens","limit":600,"cadence":"month","mode":"allocated"}]}`)
	const want = `"unallocated":400,"set_aside":600`
	if r := p.Must("GET", "/v1/accounts/acme/entities/team-a/chain", ""); !strings.Contains(string(r.Body), want) {
		t.Errorf("the chain lacks %s: %s", want, r.Body)
	}
}
