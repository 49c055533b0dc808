package producttest

import (
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// What the owner of an office allows, in nano-dollars a month.
const (
	officeLimit    = 20 // of each member, and of each key
	officeApproval = 10 // that leads may add to a budget from a default
)

const officePath = "/v1/accounts/office"

// office is a company with a lead and a member in each team. The org above berlin allows only the provider eu, paris
// blocks the model large, and hack has no rules.
type office struct {
	*install
	staff []*employee // of each team: the lead, then the member
}

var officeTeams = []string{"berlin", "paris", "hack"}

type employee struct {
	id, email, team string
	leads           bool
	session         []*http.Cookie
	keys            []client.Key
}

func newOffice(t *testing.T) *office {
	o := &office{install: newInstall(t, time.Date(2027, 3, 2, 12, 0, 0, 0, time.UTC), 0)}
	o.do("PUT "+officePath, object{"name": "Office"})
	o.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "team"}}})
	o.put("/entities", object{"entities": []object{
		{"id": "europe", "type": "org"}, {"id": "berlin", "type": "team", "parent": "europe"},
		{"id": "paris", "type": "team"}, {"id": "hack", "type": "team"},
	}})
	o.put("/policies/eu", object{"providers": object{"allow": []string{"eu"}}})
	o.put("/policies/eu/bindings", object{"entities": []string{"europe"}})
	o.put("/policies/cheap", object{"models": object{"block": []string{"large"}}})
	o.put("/policies/cheap/bindings", object{"entities": []string{"paris"}})
	for _, team := range officeTeams {
		o.staff = append(o.staff, o.hire("team_lead", team), o.hire("member", team))
	}
	return o
}

func (o *office) put(path string, body object) httpReply { return o.do("PUT "+officePath+path, body) }

// as makes a request below the account, such as "GET /keys", which may fail.
func (o *office) as(e *employee, request string, body any) httpReply {
	method, path, _ := strings.Cut(request, " ")
	return o.send(httpCall{method: method, target: officePath + path, body: body, cookies: e.session})
}

func (e *employee) invitation(role, team string) object {
	return object{"email": e.email, "roles": []object{{"role": role, "entity": team}}}
}

func (o *office) hire(role, team string) *employee {
	e := &employee{email: role + "@" + team + ".test", team: team, leads: role == "team_lead"}
	m := decoded[client.Member](o.do("POST "+officePath+"/members", e.invitation(role, team)))
	accept := object{"token": path.Base(m.Invitation.Link), "password": "correct horse battery staple"}
	e.id = m.ID
	e.session = o.expect(httpCall{method: "POST", target: "/v1/invitations/accept", body: accept, cookies: []*http.Cookie{}}).cookies
	o.makeKey(e, team)
	return e
}

func (o *office) makeKey(e *employee, team string) {
	if r := o.as(e, "POST /keys", object{"name": "own", "entity": team}); r.ok() {
		e.keys = append(e.keys, decoded[client.Key](r))
	}
}

// call returns how a call that costs nothing is decided.
func (o *office) call(k client.Key, provider, model string) client.CheckResponse {
	return o.check(object{"key": k.Secret, "provider": provider, "model": model, "usage": object{"usd": 0}})
}

// leadGame lets the staff of an office act at random.
type leadGame struct {
	*office
	dice    *rand.Rand
	budgets []client.Assignment
	cuts    map[string]string // the owner's cut of 1, by budget
	done    map[string]int    // how often each action has succeeded
}

func newLeadGame(t *testing.T, seed uint64) *leadGame {
	g := &leadGame{office: newOffice(t), dice: rand.New(rand.NewPCG(seed, 0)), cuts: map[string]string{}, done: map[string]int{}}
	monthly := []object{{"capability": "usd", "limit": officeLimit, "cadence": "month"}}
	g.put("/defaults/members", object{"subject": "member", "budgets": monthly, "approval_limits": object{"usd": officeApproval}})
	g.put("/defaults/keys", object{"type": "key", "budgets": monthly, "approval_limits": object{"usd": officeApproval}})
	g.put("/policies/plan", object{"budgets": monthly})
	g.put("/policies/plan/bindings", object{"keys": []string{g.staff[1].keys[0].ID}})
	for _, e := range g.staff {
		g.call(e.keys[0], "eu", "small")
		g.do("PUT "+officePath+"/defaults/members/subjects?value="+e.email, nil)
		for _, query := range []string{"entity=" + e.keys[0].ID, "subject=member:" + e.email} {
			listed := decoded[client.List[client.Assignment]](g.do("GET "+officePath+"/assignments?"+query, nil))
			g.budgets = append(g.budgets, listed.Items...)
		}
	}
	for _, b := range g.budgets {
		g.cuts[b.ID] = decoded[client.Raise](g.do("POST "+officePath+raisesOf(b), object{"amount": -1})).ID
	}
	return g
}

func raisesOf(b client.Assignment) string { return "/assignments/" + b.ID + "/raises" }

func (g *leadGame) raises(b client.Assignment) []client.Raise {
	return decoded[client.List[client.Raise]](g.do("GET "+officePath+raisesOf(b), nil)).Items
}

func (g *leadGame) holderOf(b client.Assignment) *employee {
	return g.staff[slices.IndexFunc(g.staff, func(e *employee) bool { return b.Subject == "member:"+e.email || b.Entity == e.keys[0].ID })]
}

func (g *leadGame) try(action string, by *employee, request string, body any) httpReply {
	r := g.as(by, request, body)
	if r.ok() {
		g.done[action]++
	}
	return r
}

// step has a lead do something about a budget or its holder.
func (g *leadGame) step() {
	lead, b := g.staff[2*g.dice.IntN(len(officeTeams))], g.budgets[g.dice.IntN(len(g.budgets))]
	holder, amount := g.holderOf(b), 1+g.dice.IntN(officeApproval+2)
	switch g.dice.IntN(7) {
	case 0:
		if g.try("invite", lead, "POST /members", holder.invitation("member", lead.team)).ok() {
			g.makeKey(holder, lead.team)
		}
	case 1:
		g.as(lead, "POST /members/"+holder.id+"/move", object{"from": holder.team, "to": lead.team})
		if lead.team != holder.team {
			g.try("dismiss", lead, "PUT /members/"+holder.id+"/roles", object{"roles": []object{}})
		}
	case 2:
		given := g.try("give", lead, "POST "+raisesOf(b), object{"amount": amount})
		isSlip := given.ok() && amount%2 == 0
		if isSlip && !g.as(lead, "DELETE "+raisesOf(b)+"/"+decoded[client.Raise](given).ID, nil).ok() {
			g.t.Fatalf("%s cannot undo a gift to %s", lead.email, holder.email)
		}
	case 3:
		isInCharge := lead.team == holder.team && !holder.leads && b.Subject != ""
		if r := g.try("lower", lead, "POST "+raisesOf(b), object{"amount": -1}); r.ok() != isInCharge {
			g.t.Fatalf("%s lowers a limit of %s: %d %s", lead.email, holder.email, r.status, r.body)
		}
	case 4:
		for _, raise := range g.raises(b) {
			g.try("undo", lead, "DELETE "+raisesOf(b)+"/"+raise.ID, nil)
		}
	default:
		asked := decoded[struct{ ID string }](g.as(holder, "POST /requests", object{"assignment": b.ID, "amount": amount}))
		g.try("approve", lead, "POST /requests/"+asked.ID+"/approve", object{})
		g.as(holder, "POST /requests/"+asked.ID+"/withdraw", object{})
	}
	g.judgeMoney(b)
	g.judgeCalls(holder)
}

func (g *leadGame) judgeMoney(b client.Assignment) {
	given, allowed, hasCut := int64(0), int64(officeApproval), false
	if b.Policy != "" {
		allowed = 0
	}
	for _, raise := range g.raises(b) {
		given += max(0, raise.Amount)
		hasCut = hasCut || raise.ID == g.cuts[b.ID]
	}
	if given > allowed || !hasCut {
		g.t.Fatalf("leads have added %d of at most %d to %+v; it has the owner's cut: %t", given, allowed, b, hasCut)
	}
}

func (g *leadGame) judgeCalls(e *employee) {
	roles := decoded[client.Member](g.do("GET "+officePath+"/members/"+e.id, nil)).Roles
	for _, k := range e.keys {
		if !slices.ContainsFunc(roles, func(r client.HeldRole) bool { return r.Entity == k.Entity }) {
			g.wantCode("a dismissed guest's key", k, client.CodeKeyDisabled)
			continue
		}
		for team, call := range map[string][2]string{"berlin": {"us", "small"}, "paris": {"eu", "large"}} {
			isRestricted := e.team == team || k.Entity == team
			if d := g.call(k, call[0], call[1]); d.Allowed == isRestricted {
				g.t.Fatalf("the key of %s in %s calls %v: %s", e.email, k.Entity, call, d.Code)
			}
		}
	}
}

func TestNoSequenceOfLeadsGivesMoreThanAnOwnerAllowed(t *testing.T) {
	for seed := range uint64(suite.Size(1, 2)) {
		synctest.Test(t, func(t *testing.T) {
			g := newLeadGame(t, seed)
			for range 1500 {
				g.step()
				time.Sleep(100 * time.Millisecond)
			}
			if len(g.done) < 6 {
				t.Errorf("with seed %d, only these actions have succeeded: %v", seed, g.done)
			}
		})
	}
}
