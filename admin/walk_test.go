package admin

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

// callerPrefix begins the tokens of callers that exist only in tests. The rest is their rights, as JSON.
const callerPrefix = "test:"

func TestMain(m *testing.M) {
	credentials = append(credentials, func(_ *fsm.View, secret string) (who identity, ok bool) {
		text, ok := strings.CutPrefix(secret, callerPrefix)
		var r people.Rights
		if !ok || json.Unmarshal([]byte(text), &r) != nil {
			return who, false
		}
		return identity{rights: []*people.Rights{&r}, actor: fsm.Actor{Type: "member", ID: r.ID}}, true
	})
	m.Run()
}

// caller returns the token of somebody with rights.
func caller(r people.Rights) string {
	r.ID = "mem_test"
	text, err := json.Marshal(r)
	if err != nil {
		panic(err)
	}
	return callerPrefix + string(text)
}

// walk is a control plane with two projects. Everything of the project "zebra" has that word in its id, and
// "quagga" in what only its own people know: names, emails, metadata, amounts.
type walk struct {
	*plane
	schemas map[string]any
	victims map[string]string // ids of what belongs to zebra, by the part of a path before them
}

func newWalk(t *testing.T) *walk {
	p := newPlane(t)
	w := &walk{plane: p, victims: map[string]string{"accounts": "acme", "entities": "zebra-user", "statements": "2026-01", "nodes": "n2"}}
	p.must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"org"},{"id":"project"},{"id":"user"}]}`)
	p.apply(fsm.PutAccount{ID: "globex"})
	p.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"eng","type":"org"},{"id":"search","type":"project","parent":"eng"},{"id":"alice","type":"user","parent":"search"},
		{"id":"zebra","type":"project","parent":"eng","name":"quagga"},{"id":"zebra-user","type":"user","parent":"zebra","name":"quagga","metadata":{"note":"quagga"}}]}`)
	p.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"zebra-user","capability":"tokens","limit":10000,"cadence":"month"},{"entity":"zebra","capability":"tokens","limit":10000,"cadence":"month"}]}`)
	budget := p.assignment("zebra-user", "tokens")
	w.victims["assignments"] = budget.ID
	p.must("PUT", "/v1/accounts/acme/policies/zebra-policy", `{"name":"quagga","budgets":[{"capability":"usd","limit":7,"cadence":"month"}]}`)
	p.must("PUT", "/v1/accounts/acme/policies/zebra-policy/bindings", `{"entities":["zebra"]}`)
	w.victims["policies"] = "zebra-policy"
	w.victims["keys"] = p.must("POST", "/v1/accounts/acme/keys", `{"name":"quagga","entity":"zebra-user"}`).json["id"].(string)
	p.must("PUT", "/v1/accounts/acme/roles/keeper", `{"tier":"project","permissions":["key:read"]}`) // roles are the account's, and no secret
	w.victims["roles"] = "keeper"
	w.victims["members"] = p.must("POST", "/v1/accounts/acme/members", `{"email":"quagga@acme.test","name":"quagga","roles":[{"role":"keeper","entity":"zebra"}]}`).json["id"].(string)
	w.victims["tokens"] = "tok_zebra"
	p.apply(fsm.PutToken{Token: fsm.Token{ID: "tok_zebra", Name: "quagga", Role: fsm.RoleAdmin, Account: "acme", Digest: TokenDigest("zebra")}})
	w.event("zebra-event", "quagga", "zebra-user", "zebra", "eng", "acme")
	at := time.Now().UnixMilli()
	p.refusals = []enforcer.NodeRefusal{{Node: 1, Refusal: enforcer.Refusal{At: at, Code: "frozen", Entities: []string{"zebra-user"}, Model: "quagga", Detail: "quagga"}}}
	return w
}

// event records an event of the first entity of a chain.
func (w *walk) event(id, model string, chain ...string) {
	at := time.Now().UnixMilli()
	w.apply(fsm.Reconcile{Parts: []fsm.Part{{Node: 1, Boot: 1, Events: []fsm.Event{{
		Account: "acme", ID: id, Hash: TokenDigest(id), Entities: chain[:1], Chain: chain, Model: model,
		Usage: []fsm.Quantity{{Capability: fsm.CapTokens, Amount: 7}}, At: at, ReceivedAt: at, Node: 1, Metadata: map[string]string{"model": model},
	}}}}})
}

// fill returns a document that fits a schema: what is required, and whatever can name something of zebra.
func (w *walk) fill(schema map[string]any, name string) any {
	if ref, ok := schema["$ref"].(string); ok {
		return w.fill(w.schemas[ref[strings.LastIndex(ref, "/")+1:]].(map[string]any), name)
	}
	if all, ok := schema["oneOf"].([]any); ok {
		return w.fill(all[0].(map[string]any), name)
	}
	if all, ok := schema["enum"].([]any); ok {
		return all[0]
	}
	kind, _ := schema["type"].(string)
	if kinds, ok := schema["type"].([]any); ok {
		kind = kinds[0].(string)
	}
	switch kind {
	case "object":
		out := map[string]any{}
		properties, _ := schema["properties"].(map[string]any)
		required, _ := schema["required"].([]any)
		for key, p := range properties {
			names := strings.HasPrefix(key, "entit") || key == "parent" || w.victims[strings.TrimSuffix(key, "s")+"s"] != ""
			if sub := p.(map[string]any); sub["readOnly"] != true && (names || slices.Contains(required, any(key))) {
				out[key] = w.fill(sub, key)
			}
		}
		return out
	case "array":
		return []any{w.fill(schema["items"].(map[string]any), name)}
	case "integer", "number":
		return max(1, number(schema["minimum"]))
	case "boolean":
		return true
	}
	return w.text(schema, name)
}

func number(x any) float64 { n, _ := x.(float64); return n }

func (w *walk) text(schema map[string]any, name string) string {
	singular := strings.TrimSuffix(name, "s")
	switch {
	case schema["format"] == "date-time":
		return time.Now().UTC().AddDate(3, 0, 0).Format(time.RFC3339)
	case w.victims[singular+"s"] != "":
		return w.victims[singular+"s"]
	}
	switch singular {
	case "entity", "parent", "entitie", "id":
		return "zebra-user"
	case "event_id":
		return "zebra-event"
	case "email":
		return "mallory@acme.test"
	case "permission", "action", "need":
		return "key:read"
	case "tier":
		return "project"
	case "type", "entity_type":
		return "user"
	case "capability", "capabilitie":
		return "tokens"
	case "url":
		return "https://example.com/x"
	case "month":
		return "2026-01"
	}
	return "zebra"
}

// operation is one of the document, with a request that concerns zebra.
type operation struct {
	name, method, path, body string
	queries                  []string
}

func (w *walk) operations(t *testing.T) (all []operation) {
	doc := document(t)
	w.schemas = doc["components"].(map[string]any)["schemas"].(map[string]any)
	for path, item := range doc["paths"].(map[string]any) {
		if !strings.HasPrefix(path, "/v1/") {
			continue
		}
		for method, o := range item.(map[string]any) {
			op := o.(map[string]any)
			x := operation{name: strings.ToUpper(method) + " " + path, method: strings.ToUpper(method), queries: []string{""}}
			parts := strings.Split(path, "/")
			for i, part := range parts {
				if strings.HasPrefix(part, "{") {
					if parts[i] = w.victims[parts[i-1]]; parts[i] == "" {
						parts[i] = "zebra"
					}
				}
			}
			x.path = strings.Join(parts, "/")
			if body, ok := op["requestBody"].(map[string]any); ok {
				schema := body["content"].(map[string]any)["application/json"].(map[string]any)["schema"].(map[string]any)
				text, err := json.Marshal(w.fill(schema, ""))
				if err != nil {
					t.Fatal(err)
				}
				x.body = string(text)
			}
			required := url.Values{}
			params, _ := op["parameters"].([]any)
			for _, p := range params {
				q := p.(map[string]any)
				schema, _ := q["schema"].(map[string]any)
				name := q["name"].(string)
				if q["in"] != "query" || schema["type"] != "string" || schema["enum"] != nil || name == "after" {
					continue
				}
				value := url.Values{name: {w.text(schema, name)}}
				if q["required"] == true {
					maps.Copy(required, value)
				}
				// The last names a part of the other project's people, after a parameter that is oddly written.
				x.queries = append(x.queries, value.Encode(), "model&"+name+"=search")
			}
			for i := range x.queries {
				x.queries[i] = strings.Trim(x.queries[i]+"&"+required.Encode(), "&")
			}
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b operation) int { return strings.Compare(a.name, b.name) })
	return all
}

// Every operation of the OpenAPI document is called for what belongs to a project, by those who have nothing
// to do with it. Nothing of it is told, and nothing changes. A new operation is covered as it is.
func TestNobodyReachesWhatIsNotHis(t *testing.T) {
	if testing.Short() {
		t.Skip("takes half a minute with the race detector")
	}
	w := newWalk(t)
	operations := w.operations(t)
	admin := people.Rights{Account: "acme", Grants: []people.Grant{{Role: people.ProjectAdmin, Entity: "search"}}}
	view := people.Rights{Account: "acme", Grants: []people.Grant{{Role: people.Owner, Entity: "acme"}}, Only: []people.Permission{"ledger:read", "assignment:read", "entity:read"}, Within: "search"}
	everything, _ := json.Marshal(people.Permissions)
	callers := map[string]string{
		"another account's owner":       caller(people.Rights{Account: "globex", Grants: []people.Grant{{Role: people.Owner, Entity: "globex"}}}),
		"another account's token":       w.token(fsm.RoleAdmin, "globex"),
		"another project's admin":       caller(admin),
		"another org's admin":           caller(people.Rights{Account: "acme", Grants: []people.Grant{{Role: people.OrgAdmin, Entity: "sales"}}}),
		"an ordinary member":            holding(people.Ordinary, "search"),
		"a view that may do everything": w.must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":`+string(everything)+`}`).json["token"].(string),
		"a member without a role":       caller(people.Rights{Account: "acme"}),
		"somebody who makes budgets":    caller(people.Rights{Account: "acme", Grants: admin.Grants, Only: []people.Permission{"assignment:write", "assignment:read"}}),
		"an embedded view":              caller(view),
		"nobody":                        "",
		"a stranger":                    "bt_stranger",
	}
	wellFormed := 0
	for _, op := range operations {
		for _, who := range slices.Sorted(maps.Keys(callers)) {
			for _, query := range op.queries {
				before := w.changes()
				r := w.call(callers[who], op.method, op.path+"?"+query, op.body)
				what := fmt.Sprintf("%s?%s as %s: %d %.300s", op.name, query, who, r.status, r.body)
				if strings.Contains(string(r.body), "quagga") || r.status < 300 && strings.Contains(string(r.body), "zebra") {
					t.Errorf("tells what it must not: %s", what)
				}
				if after := w.changes(); !slices.Equal(before, after) {
					t.Errorf("changes something: %s\n%s\n%s", what, op.body, after[0])
				}
				if r.status >= 500 && r.status != http.StatusServiceUnavailable {
					t.Errorf("fails: %s", what)
				}
			}
		}
	}
	for _, op := range operations { // the same requests say something to somebody who may make them
		if r := w.call(w.root, op.method, op.path+"?"+op.queries[0], op.body); r.status != http.StatusBadRequest {
			wellFormed++
		} else {
			t.Logf("not well formed: %s %s: %s", op.name, op.body, r.body)
		}
	}
	if wellFormed*10 < len(operations)*8 {
		t.Errorf("only %d of %d requests are well formed, so the rest proves little", wellFormed, len(operations))
	}
}

// changes returns the latest entry of the audit trail about something that was done, which every change is,
// and what the cluster was asked to do besides.
func (w *walk) changes() []string {
	w.t.Helper()
	items, _, err := w.machine.ListAudit(fsm.AuditFilter{Outcome: fsm.OutcomeOK}, 0, 1)
	if err != nil || len(items) != 1 {
		w.t.Fatal(err)
	}
	w.cluster.mu.Lock()
	defer w.cluster.mu.Unlock()
	return []string{fmt.Sprint(items[0].Seq, " ", items[0].Action, " ", items[0].Target), fmt.Sprint(w.cluster.removed, w.cluster.leader)}
}
