package admin

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

// holders asks as a gateway for all accounts does, from 192.0.2.1.
type holders func(key, method, path, body string) client.HolderResponse

func (w *walk) holders(t *testing.T) holders {
	serve := Holders(w.config())
	return func(key, method, path, body string) client.HolderResponse {
		return serve(t.Context(), "", client.HolderRequest{Key: key, IP: "192.0.2.1", Method: method, Target: client.HolderPrefix + path, Body: []byte(body)})
	}
}

func TestAKeyReadsItsBalanceAndManagesItsChildren(t *testing.T) {
	w := newWalk(t)
	ask, ada := w.holders(t), w.member(people.Ordinary)
	w.must("PUT", "/v1/accounts/acme/defaults/each", eachMember)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","capability":"usd","limit":4,"cadence":"month"},{"entity":"eng","capability":"usd","limit":999,"cadence":"month"}]}`)
	top := w.call(ada, "POST", "/v1/accounts/acme/keys", `{"name":"laptop","entity":"search","budgets":[{"capability":"usd","limit":9,"cadence":"day"}]}`).json["secret"].(string)
	child := decoded[client.ChildKey](t, ask(top, "POST", "keys", `{"name":"subtask","budgets":[{"capability":"usd","limit":2,"cadence":"never"}],"ttl_ms":60000}`).Body)
	grandchild, sibling := decoded[client.ChildKey](t, ask(child.Secret, "POST", "keys", "").Body), decoded[client.ChildKey](t, ask(top, "POST", "keys", "").Body)
	for key, want := range map[string]string{
		top:          "key laptop 9/9, member Ada 20/20, shared search 4",
		child.Secret: "key subtask 2/2, parent laptop 9/9, member Ada 20/20",
	} {
		if got := summary(decoded[items[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items); got != want {
			t.Errorf("balance: %s, want %s", got, want)
		}
	}
	if r := w.call(ada, "GET", "/v1/accounts/acme/keys/"+grandchild.ID, ""); r.json["parent"] != child.ID || r.json["member"] != "mem_test" {
		t.Errorf("its member sees %s", r.body)
	}
	for _, c := range []struct {
		key, method, path string
		status, live      int // below the top key, afterwards
	}{
		{sibling.Secret, "DELETE", "keys/" + child.ID, 404, 3},
		{grandchild.Secret, "GET", "keys/" + child.ID, 404, 3},
		{child.Secret, "DELETE", "keys/" + child.ID, 404, 3},
		{top, "DELETE", "keys/" + w.victims["keys"], 404, 3},
		{top, "DELETE", "keys/" + child.ID, 204, 1},
		{top, "GET", "keys/" + child.ID, 200, 1},
		{grandchild.Secret, "GET", "balance", 401, 1},
	} {
		r, list := ask(c.key, c.method, c.path, ""), ask(top, "GET", "keys", "").Body
		if live := len(decoded[items[client.ChildKey]](t, list).Items); r.Status != c.status || live != c.live || strings.Contains(string(list), "secret") {
			t.Errorf("%s %s: %d %s, want %d; then %s, want %d", c.method, c.path, r.Status, r.Body, c.status, list, c.live)
		}
	}
}

func TestWhatAHolderIsRefused(t *testing.T) {
	w := newWalk(t)
	ask := w.holders(t)
	key := w.must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).json["secret"].(string)
	refused := func(r client.HolderResponse, status int, words string) {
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
	refused(ask(w.root, "GET", "balance", ""), 401, "API key")
	refused(ask(key, "PUT", "balance", ""), 405, "GET")
	refused(ask(key, "GET", "../../v1/accounts/acme/requests", ""), 404, "nothing")
	refused(Holders(w.config())(t.Context(), "globex", client.HolderRequest{Key: key, Method: "GET", Target: client.HolderPrefix + "balance"}), 401, "API key")
	w.must("PUT", "/v1/accounts/acme/policies/p", `{"default":true,"forbid_child_keys":true}`)
	refused(ask(key, "POST", "keys", ""), 403, "forbids child keys")
	w.must("PUT", "/v1/accounts/acme/policies/p", `{"default":true,"ips":{"allow":["10.0.0.0/8"]}}`)
	refused(ask(key, "GET", "balance", ""), 403, "192.0.2.1")
}
