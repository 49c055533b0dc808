package enforcer

import (
	"fmt"
	"slices"
)

// A caller that asks for a quorum is answered once its events are in the log. The outbox would add a sync and nothing
// else, so such events are sent unwritten.
//
// The hazards: an answer acknowledges an event that only this process has. Or the process ends, its next boot gives
// out the lease that the event has drawn on, and then the event arrives in the log.
//
// The invariants: no answer rests on an event that is neither applied nor in the outbox (secure). And the log takes
// an unwritten event only during the boot that has sent it (schema.Part.Fenced).

// unwrittenEvents are the events of a shipBatch that were queued without a write to the outbox.
type unwrittenEvents struct {
	shipments []*shipment
	written   chan struct{} // closed when the outbox has answered; nil until a write begins; guarded by shipper.mu
	err       error         // set before written is closed
}

// maySkipOutbox reports whether events can be expected in the log before their caller's wait ends.
func (e *Enforcer) maySkipOutbox() bool {
	return e.begun.Load() && e.hasLeaderContact()
}

// queueUnwritten is store without the write. The shipments are of one batch, and none of them is undrawn.
func (s *shipper) queueUnwritten(shipments []*shipment) {
	for _, sh := range shipments {
		sh.size = sh.ev.EstimatedBytes() // the sizes bound parts and the backlog
	}
	shipments[0].batch.unwritten = &unwrittenEvents{shipments: shipments}
	s.enqueue(shipments)
}

// secure returns when each event is applied or in the outbox. Call it before any answer about the events, after their
// batches are stored. Errors: ErrUnavailable; the events stay on their way, because they may be in the log.
func (s *shipper) secure(recs []recording) error {
	var last *shipBatch
	for _, r := range recs {
		if b := r.sh.batch; b != last && b != nil && b.unwritten != nil {
			last = b
			if err := s.writeLate(b.unwritten); err != nil {
				return fmt.Errorf("%w: write the outbox: %w", ErrUnavailable, err)
			}
		}
	}
	return nil
}

// writeLate writes the events that are not applied yet to the outbox, once however many callers ask.
func (s *shipper) writeLate(u *unwrittenEvents) error {
	s.mu.Lock()
	if written := u.written; written != nil {
		s.mu.Unlock()
		<-written
		return u.err
	}
	u.written = make(chan struct{})
	defer close(u.written)
	waiting := slices.DeleteFunc(u.shipments, func(sh *shipment) bool { return sh.done })
	s.mu.Unlock()
	if len(waiting) == 0 {
		return nil
	}
	copies := make([]*outboxEntry, len(waiting)) // the shipper reads the originals meanwhile
	for i, sh := range waiting {
		copies[i] = &outboxEntry{ev: sh.ev}
	}
	if u.err = s.outbox.add(copies); u.err != nil {
		return u.err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, sh := range waiting {
		if sh.record = copies[i].record; sh.done { // it was retired without a record
			s.garbage = append(s.garbage, sh.outboxEntry)
		}
	}
	return nil
}
