package enforcer

import (
	"time"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// This file decides what a node asks for and what it gives back (rules N4 and N11 of LEASES.md). Its
// functions are pure: they depend only on a slot's numbers. lease_agent.go sends the result, and repeats a release until
// it is applied.

// The constants of the rules.
const (
	// tick is the time between two looks at the slots that are in use.
	tick = 100 * time.Millisecond
	// horizon is how many seconds of demand a node wants to have in hand.
	horizon = 4
	// callsInHand is how many calls of the mean size a node wants to have in hand, however rare calls are.
	callsInHand = 4
	// askAgain is how long a node waits before it repeats an unanswered ask. On a slow disk, each repeat is one more
	// entry to wait for.
	askAgain = 250 * time.Millisecond
	// settleAfter is how long after its last ask a node gives back what a burst has brought. It is less than keepIdle.
	settleAfter = 2 * time.Minute
	// releaseWait is how long a node waits before it repeats a release that it has not seen applied.
	releaseWait = 300 * time.Millisecond
)

// numbers is what a node knows of one leased budget at one moment.
type numbers struct {
	// shares is the number of shares into which the cluster divides a budget. The examples call it S.
	shares int64
	// nodes is the number of live nodes.
	nodes int64
	// left is the limit, less what is used and what rows hold.
	left int64
	// free is the part of left that is on no node's lease, according to the replica.
	free int64
	// avg is the mean size of a charge.
	avg int64
	// avail is what this node may give out of its lease now.
	avail int64
	// excess is how much the budget is overcommitted. This node holds that much of its lease back.
	excess int64
	// rate is how much this node admits per second.
	rate int64
	// share is the size of the budget's slice, given what is left of the budget (see fsm/lease/slice.go).
	share int64
	// slice is the largest slice (View.SliceCap), which is what an idle node keeps.
	// It is 0 until settleAfter has passed since the last ask.
	slice int64

	// tight is set if the budget is nearly spent, so that the lease has to go back.
	tight bool
	// eases is set if a tight budget has enough again, so that an ask would make the log resume leasing it.
	eases bool

	// waiting is the number of checks in the budget's queue.
	waiting int
	// waitMin is the smallest amount that one of those checks needs, and waitSum is what all of them need.
	waitMin int64
	waitSum int64
	// needed is what all waiting checks need of this budget, including those in the queues of other budgets.
	needed int64
	// urgent is set if a check or a log entry has caused this look at the slot, and not the tick.
	urgent bool
	// inFlight is set while an ask is on its way and not overdue.
	inFlight bool
	// emptyGrant is set if the latest ask was granted nothing, and the budget has not changed since.
	emptyGrant bool
	// unmet is set if the latest ask for a waiting check was granted nothing, and the replica does not show why.
	unmet bool
	// ended is set if the budget's period is over.
	ended bool
	// leaving is set if the node has given its leases back before a stop, and takes no more.
	leaving bool
	// open is set until the log has decided what is carried into the period. The entry of an ask decides that.
	open bool
}

// wantedStock returns the demand of the next seconds, and at least a few calls. It is 0 without calls, and never less
// than target.
func wantedStock(rate, avg int64) int64 {
	if rate <= 0 {
		return 0
	}
	return max(saturate.Mul(rate, horizon), saturate.Mul(callsInHand, avg))
}

// halfShare returns half an even share of what is left of a budget.
func halfShare(left, shares int64) int64 { return left / (2 * shares) }

// target returns how large a lease the node wants while calls arrive: the demand of the next seconds, and at least a few
// calls. The target is capped by the largest of: half an even share of what is left, one large call, and most of a slice.
//
//	rate 50/s, left 10,000, S = 5:       min(200, 1,000) = 200
//	rate 50/s, left 100, avg 8, 3 nodes: min(200, 10) is less than 2·8, so 16
//	rate 1/s, avg 8, a slice of 50:      4·8 = 32
func (n *numbers) target() int64 {
	if n.rate <= 0 {
		return 0
	}
	// An ask refills the whole slice. The target stays below that, or every call would cause another ask.
	mostOfSlice := n.share - n.share/5
	fewCalls := min(saturate.Mul(callsInHand, n.avg), mostOfSlice)
	demand := max(saturate.Mul(n.rate, horizon), fewCalls)
	bound := max(halfShare(n.left, n.shares), n.oneCall(), mostOfSlice)
	return min(demand, bound)
}

// oneCall returns the size of a large call, which is twice the mean charge, unless too little is left for every node to
// have that much. It goes by charges and not by reservations. A reservation can be many times its charge, and a lease
// of that size would leave too much in doubt if the node died.
func (n *numbers) oneCall() int64 { return min(saturate.Mul(2, n.avg), n.left/(n.nodes+2)) }

// ask returns what to ask of the leader now. ok is false if there is nothing to ask for. needMin lets the smallest
// waiting check pass, and needSum lets all of them pass. want is stock for calls to come.
//
// A waiting check makes the node ask at once. Without one, the node asks only for stock: on the tick if it has less
// than 9/10 of its target, and at any time if it has less than half.
//
// An ask for stock that was granted nothing is not repeated until the budget changes, because the answer
// would be the same: a small pool is not shared out before the first charge has set avg.
//
//	avail 3, waiting needs 5 and 8:  needMin 2, needSum 10
//	avail 80, target 200, tick:      want 120, or left/16S if that is more
func (n *numbers) ask() (needMin, needSum, want int64, ok bool) {
	mayEase := n.eases && n.waiting == 0
	staysTight := n.tight && !n.open && !mayEase
	if n.inFlight || n.leaving || staysTight {
		return 0, 0, 0, false
	}
	target := n.target()
	want = max(0, target-n.avail)
	if want > 0 {
		// Of a large budget the node takes a whole target, so that its next ask is seconds away.
		want = max(want, min(target, n.left/(16*n.shares)))
		refill := min(n.share, saturate.Mul(2, target))
		want = max(want, refill-n.avail)
	}
	if n.waiting > 0 && n.waitMin > n.avail {
		if n.open && n.emptyGrant && n.urgent {
			// The log's time has not reached the period yet. The tick asks again.
			return 0, 0, 0, false
		}
		if n.unmet && n.urgent {
			// The replica is behind. Its next change asks again, or the tick does.
			return 0, 0, 0, false
		}
		needMin = n.waitMin - n.avail
		needSum = max(needMin, saturate.Sub(n.waitSum, n.avail))
		return needMin, needSum, want, true
	}
	if n.ended || n.free <= 0 || want == 0 || n.emptyGrant {
		return 0, 0, 0, false
	}
	low := target * 9 / 10
	if n.urgent {
		low = target / 2
	}
	return 0, 0, want, n.avail < low
}

// release returns how much of its lease the node gives back now.
//
// Of a tight budget it gives back everything that no reservation holds. That includes what it holds back as excess:
// every node holds back the whole excess, so the excess ends only if leases flow back.
//
// Of any other budget it keeps half an even share of what is left, or a slice if that is more. It gives the rest back
// once it has more than twice that amount and eight calls. After settleAfter without an ask it keeps only a slice, or its
// target, because a lost machine leaves its whole lease in doubt.
//
//	tight, avail −1, excess 4:              3
//	S = 5, left 1,000, avg 1, avail 300:    300 > 208, so 200; with 90 of it needed: 210 > 208, so 110
func (n *numbers) release() int64 {
	switch {
	case n.tight:
		return max(0, n.avail+n.excess)
	case n.ended || n.waiting > 0:
		return 0
	}
	keep := max(halfShare(n.left, n.shares), n.share)
	if n.slice > 0 {
		keep = min(keep, max(n.slice, n.target()))
	}
	unneeded := saturate.Sub(n.avail, n.needed)
	if unneeded <= toleratedLease(keep, n.avg) {
		return 0
	}
	return unneeded - keep
}

// toleratedLease returns how much a node may have before it gives back all but keep.
func toleratedLease(keep, avg int64) int64 { return saturate.Add(2*keep, saturate.Mul(8, avg)) }

// smooth folds what was admitted during one tick into the rate per second, with weight 0.4.
func smooth(rate, admitted int64) int64 {
	perSecond := saturate.Mul(admitted, int64(time.Second/tick))
	// Each number is divided before it is multiplied, so that nothing overflows.
	return rate/10*6 + rate%10*6/10 + perSecond/10*4 + perSecond%10*4/10
}

// The bounds of the pause by which rateAfterPause divides.
const (
	// shortestPause is the pause between calls beyond which smooth would overstate the rate.
	shortestPause = 250 * time.Millisecond
	// longestPause is half the horizon, so that the target covers two more calls however rare they are.
	longestPause = 2 * time.Second
)

// rateAfterPause returns the new rate after an amount was admitted that follows a pause without calls. It spreads the
// amount over the pause. smooth alone would take one call a minute for four calls a second, and ask for a lease each time.
func rateAfterPause(rate, admitted int64, pause time.Duration) int64 {
	if pause <= shortestPause || admitted <= 0 {
		return smooth(rate, admitted)
	}
	perSecond := saturate.Mul(admitted, 1000) / min(pause, longestPause).Milliseconds()
	return saturate.Add(smooth(rate, 0), max(1, perSecond))
}
