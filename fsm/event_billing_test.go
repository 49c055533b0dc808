package fsm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// lineup prices a token of input at 1, 10 and 100 nano-dollars, times a factor.
func lineup(t fataler, times int, at int64) PutPrices {
	m, err := ParsePrices(fmt.Appendf(nil, `{"a":{"input_cost_per_token":%[1]de-9},"b":{"input_cost_per_token":%[1]de-8},
		"c":{"input_cost_per_token":%[1]de-7},"a-2026-01-02":{"input_cost_per_token":2e-9}}`, times))
	if err != nil {
		t.Fatalf("%v", err)
	}
	return PutPrices{EffectiveAt: at, Entries: m.Entries}
}

func inputOf(model string, tokens int64) schema.CallPart {
	return schema.CallPart{Model: model, Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: tokens}}}
}

// billed joins and prices a call of alice, as a node does.
func (d *desk) billed(id string, own schema.CallPart, b schema.Billing) schema.Event {
	d.t.Helper()
	e := schema.Event{
		Account: "acme", ID: id, Entities: []string{"alice"}, Chain: []string{"alice", "a", "p", "o", "acme"}, At: d.now, ReceivedAt: d.now, Node: 1,
		Model: own.Model, Usage: schema.AddUsage(own.Usage, schema.CapRequests, 1), Billing: &b,
	}
	copy(e.Hash[:], id)
	pricer, err := d.m.pricerAt(e.At, 0)
	if err == nil {
		err = e.JoinParts()
	}
	if err == nil {
		err = pricer.Price(&e)
	}
	if err != nil {
		d.t.Fatalf("%v", err)
	}
	return e
}

func (d *desk) bill(id string, own schema.CallPart, b schema.Billing) {
	d.t.Helper()
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: []schema.Event{d.billed(id, own, b)}}}})
}

// modelSums has amounts by "model capability", and events as a capability. It has no zeros.
type modelSums map[string]int64

func (s modelSums) add(model string, events int64, usage []schema.Quantity) {
	for _, q := range append(slices.Clip(usage), schema.Quantity{Capability: "events", Amount: events}) {
		key := model + " " + q.Capability
		if s[key] += q.Amount; s[key] == 0 {
			delete(s, key)
		}
	}
}

// wantSums compares the rollups, the sums by minute and a statement with want.
func (d *desk) wantSums(want modelSums) {
	d.t.Helper()
	q := ledger.UsageQuery{
		Bucket: schema.BucketHour, From: testNow - 2*schema.HourMS, To: testNow + 2*schema.HourMS, GroupBy: []schema.Dimension{ledger.ByModel},
		Limit: ledger.MaxPage,
	}
	byMinute, _, err := d.m.usage(ledger.UsageQuery{Bucket: schema.BucketMinute, From: q.From, To: q.To, GroupBy: q.GroupBy, Limit: ledger.MaxPage})
	if err != nil {
		d.t.Fatalf("%v", err)
	}
	statement, err := DraftStatement(context.Background(), d.m, "acme", StatementQuery{From: q.From, To: q.To})
	if err != nil {
		d.t.Fatalf("%v", err)
	}
	got := map[string]modelSums{"hours": {}, "minutes": {}, "statement": {}}
	for name, rows := range map[string][]ledger.UsageRow{"hours": d.everything(q), "minutes": byMinute} {
		for _, r := range rows {
			got[name].add(r.Model, r.Events, r.Usage)
		}
	}
	for _, r := range slices.Concat(statement.Usage, statement.Adjustments) {
		got["statement"].add(r.Model, r.Events, r.Usage)
	}
	for name, sums := range got {
		if diff := cmp.Diff(want, sums); diff != "" {
			d.t.Fatalf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func (d *desk) reprice(event string, version uint64) *Repricing {
	d.t.Helper()
	r, err := d.m.Reprice("acme", event, version)
	if err != nil {
		d.t.Fatalf("%v", err)
	}
	if r.Why == "" {
		d.must(correct(r.Correction(fmt.Sprint("r", d.index), "")))
	}
	return r
}

func TestEachPartCountsUnderItsModelThroughCorrections(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(lineup(t, 1, 0))
	d.must(lineup(t, 2, d.now+schema.DayMS))
	d.bill("e", inputOf("a", 5), schema.Billing{Parts: []schema.CallPart{inputOf("b", 3), inputOf("a", 1)}})
	sums := func(aTokens, aUSD, bTokens, bUSD int64) modelSums {
		s := modelSums{}
		s.add("a", 1, []schema.Quantity{
			{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapInputTokens, Amount: aTokens}, {Capability: schema.CapUSD, Amount: aUSD},
			{Capability: schema.CapTokens, Amount: 6},
		})
		s.add("b", 0, []schema.Quantity{
			{Capability: schema.CapInputTokens, Amount: bTokens}, {Capability: schema.CapUSD, Amount: bUSD}, {Capability: schema.CapTokens, Amount: 3},
		})
		return s
	}
	d.wantSums(sums(6, 6, 3, 30))
	if lines, _, _ := d.m.ListLedger(context.Background(), "acme", ledger.Filter{Model: "b"}, 0, 9); len(lines) != 1 {
		t.Errorf("%d lines have model b, want 1", len(lines))
	}
	d.must(correct(Correction{ID: "less", Event: "e", Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: 3}}}))
	d.wantSums(sums(1, 6, 2, 30)) // the first part has lost its 5, and the second 1
	if r := d.reprice("e", 2); r.From != 36 || r.To != 42 {
		t.Errorf("repriced from %d to %d, want 36 to 42", r.From, r.To)
	}
	d.wantSums(sums(1, 2, 2, 40))
	d.must(correct(Correction{ID: "void", Event: "e", Kind: schema.KindVoid}))
	d.wantSums(modelSums{})
	sound(t, d.m)
}

func TestRepricingKeepsConditionsAndLeavesAStatedCost(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(lineup(t, 1, 0))
	d.must(lineup(t, 2, d.now+schema.DayMS))
	half := schema.Conditions{PriceAs: []string{"none", "c"}}
	half.Factor.Coef, half.Factor.Scale = 5, 1
	d.bill("conditions", inputOf("own", 4), schema.Billing{Conditions: half})
	d.bill("stated", schema.CallPart{
		Model: "a", Usage: []schema.Quantity{{Capability: schema.CapInputTokens, Amount: 4}, {Capability: schema.CapUSD, Amount: 9}},
	}, schema.Billing{Stated: true})
	if r := d.reprice("conditions", 2); r.From != 200 || r.To != 400 {
		t.Errorf("repriced from %d to %d, want 200 to 400", r.From, r.To)
	}
	if r := d.reprice("stated", 2); r.Why != "Its cost was reported by the provider. Adjust its amount instead." || r.To != 9 {
		t.Errorf("a stated cost: %+v", r)
	}
}

func TestDoubtsAreSummedUntilTheirEventsAreCorrected(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(lineup(t, 1, 0))
	d.bill("sure", inputOf("a", 1), schema.Billing{})
	d.bill("odd", inputOf("b", 1), schema.Billing{Uncertain: []string{"usage.foo"}})
	d.bill("part", inputOf("a", 2), schema.Billing{Parts: []schema.CallPart{inputOf("new", 1), inputOf("new", 1)}})
	d.bill("plain", inputOf("new", 1), schema.Billing{})
	summary := func() string {
		var x ledger.Doubts
		if err := d.m.AddDoubts(context.Background(), &x, "acme", "acme", testNow); err != nil {
			t.Fatal(err)
		}
		s := fmt.Sprint(x.Events, x.USD)
		for _, row := range slices.Concat(x.Reasons(), x.Unpriced()) {
			s += fmt.Sprint(" ", row.Doubt, row.Events)
		}
		return s
	}
	if got, want := summary(), "2 12 {a price.model} 1 {b usage.foo} 1 {new } 2"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	d.must(correct(Correction{ID: "void", Event: "part", Kind: schema.KindVoid}))
	if got, want := summary(), "1 10 {b usage.foo} 1 {new } 1"; got != want {
		t.Errorf("after a void: %s, want %s", got, want)
	}
}

func TestManyEstimatesHideNoMissingPrice(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(lineup(t, 1, 0))
	d.bill("unpriced", inputOf("new", 1), schema.Billing{})
	d.bill("both", inputOf("new", 1), schema.Billing{Uncertain: []string{"usage.estimated"}})
	// As after an account with that many estimates. The part of an hour is read from lines.
	x := ledger.Doubts{LinesRead: [2]int{ledger.MaxDoubtfulLines, 0}}
	if err := d.m.AddDoubts(context.Background(), &x, "acme", "acme", testNow+1); err != nil {
		t.Fatal(err)
	}
	if got := x.Unpriced(); len(got) != 1 || got[0].Model != "new" || got[0].Events != 2 || !x.Truncated {
		t.Errorf("unpriced: %+v, truncated: %v; want 2 events of the model new, truncated", got, x.Truncated)
	}
}

// The shortest priced line has the most to lose by a byte.
func TestALineWithoutPartsGrowsByAtMostTwoPercent(t *testing.T) {
	d := newAcme(t)
	defer d.close()
	d.must(lineup(t, 1, 0))
	size := func(e schema.Event) int {
		return len(schema.AppendLedgerLine(nil, &schema.EventPacker{}, &schema.Line{
			Kind: schema.KindUsage, Seq: 1, Settled: d.now, Hash: [32]byte{1}, Event: e,
		}))
	}
	gateway := schema.Billing{
		Conditions: schema.Conditions{
			PriceAs: []string{"cloud/a-2026-01-02", "a-2026-01-02", "cloud/a"}, Served: "a-2026-01-02",
		}, Reported: []schema.ReportedNumber{{Name: "prompt_tokens", Value: "5"}},
	}
	for name, b := range map[string]schema.Billing{"plain": {}, "a gateway's": gateway} {
		e := d.billed("evt_01JD3Z8Q4N5V6W7X8Y9Z0A1B2C", inputOf("a", 5), b)
		if b.Reported != nil {
			e.Key, e.Reservation = "key_01JD3Z8Q4N5V6W7X8Y9Z0A1B2C", "rsv_000100000000000000000000000000000000"
		}
		e.ToLedgerForm()
		old := e
		old.Billing, old.Pricing = nil, &schema.Pricing{Version: e.Pricing.Version, Model: e.Pricing.Model, Terms: e.Pricing.Terms}
		if t.Logf("%s line: %d bytes, %d at Version1", name, size(e), size(old)); size(e)*100 > size(old)*102 {
			t.Errorf("%s line has grown by more than 2%%", name)
		}
	}
}

// Whatever is done to calls with parts, each model's sums are what its parts count as, none is negative,
// and a repricing gives every part the cost of its tokens.
func TestPartsAlwaysAddUp(t *testing.T) {
	rates := map[string]int64{"a": 1, "b": 10, "c": 100}
	rapid.Check(t, func(rt *rapid.T) {
		d := newAcme(rt)
		defer d.close()
		d.must(lineup(rt, 1, 0))
		d.must(lineup(rt, 2, d.now+schema.DayMS))
		part := rapid.Custom(func(t *rapid.T) schema.CallPart {
			return inputOf(rapid.SampledFrom(slices.Sorted(maps.Keys(rates))).Draw(t, "model"), rapid.Int64Range(0, 9).Draw(t, "tokens"))
		})
		want := modelSums{}
		for i := range rapid.IntRange(1, 3).Draw(rt, "events") {
			id := fmt.Sprint("e", i)
			d.bill(id, part.Draw(rt, "own"), schema.Billing{Parts: rapid.SliceOfN(part, 1, 3).Draw(rt, "parts")})
			for _, step := range rapid.SliceOfN(rapid.SampledFrom([]string{schema.CapInputTokens, schema.CapUSD, schema.CapRequests, schema.KindReprice}), 0,
				4).Draw(rt, "corrections") {
				if step != schema.KindReprice {
					d.must(correct(Correction{
						ID: fmt.Sprint("c", d.index), Event: id, Kind: schema.KindAdjust, Usage: []schema.Quantity{{
							Capability: step, Amount: rapid.Int64Range(0, 40).Draw(rt, "to"),
						}},
					}))
					continue
				}
				version := rapid.Uint64Range(1, 2).Draw(rt, "version")
				d.reprice(id, version)
				e, _ := d.m.correctedEvent("acme", id, 0)
				for _, p := range e.parts {
					if tokens := schema.AmountOf(p.Usage, schema.CapInputTokens); schema.AmountOf(p.Usage,
						schema.CapUSD) != tokens*rates[p.Model]*int64(version) {
						rt.Fatalf("by version %d: %+v", version, p)
					}
				}
			}
			if rapid.Bool().Draw(rt, "void") {
				d.must(correct(Correction{ID: "void" + id, Event: id, Kind: schema.KindVoid}))
				continue
			}
			e, _ := d.m.correctedEvent("acme", id, 0)
			want.add(e.line.Event.Model, 1, []schema.Quantity{{Capability: schema.CapRequests, Amount: e.usage[schema.CapRequests]}})
			for _, p := range e.parts {
				if want.add(p.Model, 0, p.Usage); slices.ContainsFunc(p.Usage, func(q schema.Quantity) bool { return q.Amount < 0 }) {
					rt.Fatalf("a part counts as %+v", p)
				}
			}
		}
		d.wantSums(want)
		sound(rt, d.m)
	})
}
