package fsm

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A slice is a lease that no call has asked for: at a period's start, with credits, after a node's start, or on top of an ask.
//
// The hazard: whatever a node has leased is in doubt when its machine is lost. So a slice covers a few
// large calls, or a few seconds at the pace that would spend the limit. More comes only from demand (rule N11).
//
//	$20 a day            $2, which is limit/2S
//	$10,000 prepaid      $5
//	$1,000 a minute      $66.66, four seconds of it

const (
	sliceUSD    = 5_000_000_000 // the worst case of one call with 128,000 output tokens at $25 a million is $3.20
	sliceTokens = 2_000_000     // twice the longest context
	sliceUnits  = 100           // whole units of any other capability
	sliceUses   = 10            // whole units of the dearest feature
	sliceMS     = 4_000         // as long as rule N11 looks ahead
)

// fewCalls returns the amount of a few large calls. It never falls, because nodes may have spent the slices that they have
// derived from it.
func (c *Capability) fewCalls() int64 {
	var amount int64
	switch {
	case c.FromCost != nil:
		amount = c.FromCost.Rate.Of(sliceUSD, c.Decimals)
	case c.ID == CapUSD:
		amount = sliceUSD
	case c.Builtin && (c.Unit == "token" || c.Unit == "character"):
		amount = sliceTokens
	default:
		amount = sliceUnits
		for range c.Decimals {
			amount = saturate.Mul(amount, 10)
		}
	}
	for _, f := range c.Features.Now() {
		f.Decimals = 0
		amount = max(amount, f.Of(sliceUses, c.Decimals))
	}
	return max(amount, c.FormerSlice)
}

// sliceCap bounds the slices of a budget of r.
func (s *state) sliceCap(r *assignmentRecord, b *cachedBudget) int64 {
	c := s.caps[r.terms.Capability]
	if s.old(replay.SlicesAreUncapped) || c == nil {
		return MaxAmount
	}
	if b.end == Forever {
		return c.fewCalls()
	}
	return max(c.fewCalls(), b.Limit/max(1, (b.end-b.Key.Start)/sliceMS))
}

// SliceCap returns the most that a node gets of a budget without demand.
func (v *View) SliceCap(b *Budget, end int64) int64 {
	r := v.s.records.get(b.Key.Assignment)
	if r == nil {
		return MaxAmount
	}
	return v.s.sliceCap(r, &cachedBudget{Budget: *b, end: end})
}

// birthSlice returns what each node that is born with a period has of it, without an entry.
func (s *state) birthSlice(r *assignmentRecord, b *cachedBudget) int64 {
	slice := lease.Birth(b.Limit, s.settings.Shares)
	if b.Key.Start <= s.settings.SlicesCappedAfter { // a node may have derived it before the upgrade
		return slice
	}
	return min(slice, s.sliceCap(r, b))
}

// capSlices ends replay.SlicesAreUncapped, for the periods that no node can have reached without this entry.
func (t *txn) capSlices(s *Settings) {
	s.SlicesCappedAfter = t.s.now + s.MaxStalenessMS + clockSlack
	t.changes.c.Nodes = true // so that nodes derive their slots again
}
