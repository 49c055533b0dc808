package admin

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

// Every operation is called by views that may do everything but read the ledger. Every amount of dollars, and
// the rate, has the digits 7654321.
func TestAViewWithoutTheLedgerLearnsNoCost(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/capabilities", admintest.SellCredits)
	w.Must("PUT", "/v1/prices", `{"zebra":{"input_cost_per_token":0.7654321}}`)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":76543210,"cadence":"month"},
		{"entity":"zebra-user","capability":"usd","limit":7654321,"cadence":"month","mode":"allocated"},{"entity":"eng","capability":"credits","limit":9,"cadence":"month"}]}`)
	dollars := w.Assignment("zebra-user", "usd")
	w.Settle("costly", dollars, 7654321)
	w.Victims["assignments"] = dollars.ID
	w.Victims["requests"] = w.Must("POST", "/v1/accounts/acme/requests", `{"assignment":"`+dollars.ID+`","amount":7654321}`).JSON["id"].(string)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"other","type":"org"}]}`)
	all, _ := json.Marshal(slices.DeleteFunc(slices.Clone(people.Permissions), func(p people.Permission) bool { return p == "ledger:read" }))
	view := func(more string) string {
		return w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":`+string(all)+more+`}`).JSON["token"].(string)
	}
	if r := w.Call(view(`,"capabilities":["usd"]`), "GET", "/v1/accounts/acme/balances", ""); !strings.Contains(string(r.Body), "7654321") {
		t.Errorf("a view that names usd: %s", r.Body)
	}
	operations := slices.DeleteFunc(w.Operations(t), func(op admintest.Operation) bool { return strings.HasSuffix(op.Path, "/test") }) // those call out
	operations = slices.Insert(operations, 0,
		admintest.Operation{Method: "POST", Path: "/v1/accounts/acme/entities/zebra-user/move", Body: `{"parent":"other"}`, Queries: []string{""}},
		admintest.Operation{Method: "GET", Path: "/v1/accounts/acme/tree", Queries: []string{"sort_by=used&order=desc&limit=1", "capabilities=usd"}})
	tokens := []string{view(""), view(`,"capabilities":["credits"]`)}
	for _, reads := range []bool{true, false} { // before writes take things away
		for _, op := range operations {
			for i, token := range tokens {
				for _, query := range op.Queries {
					if reads != (op.Method == "GET" || strings.HasSuffix(op.Path, "/move")) {
						continue
					}
					r := w.Call(token, op.Method, op.Path+"?"+query, op.Body)
					if body := string(r.Body); strings.Contains(body, "7654321") || r.Status < 300 && (strings.Contains(body, `"usd"`) || i == 1 && strings.Contains(body, `"capability":"tokens"`)) {
						t.Errorf("view %d: %s %s?%s: %d %.400s", i, op.Method, op.Path, query, r.Status, body)
					}
				}
			}
		}
	}
}

func TestAConflictShowsNoAmountOfAMetricThatAViewDoesNotName(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"gpu_time","unit":"second"}]}`)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"gpu_time","limit":900,"cadence":"month"},
		{"entity":"zebra-user","capability":"gpu_time","limit":765,"cadence":"month","mode":"allocated"}]}`)
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"other","type":"org"}]}`)
	w.Must("DELETE", "/v1/accounts/acme/policies/zebra-policy", "") // no view moves an entity out from under a plan
	all, _ := json.Marshal(people.Permissions)
	for capability, shown := range map[string]bool{"gpu_time": true, "usd": false} {
		view := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":`+string(all)+`,"capabilities":["`+capability+`"]}`).JSON["token"].(string)
		r := w.Call(view, "POST", "/v1/accounts/acme/entities/zebra-user/move", `{"parent":"other"}`)
		if r.Status != 409 || strings.Contains(string(r.Body), "765") != shown {
			t.Errorf("a view of %s: %d %s", capability, r.Status, r.Body)
		}
	}
}

func TestAKeyThatPaysInCreditsLearnsNoCost(t *testing.T) {
	t.Parallel()
	const monthly, prepaid = `"limit":9,"cadence":"month"`, `"limit":0,"cadence":"never"`
	const features = `{"capabilities":[{"id":"images","unit":"image"},{"id":"credits","unit":"credit","feature_rates":{"images":"10"}}]}`
	t.Run("at a rate", func(t *testing.T) { keyLearnsNoCost(t, admintest.SellCredits, monthly) })
	t.Run("by features", func(t *testing.T) { keyLearnsNoCost(t, features, monthly) })
	t.Run("as callers state", func(t *testing.T) { keyLearnsNoCost(t, `{"capabilities":[{"id":"credits","unit":"credit"}]}`, prepaid) })
}

func keyLearnsNoCost(t *testing.T, capabilities, terms string) {
	w := admintest.NewWalk(t)
	ask := w.Holders(t)
	w.Must("PUT", "/v1/capabilities", capabilities)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"eng","capability":"usd","limit":7654321,"cadence":"month"},{"entity":"search","capability":"credits",`+terms+`}]}`)
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).JSON["secret"].(string)
	if got := admintest.Decoded[client.List[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items; len(got) != 1 || got[0].Capability != "credits" {
		t.Errorf("balance: %+v", got)
	}
	for capability, refused := range map[string]bool{"usd": true, "credits": false} { // a child's balance has what it has used
		if r := ask(key, "POST", "keys", `{"budgets":[{"capability":"`+capability+`","limit":2,"cadence":"never"}]}`); refused && r.Status != 403 || !refused && r.Status >= 300 {
			t.Errorf("a child with %s: %d %s", capability, r.Status, r.Body)
		}
	}
	if r := w.Call(key, "POST", "/v1/accounts/acme/requests", `{"assignment":"`+w.Assignment("eng", "usd").ID+`","amount":1}`); r.Status != 404 {
		t.Errorf("a request for dollars: %d %s", r.Status, r.Body)
	}
	if r := w.Call(key, "POST", "/v1/accounts/acme/requests", `{"Assignment":"`+w.Assignment("eng", "usd").ID+`","amount":1}`); r.Status < 400 {
		t.Errorf("in another case: %d %s", r.Status, r.Body)
	}
}

func TestAViewRemovesNoBudgetThatItDoesNotShow(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const policy, standard = "/v1/accounts/acme/policies/own", "/v1/accounts/acme/defaults/own"
	const dollars = `"budgets":[{"capability":"usd","limit":7654321,"cadence":"month"}]`
	w.Must("PUT", policy, `{`+dollars+`}`)
	w.Must("PUT", standard, `{"under":"search","subject":"end_user",`+dollars+`}`)
	view := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"acme","permissions":["policy:write","assignment:write"]}`).JSON["token"].(string)
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", policy, `{"budgets":[]}`, 200},
		{"PUT", standard, `{"under":"search","subject":"end_user","budgets":[{"capability":"requests","limit":1,"cadence":"month"}]}`, 403},
		{"DELETE", standard, "", 403},
	} {
		r := w.Call(view, c.method, c.path, c.body)
		if left := w.Must("GET", c.path, "").Body; r.Status != c.status || !strings.Contains(string(left), "7654321") {
			t.Errorf("%s %s: %d %s, want %d; it leaves %s", c.method, c.path, r.Status, r.Body, c.status, left)
		}
	}
}
