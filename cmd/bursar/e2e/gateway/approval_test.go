package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestCallsOnTwoGatewaysWaitForOneApproval(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	const chat, body = "/v1/chat/completions", `{"model":"m","max_tokens":5,"messages":[{"role":"user","content":"x"}]}`
	account := "http://" + g.Nodes[0].Admin + "/v1/accounts/acme"
	g.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[{"entity":"acme","capability":"requests","limit":1,"cadence":"never"}]}`))
	g.post("acme", g.addr+chat, body, http.StatusOK)
	g.post("acme", g.addr+chat, body, http.StatusTooManyRequests) // no policy has it wait
	g.MustBursar(0, "policy", "set", "acme", "ask", "--default", "--wait-for-approval", "5m")

	call := func(gateway string) <-chan string {
		done := make(chan string, 1)
		go func() {
			q, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+gateway+chat, strings.NewReader(body))
			q.Header.Set("Authorization", "Bearer "+g.keys["acme"])
			a, err := e2e.Send(new(http.Client), q)
			if err != nil {
				done <- err.Error()
				return
			}
			defer a.Body.Close()
			text, _ := io.ReadAll(a.Body)
			done <- fmt.Sprint(a.StatusCode, " ", string(text))
		}()
		return done
	}
	var all client.List[client.Request]
	pending := func(count int) string {
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if err := g.Insist(http.MethodGet, account+"/requests?order=desc", nil, &all); err != nil || len(all.Items) != count || all.Items[0].State != "pending" {
				return fmt.Errorf("want %d requests, the last pending: %+v, %v", count, all.Items, err)
			}
			return nil
		})
		return all.Items[0].ID
	}

	first, second := call(g.addr), call(g.inside)
	id := pending(1)
	g.get("acme", g.addr+"/bursar/v1/requests", http.StatusOK, id, true)
	g.get("globex", g.addr+"/bursar/v1/requests", http.StatusOK, id, false)
	g.MustBursar(0, "request", "approve", "acme", id, "--amount", "2")
	for _, done := range []<-chan string{first, second} {
		if got := <-done; !strings.HasPrefix(got, "200 ") {
			t.Fatalf("after the approval: %s", got)
		}
	}

	third := call(g.inside)
	pending(2)
	g.MustBursar(0, "raise", "create", "acme", all.Items[0].Assignment, "1", "--for", "1h")
	if got := <-third; !strings.HasPrefix(got, "200 ") {
		t.Fatalf("after a direct raise: %s", got)
	}
	if err := g.Insist(http.MethodGet, account+"/requests?state=pending", nil, &all); err != nil || len(all.Items) > 0 {
		t.Errorf("a request that nobody needs any more: %+v, %v", all.Items, err)
	}

	third = call(g.inside)
	g.MustBursar(0, "request", "deny", "acme", pending(3), "--reason", "enough for today")
	for _, done := range []<-chan string{third, call(g.addr)} { // the last is not asked again
		if got := <-done; !strings.HasPrefix(got, "429 ") || !strings.Contains(got, "denied: enough for today") {
			t.Errorf("after the denial: %s", got)
		}
	}
	if err := g.Insist(http.MethodGet, account+"/requests", nil, &all); err != nil || len(all.Items) != 3 || !all.Items[0].ByCall || all.Items[0].Call == nil || all.Items[0].Call.Model == "" {
		t.Errorf("%+v, %v", all.Items, err)
	}
}

func TestACallThatAPoolsRestRefusesRequestsMoreOfThePool(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	const chat, body = "/v1/chat/completions", `{"model":"m","max_tokens":5,"messages":[{"role":"user","content":"x"}]}`
	g.Put(0, "/v1/entity-types", client.EntityTypes{EntityTypes: []client.EntityType{{ID: "team"}}})
	g.Put(0, "/v1/accounts/acme/entities", json.RawMessage(`{"entities":[{"id":"app","type":"team"}]}`))
	for _, budget := range []string{`"entity":"acme","limit":10,"guarantee_allocations":true`, `"entity":"app","limit":9,"mode":"allocated"`} {
		g.Put(0, "/v1/accounts/acme/assignments", json.RawMessage(`{"assignments":[{"capability":"requests","cadence":"never",`+budget+`}]}`))
	}
	g.post("acme", g.addr+chat, body, http.StatusOK)
	g.post("acme", g.addr+chat, body, http.StatusTooManyRequests)
	g.MustBursar(0, "policy", "set", "acme", "ask", "--default", "--wait-for-approval", "5m")

	status := make(chan int, 1)
	go func() { status <- g.send("acme", chat, body) }()
	var all client.List[client.Request]
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if err := g.Insist(http.MethodGet, "http://"+g.Nodes[0].Admin+"/v1/accounts/acme/requests", nil, &all); err != nil || len(all.Items) != 1 {
			return fmt.Errorf("want one request: %+v, %v", all.Items, err)
		}
		return nil
	})
	g.MustBursar(0, "request", "approve", "acme", all.Items[0].ID)
	if got := <-status; got != http.StatusOK {
		t.Errorf("after the approval of %+v: status %d", all.Items[0], got)
	}
}
