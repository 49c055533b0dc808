package admintest

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Walk is a control plane with two projects. Everything of the project "zebra" has that word in its id, and
// "quagga" in what only its own people know: names, emails, metadata, amounts.
type Walk struct {
	*Plane
	schemas map[string]any
	Victims map[string]string // ids of what belongs to zebra, by the part of a path before them
}

// NewWalk starts a control plane and fills it.
func NewWalk(t *testing.T) *Walk {
	p := NewPlane(t)
	w := &Walk{Plane: p, Victims: map[string]string{"accounts": "acme", "entities": "zebra-user", "statements": "2026-01", "nodes": "n2"}}
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"org"},{"id":"project"},{"id":"user"}]}`)
	p.Apply(fsm.PutAccount{ID: "globex"})
	p.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org"},{"id":"search","type":"project","parent":"eng"},{"id":"alice","type":"user","parent":"search"},
		{"id":"zebra","type":"project","parent":"eng","name":"quagga"},{"id":"zebra-user","type":"user","parent":"zebra","name":"quagga","metadata":{"note":"quagga"}}]}`)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"zebra-user","capability":"tokens","limit":10000,"cadence":"month"},{"entity":"zebra","capability":"tokens","limit":10000,"cadence":"month"}]}`)
	budget := p.Assignment("zebra-user", "tokens")
	w.Victims["assignments"] = budget.ID
	p.Must("PUT", "/v1/accounts/acme/policies/zebra-policy", `{"name":"quagga","budgets":[{"capability":"usd","limit":7,"cadence":"month"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/zebra-policy/bindings", `{"entities":["zebra"]}`)
	w.Victims["policies"] = "zebra-policy"
	w.Victims["keys"] = p.Must("POST", "/v1/accounts/acme/keys", `{"name":"quagga","entity":"zebra-user"}`).JSON["id"].(string)
	p.Must("PUT", "/v1/accounts/acme/roles/keeper", `{"tier":"project","permissions":["key:read"]}`) // roles are the account's, and no secret
	w.Victims["roles"] = "keeper"
	w.Victims["members"] = p.Must("POST", "/v1/accounts/acme/members", `{"email":"quagga@acme.test","name":"quagga","roles":[{"role":"keeper","entity":"zebra"}]}`).JSON["id"].(string)
	w.Victims["tokens"] = "tok_zebra"
	p.Apply(fsm.PutToken{Token: schema.Token{ID: "tok_zebra", Name: "quagga", Role: schema.RoleAdmin, Account: "acme", Digest: api.TokenDigest("zebra")}})
	w.Event("zebra-event", "quagga", "zebra-user", "zebra", "eng", "acme")
	at := time.Now().UnixMilli()
	p.Refusals = []enforcer.NodeRefusal{{Node: 1, At: at, Code: "frozen", Entities: []string{"zebra-user"}, Model: "quagga", Detail: "quagga"}}
	return w
}

// Event records an event of the first entity of a chain.
func (w *Walk) Event(id, model string, chain ...string) {
	at := time.Now().UnixMilli()
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Entities: chain[:1], Chain: chain, Model: model,
		Usage: []schema.Quantity{{Capability: schema.CapTokens, Amount: 7}}, At: at, ReceivedAt: at, Node: 1, Metadata: map[string]string{"model": model},
	}}}}})
}

// Colleague invites a member to an entity, and returns their id and that of their budget from the default "each".
func (w *Walk) Colleague(name, entity string) (member, budget string) {
	email := name + "@acme.test"
	member = w.Must("POST", "/v1/accounts/acme/members", fmt.Sprintf(`{"email":%q,"name":%q,"roles":[{"role":"member","entity":%q}]}`, email, name, entity)).JSON["id"].(string)
	w.Apply(access.Body(access.NewSignInKey("acme", member, entity, "key_"+name, api.TokenDigest(name), access.Seed{name[0]})))
	sp := schema.Spender{Entity: "acme", Subject: "member:" + email}
	w.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{sp}, Called: true})
	w.Machine.View(func(v *fsm.View) {
		if all := v.BudgetsOf("acme", sp); len(all) > 0 {
			budget = all[0].ID
		}
	})
	return member, budget
}

// Spent records a call of a member, some days ago.
func (w *Walk) Spent(email, model string, usd int64, daysAgo int) {
	at, id := time.Now().AddDate(0, 0, -daysAgo).UnixMilli(), fmt.Sprint(email, model, usd, daysAgo)
	w.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
		Account: "acme", ID: id, Hash: api.TokenDigest(id), Member: email, Model: model, Chain: []string{"search", "eng", "acme"},
		Usage: []schema.Quantity{{Capability: "usd", Amount: usd}}, At: at, ReceivedAt: at, Node: 1,
	}}}}})
}

// Holders returns what makes requests as a gateway hands them on.
func (w *Walk) Holders(t *testing.T) holders {
	serve := NewHolders(w.Config())
	return func(key, method, path, body string) nodeapi.HolderResponse {
		return serve(t.Context(), "", nodeapi.HolderRequest{Key: key, IP: "192.0.2.1", Method: method, Target: client.HolderPrefix + path, Body: []byte(body)})
	}
}

// holders asks as a gateway for all accounts does, from 192.0.2.1.
type holders func(key, method, path, body string) nodeapi.HolderResponse
