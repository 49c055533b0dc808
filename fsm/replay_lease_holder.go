package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// This file applies the entries about a budget's holder, under replay.NoRows. lease/replay_holder.go says what that is.

// unack takes back the acknowledgements of a node that was dead and is back with a lease.
func (t *txn) unack(n lease.NodeNum) {
	for _, b := range t.tightBudgets() {
		if b.Acked(n) && b.LeaseOf(n) > 0 && b.Holder != n {
			b.Acks = slices.DeleteFunc(slices.Clone(b.Acks), func(a lease.NodeNum) bool { return a == n })
			t.touch(&b.Budget)
		}
	}
}

// applyExit ends a consolidation when the holder asks for it and twice the threshold is left.
func (t *txn) applyExit(n lease.NodeNum, x schema.Exit) {
	b := t.leasedBudget(x.Budget)
	if b == nil || b.Holder != n || b.Gen != x.Gen || b.Left() < saturate.Mul(2, b.Threshold(t.roster)) {
		return
	}
	b.Holder, b.Acks = 0, nil
	b.Gen++
	t.touch(&b.Budget)
}

// passOn gives every budget that n is the holder of to a live node.
func (t *txn) passOn(n lease.NodeNum) {
	t.roster = t.s.proposerRoster(t.cmd.Leader)
	for _, b := range t.tightBudgets() {
		if b.Holder == n && t.roster.Leader != 0 {
			b.Consolidate(t.roster.Leader, t.roster)
			t.touch(&b.Budget)
		}
	}
}
