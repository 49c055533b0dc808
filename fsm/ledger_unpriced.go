package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A line without a price waits for one as a stand-in's line does (ledger_stand_in.go), with its record in TableUnpriced.
//
// The hazard: a model's first price reaches back for ever, and these calls were admitted as if they cost nothing. So
// only their dollars are corrected, and no customer's credits. Three kinds of line are left to a person:
//
//   - one of a call that a policy's allow_unpriced has put outside the budgets;
//   - one of a month that a statement has finalized;
//   - one that an override prices, whose author decides what it means for the past.

// UnpricedJudge is a module that knows policies.
type UnpricedJudge interface {
	// AllowsUnpriced reports whether an event's call is under a policy with allow_unpriced.
	AllowsUnpriced(v ModuleView, e *schema.Event) bool
}

// partsWithoutCost returns the parts of an event that were charged nothing for lack of a price.
func partsWithoutCost(e *schema.Event) []schema.CallPart {
	parts := slices.Clone(e.Parts())
	if len(parts) == 0 {
		parts = []schema.CallPart{e.AsPart()}
	}
	return slices.DeleteFunc(parts, func(p schema.CallPart) bool {
		return p.Pricing == nil || !p.Pricing.Unpriced || schema.HasCapability(p.Usage, schema.CapUSD)
	})
}

// unpricedGroup returns the group of the lines that lack a price for the same usage under the same names.
func unpricedGroup(l *schema.Line) (_ ledger.StandInGroup, lacksPrice bool) {
	if l.Kind != schema.KindUsage || l.Event.Pricing == nil || !l.Event.Pricing.Unpriced {
		return ledger.StandInGroup{}, false
	}
	var names []byte
	for _, p := range partsWithoutCost(&l.Event) {
		texts := append([]string{p.Model}, p.Conditions.PriceAs...)
		for _, q := range p.Usage {
			if q.Amount > 0 {
				texts = append(texts, q.Capability)
			}
		}
		names = schema.AppendTexts(names, texts)
	}
	sum := sha256.Sum256(names)
	return ledger.StandInGroup{
		Account: l.Event.Account, Names: binary.BigEndian.Uint64(sum[:]), Unpriced: true,
	}, names != nil
}

// awaitFirstPrice gives a new line without a price its record.
func (t *txn) awaitFirstPrice(l *schema.Line) {
	g, lacksPrice := unpricedGroup(l)
	if !lacksPrice || t.old(replay.UnpricedLinesAwaitNoPrice) || t.s.accounts[g.Account] == nil {
		return
	}
	if !t.s.allowsUnpriced(&l.Event) {
		t.put(g.Key(l.Seq), l.Event.ID)
	}
}

// allowsUnpriced reports whether an event's call is under a policy with allow_unpriced.
func (s *state) allowsUnpriced(e *schema.Event) bool {
	for id := range maxModules {
		if judge, ok := s.modules[id].(UnpricedJudge); ok && judge.AllowsUnpriced(&View{s: s}, e) {
			return true
		}
	}
	return false
}

// correctDollars is applyCorrect without credits and other derived amounts.
func (t *txn) correctDollars(c Correct) *schema.Error {
	todo, err := t.checkCorrections(&c, true)
	t.correctAll(t.s.accounts[c.Account], todo)
	return err
}

// holdsCredits reports whether a budget is a balance of credits, which may be kept in dollars.
func (s *state) holdsCredits(key lease.BudgetKey) bool {
	r := s.records.get(key.Assignment)
	return r != nil && r.credits() != nil
}

// planUnpriced adds the lines of a group to a plan. waits: it has stopped at one that still has no price.
func (m *Machine) planUnpriced(plan *ReplaceStandIns, seqs []uint64, events []string, job string) (waits bool, err error) {
	finalized, err := schema.LatestStatement(machineRows{m}, plan.Account)
	if err != nil {
		return false, err
	}
	var now int64
	m.View(func(v *View) { now = v.Now() })
	present, err := m.pricerAt(now, 0)
	if err != nil {
		return false, err
	}
	isOverridden := func(p schema.CallPart) bool {
		return price.IsOverridden(present.Book, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.PriceAs})
	}
	repricer := m.Repricer()
	for i, seq := range seqs {
		was, err := m.correctedEvent(plan.Account, events[i], seq)
		var r *Repricing
		if err == nil {
			r, err = repricer.Line(plan.Account, events[i], seq, 0)
		}
		switch {
		case errors.Is(err, schema.ErrNotFound), errors.Is(err, schema.ErrConflict): // dropped, written off, or too costly for a line
		case err != nil:
			return false, err
		case finalized != nil && was.line.Event.At < finalized.To:
		case slices.ContainsFunc(partsWithoutCost(&was.line.Event), isOverridden):
		case r.lacksCost(was):
			return true, nil
		case r.Changes:
			id := fmt.Sprintf("rpr_%s_%d", job, seq)
			plan.Items = append(plan.Items, r.Correction(id, "the model's price has arrived"))
		}
		plan.Lines = append(plan.Lines, seq)
	}
	return false, nil
}

// lacksCost reports whether the event, or one of its parts, would still be charged nothing for lack of a price.
func (r *Repricing) lacksCost(was *correctedEvent) bool {
	if len(r.Parts) == 0 {
		return r.To == 0 && r.Pricing != nil && r.Pricing.Unpriced
	}
	for i, p := range r.Parts {
		wasPricedHere := was.parts[i].Pricing != nil
		isUnpriced := p.Pricing == nil || p.Pricing.Unpriced
		if wasPricedHere && isUnpriced && p.USD == 0 {
			return true
		}
	}
	return false
}
