package gateway

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestCreditsCountLikeDollarsAndShowNone(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	g := startTwoGateways(t)
	g.Put(0, "/v1/prices", json.RawMessage(`{"large": {"input_cost_per_token": 0, "output_cost_per_token": 0.1}}`)) // $1 a call
	file := filepath.Join(t.TempDir(), "credits.yaml")
	if err := os.WriteFile(file, []byte("capabilities:\n  - {id: credits, unit: credit, decimals: 2, from_cost: {rate: 0.10, exceptions: [{models: [x], rate: 2}]}}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	g.MustBursar(0, "apply", "-f", file)
	g.prints("0.1 x=2", "capability", "list")
	g.MustBursar(0, "capability", "set", "credits", "--unit", "credit", "--decimals", "2", "--per-usd", "100", "--model-rate", "lar*=1.5")
	g.MustBursar(0, "default", "set", "acme", "customers", "--subject", "end_user", "--budget", "credits=3/never")
	for range 2 {
		if a, body := g.chatFor(g.addr, "u-1", "large"); a.StatusCode != 200 || a.Header.Get(client.HeaderCost) != "" {
			t.Fatalf("%d %v %s", a.StatusCode, a.Header, body)
		}
	}
	g.prints("credits=3", "usage", "acme", "--every", "month", "--subject", "end_user:u-1")
	if a, body := g.chatFor(g.addr, "u-1", "large"); a.StatusCode != 429 || !strings.Contains(body, "3 credits of 3 credits used") {
		t.Errorf("the third call: %d %s", a.StatusCode, body)
	}
	if a, body := g.chatFor(g.addr, "u-2", "unheard-of"); a.Header.Get(client.HeaderCode) != "model_unpriced" {
		t.Errorf("a model without a price: %d %s", a.StatusCode, body)
	}
	g.MustBursar(0, "assignment", "set", "acme", "acme", "usd", "0.5", "--every", "month")
	if a, body := g.chatFor(g.addr, "u-3", "large"); a.StatusCode != 429 || strings.Contains(body, "$") {
		t.Errorf("the vendor's own budget: %d %s", a.StatusCode, body)
	}
	g.MustBursar(0, "ledger", "verify", "acme")
}
