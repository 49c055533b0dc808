package admin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

const sellCredits = `{"capabilities":[{"id":"credits","unit":"credit","from_cost":{"rate":"7654321"}}]}`

// Every operation is called by views that may do everything but read the ledger. Every amount of dollars, and
// the rate, has the digits 7654321.
func TestAViewWithoutTheLedgerLearnsNoCost(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/capabilities", sellCredits)
	w.must("PUT", "/v1/prices", `{"zebra":{"input_cost_per_token":0.7654321}}`)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":76543210,"cadence":"month"},
		{"entity":"zebra-user","capability":"usd","limit":7654321,"cadence":"month","mode":"allocated"},{"entity":"eng","capability":"credits","limit":9,"cadence":"month"}]}`)
	dollars := w.assignment("zebra-user", "usd")
	w.settle("costly", dollars, 7654321)
	w.victims["assignments"] = dollars.ID
	w.victims["requests"] = w.must("POST", "/v1/accounts/acme/requests", `{"assignment":"`+dollars.ID+`","amount":7654321}`).json["id"].(string)
	w.must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"other","type":"org"}]}`)
	all, _ := json.Marshal(slices.DeleteFunc(slices.Clone(people.Permissions), func(p people.Permission) bool { return p == "ledger:read" }))
	view := func(more string) string {
		return w.must("POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":`+string(all)+more+`}`).json["token"].(string)
	}
	if r := w.call(view(`,"capabilities":["usd"]`), "GET", "/v1/accounts/acme/balances", ""); !strings.Contains(string(r.body), "7654321") {
		t.Errorf("a view that names usd: %s", r.body)
	}
	operations := slices.DeleteFunc(w.operations(t), func(op operation) bool { return strings.HasSuffix(op.path, "/test") }) // those call out
	operations = slices.Insert(operations, 0,
		operation{method: "POST", path: "/v1/accounts/acme/entities/zebra-user/move", body: `{"parent":"other"}`, queries: []string{""}},
		operation{method: "GET", path: "/v1/accounts/acme/tree", queries: []string{"sort_by=used&order=desc&limit=1", "capabilities=usd"}})
	tokens := []string{view(""), view(`,"capabilities":["credits"]`)}
	for _, reads := range []bool{true, false} { // before writes take things away
		for _, op := range operations {
			for i, token := range tokens {
				for _, query := range op.queries {
					if reads != (op.method == "GET" || strings.HasSuffix(op.path, "/move")) {
						continue
					}
					r := w.call(token, op.method, op.path+"?"+query, op.body)
					if body := string(r.body); strings.Contains(body, "7654321") || r.status < 300 && (strings.Contains(body, `"usd"`) || i == 1 && strings.Contains(body, `"capability":"tokens"`)) {
						t.Errorf("view %d: %s %s?%s: %d %.400s", i, op.method, op.path, query, r.status, body)
					}
				}
			}
		}
	}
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

func TestARateStaysUntilItIsEnded(t *testing.T) {
	p := newPlane(t)
	for _, step := range []struct{ more, want string }{
		{`"credits","unit":"credit","from_cost":{"rate":"0.50"}`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit"`, `"from_cost":{"rate":"0.5"}`},
		{`"credits","unit":"credit","from_cost":{"rate":"1,5"}`, `capabilities[0].from_cost.rate`},
		{`"credits","unit":"credit","from_cost":{"rate":"1","exceptions":[{"models":[],"rate":"2"}]}`, `from_cost.exceptions[0].models`},
		{`"tokens","unit":"token","from_cost":{"rate":"1"}`, `built-in`},
		{`"credits","unit":"credit","from_cost":{}`, `"builtin":false}`},
	} {
		if r := p.call(p.root, "PUT", "/v1/capabilities", `{"capabilities":[{"id":`+step.more+`}]}`); !strings.Contains(string(r.body), step.want) {
			t.Errorf("%s: %s, want %s", step.more, r.body, step.want)
		}
	}
}

func TestAKeyThatPaysInCreditsLearnsNoCost(t *testing.T) {
	w := newWalk(t)
	ask := w.holders(t)
	w.must("PUT", "/v1/capabilities", sellCredits)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":7654321,"cadence":"month"},{"entity":"search","capability":"credits","limit":9,"cadence":"month"}]}`)
	key := w.must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).json["secret"].(string)
	if got := decoded[items[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items; len(got) != 1 || got[0].Capability != "credits" {
		t.Errorf("balance: %+v", got)
	}
	for capability, refused := range map[string]bool{"usd": true, "credits": false} { // a child's balance has what it has used
		if r := ask(key, "POST", "keys", `{"budgets":[{"capability":"`+capability+`","limit":2,"cadence":"never"}]}`); refused && r.Status != 403 || !refused && r.Status >= 300 {
			t.Errorf("a child with %s: %d %s", capability, r.Status, r.Body)
		}
	}
	if r := w.call(key, "POST", "/v1/accounts/acme/requests", `{"assignment":"`+w.assignment("eng", "usd").ID+`","amount":1}`); r.status != 404 {
		t.Errorf("a request for dollars: %d %s", r.status, r.body)
	}
	if r := w.call(key, "POST", "/v1/accounts/acme/requests", `{"Assignment":"`+w.assignment("eng", "usd").ID+`","amount":1}`); r.status < 400 {
		t.Errorf("in another case: %d %s", r.status, r.body)
	}
}

func TestAViewRemovesNoBudgetThatItDoesNotShow(t *testing.T) {
	w := newWalk(t)
	const policy, standard = "/v1/accounts/acme/policies/own", "/v1/accounts/acme/defaults/own"
	const dollars = `"budgets":[{"capability":"usd","limit":7654321,"cadence":"month"}]`
	w.must("PUT", policy, `{`+dollars+`}`)
	w.must("PUT", standard, `{"under":"search","subject":"end_user",`+dollars+`}`)
	view := w.must("POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":["policy:write","assignment:write"]}`).json["token"].(string)
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", policy, `{"budgets":[]}`, 200},
		{"PUT", standard, `{"under":"search","subject":"end_user","budgets":[{"capability":"requests","limit":1,"cadence":"month"}]}`, 403},
		{"DELETE", standard, "", 403},
	} {
		r := w.call(view, c.method, c.path, c.body)
		if left := w.must("GET", c.path, "").body; r.status != c.status || !strings.Contains(string(left), "7654321") {
			t.Errorf("%s %s: %d %s, want %d; it leaves %s", c.method, c.path, r.status, r.body, c.status, left)
		}
	}
}
