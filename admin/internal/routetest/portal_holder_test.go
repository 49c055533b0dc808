package routetest

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/portal"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestAKeyReadsItsBalanceAndManagesItsChildren(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ask, ada := w.Holders(t), w.Ada(people.Ordinary, "search")
	w.Must("PUT", "/v1/accounts/acme/defaults/each", admintest.EachMember)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","capability":"usd","limit":4,"cadence":"month"},{"entity":"eng","capability":"usd","limit":999,"cadence":"month"}]}`)
	top := w.Call(ada, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search","budgets":[{"capability":"usd","limit":9,"cadence":"day"}]}`).JSON["secret"].(string)
	child := admintest.Decoded[client.ChildKey](t, ask(top, "POST", "keys", `{"name":"subtask","budgets":[{"capability":"usd","limit":2,"cadence":"never"}],"ttl_ms":60000}`).Body)
	grandchild, sibling := admintest.Decoded[client.ChildKey](t, ask(child.Secret, "POST", "keys", "").Body), admintest.Decoded[client.ChildKey](t, ask(top, "POST", "keys", "").Body)
	for key, want := range map[string]string{
		top:          "key laptop 9/9, member Ada 20/20, shared search 4",
		child.Secret: "key subtask 2/2, parent laptop 9/9, member Ada 20/20",
	} {
		if got := summary(admintest.Decoded[client.List[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items); got != want {
			t.Errorf("balance: %s, want %s", got, want)
		}
	}
	if r := w.Call(ada, "GET", "/v1/accounts/acme/keys/"+grandchild.ID, ""); r.JSON["parent"] != child.ID || r.JSON["member"] != "mem_test" {
		t.Errorf("its member sees %s", r.Body)
	}
	for _, c := range []struct {
		key, method, path string
		status, live      int // below the top key, afterwards
	}{
		{sibling.Secret, "DELETE", "keys/" + child.ID, 404, 3},
		{grandchild.Secret, "GET", "keys/" + child.ID, 404, 3},
		{child.Secret, "DELETE", "keys/" + child.ID, 404, 3},
		{top, "DELETE", "keys/" + w.Victims["keys"], 404, 3},
		{top, "DELETE", "keys/" + child.ID, 204, 1},
		{top, "GET", "keys/" + child.ID, 200, 1},
		{grandchild.Secret, "GET", "balance", 401, 1},
	} {
		r, list := ask(c.key, c.method, c.path, ""), ask(top, "GET", "keys", "").Body
		if live := len(admintest.Decoded[client.List[client.ChildKey]](t, list).Items); r.Status != c.status || live != c.live || strings.Contains(string(list), "secret") {
			t.Errorf("%s %s: %d %s, want %d; then %s, want %d", c.method, c.path, r.Status, r.Body, c.status, list, c.live)
		}
	}
}

func TestWhatAHolderIsRefused(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ask := w.Holders(t)
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).JSON["secret"].(string)
	refused := func(r nodeapi.HolderResponse, status int, words string) {
		t.Helper()
		if r.Status != status || !strings.Contains(string(r.Body), words) {
			t.Errorf("%d %s, want %d and %q", r.Status, r.Body, status, words)
		}
	}
	for body, words := range map[string]string{
		`{"ttl_ms":-1}`: "ttl_ms", `{"ttl":5}`: "ttl", `{"entity":"zebra"}`: "entity", `[`: "body",
		`{"budgets":[{"capability":"usd","cadence":"never"}]}`:           "budgets[0].limit",
		`{"budgets":[{"capability":"eur","limit":1,"cadence":"never"}]}`: "budgets[0].capability",
	} {
		refused(ask(key, "POST", "keys", body), 400, words)
	}
	refused(ask("", "GET", "balance", ""), 401, "API key")
	refused(ask(w.Root, "GET", "balance", ""), 401, "API key")
	refused(ask(key, "PUT", "balance", ""), 405, "GET")
	refused(ask(key, "GET", "../../v1/accounts/acme/requests", ""), 404, "The API has no path")
	refused(admintest.NewHolders(w.Config())(t.Context(), "globex", nodeapi.HolderRequest{Key: key, Method: "GET", Target: client.HolderPrefix + "balance"}), 401, "API key")
	w.Must("PUT", "/v1/accounts/acme/policies/p", `{"default":true,"forbid_child_keys":true}`)
	refused(ask(key, "POST", "keys", ""), 403, "does not allow child keys")
	w.Must("PUT", "/v1/accounts/acme/policies/p", `{"default":true,"ips":{"allow":["10.0.0.0/8"]}}`)
	refused(ask(key, "GET", "balance", ""), 403, "192.0.2.1")
}

func TestAHolderCannotFillTheLogOrTheRequests(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ask := w.Holders(t)
	top := admintest.Decoded[client.Key](t, w.Must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search","budgets":[{"capability":"usd","limit":9,"cadence":"day"}]}`).Body)
	child := admintest.Decoded[client.ChildKey](t, ask(top.Secret, "POST", "keys", "").Body)
	more := `{"assignment":"` + top.Budgets[0].Assignment + `","amount":1}`
	admintest.WantStatus(t, "a child's request", w.Call(child.Secret, "POST", admintest.RequestsPath, more), 403)
	admintest.WantStatus(t, "its parent's", w.Call(top.Secret, "POST", admintest.RequestsPath, more), 200)

	for _, c := range []struct {
		method, path, body string
		status, least      int
	}{
		{"POST", "keys", `{"ttl_ms":1}`, 400, portal.ChildBurst - 1}, // these fail, so only the pace ends them
		{"DELETE", "keys/" + child.ID, "", 204, 1},                   // the first one is never refused
	} {
		for n := 0; ; n++ {
			if r := ask(top.Secret, c.method, c.path, c.body); r.Status == 429 && n >= c.least {
				break
			} else if r.Status != c.status || n > 2*portal.ChildBurst {
				t.Fatalf("%s number %d: %d %s", c.method, n, r.Status, r.Body)
			}
		}
	}
}
