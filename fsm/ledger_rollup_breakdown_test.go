package fsm

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/verify"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// breakdownRig has an account whose lines begin before Version8, and every line that it has ever had.
type breakdownRig struct {
	*rig
	dice   *rand.Rand
	lines  []schema.Line
	events int
	pieces []Body // that leaders have planned, and may still propose
}

const breakdownZone = "Asia/Kathmandu"

// bySession is the grouping whose place is a member.
var bySession = ledger.BySubject(schema.SubjectSession)

var breakdownPlaces = []string{"acme", "eng", "web", "ops"}

func (r *breakdownRig) withHistory(body Body) *schema.Error {
	r.t.Helper()
	whole, err := r.m.WithHistory(r.t.Context(), body)
	if err != nil {
		r.t.Fatal(err)
	}
	refusal := r.apply(whole)[0].Err
	for _, l := range r.ledgerOf("acme") {
		if l.Seq > uint64(len(r.lines)) {
			r.lines = append(r.lines, l)
		}
	}
	return refusal
}

func (r *breakdownRig) record() {
	pick := func(from ...string) string { return from[r.dice.IntN(len(from))] }
	var events []schema.Event
	for range 1 + r.dice.IntN(12) {
		r.events++
		e := schema.Event{
			Account: "acme", ID: fmt.Sprint("e", r.events), Node: 1, ReceivedAt: r.now, At: r.now - r.dice.Int64N(3*schema.DayMS),
			Chain:  [][]string{{"web", "eng", "acme"}, {"ops", "acme"}, {"acme"}, {"web", "eng", "acme", "ops", "acme"}}[r.dice.IntN(4)],
			Member: pick("", "", "ada", "Ada", "x\x00y"), Model: pick("", "small", "large"),
			Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: 100 + r.dice.Int64N(1e6)}},
		}
		copy(e.Hash[:], e.ID)
		e.Subjects = schema.Subjects(pick("", "session:s1\n", "session:s2\ntask:7\n"))
		if e.Key = pick("", "key_1", "key_2"); e.Key != "" {
			e.Chain = append([]string{e.Key}, e.Chain...)
		}
		if provider := pick("", "openai", "groq"); provider != "" {
			e.Metadata = map[string]string{schema.MetadataProvider: provider}
		}
		switch r.dice.IntN(6) {
		case 0:
			e.Billing = &schema.Billing{Uncertain: []string{pick("usage.missing", "usage.cost")}}
		case 1:
			e.Pricing = &schema.Pricing{Unpriced: true}
		case 2:
			e.Billing = &schema.Billing{Parts: []schema.CallPart{
				{
					Model: e.Model, Usage: []schema.Quantity{
						{Capability: schema.CapRequests, Amount: 1}, {Capability: schema.CapUSD, Amount: e.Usage[1].Amount - 70},
					},
				}, {Model: "judge", Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 70}}},
			}}
		}
		events = append(events, e)
	}
	if refusal := r.withHistory(settle(1, events...)); refusal != nil {
		r.t.Fatal(refusal)
	}
}

// correct may be refused, as for an event that is void or dropped.
func (r *breakdownRig) correct() {
	c := Correction{ID: fmt.Sprint("c", r.dice.Uint64()), Event: fmt.Sprint("e", 1+r.dice.IntN(r.events)), Kind: schema.KindVoid}
	if r.dice.IntN(3) > 0 {
		c.Kind, c.Usage = schema.KindAdjust, []schema.Quantity{{Capability: schema.CapUSD, Amount: 100 + r.dice.Int64N(1000)}}
	}
	r.withHistory(correct(c))
}

func (r *breakdownRig) seal() {
	if s, err := r.m.BuildSegment(r.t.Context(), "acme"); err == nil {
		r.must(SealLines{*s})
	}
	for more := true; more; {
		var due *EvictLines
		r.m.View(func(v *View) { due = v.NextEviction("acme") })
		if more = due != nil; more {
			r.must(*due)
		}
	}
	for _, old := range r.m.OldRows(RowAges{Hours: r.now, Days: r.now}) {
		if c, err := r.m.BuildRows(r.t.Context(), old, 1); err == nil && c != nil {
			r.must(*c)
		}
	}
}

func (r *breakdownRig) drop() {
	r.must(SetRetention{Account: "acme", Retention: schema.Retention{Days: 30}})
	r.now += 20 * schema.DayMS
	r.must(Tick{})
	if s, err := DraftStatement(r.t.Context(), r.m, "acme", StatementQuery{FinalizeAt: r.now}); err == nil {
		r.apply(FinalizeStatement{Head: s.StatementHead, Rows: s.StatementRows})
	}
	if due, err := r.m.NextDrop("acme", r.now); err == nil && due != nil {
		r.must(*due)
	}
}

func (r *breakdownRig) planPiece() bool {
	piece, err := r.m.nextBreakDown(r.t.Context(), "acme", 1+r.dice.Uint64N(25))
	if err != nil {
		r.t.Fatal(err)
	}
	if piece != nil {
		r.pieces = append(r.pieces, *piece)
	}
	return piece != nil
}

// proposePiece proposes one of the latest pieces, perhaps again.
func (r *breakdownRig) proposePiece() {
	if n := len(r.pieces); n > 0 {
		r.withHistory(r.pieces[n-1-r.dice.IntN(min(n, 2))])
	}
}

func (r *breakdownRig) dropped() (seq uint64) {
	r.m.View(func(v *View) { seq = v.s.accounts["acme"].mark.Dropped })
	return seq
}

// wantSums compares a grouping with the lines. Only dropped lines are a reason to refuse it.
func (r *breakdownRig) wantSums(by schema.Dimension, place string, from int64) {
	r.t.Helper()
	type key struct {
		day          int64
		value, model string
	}
	want, got := map[key][2]int64{}, map[key][2]int64{}
	add := func(sums map[key][2]int64, k key, events int64, usage []schema.Quantity) {
		if sums[k] = [2]int64{sums[k][0] + events, sums[k][1] + schema.AmountOf(usage, schema.CapUSD)}; sums[k] == [2]int64{} {
			delete(sums, k)
		}
	}
	for _, l := range r.lines {
		l.Event.EachShare(l.EventDelta(), func(e *schema.Event, events int64) {
			day, _ := schema.BucketDay.Period(period.Newest().Zone(breakdownZone), e.At)
			value := map[schema.Dimension]string{
				ledger.ByProvider: e.Metadata["provider"], ledger.ByMember: schema.NormalValue(schema.SubjectMember, e.Member),
			}[by]
			if by == ledger.BySpender {
				value = map[bool]string{true: e.Key, false: schema.NormalValue(schema.SubjectMember, e.Member)}[e.Member == ""]
			}
			isWithin := slices.Contains(e.Chain, place)
			if by == bySession {
				value, isWithin = string(e.Subjects.Get(schema.SubjectSession)), schema.NormalValue(schema.SubjectMember, e.Member) == place
			}
			if day >= from && isWithin && (value != "" || by == ledger.ByProvider) {
				add(want, key{day, value, e.Model}, events, e.Usage)
			}
		})
	}
	q := ledger.UsageQuery{Bucket: schema.BucketDay, From: from, To: period.MaxTime, GroupBy: []schema.Dimension{by, ledger.ByModel}, Entity: place, Limit: 7}
	if by == bySession {
		q.Entity, q.Member = "", place
	}
	for source := NewUsageSource(r.m, q, false); ; {
		rows, next, err := source(q)
		if errors.Is(err, schema.ErrConflict) && r.dropped() > 0 {
			return
		}
		if err != nil {
			r.t.Fatal(err)
		}
		for _, row := range rows {
			add(got, key{row.Bucket, row.Provider + row.Member + row.Key + row.Subject, row.Model}, row.Events, row.Usage)
		}
		if q.After = next; next == "" {
			break
		}
	}
	if !maps.Equal(got, want) {
		r.t.Fatalf("by %s in %s:\n got %v\nwant %v", by, place, got, want)
	}
}

func (r *breakdownRig) wantDoubts(place string, from int64) {
	r.t.Helper()
	corrected, want, got := map[uint64]bool{}, map[ledger.Doubt]int64{}, map[ledger.Doubt]int64{}
	for _, l := range r.lines {
		corrected[l.Corrects] = true
	}
	var usd int64
	for _, l := range r.lines[r.dropped():] {
		e := &l.Event
		switch {
		case l.Kind != schema.KindUsage || corrected[l.Seq] || e.At < from || !slices.Contains(e.Chain, place):
		case e.Uncertain():
			want[ledger.Doubt{Model: e.Model, Reason: e.Billing.Uncertain[0]}]++
			usd += schema.AmountOf(e.Usage, schema.CapUSD)
		case e.Pricing != nil:
			want[ledger.Doubt{Model: e.Model}]++
		}
	}
	var d ledger.Doubts
	if err := r.m.AddDoubts(r.t.Context(), &d, "acme", place, from); err != nil {
		r.t.Fatal(err)
	}
	for _, s := range append(d.Reasons(), d.Unpriced()...) {
		got[s.Doubt] = s.Events
	}
	if !maps.Equal(got, want) || d.USD != usd {
		r.t.Fatalf("doubts in %s:\n got %v, $%d\nwant %v, $%d", place, got, d.USD, want, usd)
	}
}

func (r *breakdownRig) wantLastCalls() {
	r.t.Helper()
	want, got := map[string]int64{}, map[string]int64{}
	for _, l := range r.lines {
		for _, id := range l.Event.Chain {
			if e := &l.Event; id == e.Key {
				want[id] = max(want[id], e.At)
			} else if e.Member != "" {
				want[id+" "+e.Member] = max(want[id+" "+e.Member], e.At)
			}
		}
	}
	err := r.m.ReadLedger(r.t.Context(), "acme", func(l *ledger.Reader) (err error) {
		for _, place := range breakdownPlaces {
			err = errors.Join(err, l.LastCallsOfMembers(place, func(member string, at int64) { got[place+" "+member] = at }))
		}
		for _, id := range []string{"key_1", "key_2"} {
			if at, _ := l.LastCallOfKey(id); at != 0 {
				got[id] = at
			}
		}
		return err
	})
	if err != nil || !maps.Equal(got, want) {
		r.t.Fatalf("last calls (%v):\n got %v\nwant %v", err, got, want)
	}
}

func TestBreakdownsAreTheSumsOfTheLinesThroughAnUpgrade(t *testing.T) {
	for seed := range uint64(suite.Size(2, 12)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := &breakdownRig{rig: newRigAt(t, schema.Version7), dice: rand.New(rand.NewPCG(seed, 1))}
			r.must(PutAccount{ID: "acme", Name: "Acme", Timezone: breakdownZone})
			r.record()
			steps := []func(){r.record, r.record, r.correct, r.seal, r.reopen, r.proposePiece, r.proposePiece, func() { r.planPiece() }, func() { r.planPiece() }}
			if seed%3 == 0 {
				steps = append(steps, r.drop)
			}
			for step := range 70 {
				if step == 30 {
					r.must(Upgrade{To: schema.Version8})
				}
				r.now += r.dice.Int64N(6 * schema.HourMS)
				steps[r.dice.IntN(len(steps))]()
				place, from := breakdownPlaces[r.dice.IntN(4)], r.now-r.dice.Int64N(40*schema.DayMS)
				r.wantSums([]schema.Dimension{ledger.ByProvider, ledger.BySpender, ledger.ByMember}[step%3], place, from)
				r.wantSums(bySession, "ada", from)
				r.wantDoubts(place, from)
			}
			for r.planPiece() {
				r.must(r.pieces[len(r.pieces)-1])
			}
			for _, place := range breakdownPlaces {
				r.wantSums(ledger.ByProvider, place, 1)
				r.wantSums(ledger.BySpender, place, 1)
				r.wantDoubts(place, 0)
			}
			if r.dropped() == 0 {
				r.wantLastCalls()
			}
			v, err := r.m.VerifyLedger(t.Context(), "acme", verify.Options{})
			if err != nil || slices.ContainsFunc(v.Faults, func(f verify.Fault) bool { return f.Kind == verify.FaultSum }) {
				t.Fatalf("%+v, %v", v.Faults, err)
			}
		})
	}
}

// With its segments gone, a node can answer only from sums.
func TestBrokenDownHistoryIsReadWithoutItsLines(t *testing.T) {
	r := &breakdownRig{rig: newRigAt(t, schema.Version7), dice: rand.New(rand.NewPCG(1, 1))}
	r.must(PutAccount{ID: "acme", Name: "Acme", Timezone: breakdownZone})
	for range 10 {
		r.record()
	}
	r.must(Upgrade{To: schema.Version8})
	for r.planPiece() {
		r.must(r.pieces[len(r.pieces)-1])
	}
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableLedger, "acme"))
	if err := committed(t, r.m).DeleteRange(lower, upper, nil); err != nil {
		t.Fatal(err)
	}
	for _, by := range []schema.Dimension{ledger.ByProvider, ledger.BySpender, ledger.ByMember} {
		r.wantSums(by, "web", 1)
	}
	r.wantSums(bySession, "ada", 1)
	r.wantDoubts("web", 0)
	r.wantLastCalls()
}

func TestAStandInThatIsConfirmedLeavesOtherDoubtsOpen(t *testing.T) {
	r := &breakdownRig{rig: newRig(t)}
	r.must(catalogOf(1, 5))
	r.must(r.importOf("other", 1))
	e := r.event("e", lease.BudgetKey{}, 0, 0, 1)
	e.Charges, e.Model, e.Usage = nil, "same", []schema.Quantity{{Capability: schema.CapInputTokens, Amount: 1}}
	e.Billing = &schema.Billing{Conditions: schema.Conditions{PriceAs: []string{"~>gpt"}}, Uncertain: []string{"usage.missing"}}
	if pricer, err := r.m.pricerAt(e.At, 0); err != nil || pricer.Price(&e) != nil {
		t.Fatal(err)
	}
	r.must(settle(1, e))
	r.seal()
	reasons := func() (all []string) {
		var d ledger.Doubts
		if err := r.m.AddDoubts(t.Context(), &d, "acme", "acme", 0); err != nil || d.Events != 1 {
			t.Fatalf("%d events, %v", d.Events, err)
		}
		for _, s := range d.Reasons() {
			all = append(all, s.Reason)
		}
		return all
	}
	before := reasons()
	r.now += 60_000
	r.must(r.importOf("same", 5))
	for _, plan := range append(r.standInPlans("one"), r.standInPlans("two")...) {
		if refusal := r.withHistory(plan); refusal != nil {
			t.Fatal(refusal)
		}
	}
	if after := reasons(); !slices.Contains(before, price.MarkStandIn) || !slices.Equal(after, []string{"usage.missing"}) {
		t.Errorf("the reasons were %q, and are %q", before, after)
	}
}
