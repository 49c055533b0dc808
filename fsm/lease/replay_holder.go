package lease

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// This file has the rules of budgets under replay.NoRows, for old logs.
//
// The holder was the one node that had the rest of the budget on its lease. The other nodes acknowledged that they had
// given their leases up. Today, a budget that still has a holder counts as tight.

// formerThresholdCalls returns how many calls had to fit into a budget that was not tight.
func formerThresholdCalls(roster Roster) int64 { return 2 * roster.Shares }

// Consolidate makes a node the holder, and starts a new generation. A node that is dead or has no lease has nothing to
// give up, so it counts as having acknowledged. If no node is live, the holder is 0, and nothing changes.
func (budget *Budget) Consolidate(holder NodeNum, roster Roster) {
	if !roster.old(replay.NoRows) {
		budget.Tighten(roster)
		return
	}
	if holder == 0 {
		return
	}
	budget.Holder = holder
	budget.Gen++
	budget.Acks = budget.Acks[:0:0]
	budget.ack(holder)
	for _, node := range roster.Dead {
		budget.ack(node)
	}
	for _, node := range roster.Live {
		if budget.LeaseOf(node) == 0 {
			budget.ack(node)
		}
	}
	free := budget.Free()
	budget.AddLease(holder, max(0, min(free, max(free/2, saturate.Mul(4, budget.Avg)))))
}

// holderGrant returns what the holder gets when it asks for more.
func (budget *Budget) holderGrant(needSum, free int64) int64 {
	return max(needSum, free/2, saturate.Mul(4, budget.Avg))
}

// forgetHolder removes the holder that a budget may have kept.
func (budget *Budget) forgetHolder() {
	budget.Holder = 0
	budget.Gen = 0
	budget.Acks = nil
}

// ackGeneration records that a node has given up its lease, unless the node answers an earlier generation.
func (budget *Budget) ackGeneration(node NodeNum, gen uint32) {
	if gen == budget.Gen && budget.Holder != 0 {
		budget.ack(node)
	}
}

// Acked reports whether a node has given up its lease for the present holder.
func (budget *Budget) Acked(node NodeNum) bool { return slices.Contains(budget.Acks, node) }

func (budget *Budget) ack(node NodeNum) {
	if i, found := slices.BinarySearch(budget.Acks, node); !found {
		budget.Acks = slices.Insert(slices.Clone(budget.Acks), i, node)
	}
}
