package fsm

import (
	"testing"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// priceWaitingLines does what the leader does, and returns how many groups go on waiting.
func (r *rig) priceWaitingLines(meanwhile ...Body) (waiting int) {
	r.t.Helper()
	plans := meanwhile
	for group := (ledger.StandInGroup{Unpriced: true}); ; {
		next, found, err := r.m.NextStandInGroup(group)
		if err == nil && !found {
			break
		}
		plan, waits, planErr := r.m.PlanStandIns(next, "job")
		if err != nil || planErr != nil {
			r.t.Fatal(err, planErr)
		}
		if waits {
			waiting++
		}
		if len(plan.Lines) > 0 {
			plans = append(plans, plan, plan)
		}
		group = next
	}
	for _, plan := range plans {
		r.must(plan)
	}
	return waiting
}

func TestAnUnpricedLineGetsItsDollarsOnceAndNeverAfterAPerson(t *testing.T) {
	r := newRig(t)
	r.must(catalogOf(1, 5))
	r.must(r.importOf("other", 1))
	r.callModelWith([]schema.Quantity{{Capability: schema.CapTokens, Amount: 1}}, "total", "new")
	r.callModelWith([]schema.Quantity{{Capability: "output_images", Amount: 1}}, "image", "new") // no price fits it, which must not hold up the others
	for _, id := range []string{"a", "adjusted", "b"} {
		r.callModel(id, "new")
	}
	r.callModel("cloud", "new", "azure/new")
	r.callModel("overridden", "alias")
	r.callModel("waiting", "newer")
	if n := r.priceWaitingLines(); n != 6 {
		t.Errorf("%d groups wait, want 6", n)
	}
	r.must(r.importOf("new", 3))
	r.must(PutPriceOverride{Entry: r.prices(`{"alias":{"alias_of":"new"}}`)[0], First: true})
	r.reopen()
	byHand := Correct{
		Account: "acme", Items: []Correction{{
			ID: "1", Event: "adjusted", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 9e9}},
		}},
	}
	r.priceWaitingLines(byHand)
	r.must(r.importOf("new", 4))
	r.priceWaitingLines()
	r.wantDollars("a:[0 3] adjusted:[0 9] b:[0 3] cloud:[0 3] image:[0] overridden:[0] total:[0 3] waiting:[0]")
}

func TestLinesOfVersion12KeepTheirRulesAndDoNotWait(t *testing.T) {
	r := newRigAt(t, schema.Version12)
	r.must(PutPriceCatalog{Serial: 1, Text: "@bedrock_mantle in=1\n\topenai.gpt-9\n"})
	search := []schema.Quantity{{Capability: "search_queries", Amount: 1000}}
	r.callModelWith(search, "1-search", "openai.gpt-9")
	r.callModel("2-unpriced", "new")
	r.must(Upgrade{To: schema.Version13})
	r.callModelWith(search, "3-search", "openai.gpt-9")
	r.must(r.importOf("new", 3))
	r.priceWaitingLines()
	r.wantDollars("1-search:[0] 2-unpriced:[0] 3-search:[12]")
}

func TestARepricingDoesNotReplaceACostThatWasAdjustedMeanwhile(t *testing.T) {
	r := newRig(t)
	r.callModel("a", "new")
	r.must(r.importOf("new", 3))
	planned, err := r.m.Reprice("acme", "a", 0)
	if err != nil || planned.IsManual {
		t.Fatal(planned, err)
	}
	byHand := Correction{ID: "1", Event: "a", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 9e9}}}
	r.must(Correct{Account: "acme", Items: []Correction{byHand}})
	r.refused(schema.CodeConflict, Correct{Account: "acme", Items: []Correction{planned.Correction("2", "")}, KeepsManualCosts: true})
	r.wantDollars("a:[0 9]")
}
