package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// route is where a call gets its room.
type route uint8

const (
	// viaNothing is the route of a call that reserves nothing. Room anywhere in the cluster will do.
	viaNothing route = iota
	// viaLog is the route of a call that reserves. The log makes a row, which takes the amount from the free pool.
	viaLog
)

// verdict is what one budget says to an amount. The verdicts are ordered from best to worst.
type verdict uint8

const (
	// fits means that there is room. On the route viaLog it means that the log is worth asking.
	fits verdict = iota
	// short means that there is no room now, but that more may come. The call waits.
	short
	// inDoubt means that only the lease of a node that is not live could cover the amount.
	inDoubt
	// refused means that the whole cluster is proven to have too little left.
	refused
	// tooLarge means that the amount is larger than the limit.
	tooLarge
)

// proof has the numbers behind a verdict.
type proof struct {
	limit, used int64
	// room is everything that can still be spent. A refusal of an amount always has room below that amount.
	room int64
	// unheld is what is neither used, nor held by a row, nor carried over. It includes the leases of all nodes.
	unheld int64
	// needsCatchUp is set if the verdict rests on rows or on which nodes are live. Unlike used, both can change in the
	// call's favour, so the replica has to catch up before the verdict counts.
	needsCatchUp bool
	// carried is set if the verdict rests on what was carried into the next period, which the log may take back.
	carried bool
	// credits is the state of the budget's credit grants, or nil if it has none.
	credits *credit.Credits
}

// judge says whether the amount a fits, or why it does not. It refuses on one proof (rule N2):
//
//	limit − used − held − carried into the next period < a
//
// Every lease counts as room, whatever its node has given out of it. s.mu is held.
func (s *slot) judge(a int64, via route) (verdict, proof) {
	b := s.Budget()
	tight := s.Kind() == room.Tight
	p := proof{
		used:    b.Used,
		room:    max(0, min(s.Remaining(), s.Most())),
		unheld:  b.Unheld() - b.CarriedOut,
		credits: b.Credits,
	}
	p.limit, _, _ = s.Shown()
	followsCredits := b.Credits != nil || s.isRestOfBalance
	leaseCovers := !tight && s.Avail() >= a
	switch {
	case !b.Leased || a == 0 || leaseCovers:
		return fits, p
	case b.Open:
		// The next log entry decides what is carried into this period. Until then nothing is proven (rule N9).
	case a > p.limit && !followsCredits:
		// With credits no amount is too large, because the next grant raises the limit.
		return tooLarge, p
	case a > b.Unheld():
		// If the amount would fit without the rows, one of them may have ended by now.
		p.needsCatchUp = a <= b.Left()
		return refused, p
	case via == viaLog && a > p.unheld:
		p.room = max(0, min(p.room, p.unheld))
		p.needsCatchUp = true
		p.carried = true
		return refused, p
	case a > s.Most():
		p.needsCatchUp = true
		return inDoubt, p
	}
	// The log is asked even if the free pool is too small, unless the budget is tight and its leases are on their way back.
	leasesAreReturning := tight && !b.Open
	worthAnEntry := via == viaLog && !leasesAreReturning
	if a <= s.pool(via) || worthAnEntry {
		p.needsCatchUp = tight && via == viaNothing
		return fits, p
	}
	return short, p
}

// pool returns the room that calls of a route can have now. s.mu is held.
func (s *slot) pool(via route) int64 {
	if via == viaNothing {
		return saturate.Add(s.FreePool(), s.Avail())
	}
	return s.FreePool()
}

// judgeNow is judge for callers that do not hold s.mu.
func (s *slot) judgeNow(a int64, via route) (verdict, proof) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return short, proof{}
	}
	return s.judge(a, via)
}

// worst judges all targets, and returns the first one with the worst verdict. That target decides the call.
// If all of them fit, it prefers one whose verdict needs the replica to catch up.
func (sc *scratch) worst(via route) (v verdict, t *target, p proof) {
	for i := range sc.targets {
		ti := &sc.targets[i]
		vi, pi := ti.slot.judgeNow(ti.amount, via)
		fitsOnlyIfCurrent := v == fits && pi.needsCatchUp
		if t == nil || vi > v || fitsOnlyIfCurrent {
			v, t, p = vi, ti, pi
		}
	}
	return v, t, p
}
