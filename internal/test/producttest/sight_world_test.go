package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const markedPath = "/v1/accounts/acme"

// markedPart is an entity with one of everything. Each of its marks is found nowhere else.
type markedPart struct {
	kind   string
	parent *markedPart

	id     string // also in the id of its policy
	secret string // in the names of its key, member, end user, channel and default
	digits string // that its limits and its usage begin with
	costs  string // of a customer, whose other amounts are credits: what its dollars begin with

	ids map[string]string // of what it has, by the collection's name
}

func (p *markedPart) email() string { return p.secret + "@example.test" }

func (p *markedPart) isWithin(top *markedPart) bool {
	return p != nil && (p == top || p.parent.isWithin(top))
}

// asker is somebody who may read only a part of the account.
type asker struct {
	name       string
	top        *markedPart
	sign       httpCall // has their credential
	isCustomer bool
	seesCosts  bool
}

// markedWorld is a company that also sells credits to two customers.
type markedWorld struct {
	*install
	dice   *rand.Rand
	parts  []*markedPart
	askers []asker

	root, team, nextTeam, otherTeam, customer *markedPart

	provider string // the id of a shared provider
	guest    string // a member of otherTeam who also has a role in team
	guestID  string
	// inherited begins the limit of the account's default for end users, which is each customer's own limit, too.
	inherited string
}

func (w *markedWorld) word() string {
	letters := []byte("zq")
	for range 8 {
		letters = append(letters, byte('g'+w.dice.IntN(20)))
	}
	return string(letters)
}

func (w *markedWorld) digits() string { return fmt.Sprint(100_000 + w.dice.IntN(800_000)) }

// limitOf returns a limit that still begins with its digits once spendOf is taken from it.
func limitOf(digits string) json.Number { return json.Number(digits + "9000000000") }
func spendOf(digits string) json.Number { return json.Number(digits + "000") }

func (w *markedWorld) put(below string, body any) httpReply {
	return w.do("PUT "+markedPath+below, body)
}

// make sends a POST, and returns the id of what it has made.
func (w *markedWorld) make(below string, body any) string {
	return decoded[apiKey](w.do("POST "+markedPath+below, body)).ID
}

func (w *markedWorld) limit(entity, subject, capability, digits string) string {
	budget := object{"entity": entity, "subject": subject, "capability": capability, "limit": limitOf(digits), "cadence": "month"}
	return decoded[struct{ Assignments []apiKey }](w.put("/assignments", object{"assignments": []object{budget}})).Assignments[0].ID
}

// join returns the id and the session of a new member.
func (w *markedWorld) join(email, role, entity string) (string, []*http.Cookie) {
	m := decoded[client.Member](w.do("POST "+markedPath+"/members", object{"email": email, "roles": []object{{"role": role, "entity": entity}}}))
	accept := object{"token": path.Base(m.Invitation.Link), "password": ownerPassword}
	return m.ID, w.expect(httpCall{method: "POST", target: "/v1/invitations/accept", body: accept, cookies: []*http.Cookie{}}).cookies
}

// newMarkedWorld makes the account by the "setup", by the "API", or before an "upgrade".
func newMarkedWorld(t *testing.T, dice *rand.Rand, origin string) *markedWorld {
	version := map[string]schema.Version{"upgrade": schema.Version12}[origin]
	w := &markedWorld{install: newInstall(t, time.Date(2027, 2, 15, 12, 0, 0, 0, time.UTC), version), dice: dice}
	if origin == "setup" {
		w.do("POST /v1/setup", object{"account": "acme", "account_name": "Acme", "email": "owner@example.test", "password": ownerPassword})
	} else {
		w.put("", object{"name": "Acme"})
	}
	w.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "org"}, {"id": "project"}, {"id": "team"}, {"id": "customer"}, {"id": "user"}}})
	w.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit", "from_cost": object{"rate": "100"}}}})
	w.do("PUT /v1/prices/overrides/small", json.RawMessage(usualPrices))
	w.provider = w.word()
	w.do("PUT /v1/providers/"+w.provider, object{"kind": "openai", "base_url": "https://bursar.invalid/v1", "models": []string{"small"}})
	w.grow()
	w.plantRules()
	for _, p := range w.parts {
		w.plant(p)
	}
	w.plantGuest()
	if origin == "upgrade" {
		w.plantProviderBudgetsOfCustomer()
		w.version = 0
		w.restartAt(time.Now().Add(time.Minute), true)
	}
	for _, p := range w.parts {
		w.call(p)
	}
	w.addAskers()
	time.Sleep(20 * time.Second)
	return w
}

func (w *markedWorld) grow() {
	add := func(kind string, parent *markedPart) *markedPart {
		p := &markedPart{kind: kind, parent: parent, id: "acme", secret: w.word(), digits: w.digits(), ids: map[string]string{}}
		if parent != nil {
			p.id = w.word()
			entity := object{"id": p.id, "type": kind, "parent": parent.id, "name": "The " + p.id}
			w.put("/entities", object{"entities": []object{entity}})
		}
		if kind == "customer" || kind == "user" {
			p.costs = w.digits()
		}
		w.parts = append(w.parts, p)
		return p
	}
	w.root = add("account", nil)
	org := add("org", w.root)
	project := add("project", org)
	w.team = add("team", project)
	w.nextTeam = add("team", project)
	w.otherTeam = add("team", add("project", add("org", w.root)))
	w.customer = add("customer", w.root)
	add("user", w.customer)
	add("user", add("customer", w.root))
}

// plantRules gives the account rules that speak of all its parts.
func (w *markedWorld) plantRules() {
	var teams, barred []string
	var teamLimits []object
	for _, p := range w.parts {
		barred = append(barred, "barred-"+p.email())
		if p.kind == "team" {
			teams = append(teams, p.id)
			teamLimits = append(teamLimits, object{"entity": p.id, "capability": "usd", "cadence": "day", "limit": limitOf(p.digits)})
		}
	}
	w.put("/policies/rules", object{
		"models": object{"block": []string{"large"}}, "models_except": teams, "members": object{"deny": barred},
		"providers": object{"block": []string{w.provider + "-spare"}},
	})
	w.put("/policies/rules/bindings", object{"entities": []string{"acme"}})
	daily := object{"capability": "usd", "limit": int64(20e15), "cadence": "day"}
	w.put("/defaults/members", object{"subject": "member", "budgets": []object{daily}, "team_limits": teamLimits})
	w.limit("acme", client.SubjectProvider+":"+w.provider, "usd", w.root.digits)
}

func (w *markedWorld) plant(p *markedPart) {
	capability := "usd"
	if p.costs != "" {
		capability = "credits"
		w.limit(p.id, "", "usd", p.costs)
	}
	budgets := []object{{"capability": capability, "limit": limitOf(p.digits), "cadence": "week"}}
	p.ids["entities"], p.ids["buyers"] = p.id, p.id
	p.ids["policies"], p.ids["channels"], p.ids["defaults"] = "of-"+p.id, "c-"+w.digits(), "d-"+w.digits()
	p.ids["assignments"] = w.limit(p.id, "", capability, p.digits)
	p.ids["keys"] = w.make("/keys", object{"name": p.secret, "entity": p.id})
	p.ids["raises"] = w.make("/assignments/"+p.ids["assignments"]+"/raises", object{"amount": 5, "reason": p.secret})
	p.ids["requests"] = w.make("/requests", object{"assignment": p.ids["assignments"], "amount": spendOf(p.digits), "reason": p.secret})
	w.put("/policies/"+p.ids["policies"], object{"budgets": budgets})
	w.put("/policies/"+p.ids["policies"]+"/bindings", object{"entities": []string{p.id}})
	w.put("/channels/"+p.ids["channels"], object{"type": "webhook", "entity": p.id, "url": "https://" + p.secret + ".invalid/x"})
	if p == w.root {
		w.inherited = w.digits()
		budgets = []object{{"capability": capability, "limit": limitOf(w.inherited), "cadence": "week"}}
	}
	w.put("/defaults/"+p.ids["defaults"], object{"under": p.id, "subject": "end_user", "budgets": budgets})
	if p.kind == "team" {
		p.ids["members"], _ = w.join(p.email(), "member", p.id)
	}
}

func (w *markedWorld) plantGuest() {
	w.guest = "guest@example.test"
	w.guestID, _ = w.join(w.guest, "member", w.otherTeam.id)
	w.make("/members", object{"email": w.guest, "roles": []object{{"role": "member", "entity": w.team.id}}})
	both := []string{w.team.id, w.nextTeam.id} // or the policy would keep a project's admin from moving anybody
	w.put("/policies/"+w.team.ids["policies"]+"/bindings", object{"entities": both})
}

// plantProviderBudgetsOfCustomer writes what only a cluster of version 12 takes.
func (w *markedWorld) plantProviderBudgetsOfCustomer() {
	w.limit(w.customer.id, client.SubjectProvider+":"+w.provider, "credits", w.customer.digits)
	budgets := []object{{"capability": "credits", "limit": 0, "cadence": "day"}}
	w.put("/defaults/providers", object{"under": w.customer.id, "subject": client.SubjectProvider, "budgets": budgets})
}

// call records a call of a part, and has another refused.
func (w *markedWorld) call(p *markedPart) {
	usage := object{"usd": spendOf(cmp.Or(p.costs, p.digits))}
	if p.costs != "" {
		usage["credits"] = spendOf(p.digits)
	}
	subjects := object{"end_user": p.secret, client.SubjectProvider: w.provider}
	call := object{"account": "acme", "entities": []string{p.id}, "model": "small", "usage": usage, "subjects": subjects}
	if p.kind == "team" {
		call["member"] = p.email()
	}
	w.check(call)
	event := object{"id": "event-" + p.secret, "metadata": object{"provider": w.provider, "note": p.secret}}
	maps.Copy(event, call)
	if rejected := w.ingest(event).Rejected; len(rejected) > 0 {
		w.t.Fatal(rejected[0])
	}
	call["usage"] = object{"usd": int64(1e17)}
	w.check(call)
	if p == w.team {
		w.check(object{"account": "acme", "entities": []string{p.id}, "member": w.guest, "usage": call["usage"]})
	}
}

// addAskers lists the weakest first, so that nobody's writes change what a later one may see.
func (w *markedWorld) addAskers() {
	user := w.parts[slices.Index(w.parts, w.customer)+1]
	key := decoded[apiKey](w.do("POST "+markedPath+"/keys", object{"name": "x", "entity": user.id}))
	w.askers = []asker{{name: "a key that pays in credits", top: w.customer, sign: httpCall{token: key.Secret}, isCustomer: true}}
	view := func(name string, top *markedPart, permissions []people.Permission, capabilities ...string) {
		embed := object{"entity": top.id, "permissions": permissions, "capabilities": append([]string{}, capabilities...), "ttl_ms": 3_600_000}
		token := decoded[client.Embed](w.do("POST "+markedPath+"/embeds", embed)).Token
		seesCosts := slices.Contains(permissions, "ledger:read") && slices.Contains(capabilities, "usd")
		w.askers = append(w.askers, asker{name: name, top: w.customer, sign: httpCall{token: token}, isCustomer: true, seesCosts: seesCosts})
	}
	withoutLedger := slices.DeleteFunc(slices.Clone(people.Permissions), func(p people.Permission) bool { return p == "ledger:read" })
	view("a user's view", user, withoutLedger)
	view("a view without the ledger", w.customer, withoutLedger, "credits")
	view("a view of credits", w.customer, people.Permissions, "credits")
	view("a view that names no metric", w.customer, people.Permissions)
	view("a view of everything", w.customer, people.Permissions, "usd", "credits", "tokens", "requests")
	for _, held := range []struct {
		role string
		at   *markedPart
	}{{"member", w.team}, {"team_lead", w.team}, {"project_admin", w.team.parent}, {"org_admin", w.team.parent.parent}} {
		_, session := w.join(held.role+"@example.test", held.role, held.at.id)
		w.askers = append(w.askers, asker{name: held.role, top: held.at, sign: httpCall{cookies: session}, seesCosts: true})
	}
}
