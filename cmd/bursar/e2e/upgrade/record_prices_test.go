package upgrade

import (
	"time"

	"github.com/bursar-dev/bursar/client"
)

// fillPriceSettings leaves a discount, a refresh that was turned off again, an override with prices by the hour, a policy
// with providers, and headers that name users.
func (r *recorder) fillPriceSettings() {
	r.run("prices", "discount", "mistral", "12.5")
	r.run("prices", "refresh", "--from", "http://"+r.Nodes[r.via].Admin+"/no-prices.json")
	r.run("prices", "refresh", "--off")
	r.run("prices", "set", "deepseek-v4-pro", "--in", "1.2", "--keep")
	r.run("policy", "set", "north", "residency", "--allow-provider", "*-eu")
	r.run("account", "set", "north", "--end-user-header", "X-User", "--member-header", "X-Member")
	var cluster client.Cluster
	if r.Get(r.via, "/v1/cluster", &cluster) == nil && cluster.Version >= 10 {
		r.fillDatedPrices()
	}
}

// fillDatedPrices leaves announced changes, and a repriced call whose credits follow an estimate.
func (r *recorder) fillDatedPrices() {
	r.run("prices", "import", r.input("dated.json", `{"dated":{"output_cost_per_token":1e-6,"scheduled_pricing":[
		{"effective_at":"2020-01-01T00:00:00Z","output_cost_per_token":2e-6},{"effective_at":"2999-01-01T00:00:00Z","output_cost_per_token":null}]}}`))
	r.run("ingest", "-f", r.input("stopped.ndjson", `{"id":"stopped","account":"north","entities":["bob"],"model":"dated","basis":"held",`+
		`"usage":{"output_tokens":9000},"metadata":{"bursar.estimate":"input_tokens=0,output_tokens=40"}}`))
	r.run("prices", "set", "dated", "--out", "3", "--effective-at", time.Now().Add(-time.Hour).Format(time.RFC3339))
	r.run("ledger", "reprice", "north", "--model", "dated")
}
