package enforcer

import "time"

// The log passes over an old event until the leader has searched the segments of its time (fsm/event_ids.go). That takes
// hours if a segment is being restored, or is lost and not written off yet. Such an event is parked.
//
// The hazards: rejecting the event loses it, and a 503 holds up the other events of its batch. Left in the backlog, it
// would look like an overload, and new events would be refused.
//
// The invariant: a parked event is in the outbox and counts in the slots like any other, and only the log decides it.
// But no caller and no bound on waiting time counts it, and it is sent less often.

const (
	// maxParked bounds the events that ingest parks. It also bounds what they add to the log.
	maxParked = 2 * MaxIngestEvents
	// parkAfterPasses is how often the log passes over an event before the shipper parks it, as after a restart.
	parkAfterPasses = 8
	parkedResend    = 5 * time.Second
)

// parking is the parked events of a shipper. They are in shipper.events, but not in its list.
type parking struct {
	count  int
	unsent []*shipment // wait for the next resend
	resent time.Time
}

// tryPark parks a claimed event, unless too many are parked or resume has yet to count it.
func (s *shipper) tryPark(sh *shipment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parking.count >= maxParked || !s.begun() {
		return false
	}
	s.park(sh)
	return true
}

// park takes an event out of the backlog. s.mu is held.
func (s *shipper) park(sh *shipment) {
	s.unlist(sh)
	sh.parked = true
	s.parking.count++
}

// sendAgain queues an event that was sent and not seen applied. s.mu is held.
func (s *shipper) sendAgain(sh *shipment) {
	sh.sentAt = time.Time{}
	if sh.committed != 0 {
		sh.passes++
	}
	if sh.passes >= parkAfterPasses && !sh.parked {
		s.park(sh)
	}
	if sh.parked {
		s.parking.unsent = append(s.parking.unsent, sh)
	} else {
		s.queue = append(s.queue, sh)
	}
}

// resendParked queues the parked events when that is due. s.mu is held.
func (s *shipper) resendParked(now time.Time) {
	if p := &s.parking; now.Sub(p.resent) >= parkedResend {
		s.queue, p.unsent, p.resent = append(s.queue, p.unsent...), nil, now
	}
}
