package fsm

import (
	"context"
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// callModel settles one input token of a model, priced as a node would, and lets a minute pass.
func (r *rig) callModel(id, model string, priceAs ...string) {
	r.t.Helper()
	r.callModelWith([]schema.Quantity{{Capability: schema.CapInputTokens, Amount: 1}}, id, model, priceAs...)
}

func (r *rig) callModelWith(usage []schema.Quantity, id, model string, priceAs ...string) {
	r.t.Helper()
	e := r.event(id, lease.BudgetKey{}, 0, 0, 1)
	e.Charges, e.Model, e.Usage = nil, model, usage
	e.Billing = (&schema.Billing{Conditions: schema.Conditions{PriceAs: priceAs}}).OrNil()
	pricer, err := r.m.pricerAt(e.At, 0)
	if err != nil {
		r.t.Fatal(err)
	}
	pricer.MarksPlain = true // as a node has it
	if err := pricer.Price(&e); err != nil {
		r.t.Fatal(err)
	}
	r.must(settle(1, e))
	r.now += 60_000
}

func (r *rig) importOf(model string, usd int) PutPrices {
	return PutPrices{Merge: true, Entries: r.prices(fmt.Sprintf(`{%q:{"litellm_provider":"openai","input_cost_per_token":%d}}`, model, usd))}
}

func (r *rig) standInPlans(job string) (plans []Body) {
	r.t.Helper()
	for group := (ledger.StandInGroup{}); ; {
		next, found, err := r.m.NextStandInGroup(group)
		if err == nil && !found {
			return plans
		}
		plan, _, planErr := r.m.PlanStandIns(next, job)
		if err != nil || planErr != nil {
			r.t.Fatal(err, planErr)
		}
		if group = next; len(plan.Lines) > 0 {
			plans = append(plans, plan)
		}
	}
}

func (r *rig) wantDollars(want string) {
	r.t.Helper()
	got := map[string][]int64{}
	for _, l := range r.ledgerOf("acme") {
		got[l.Event.ID] = append(got[l.Event.ID], schema.AmountOf(l.Event.Usage, schema.CapUSD)/1e9)
	}
	if fmt.Sprint(got) != "map["+want+"]" {
		r.t.Errorf("the lines have %v, want %s", got, want)
	}
}

func TestAStandInIsCorrectedOnceAndNeverAfterAPerson(t *testing.T) {
	r := newRig(t)
	r.must(catalogOf(1, 5))
	r.must(r.importOf("other", 1))
	for _, id := range []string{"a", "adjusted", "confirmed", "void"} {
		r.callModel(id, "new", "~>gpt")
	}
	r.callModel("right", "same", "~>gpt")
	r.callModel("unpriced", "new")
	r.callModel("waiting", "newer", "~>gpt")
	if plans := r.standInPlans("early"); len(plans) > 0 {
		t.Fatalf("without a price: %+v", plans)
	}
	r.must(r.importOf("new", 3))
	r.must(r.importOf("same", 5))
	r.reopen()
	ofTwoLeaders := append(r.standInPlans("one"), r.standInPlans("two")...)
	r.must(Correct{Account: "acme", Items: []Correction{
		{ID: "1", Event: "adjusted", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 9e9}}},
		{ID: "2", Event: "confirmed", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 5e9}}},
		{ID: "3", Event: "void", Kind: schema.KindVoid},
	}})
	for _, plan := range ofTwoLeaders {
		r.must(plan)
	}
	r.wantDollars("a:[5 -2] adjusted:[5 4] confirmed:[5] right:[5] unpriced:[0] void:[5 -5] waiting:[5]")

	r.now += 60_000
	r.must(r.importOf("new", 4))
	if plans := r.standInPlans("late"); len(plans) > 0 {
		t.Errorf("a second price corrects %+v", plans)
	}
	for _, version := range []uint64{0, 1} {
		if again, err := r.m.Reprice("acme", "a", version); err != nil || again.Changes {
			t.Errorf("repricing by version %d undoes the correction: %+v, %v", version, again, err)
		}
	}
	var d ledger.Doubts
	if err := r.m.AddDoubts(context.Background(), &d, "acme", "acme", 0); err != nil || d.Events != 1 || d.Reasons()[0].Model != "newer" {
		t.Errorf("%d events are still uncertain (%v), want the one that waits", d.Events, err)
	}
}

func TestAModelsFirstPriceReachesItsEarlierCallsHoweverItArrives(t *testing.T) {
	for name, first := range map[string]func(r *rig) Body{
		"a second import": func(r *rig) Body { return r.importOf("new", 3) },
		"a newer catalog": func(*rig) Body { return PutPriceCatalog{Serial: 2, Text: "@ in=3000000\n\tnew\n"} },
		"a pattern":       func(r *rig) Body { return PutPriceOverride{Entry: r.importOf("ne*", 3).Entries[0]} },
	} {
		r := newRig(t)
		r.must(catalogOf(1, 5))
		r.must(r.importOf("other", 1))
		r.callModel("e", "new")
		for _, change := range []Body{r.importOf("other", 2), first(r), r.importOf("new", 7), r.importOf("new", 8)} {
			r.must(change)
			r.now += 60_000
		}
		if got, err := r.m.Reprice("acme", "e", 0); err != nil || got.To != 3e9 {
			t.Errorf("%s: %+v, %v; want $3", name, got, err)
		}
	}
}

func TestImportsOfVersion7KeepTheirLinesAndStayTheOperators(t *testing.T) {
	r := newRigAt(t, schema.Version7)
	r.must(PutPriceCatalog{Serial: 1, Text: "@azure in=6000000\n\tazure/gpt\n"})
	r.must(r.importOf("gpt", 2))
	before := r.editionAt(r.now)
	r.callModel("1-cloud", "gpt", "azure/gpt")
	r.must(Upgrade{To: schema.Version8})
	r.callModel("2-cloud", "gpt", "azure/gpt")
	r.must(r.importOf("contract", 1))
	refresh := func() {
		for _, model := range []string{"gpt", "contract"} {
			put := r.importOf(model, 4)
			put.Entries[0].Origin = price.FromRefresh
			r.must(put)
		}
	}
	refresh()
	r.callModel("3-maker", "gpt")
	r.must(HandOverPrices{})
	refresh()
	r.callModel("4-maker", "gpt")
	r.callModel("5-contract", "contract")
	r.wantDollars("1-cloud:[2] 2-cloud:[6] 3-maker:[2] 4-maker:[4] 5-contract:[1]")

	book, err := (&schema.StoredBooks{Get: r.m.get}).Book(before.Version, before.Revision, r.now)
	if m, _ := price.Lookup(book, &price.Call[string]{Model: "gpt", PriceAs: []string{"azure/gpt"}}); err != nil || m.Name != "gpt" {
		t.Errorf("the older line is verified by %v, %v", m, err)
	}
}

func TestAStandInWaitsForAPriceOfAllItsTokens(t *testing.T) {
	r := newRig(t)
	r.must(PutPriceCatalog{Serial: 1, Text: "@ in=5000000 out=5000000\n\tgpt\n"})
	r.callModelWith([]schema.Quantity{
		{Capability: schema.CapInputTokens, Amount: 1}, {Capability: "output_images", Amount: 1}, {Capability: schema.CapOutputTokens, Amount: 1},
	}, "drawn", "new", "~>gpt")
	r.callModelWith([]schema.Quantity{{Capability: schema.CapInputTokens, Amount: 1}, {Capability: schema.CapOutputTokens, Amount: 1}}, "e", "new", "~>gpt")
	whole := PutPrices{Entries: r.prices(`{"new":{"input_cost_per_token":1,"output_cost_per_token":2}}`)}
	for _, put := range []PutPrices{r.importOf("new", 1), whole} {
		r.must(put)
		for _, plan := range r.standInPlans("job") {
			r.must(plan)
		}
	}
	r.wantDollars("drawn:[10 -7] e:[10 -7]")
}
