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
	"github.com/bursar-dev/bursar/fsm/trust"
)

const allBudgets = "/v1/accounts/acme/assignments"

func dollarsOf(entity string, limit int, mode string) string {
	return fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"usd","limit":%d,"cadence":"month","mode":%q}]}`, entity, limit, mode)
}

func TestOnlyWhoMayDivideAPoolGivesOfIt(t *testing.T) {
	for name, author := range map[string]func(w *walk) string{
		"a project's admin": func(w *walk) string { return w.ada(people.ProjectAdmin, "search") },
		"an embedded view": func(w *walk) string {
			view := `{"entity":"search","permissions":["entity:write","assignment:write","request:approve"],"capabilities":["usd"]}`
			return w.must("POST", "/v1/accounts/acme/embeds", view).json["token"].(string)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWalk(t)
			who := author(w)
			w.must("PUT", allBudgets, dollarsOf("eng", 100, "cap"))
			wantStatus(t, "a new allocation", w.call(who, "PUT", allBudgets, dollarsOf("alice", 10, "allocated")), 403)
			w.must("PUT", allBudgets, dollarsOf("alice", 10, "allocated"))
			id := w.assignment("alice", "usd").ID
			raises := allBudgets + "/" + id + "/raises"
			asked := w.call(w.token(fsm.RoleAdmin, "acme"), "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":1}`, id)).json["id"].(string)
			wantStatus(t, "an approval", w.call(who, "POST", requests+"/"+asked+"/approve", ""), 403)
			wantStatus(t, "the same again", w.call(who, "PUT", allBudgets, dollarsOf("alice", 10, "allocated")), 200)
			wantStatus(t, "a higher limit", w.call(who, "PUT", allBudgets, dollarsOf("alice", 11, "allocated")), 403)
			wantStatus(t, "a raise", w.call(who, "POST", raises, `{"amount":1}`), 403)
			wantStatus(t, "a cut that ends", w.call(who, "POST", raises, `{"amount":-1}`), 403)
			wantStatus(t, "a lower limit", w.call(who, "PUT", allBudgets, dollarsOf("alice", 9, "allocated")), 200)
			wantStatus(t, "archiving", w.call(who, "POST", "/v1/accounts/acme/entities/alice/archive", ""), 200)
			wantStatus(t, "restoring", w.call(who, "POST", "/v1/accounts/acme/entities/alice/unarchive", ""), 403)

			w.must("PUT", allBudgets, dollarsOf("search", 50, "allocated"))
			wantStatus(t, "restoring into the project's own pool", w.call(who, "POST", "/v1/accounts/acme/entities/alice/unarchive", ""), 200)
			wantStatus(t, "a raise from that pool", w.call(who, "POST", raises, `{"amount":1}`), 200)
		})
	}
}

func TestWhoMayNotGiveOfAPoolIsNotOfferedItsRequests(t *testing.T) {
	w := newWalk(t)
	lead := w.ada(people.ProjectAdmin, "search")
	w.must("PUT", allBudgets, dollarsOf("eng", 100, "cap"))
	w.must("PUT", allBudgets, dollarsOf("alice", 10, "allocated"))
	w.must("POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":1}`, w.assignment("alice", "usd").ID))
	seen := decoded[client.List[client.Request]](t, w.call(lead, "GET", requests, "").body).Items
	if len(seen) != 1 || seen[0].Review.MayDecide || len(seen[0].Review.Approvers) != 0 {
		t.Errorf("the project's admin sees %+v", seen[0].Review)
	}
}

func TestAKeyThatATrustHasPlacedMakesNobodyALead(t *testing.T) {
	for name, place := range map[string]func(w *walk, member string){
		"the key says so": func(w *walk, member string) {
			key := access.NewSignInKey("acme", member, "search", "key_placed", TokenDigest("placed"), access.Seed{9})
			key.Key.ByTrust = true
			w.apply(access.Body(key))
		},
		"an older key is where a trust puts them": func(w *walk, member string) {
			w.apply(trust.Body(trust.Command{Put: &trust.Trust{Account: "acme", ID: "chat", Issuer: "https://sso.test", Audience: "chat", MemberClaim: "email", Entity: "search"}}))
			w.apply(access.Body(access.NewSignInKey("acme", member, "search", "key_placed", TokenDigest("placed"), access.Seed{9})))
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWalk(t)
			lead := w.ada(people.ProjectAdmin, "search")
			w.must("PUT", "/v1/accounts/acme/defaults/each", `{"approval_limits":{"usd":10},`+eachMember[1:])
			zed, budget := w.colleague("zed", "zebra")
			place(w, zed)
			w.must("PUT", "/v1/accounts/acme/members/"+zed+"/roles", `{"roles":[{"role":"member","entity":"zebra"},{"role":"member","entity":"search"}]}`)
			asked := w.must("POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)).json["id"].(string)
			wantStatus(t, "the admin of where the key is", w.call(lead, "POST", requests+"/"+asked+"/approve", ""), 403)
		})
	}
}

func TestAnAllocationIsNotGivenBackUnderItsRunningCalls(t *testing.T) {
	w := newWalk(t)
	lead := w.ada(people.ProjectAdmin, "search")
	w.must("PUT", allBudgets, `{"assignments":[{"entity":"eng","capability":"usd","limit":100,"cadence":"never","guarantee_allocations":true},
		{"entity":"alice","capability":"usd","limit":40,"cadence":"never","mode":"allocated"}]}`)
	alice := w.assignment("alice", "usd")
	start, _ := alice.Cadence.Period(now())
	w.apply(fsm.Reconcile{Parts: []fsm.Part{{Node: 1, Boot: 1, Holds: []fsm.Hold{{
		Reservation: "batch", Account: "acme", Expires: now() + time.Hour.Milliseconds(),
		Amounts: []fsm.HoldAmount{{Budget: fsm.BudgetKey{Assignment: alice.Num, Start: start}, Total: 20}},
	}}}}})
	lowered := func(limit int) string {
		return strings.Replace(dollarsOf("alice", limit, "allocated"), "month", "never", 1)
	}
	wantStatus(t, "deleting", w.call(lead, "DELETE", allBudgets+"/"+alice.ID, ""), 403)
	wantStatus(t, "archiving", w.call(lead, "POST", "/v1/accounts/acme/entities/alice/archive", ""), 403)
	wantStatus(t, "less than is reserved", w.call(lead, "PUT", allBudgets, lowered(19)), 403)
	wantStatus(t, "what is reserved", w.call(lead, "PUT", allBudgets, lowered(20)), 200)
	w.must("DELETE", allBudgets+"/"+alice.ID, "")
}

func TestAViewAllocatesNoMoreThanItsPool(t *testing.T) {
	p := newPlane(t)
	p.company()
	p.must("PUT", "/v1/capabilities", sellCredits)
	p.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"credits","limit":100,"cadence":"month"}]}`)
	view := p.must("POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["entity:read","assignment:read","assignment:write"],"capabilities":["credits"]}`).json["token"].(string)
	for _, step := range []struct {
		budget string
		status int
	}{
		{`"entity":"alice","capability":"credits","limit":60,"cadence":"month"`, 200},
		{`"entity":"bob","capability":"credits","limit":41,"cadence":"month","mode":"cap"`, 409},
		{`"entity":"bob","capability":"credits","limit":41,"cadence":{"every":"month","timezone":"Asia/Tokyo"}`, 409},
		{`"entity":"bob","capability":"credits","limit":null,"cadence":"month"`, 400},
		{`"entity":"bob","capability":"credits","limit":1,"cadence":"day","mode":"allocated"`, 403},
		{`"entity":"bob","capability":"usd","limit":1,"cadence":"month"`, 403},
		{`"entity":"bob","capability":"credits","limit":15,"cadence":"month"`, 200},
	} {
		if r := p.call(view, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(`{"assignments":[{%s}]}`, step.budget)); r.status != step.status {
			t.Errorf("%s: %d %s, want %d", step.budget, r.status, r.body, step.status)
		}
	}
	if r := p.call(view, "GET", "/v1/accounts/acme/entities/team-a/chain", ""); !strings.Contains(string(r.body), `"unallocated":25`) {
		t.Errorf("the pool: %s", r.body)
	}
	others := p.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"acme","capability":"credits","limit":500,"cadence":"month"},
		{"entity":"team-a","capability":"usd","limit":500,"cadence":"month"},{"entity":"team-a","capability":"credits","limit":100,"cadence":"month"}]}`)
	for i, a := range decoded[client.Assignments](t, others.body).Assignments { // above the view, hidden from it, and its pool
		if r, want := p.call(view, "PUT", "/v1/accounts/acme/assignments/"+a.ID+"/guarantee", `{"guarantee_allocations":true}`), []int{403, 404, 200}[i]; r.status != want {
			t.Errorf("a guarantee for %s of %s: %d %s, want %d", a.Capability, a.Entity, r.status, r.body, want)
		}
	}
	if r := p.call(view, "GET", "/v1/accounts/acme/entities/team-a/chain", ""); !strings.Contains(string(r.body), `"unallocated_used":0`) {
		t.Errorf("the pool with its guarantee: %s", r.body)
	}
	if r := p.must("GET", "/v1/audit?action=assignment.put", ""); strings.Count(string(r.body), `"guarantee_allocations":true`) != 1 {
		t.Errorf("the audit trail: %s", r.body)
	}
	if r := p.call(view, "GET", "/v1/capabilities", ""); !slices.Equal(r.items("id"), []string{"credits"}) {
		t.Errorf("capabilities: %s", r.body)
	}
}
