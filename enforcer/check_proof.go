package enforcer

import (
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// route is where a call gets its room.
type route uint8

const (
	viaNothing route = iota // it reserves nothing, so any room will do
	viaLog                  // a row takes it from the free pool
)

// verdict is what one budget says to an amount.
type verdict uint8

const (
	fits     verdict = iota // or, via the log, it is worth an entry
	short                   // more may come: wait
	inDoubt                 // only the lease of a node that is not live could have room
	refused                 // proven: there is no room
	tooLarge                // proven: the amount is larger than the limit
)

// proof has the numbers behind a verdict. room is everything that can be spent, so a refusal of an
// amount always has room below that amount.
type proof struct {
	limit, used, room int64
	unheld            int64 // room, with every lease
	recent            bool  // the verdict rests on rows or on who is live, so the replica has to catch up first
	carried           bool  // it rests on what was carried into the next period, which the log may take back
	credits           *fsm.Credits
}

// judge says whether an amount fits, or why it does not. It refuses on one proof (rule N2):
//
//	limit − used − held − carried into the next period < a
//
// Every lease counts as room, whatever its node has given out of it. s.mu is held.
func (s *slot) judge(a int64, via route) (verdict, proof) {
	b, tight := s.Budget(), s.Kind() == room.Tight
	p := proof{used: b.Used, credits: b.Credits, unheld: b.Unheld() - b.CarriedOut, room: max(0, min(s.Remaining(), s.Most()))}
	p.limit, _, _ = s.Shown()
	switch {
	case !b.Leased || a == 0 || !tight && s.Avail() >= a:
		return fits, p
	case b.Open: // what is carried into the period is still to be decided, by the next entry (N9)
	case a > p.limit && b.Credits == nil: // the next grant may make room for any amount
		return tooLarge, p
	case a > b.Unheld():
		p.recent = a <= b.Left()
		return refused, p
	case via == viaLog && a > b.Unheld()-b.CarriedOut:
		p.room, p.recent, p.carried = max(0, min(p.room, b.Unheld()-b.CarriedOut)), true, true
		return refused, p
	case a > s.Most():
		p.recent = true
		return inDoubt, p
	}
	if a <= s.pool(via) || via == viaLog && (!tight || b.Open) {
		p.recent = tight && via == viaNothing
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

// worst judges all targets and returns the one that decides the call: one that can never fit; else
// the first that is refused; else the first that is short.
func (sc *scratch) worst(via route) (v verdict, t *target, p proof) {
	for i := range sc.targets {
		ti := &sc.targets[i]
		vi, pi := ti.slot.judgeNow(ti.amount, via)
		if t == nil || vi > v || v == fits && pi.recent {
			v, t, p = vi, ti, pi
		}
	}
	return v, t, p
}
