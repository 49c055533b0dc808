package gateway

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestAzuresZonesAndRouterArePricedOrMarked(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	azure := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"model":%q,"choices":[{}],"usage":{"prompt_tokens":1000,"completion_tokens":100}}`, r.UserAgent())
	}))
	t.Cleanup(azure.Close)
	g.MustBursar(0, "provider", "set", "zone", "--kind", "azure", "--region", "eu", "--base-url", azure.URL, "--price-as", "model-router=azure/dear")
	prices := map[string]any{}
	for name, perToken := range map[string]float64{"azure/oak-2031-02-03": 1e-6, "azure/eu/oak": 2e-6, "azure/elm": 3e-6, "azure/dear": 9e-6, "azure/model-router": 1e-7} {
		prices[name] = map[string]float64{"input_cost_per_token": perToken, "output_cost_per_token": perToken}
	}
	g.Put(0, "/v1/prices", prices)
	g.post("acme", g.inside+"/openai/deployments/oak/chat/completions", `{"messages":[]}`, http.StatusOK) // the gateway knows the provider
	for _, c := range []struct{ deployment, served, want string }{
		{"prod", "oak-2031-02-03", "oak-2031-02-03 2200000 1100 []"},
		{"elm", "elm-2031-02-03", "elm 3300000 1100 [price.approximate]"},
		{"model-router", "oak-2031-02-03", "oak-2031-02-03 2300000 1100 []"},
		{"model-router", "new", "model-router 10000000 1100 [price.approximate]"},
	} {
		q, _ := http.NewRequest(http.MethodPost, "http://"+g.inside+"/openai/deployments/"+c.deployment+"/chat/completions", strings.NewReader(`{"messages":[]}`))
		q.Header.Set("Api-Key", g.keys["acme"])
		q.Header.Set("User-Agent", c.served)
		a, err := e2e.Send(g.HTTP, q)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		e2e.Eventually(t, e2e.ReadyWithin, func() error {
			lines := g.Ledger(0)[a.Header.Get(client.HeaderEvent)]
			if len(lines) == 0 {
				return fmt.Errorf("%+v: status %d, and no line", c, a.StatusCode)
			}
			l := lines[0]
			if got := fmt.Sprint(*l.Model, " ", l.Usage["usd"], l.Usage["tokens"], l.Uncertain); got != c.want {
				t.Errorf("%s served by %s: %s, want %s", c.deployment, c.served, got, c.want)
			}
			return nil
		})
	}
	g.MustBursar(0, "ledger", "verify", "acme")
}
