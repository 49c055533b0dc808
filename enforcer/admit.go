package enforcer

import (
	"fmt"
	"time"
)

// Causes of ErrOverloaded at ingest.
var (
	errBacklog    = fmt.Errorf("%w: too many events are waiting to be settled", ErrOverloaded)
	errOutboxFull = fmt.Errorf("%w: the outbox is full", ErrOverloaded)
)

// admission lets one request bring a number of events. Events that it has not brought yet count as
// waiting, so requests that arrive together see each other.
type admission struct {
	at   time.Time // when it was admitted
	left int       // events it may still bring; guarded by shipper.mu
}

// admit lets in a request that brings a number of events, or refuses it because too many events
// wait already for its share (see sharePlain). Nothing is kept of a refused request. The caller
// calls leave when it is done. Errors: ErrOverloaded.
func (s *shipper) admit(events int, share float64) (*admission, error) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.overloaded(now, share); err != nil {
		return nil, err
	}
	s.entering += events
	return &admission{at: now, left: events}, nil
}

// keep lowers the number of events that an admitted request may still bring.
func (s *shipper) keep(a *admission, events int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	surplus := max(0, a.left-events)
	s.entering -= surplus
	a.left -= surplus
}

// leave ends an admission: the request brings no more events.
func (s *shipper) leave(a *admission) { s.keep(a, 0) }

// Full returns why no ingest at all would be admitted now, or nil.
func (e *Enforcer) Full() error {
	s := e.ship
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.overloaded(time.Now(), shareSettling)
}

// overloaded returns why a request of this share is not admitted, or nil. It counts refusals. s.mu
// is held.
func (s *shipper) overloaded(now time.Time, share float64) error {
	s.observe(now)
	waiting := len(s.events) + s.entering
	switch {
	case waiting >= maxOutboxEvents || s.bytes >= maxOutboxBytes:
		s.refusedFull.Add(1)
		return errOutboxFull
	case !s.intake.allowed(now, waiting-s.parking.count, share):
		s.refusedBacklog.Add(1)
		return errBacklog
	}
	return nil
}

// observe tells the intake how many events wait and whether there is a leader. s.mu is held.
func (s *shipper) observe(now time.Time) {
	oldest := now
	if s.oldest != nil {
		oldest = s.oldest.taken
	}
	s.intake.observe(now, s.leaderAtHand(now), len(s.events)+s.entering-s.parking.count, oldest)
}

// leaderAtHand reports whether waiting events can be settled: the boot has begun, and a leader
// answers.
func (s *shipper) leaderAtHand(now time.Time) bool {
	silence := now.Sub(s.peers.HeardLeader())
	return s.begun() && silence <= noLeaderAfter && (silence <= noLeaderSoon || !s.backoff.failing())
}

// backlog describes the accepted events that wait on this node to be settled.
type backlog struct {
	events    int
	bytes     int64         // of the durable ones
	age       time.Duration // of the oldest one
	allowance int           // how many may wait
}

// depth returns the backlog.
func (s *shipper) depth() (b backlog) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.observe(now)
	b = backlog{events: len(s.events), bytes: s.bytes, allowance: s.intake.allowance(now)}
	if s.oldest != nil {
		b.age = now.Sub(s.oldest.taken)
	}
	return b
}

// link appends a shipment to the backlog. s.mu is held.
func (s *shipper) link(sh *shipment) {
	s.events[sh.key] = sh
	if sh.older = s.newest; sh.older != nil {
		sh.older.newer = sh
	} else {
		s.oldest = sh
	}
	s.newest = sh
}

// unlink takes a shipment out of the backlog. s.mu is held.
func (s *shipper) unlink(sh *shipment) {
	delete(s.events, sh.key)
	if sh.parked {
		s.parking.count--
	} else {
		s.unlist(sh)
	}
}

// unlist takes a shipment out of the list of waiting events. s.mu is held.
func (s *shipper) unlist(sh *shipment) {
	if sh.older != nil {
		sh.older.newer = sh.newer
	} else {
		s.oldest = sh.newer
	}
	if sh.newer != nil {
		sh.newer.older = sh.older
	} else {
		s.newest = sh.older
	}
	sh.older, sh.newer = nil, nil
}
