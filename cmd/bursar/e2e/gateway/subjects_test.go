package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// chatFor makes one call for an end user. Its ten tokens of output are all that it costs.
func (g *twoGateways) chatFor(gateway, user, model string) (*http.Response, string) {
	g.T.Helper()
	q, _ := http.NewRequest(http.MethodPost, "http://"+gateway+"/v1/chat/completions", strings.NewReader(fmt.Sprintf(
		`{"model":%q,"user":%q,"max_tokens":10,"messages":[{"role":"user","content":"[[demo out=10]]"}]}`, model, user)))
	q.Header.Set("Authorization", "Bearer "+g.keys["acme"])
	a, err := e2e.Send(g.HTTP, q)
	if err != nil {
		g.T.Fatal(err)
	}
	defer a.Body.Close()
	body, _ := io.ReadAll(a.Body)
	return a, string(body)
}

// prints waits until a command's output has a text.
func (g *twoGateways) prints(want string, args ...string) {
	g.T.Helper()
	e2e.Eventually(g.T, e2e.ReadyWithin, func() error {
		if out := g.MustBursar(0, args...); !strings.Contains(out, want) {
			return fmt.Errorf("bursar %s prints no %q:\n%s", strings.Join(args, " "), want, out)
		}
		return nil
	})
}

func TestEachEndUserFallsBackAndIsThenRefusedInWords(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	g.Put(0, "/v1/prices", json.RawMessage(`{
		"large": {"input_cost_per_token": 0, "output_cost_per_token": 0.1}, "small": {"input_cost_per_token": 0, "output_cost_per_token": 0.01}}`))
	g.MustBursar(0, "default", "set", "acme", "customers", "--subject", "end_user", "--budget", "usd=1/never@large", "--budget", "usd=2/never")
	g.MustBursar(0, "policy", "set", "acme", "cheaper", "--default", "--fallback", "lar*=small")
	for i, gateway := range []string{g.inside, g.addr} {
		user := fmt.Sprint("u-", i)
		for call := range 11 {
			want := map[bool]string{true: "small"}[call > 0]
			if a, body := g.chatFor(gateway, user, "large"); a.StatusCode != 200 || a.Header.Get(client.HeaderFallback) != want {
				t.Fatalf("call %d of %s: %d %v %s", call, user, a.StatusCode, a.Header, body)
			}
		}
		g.prints("usd=2", "usage", "acme", "--every", "month", "--by", "subject:end_user", "--subject", "end_user:"+user)
		if a, body := g.chatFor(gateway, user, "small"); a.StatusCode != 429 || !strings.Contains(body, "Budget exceeded for end user "+user+": $2.00 of $2.00 used.") {
			t.Errorf("the last call of %s: %d %s", user, a.StatusCode, body)
		}
	}
	g.prints(`"subjects":{"end_user":"~`, "ledger", "list", "acme", "--subject", "end_user:u-1", "-o", "ndjson")
	g.MustBursar(0, "ledger", "verify", "acme")

	if a, body := g.chatFor(g.addr, "u-2", "unheard-of"); a.Header.Get(client.HeaderCode) != "model_unpriced" || !strings.Contains(body, "unheard-of") {
		t.Errorf("a model without a price: %d %s", a.StatusCode, body)
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		var listed client.List[client.RefusedCheck]
		if err := g.Get(0, "/v1/accounts/acme/refusals?code=model_unpriced", &listed); err != nil || len(listed.Items) != 1 || *listed.Items[0].Model != "unheard-of" {
			return fmt.Errorf("%+v, %v", listed.Items, err)
		}
		return nil
	})

	file := filepath.Join(g.Dir, "acme.yaml")
	if err := os.WriteFile(file, []byte(`accounts: [{id: acme, detect_subjects: false, policies: [{id: cheaper, fallbacks: [{from: a, to: b}]}]}]`), e2e.ModePrivate); err != nil {
		t.Fatal(err)
	}
	g.MustBursar(0, "apply", "-f", file)
	g.prints(`"to": "b"`, "policy", "get", "acme", "cheaper", "-o", "json")
	g.post("acme", g.addr+"/v1/chat/completions", `{"model":"small","user":"u-0","max_tokens":1,"messages":[]}`, http.StatusOK)
	g.MustBursar(0, "account", "set", "acme", "--detect-subjects")
	g.post("acme", g.addr+"/v1/chat/completions", `{"model":"small","user":"u-0","max_tokens":1,"messages":[]}`, http.StatusTooManyRequests)
}
