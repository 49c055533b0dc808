package admintest

import (
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Company gives acme a tree: acme → team-a (alice, bob) and team-b (carol), with budgets.
func (p *Plane) Company() {
	p.T.Helper()
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"team","name":"Team"},{"id":"user","parents":["team"]}]}`)
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[
		{"id":"team-a","type":"team","name":"Ärzte"},{"id":"team-b","type":"team"},
		{"id":"alice","type":"user","parent":"team-a","name":"Alice"},{"id":"bob","type":"user","parent":"team-a"},
		{"id":"carol","type":"user","parent":"team-b"}]}`)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[
		{"entity":"team-a","capability":"tokens","limit":10000,"cadence":"month","backfill":false},
		{"entity":"alice","capability":"tokens","limit":1000,"cadence":"day","enforcement":"soft"},
		{"entity":"bob","capability":"usd","limit":null,"cadence":{"every":"month","timezone":"Europe/Berlin"}},
		{"entity":"team-b","capability":"tokens","limit":500,"cadence":"never","scope":["carol"]}]}`)
}

// Assignment returns the stored assignment of a capability to an entity of acme.
func (p *Plane) Assignment(entity, capability string) schema.Assignment {
	p.T.Helper()
	items, _, err := p.Machine.ListAssignments("acme", fsm.AssignmentFilter{Entity: entity, Capability: capability}, "", 10)
	if err != nil || len(items) != 1 {
		p.T.Fatalf("assignments of %s to %s: %v, %v", capability, entity, items, err)
	}
	return items[0]
}

// Settle records an event that charges one budget of acme.
func (p *Plane) Settle(id string, a schema.Assignment, amount int64) {
	p.T.Helper()
	at := time.Now().UnixMilli()
	start, _ := period.Newest().Period(a.Cadence, at)
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: []string{a.Entity}, Chain: []string{a.Entity, "acme"},
		Model: "gpt-4o", Usage: []schema.Quantity{{Capability: a.Capability, Amount: amount}}, At: at, ReceivedAt: at, Node: 1,
		Metadata: map[string]string{"trace": "a,b\n\"c\""},
		Charges:  []lease.Charge{{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: amount}},
	}}}}})
}

// SellCredits is the body that defines credits as derived from cost.
const SellCredits = `{"capabilities":[{"id":"credits","unit":"credit","from_cost":{"rate":"7654321"}}]}`

// CreditBudget gives an entity a budget of output tokens that takes credit grants, and returns its id.
func (p *Plane) CreditBudget(entity string) string {
	r := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"`+entity+`","capability":"output_tokens","limit":0,"cadence":"never","low_balance":50}]}`)
	return r.JSON["assignments"].([]any)[0].(map[string]any)["id"].(string)
}

// Priced records an event of alice with a model, as a node that priced it by a book would.
func (p *Plane) Priced(id, model string, input, usd int64, version uint64) {
	p.T.Helper()
	at := time.Now().UnixMilli()
	e := schema.Event{
		Account: "acme", ID: id, Entities: []string{"alice"}, Chain: []string{"alice", "team-a", "acme"}, Model: model,
		Usage: []schema.Quantity{
			{Capability: schema.CapInputTokens, Amount: input}, {Capability: schema.CapTokens, Amount: input}, {Capability: schema.CapUSD, Amount: usd},
		},
		At: at, ReceivedAt: at, Node: 1, Pricing: &schema.Pricing{Version: version, Model: model},
	}
	copy(e.Hash[:], id)
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
}

// Used records that alice used a request and so many nano-dollars of a model at a time.
func (p *Plane) Used(id, at, model string, usd int64) {
	p.T.Helper()
	t, err := time.Parse(time.RFC3339, at)
	if err != nil {
		p.T.Fatal(err)
	}
	e := schema.Event{
		Account: "acme", ID: id, Entities: []string{"alice"}, Chain: []string{"alice", "team-a", "acme"}, Model: model,
		Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: usd}},
		At:    t.UnixMilli(), ReceivedAt: time.Now().UnixMilli(), Node: 1,
	}
	copy(e.Hash[:], id)
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{e}}}})
}

// EachMember is the body of a daily default budget for members.
const EachMember = `{"subject":"member","budgets":[{"capability":"usd","limit":20,"cadence":"day"}]}`

// RequestsPath has acme's requests for more.
const RequestsPath = "/v1/accounts/acme/requests"
