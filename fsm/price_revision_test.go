package fsm

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (r *rig) editionAt(at int64) (e schema.PriceEdition) {
	r.m.View(func(v *View) { e = v.PriceEditionAt(at) })
	return e
}

// tokenCost says what one input token of gpt costs, and by which layer.
func (r *rig) tokenCost(book *price.Book, err error) string {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
	var q price.Quantities
	q.Set(price.InputTokens, 1, 0)
	cost, _ := price.Of(book, &price.Call[string]{Model: "gpt"}, q, nil)
	return fmt.Sprint(cost.Nano/1e9, " ", cost.Layer)
}

func catalogOf(serial uint64, usd int) PutPriceCatalog {
	return PutPriceCatalog{Serial: serial, Source: "test", Text: fmt.Sprintf("@ in=%d000000\n\tgpt\n", usd)}
}

func TestLayersPriceEachTimeAsTheyStoodThen(t *testing.T) {
	const hour = 3_600_000
	r := newRig(t)
	type moment struct {
		at      int64
		edition schema.PriceEdition
		want    string
	}
	var history []moment
	for i, step := range []struct {
		command Body
		want    string
	}{
		{catalogOf(5, 1), "1 builtin"},
		{catalogOf(4, 9), "1 builtin"},
		{catalogOf(6, 2), "2 builtin"},
		{PutPriceCatalog{}, "0 "},
		{catalogOf(5, 9), "0 "},
		{catalogOf(6, 2), "2 builtin"},
		{PutPriceOverride{Entry: r.prices(tokenPrice("3"))[0]}, "3 override"},
		{PutPrices{EffectiveAt: r.now + 8*hour, Entries: r.prices(tokenPrice("4"))}, "3 override"},
		{DeletePriceOverride{"gpt"}, "4 imported"},
		{PutPrices{Merge: true, Entries: r.prices(`{"other": {}}`)}, "4 imported"},
		{PutPriceOverride{Entry: r.prices(tokenPrice("5"))[0], First: true}, "5 override"},
	} {
		r.now += hour
		r.must(step.command)
		if history = append(history, moment{r.now, r.editionAt(r.now), step.want}); i == 7 && history[i].edition.Version != 1 {
			t.Errorf("the first import is version %d", history[i].edition.Version)
		}
	}
	r.reopen()
	stored := &schema.StoredBooks{Get: r.m.get}
	for i, m := range history {
		if got := r.tokenCost(r.m.Book(r.editionAt(m.at))); got != m.want {
			t.Errorf("a late event of step %d costs %q, want %q", i, got, m.want)
		}
		if got := r.tokenCost(stored.Book(m.edition.Version, m.edition.Revision, m.at)); got != m.want {
			t.Errorf("a line of step %d verifies as %q, want %q", i, got, m.want)
		}
	}
}

func TestFirstPriceOfAModelCountsFromTheBeginning(t *testing.T) {
	const day = 86_400_000
	r := newRig(t)
	before := r.editionAt(r.now)
	put := PutPriceOverride{Entry: r.prices(tokenPrice("3"))[0], First: true}
	r.must(put)
	r.must(put)
	if e := r.editionAt(1); r.tokenCost(r.m.Book(e)) != "3 override" || e.Revision != before.Revision+1 {
		t.Errorf("long ago: %+v", e)
	}
	if got := r.tokenCost(r.m.Book(before)); got != "0 " {
		t.Errorf("the revision before it has changed: %s", got)
	}
	r.must(PutPriceOverride{Entry: r.prices(tokenPrice("4"))[0], EffectiveAt: r.now + day})
	if e := r.editionAt(r.now); e.Until != r.now+day || r.tokenCost(r.m.Book(e)) != "3 override" {
		t.Errorf("before a scheduled override: %+v", e)
	}
}

func TestBadRevisionsAreRefused(t *testing.T) {
	r := newRig(t)
	r.refused(schema.CodeNotFound, DeletePriceOverride{"gpt"})
	for _, b := range []Body{
		PutPriceOverride{},
		PutPriceOverride{Entry: price.Entry{Name: "a", Aliases: []string{"b"}}},
		PutPriceOverride{Entry: price.Entry{Name: "a"}, EffectiveAt: 1},
		PutPriceCatalog{Serial: 1, Text: "# empty\n"},
		PutPriceCatalog{Serial: 1, Text: "@ up=1\n\tgpt\n"},
		PutPriceCatalog{Serial: 1, Text: "@ in=1\n\tgpt\n\tgpt\n"},
	} {
		r.refused(schema.CodeInvalid, b)
	}
	if e := r.editionAt(r.now); e.Revision != schema.FirstRevision {
		t.Errorf("%+v", e)
	}
}

func TestExtendedPricesWaitForTheUpgrade(t *testing.T) {
	r := emptyRig(t, vfs.NewMem())
	r.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds()})
	r.must(PutCapabilities{Items: []schema.Capability{{ID: "pages", Unit: "sheet"}}})
	r.must(PutPrices{Entries: r.prices(tokenPrice("1"))})
	state := func() (s string) {
		r.m.View(func(v *View) {
			s = fmt.Sprint(v.PriceEditionAt(r.now).Revision, v.Capability("containers") != nil, " ", v.Capability("pages").Unit)
		})
		return s
	}
	if got := state(); got != "0 false sheet" {
		t.Errorf("at version 1: %s", got)
	}
	r.must(Upgrade{To: schema.Version2})
	upgraded, told := state(), r.last().Prices
	if r.reopen(); upgraded != "1 true sheet" || state() != upgraded || !told {
		t.Errorf("at version 2: %s, after a restart %s; change of prices told: %v", upgraded, state(), told)
	}
}
