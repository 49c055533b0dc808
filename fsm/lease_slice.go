package fsm

import (
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// sliceCap bounds the slices of a budget of r.
func (s *state) sliceCap(r *assignmentRecord, b *cachedBudget) int64 {
	c := s.caps[r.terms.Capability]
	if s.old(replay.SlicesAreUncapped) || c == nil {
		return schema.MaxAmount
	}
	if b.end == schema.Forever {
		return c.SliceSize()
	}
	return max(c.SliceSize(), b.Limit/max(1, (b.end-b.Key.Start)/schema.SliceMS))
}

// SliceCap returns the most that a node gets of a budget without demand.
func (v *View) SliceCap(b *lease.Budget, end int64) int64 {
	r := v.s.records.get(b.Key.Assignment)
	if r == nil {
		return schema.MaxAmount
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
func (t *txn) capSlices(s *schema.Settings) {
	s.SlicesCappedAfter = t.s.now + s.MaxStalenessMS + schema.ClockSlackMS
	t.changes.c.Nodes = true // so that nodes derive their slots again
}
