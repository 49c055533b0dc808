package manual

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/fsm/price"
)

// Without a budget too, the decision must tell the client which of its amounts follow cost.
func TestAFixedPriceReachesTheLedger(t *testing.T) {
	t.Parallel()
	e2e.NotShort(t)
	cluster := e2e.StartCluster(t, 1, e2e.WithPrices)
	cluster.MustBursar(0, "prices", "set", "gpt-4o", "--in", "2.5", "--out", "10")
	cluster.MustBursar(0, "metric", "set", "credits", "--unit", "credit", "--per-usd", "1000")
	cluster.MustBursar(0, "metric", "set", "points", "--unit", "point")
	cluster.MakeTeamIn("acme", "search", 1_000_000)
	c, err := client.New(client.Options{Endpoints: []string{"http://" + cluster.Nodes[0].HTTP}, Token: cluster.Token})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	call := client.CheckRequest{Account: "acme", Entities: []string{"search"}, Model: "gpt-4o", Usage: client.Usage{"points": 5, "credits": 9}}
	for credits, fixed := range map[int64]client.FixedUsage{4: nil, 1: {"credits": 1}, 0: {"credits": 0}} {
		var r *client.Reservation
		e2e.Eventually(t, e2e.CommandWithin, func() (err error) {
			r, err = c.Reserve(t.Context(), call, time.Minute)
			return err
		})
		e2e.Eventually(t, e2e.CommandWithin, func() error {
			return r.CommitUsage(t.Context(), json.RawMessage(`{"prompt_tokens":800,"completion_tokens":200}`), fixed)
		})
		lines := cluster.Ledger(0)[r.Event(nil).ID]
		if len(lines) != 1 || lines[0].Usage["points"] != 5 || lines[0].Usage["credits"] != credits {
			t.Errorf("with %v the ledger has %+v, want 5 points and %d credits", fixed, lines, credits)
		}
	}
}

// The clients would charge the estimate of a built-in metric that they do not know as a fixed price.
func TestTheClientsCasesHaveEveryBuiltInMetric(t *testing.T) {
	cases := read(t, "../client/testdata/fixed_price.json")
	for usage := price.InputTokens; usage.String() != ""; usage++ {
		if !strings.Contains(cases, strconv.Quote(usage.String())) {
			t.Errorf("add %s to the case \"no estimate stays\", and to each client's measured metrics", usage)
		}
	}
}
