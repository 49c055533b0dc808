package insight

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

var twoModels = map[string]rates{"large": sonnet, "small": {plain: 1000, read: 100, output: 5000}}

func callsOf(n int64, model string, input, cached, output int64, factor float64) ledger.UsageRow {
	r := twoModels[model]
	cost := (r.inputCost(usage{input: input, cached: cached}) + float64(output)*r.output) * factor
	return ledger.UsageRow{Model: model, Events: n, Usage: []schema.Quantity{
		{Capability: schema.CapCachedTokens, Amount: n * cached}, {Capability: schema.CapInputTokens, Amount: n * input},
		{Capability: schema.CapOutputTokens, Amount: n * output}, {Capability: schema.CapUSD, Amount: n * int64(cost)},
	}}
}

func TestOneChangeMovesOneDriver(t *testing.T) {
	usual := callsOf(10, "large", 1000, 500, 10, 0.5)
	tool := ledger.UsageRow{Model: "mcp/x/y", Events: 99, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 7}}}
	for _, c := range []struct {
		driver string
		rows   []ledger.UsageRow
	}{
		{"calls", nil},
		{"calls", []ledger.UsageRow{callsOf(30, "large", 1000, 500, 10, 0.5)}},
		{"models", []ledger.UsageRow{callsOf(10, "small", 1000, 500, 10, 0.5)}},
		{"context", []ledger.UsageRow{callsOf(10, "large", 4000, 2000, 10, 0.5)}},
		{"output", []ledger.UsageRow{callsOf(10, "large", 1000, 500, 70, 0.5)}},
		{"cache", []ledger.UsageRow{callsOf(10, "large", 1000, 0, 10, 0.5)}},
		{"prices", []ledger.UsageRow{callsOf(10, "large", 1000, 500, 10, 1)}},
		{"other", []ledger.UsageRow{usual, tool}},
	} {
		a, b := Period{Models: []ledger.UsageRow{usual}}, Period{Models: c.rows}
		mean := Period{Models: []ledger.UsageRow{callsOf(40, "large", 1000, 500, 10, 0.5)}, MeanOf: 4}
		for _, periods := range [][2]Period{{a, b}, {b, a}, {mean, b}} {
			got := explain(periods[0], periods[1], twoModels)
			want := map[string]int64{c.driver: got.USD - got.BaseUSD}
			for _, d := range got.Drivers {
				if d.USD != want[d.ID] || got.USD == got.BaseUSD {
					t.Fatalf("a change of %s: %+v", c.driver, got)
				}
			}
		}
	}
}
