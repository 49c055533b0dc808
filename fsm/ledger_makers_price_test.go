package fsm

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const claudeAtItsMaker = "@anthropic in=10000000 in>100=20000000\n\tclaude-opus-9\n"

// callAtBedrock settles a call by Converse, whose response names no model, and one by invoke.
func (r *rig) callAtBedrock(id, profile string) {
	r.t.Helper()
	model := profile + ".anthropic.claude-opus-9"
	r.callModel(id+"-converse", model, "~>claude-opus-9", "bedrock/"+model, model, "~")
	r.callModel(id+"-invoke", model, "~>claude-opus-9", "bedrock/"+model, model, "~", "claude-opus-9")
}

func (r *rig) replaceStandIns(job string) {
	r.t.Helper()
	for _, plan := range r.standInPlans(job) {
		r.must(plan)
	}
}

func TestTheMakersPriceAtACloudIsCorrectedOnceByTheCloudsPrice(t *testing.T) {
	r := newRigAt(t, schema.Version11)
	r.must(PutPriceCatalog{Serial: 1, Text: claudeAtItsMaker})
	r.must(r.importOf("other", 1))
	r.callAtBedrock("old", "us")
	r.must(Upgrade{To: schema.Version12})
	r.callAtBedrock("right", "eu")
	r.callAtBedrock("us", "us")
	r.replaceStandIns("early")
	r.wantDollars("old-converse:[10] old-invoke:[10] right-converse:[11] right-invoke:[11] us-converse:[11] us-invoke:[11]")
	if got, err := r.m.Reprice("acme", "old-invoke", 0); err != nil || got.To != 11e9 {
		t.Errorf("repricing gives an older line %+v, %v; want the premium", got, err)
	}

	for job, put := range []PutPrices{r.importOf("eu.anthropic.claude-opus-9", 11), r.importOf("us.anthropic.claude-opus-9", 13), r.importOf("us.anthropic.claude-opus-9", 15)} {
		r.must(put)
		r.now += 60_000
		r.replaceStandIns(fmt.Sprint(job))
	}
	r.wantDollars("old-converse:[10 3] old-invoke:[10] right-converse:[11] right-invoke:[11] us-converse:[11 2] us-invoke:[11 2]")
	var d ledger.Doubts
	if err := r.m.AddDoubts(context.Background(), &d, "acme", "acme", 0); err != nil || d.Events != 1 {
		t.Errorf("%d events are still uncertain (%v), want the older one that has never waited", d.Events, err)
	}
}

func TestALongPromptsPriceIsMarkedIfTheSumOfTurnsHasChosenIt(t *testing.T) {
	r := newRig(t)
	r.must(PutPriceCatalog{Serial: 1, Text: claudeAtItsMaker})
	for _, c := range []struct {
		input  int64
		turns  []int64
		marked bool
	}{
		{120_000, []int64{60_000, 60_000}, true},
		{80_000, []int64{40_000, 40_000}, false},
		{220_000, []int64{110_000, 110_000}, false},
		{120_000, []int64{120_000, 900}, false}, // the second is an advisor's
		{120_000, nil, false},
	} {
		e := schema.Event{
			At: r.now, Model: "claude-opus-9", Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: c.input}}, Billing: &schema.Billing{},
		}
		for i, tokens := range c.turns {
			e.Billing.Reported = append(e.Billing.Reported,
				schema.ReportedNumber{Name: fmt.Sprintf("iterations.%d.cache_read_input_tokens", i), Value: fmt.Sprint(tokens - 10)},
				schema.ReportedNumber{Name: fmt.Sprintf("iterations.%d.input_tokens", i), Value: "10"})
		}
		pricer, err := r.m.pricerAt(e.At, 0)
		if err != nil || pricer.Price(&e) != nil || slices.Contains(e.Pricing.Doubts, schema.DoubtTurns) != c.marked {
			t.Errorf("%+v: %+v, %v", c, e.Pricing, err)
		}
	}
}

func TestAnEventWithOnlyACloudsNameIsCorrectedToo(t *testing.T) {
	r := newRig(t)
	r.must(PutPriceCatalog{Serial: 1, Text: claudeAtItsMaker})
	r.must(r.importOf("other", 1))
	r.callModel("azure", "azure_ai/claude-opus-9")
	r.callModel("id", "us.anthropic.claude-opus-9")
	r.callModel("prefixed", "bedrock/us.anthropic.claude-opus-9")
	r.replaceStandIns("early")
	r.wantDollars("azure:[10] id:[11] prefixed:[11]")
	r.must(r.importOf("us.anthropic.claude-opus-9", 13))
	r.must(r.importOf("azure_ai/claude-opus-9", 14))
	r.now += 60_000
	r.replaceStandIns("real")
	r.wantDollars("azure:[10 4] id:[11 2] prefixed:[11 2]")
}

func TestARelativesPriceGivesWayToTheMakersAndThenToTheClouds(t *testing.T) {
	r := newRig(t)
	r.must(PutPriceCatalog{Serial: 1, Text: "@anthropic in=7000000\n\tclaude-opus-8\n"})
	r.must(r.importOf("other", 1))
	const model = "us.anthropic.claude-opus-9"
	for _, id := range []string{"a", "adjusted"} {
		r.callModel(id, model, "~>claude-opus-8", "bedrock/"+model, model, "~")
	}
	r.must(PutPrices{Merge: true, Entries: r.prices(`{"claude-opus-9":{"litellm_provider":"anthropic","input_cost_per_token":10}}`)})
	r.now += 60_000
	stale := r.standInPlans("stale")
	r.replaceStandIns("maker")
	r.must(stale[0])
	if again := r.standInPlans("again"); len(again) > 0 {
		t.Errorf("without the cloud's price: %+v", again)
	}
	r.must(Correct{
		Account: "acme", Items: []Correction{{
			ID: "c", Event: "adjusted", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 12e9}},
		}},
	})
	r.must(r.importOf(model, 13))
	r.now += 60_000
	r.replaceStandIns("cloud")
	r.wantDollars("a:[7 4 2] adjusted:[7 4 1]")
	if _, waits, _ := r.m.NextStandInGroup(ledger.StandInGroup{}); waits {
		t.Error("a line still waits")
	}
	if got, err := r.m.Reprice("acme", "a", 0); err != nil || got.Changes {
		t.Errorf("repricing would change the line again: %+v, %v", got, err)
	}
}
