package admin

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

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

func TestAKeyThatPaysInCreditsLearnsNoCost(t *testing.T) {
	w := newWalk(t)
	ask := w.holders(t)
	w.must("PUT", "/v1/capabilities", sellCredits)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":7654321,"cadence":"month"},{"entity":"search","capability":"credits","limit":9,"cadence":"month"}]}`)
	key := w.must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).json["secret"].(string)
	if got := decoded[client.List[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items; len(got) != 1 || got[0].Capability != "credits" {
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
