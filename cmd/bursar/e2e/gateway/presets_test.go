package gateway

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestPresetsServeTheirOwnModelsFromLaunchDayOn(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	var prompts e2e.LockedBuffer
	vendors := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct{ Model string }
		if json.NewDecoder(r.Body).Decode(&call) != nil {
			fmt.Fprint(w, `{"data":[]}`)
			return
		}
		fmt.Fprintf(&prompts, "%s=%s ", strings.Split(r.URL.Path, "/")[1], call.Model)
		fmt.Fprintf(w, `{"model":%q,"choices":[{}],"usage":{"prompt_tokens":1000,"completion_tokens":100}}`, call.Model)
	}))
	t.Cleanup(vendors.Close)
	prices := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"gpt-19-astra":{"litellm_provider":"openai","input_cost_per_token":1e-6,"output_cost_per_token":1e-5}}`)
	}))
	t.Cleanup(prices.Close)
	says := func(want string, args ...string) {
		t.Helper()
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			if stdout, stderr, _ := g.Bursar(0, args...); !regexp.MustCompile(want).MatchString(stdout + stderr) {
				return fmt.Errorf("bursar %v prints\n%s%s\nwant %s", args, stdout, stderr, want)
			}
			return nil
		})
	}
	add := func(id, want string) {
		t.Helper()
		says(want, "provider", "set", id, "--preset", id, "--base-url", vendors.URL+"/"+id+"/v1")
	}
	g.MustBursar(0, "provider", "delete", "company")
	g.MustBursar(0, "budget", "set", "acme", "acme", "usd", "20", "--every", "never")
	add("openai", "preset:openai")
	add("together", `preset:together.*\n$`) // and no warning
	add("groq", "groq will receive the calls to .*openai/gpt-oss-120b.* that now go to together")
	add("deepseek", "preset:deepseek")
	add("ollama", "Without a list of models")
	says(`groq .*\ntogether `, "provider", "route", "acme", "openai/gpt-oss-120b")

	call := func(gateway, model string, status int) (event, answer string) {
		t.Helper()
		event, body := g.post("acme", gateway+"/v1/chat/completions", `{"messages":[],"model":"`+model+`"}`, status)
		return event, string(body)
	}
	if _, answer := call(g.inside, "deepseek-r1:70b", http.StatusForbidden); !strings.Contains(answer, "fallback prices") {
		t.Errorf("the refusal does not name the setting: %s", answer)
	}
	g.MustBursar(0, "prices", "set", "ollama/*", "--in", "0", "--out", "0")
	var launched []string
	for _, gateway := range []string{g.inside, g.addr} {
		call(gateway, "gpt-4o", http.StatusOK)
		call(gateway, "chat-latest", http.StatusOK)
		call(gateway, "deepseek-r1:70b", http.StatusOK)
		event, _ := call(gateway, "gpt-19-astra", http.StatusOK)
		launched = append(launched, event)
	}
	if want := "openai=gpt-4o openai=chat-latest ollama=deepseek-r1:70b openai=gpt-19-astra "; prompts.String() != want+want {
		t.Errorf("the vendors got %s", &prompts)
	}
	says(`stand_in`, "alert", "list", "acme", "-o", "json")

	g.MustBursar(0, "prices", "refresh", "--from", prices.URL)
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		ledger := g.Ledger(0)
		for _, event := range launched {
			if l := ledger[event]; len(l) != 2 || l[0].Usage["usd"]+l[1].Usage["usd"] != 2_000_000 {
				return fmt.Errorf("the call has the lines %+v, want two that add up to $0.002", l)
			}
		}
		return nil
	})
	g.MustBursar(0, "ledger", "verify", "acme")

	// A policy that rules out the server of one's own lets an open model's successor go to its maker.
	g.MustBursar(0, "policy", "set", "acme", "hosted", "--block-provider", "ollama")
	g.MustBursar(0, "policy", "bind", "acme", "hosted", "acme")
	call(g.inside, "deepseek-r1:70b", http.StatusForbidden)
	if call(g.inside, "deepseek-v19-pro", http.StatusOK); !strings.HasSuffix(prompts.String(), "deepseek=deepseek-v19-pro ") {
		t.Errorf("the vendors got %s", &prompts)
	}

	g.MustBursar(0, "prices", "discount", "openai", "10")
	var token client.Token
	if err := g.Insist(http.MethodPost, "http://"+g.Nodes[0].Admin+"/v1/tokens", map[string]string{"name": "t", "role": "admin", "account": "globex"}, &token); err != nil {
		t.Fatal(err)
	}
	tenant := g.In(t)
	tenant.Token = token.Token
	for path, secret := range map[string]string{
		"/v1/prices/layers": "discount", "/v1/prices?model=gpt-4o": "discount", "/v1/accounts/globex/model-routes?model=gpt-4o": "openai",
	} {
		for who, sees := range map[*e2e.Cluster]bool{g.Cluster: true, tenant: false} {
			var body json.RawMessage
			if err := who.Get(0, path, &body); err != nil || strings.Contains(string(body), secret) != sees {
				t.Errorf("GET %s as an operator (%v): %v, %s", path, sees, err, body)
			}
		}
	}
}
