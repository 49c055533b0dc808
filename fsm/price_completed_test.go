package fsm

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAStoredRefreshGetsItsBatchPriceWithVersion14(t *testing.T) {
	r := newRigAt(t, schema.Version13)
	r.must(PutPriceCatalog{Serial: 1, Text: "@openai in=1\n\tother\n"})
	entries, err := price.ParseCompact("@anthropic in=1 write=1.25 write1h=2 in:batch=0.5 write:batch=0.625\n\tclaude-haiku-9\n")
	if err != nil {
		t.Fatal(err)
	}
	entries[0].Origin = price.FromRefresh
	r.must(PutPrices{Entries: entries, Merge: true})
	edition := func() (e schema.PriceEdition) {
		r.m.View(func(v *View) { e = v.PriceEditionAt(v.Now()) })
		return e
	}
	wantCost := func(e schema.PriceEdition, nano int64) {
		t.Helper()
		book, err := r.m.Book(e)
		if err != nil {
			t.Fatal(err)
		}
		var q price.Quantities
		q.Set(price.CacheCreation1hTokens, 100_000, 0)
		cost, err := price.Of(book, &price.Call[string]{Model: "claude-haiku-9", Tier: price.Batch}, q, nil)
		if cost.Nano != nano || err != nil {
			t.Errorf("revision %d charges %d nano-dollars (%v), want %d", e.Revision, cost.Nano, err, nano)
		}
	}
	before := edition()
	wantCost(before, 200_000_000)
	r.must(Upgrade{To: schema.Version14})
	wantCost(edition(), 100_000_000)
	wantCost(before, 200_000_000) // older lines are verified by their own revision
}
