package schema

import (
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
)

func FuzzAnEstimateCostsAtMostItsEvent(f *testing.F) {
	f.Add("input_tokens=10,output_tokens=5;input_tokens=1", uint32(900))
	f.Add("output_tokens=1000000000000000000,usd=0", uint32(1))
	f.Add("output_tokens=0", uint32(1))
	m, _ := price.ParseMap([]byte(`{"m":{"output_cost_per_token":1e-6}}`))
	book, _ := price.NewBook(m.Entries)
	f.Fuzz(func(t *testing.T, text string, usd uint32) {
		e := Event{Model: "m", Basis: Held, Usage: []Quantity{{CapOutputTokens, 100}, {CapUSD, int64(usd)}}, Metadata: map[string]string{MetadataEstimate: text}}
		if e.HasEstimate() && !strings.Contains(text, ",") {
			t.Fatalf("%q is an estimate, and the caller of a gateway can state it", text)
		}
		pricer := Pricer{Book: book, Decimals: func(string) uint8 { return 0 }}
		if costs := pricer.Estimate(&e); len(costs) != 1 || costs[0] < 0 || costs[0] > int64(usd) {
			t.Fatalf("%q of %d costs %v", text, usd, costs)
		}
	})
}
