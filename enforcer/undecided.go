package enforcer

import "math"

// A call that needs several budgets takes from one after the other, and gives everything back if
// one of them has no room. Until the call is through, what it has taken is undecided: neither free
// nor spent. A refusal (N5) must not count such an amount as spent. A call that needs that much
// waits until it is decided. The holder sees only its own undecided amounts, so another node does
// not say its final word while it has any (N10).
//
// Amounts are counted as undecided before they are taken, and until after they are given back. Read
// ended, then avail, then began. That order can only overestimate what is undecided.

// undecide counts an amount that is about to be taken.
func (s *slot) undecide(a int64) { s.began.Add(a) }

// decided ends that, once the amount has been given back or will stay taken.
func (e *Enforcer) decided(s *slot, a int64) {
	s.ended.Add(a)
	if s.doubted.Load() {
		s.doubted.Store(false)
		e.stir(s)
	}
}

// unspent returns the room on this node that no call has taken for good: avail, and what is undecided.
func (s *slot) unspent() int64 {
	ended := s.ended.Load()
	avail := s.avail.Load()
	return satAdd(avail, s.began.Load()-ended)
}

// giveUpAll takes everything that is not held, for this node's final word (N10). final is false if
// something was undecided meanwhile: got then leaves in a release that is not final, and the goroutine
// that decides the rest wakes the agent. s.mu is held.
func (s *slot) giveUpAll() (got int64, final bool) {
	s.doubted.Store(true)
	ended := s.ended.Load()
	got = s.giveUp(math.MaxInt64)
	return got, s.began.Load() == ended
}

// proves reports whether this node, as the holder, can refuse an amount that it is short of (N5).
// room is what it counts: everything free, here, on its way, free soon, or undecided.
//
// If undecided amounts are the only reason not to refuse, it sets doubted, and the goroutine that
// decides them wakes the waiting checks. It sets doubted before it reads the numbers for the last
// time. s.mu is held.
func (s *slot) proves(a int64) (refuses bool, room int64) {
	if s.b.Holder != s.me || !s.allAck {
		return false, 0
	}
	for range 2 {
		ended := s.ended.Load()
		sure := satAdd(satAdd(s.freePool(), s.avail.Load()), s.releasing+s.ending)
		room = satAdd(sure, s.began.Load()-ended)
		if room < a || sure >= a {
			break
		}
		s.doubted.Store(true)
	}
	return room < a, max(0, room)
}
