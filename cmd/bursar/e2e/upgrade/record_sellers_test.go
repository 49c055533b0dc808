package upgrade

import (
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// fillSellers leaves a preset with an operator's cap, imports that the refresh has taken over, a stand-in that was corrected, and one that waits.
func (r *recorder) fillSellers() {
	r.run("provider", "set", "fast", "--preset", "groq", "--base-url", "http://127.0.0.1:1/v1")
	r.run("provider", "set", "fast", "--keep", "--budget", "usd=500/month", "--budget-account", "north")
	r.run("prices", "refresh", "--from", "http://"+r.Nodes[r.via].Admin+"/no-prices.json", "--take-over", "all")
	r.run("prices", "refresh", "--off")
	for _, model := range []string{"launched", "rumored"} {
		event := client.Event{
			ID: model, Account: "north", Entities: []string{"sales"}, Model: model,
			PriceAs: []string{"~>gpt-4o"}, Usage: client.Usage{"input_tokens": 100},
		}
		r.Decided(r.via, "/v1/ingest", client.IngestRequest{Events: []client.Event{event}}, nil)
	}
	e2e.Eventually(r.T, e2e.ReadyWithin, r.hasLines("launched", 1))
	r.run("prices", "set", "launched", "--in", "1", "--out", "1")
	e2e.Eventually(r.T, e2e.ReadyWithin, r.hasLines("launched", 2))
	if strings.Contains(r.help("provider", "set"), "own-prices") {
		r.fillOwnPrices()
	}
}

// fillOwnPrices leaves a self-hosted provider, an unpriced line that has got its dollars, and one that waits.
func (r *recorder) fillOwnPrices() {
	r.run("provider", "set", "house", "--preset", "vllm", "--models", "house-*")
	for _, model := range []string{"listed", "unlisted"} {
		event := client.Event{ID: model, Account: "north", Entities: []string{"sales"}, Model: model, Usage: client.Usage{"input_tokens": 100}}
		r.Decided(r.via, "/v1/ingest", client.IngestRequest{Events: []client.Event{event}}, nil)
	}
	e2e.Eventually(r.T, e2e.ReadyWithin, r.hasLines("listed", 1))
	r.run("prices", "import", r.input("listed.json", `{"listed":{"input_cost_per_token":1e-6}}`))
	e2e.Eventually(r.T, e2e.ReadyWithin, r.hasLines("listed", 2))
}

func (r *recorder) hasLines(event string, want int) func() error {
	return func() error {
		var lines client.List[client.LedgerLine]
		err := r.Get(r.via, "/v1/accounts/north/ledger?event_id="+event, &lines)
		if err == nil && len(lines.Items) != want {
			err = fmt.Errorf("%s has %d lines, want %d", event, len(lines.Items), want)
		}
		return err
	}
}
