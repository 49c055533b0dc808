package ledger

import (
	"encoding/hex"
	"encoding/json"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The SDK computes a line's hash from its JSON; the state machine from what it stores.
func TestHashOfALineFollowsFromWhatIsShown(t *testing.T) {
	full := schema.Line{
		Seq: 1, Kind: schema.KindAdjust, Index: 2, Settled: 3, Overage: true, Late: true, Corrects: 4, Correction: "c", Reason: "r\x00é",
		Event: schema.Event{
			Account: "acme", ID: "evt\u2028<&>", Hash: [32]byte{1}, Entities: []string{"alice"}, Chain: []string{"alice", "acme"},
			Key: "key", Member: "member", Model: "model", Tier: price.Batch,
			Pricing: &schema.Pricing{Version: 5, Model: "priced", Unpriced: true, Terms: []price.Term{
				{Usage: price.CachedTokens, Field: 2, Quantity: 6, Decimals: 7, Price: price.Decimal{Coef: 25, Scale: 7}},
			}},
			Usage: []schema.Quantity{{Capability: "tokens", Amount: -8}, {Capability: "usd", Amount: 1}}, At: 9, ReceivedAt: 10, Node: 11, Reservation: "rsv",
			Unattributed: true, Metadata: map[string]string{"k": "v", "a": "b"},
			Charges: []lease.Charge{{Budget: lease.BudgetKey{Assignment: 12, Start: -13}, Amount: 14, Drawn: 15, On: 16}},
		},
	}
	bare := schema.Line{Seq: 1, Kind: schema.KindUsage, Event: schema.Event{Account: "acme", ID: "e"}}
	unpriced := bare
	unpriced.Event.Pricing = &schema.Pricing{}
	for name, line := range map[string]*schema.Line{"full": &full, "bare": &bare, "unpriced": &unpriced} {
		for _, prev := range [][32]byte{{}, {1, 2, 3}} {
			want := line.ChainHash(prev)
			before := ""
			if prev != ([32]byte{}) {
				before = hex.EncodeToString(prev[:])
			}
			var shown client.LedgerLine
			data, err := json.Marshal(wireLine(line, &lineNames{}))
			if err == nil {
				err = json.Unmarshal(data, &shown)
			}
			if err != nil {
				t.Fatal(err)
			}
			if got, err := shown.ChainHash(before); err != nil || got != hex.EncodeToString(want[:]) {
				t.Errorf("%s after %q: %s, %v; the state machine says %x\n%s", name, before, got, err, want, data)
			}
		}
	}
}
