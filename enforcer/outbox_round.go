package enforcer

import (
	"time"

	"github.com/bursar-dev/bursar/internal/gather"
)

// partRound gathers the events of a node's callers into parts, by the rule of gather.Round. A caller is one request
// with events. shipper.mu guards it.
type partRound struct {
	gather.Round
	queued     int // callers whose events are in the queue
	unanswered int // callers whose events are in the queue, or in a part that is not done
}

// sentPart is a part on its way to the log.
type sentPart struct {
	callers int
	isDone  bool
}

// sent notes a part. A caller with several parts belongs to the last one, which empties the queue.
func (r *partRound) sent(emptiesQueue bool, now time.Time) *sentPart {
	p := new(sentPart)
	if emptiesQueue {
		p.callers = r.queued
		r.queued = 0
	}
	r.Sent(now)
	return p
}

// end notes that a part is done, and reports whether that is news. A part is done when the leader answers, or when its
// events are applied here. A lone caller's next request can come before the leader's answer, and must not count as a
// second caller.
func (r *partRound) end(p *sentPart, now time.Time) bool {
	if p == nil || p.isDone {
		return false
	}
	p.isDone = true
	r.Done(r.unanswered, now)
	r.unanswered -= p.callers
	return true
}

// gathering returns how long the queued events are to wait for more. s.mu is held.
func (s *shipper) gathering(now time.Time) time.Duration {
	if len(s.queue) == 0 || len(s.queue) >= maxPartEvents {
		return 0
	}
	return s.round.Wait(s.round.queued, now)
}

// untilDue is gathering for a caller that does not hold s.mu.
func (s *shipper) untilDue(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.gathering(now)
}

// endPart notes that a part is done, and wakes run if events wait behind it. s.mu is held.
func (s *shipper) endPart(p *sentPart, now time.Time) {
	if s.round.end(p, now) && len(s.queue) > 0 {
		s.kick()
	}
}

// answered frees the slot of a part that the leader has answered, or that has failed.
func (s *shipper) answered(p *sentPart) {
	<-s.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	s.endPart(p, now)
	if len(s.queue) > 0 && s.gathering(now) <= 0 {
		s.kick()
	}
}
