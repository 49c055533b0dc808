package enforcer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// run sends queued events until ctx ends, and returns when no part is in flight.
func (s *shipper) run(ctx context.Context) {
	var parts sync.WaitGroup
	defer parts.Wait()
	parts.Go(func() { s.runEarly(ctx) })
	diskDue := time.Now()
	window := time.NewTimer(0)
	defer window.Stop()
	for next := pause.Tick(shipTick); ; {
		select {
		case <-ctx.Done():
			return
		case <-next:
			next = pause.Tick(shipTick)
			if now := time.Now(); now.After(diskDue) {
				diskDue = now.Add(diskCheckPeriod)
				s.checkDisk()
				s.checkProgress(now)
			}
			s.requeue(time.Now(), s.index())
			s.depth() // called because it observes the backlog
			if err := s.sweep(); err != nil {
				s.log.Error("outbox cannot be swept", "err", err)
			}
		case <-s.wake:
		case <-window.C:
		}
		if !s.begun() || !s.backoff.over(time.Now()) {
			continue // the next tick tries again
		}
		if wait := s.untilDue(time.Now()); wait > 0 {
			window.Reset(wait)
			continue
		}
		window.Stop()
		for s.send(ctx, &parts) {
		}
	}
}

// send sends one part if something is queued and a slot is free. It reports whether it has left events in the queue.
func (s *shipper) send(ctx context.Context, parts *sync.WaitGroup) bool {
	select {
	case s.slots <- struct{}{}:
	default:
		return false // the next part that comes back kicks
	}
	at := time.Now()
	batch, sent, hasMore := s.take(at)
	if len(batch) == 0 {
		<-s.slots
		return false
	}
	part := s.boot()
	part.Events = make([]schema.Event, len(batch))
	for i, sh := range batch {
		part.Events[i] = *sh.ev
		part.Fenced = part.Fenced || sh.batch != nil && sh.batch.unwritten != nil
	}
	parts.Go(func() {
		defer s.answered(sent)
		ctx, cancel := context.WithTimeout(ctx, forEntry(s.peers, partTimeout))
		defer cancel()
		reply, err := s.peers.Reconcile(ctx, part)
		if err != nil {
			s.noteRefusal(err)
		}
		switch {
		case err == nil:
			s.backoff.reset()
			s.committed(batch, reply.Index)
		case errors.Is(err, ErrNoLeader):
			s.backoff.extend(time.Now())
			s.undelivered(batch, at)
		default:
			s.log.Debug("events sent with unknown outcome", "events", len(batch), "err", err)
		}
	})
	return hasMore
}

// take takes the events of one part off the queue and marks them as sent. hasMore reports whether events are left.
func (s *shipper) take(now time.Time) (batch []*shipment, sent *sentPart, hasMore bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	batch = make([]*shipment, 0, min(len(s.queue), maxPartEvents))
	bytes, n := 0, 0
	for _, sh := range s.queue {
		if sh.done {
			n++
			continue
		}
		if len(batch) == maxPartEvents || len(batch) > 0 && bytes+sh.size > maxPartBytes {
			break
		}
		n++
		bytes += sh.size
		sh.sends++
		sh.sentAt, sh.committed = now, 0
		batch = append(batch, sh)
		s.flight = append(s.flight, sending{sh, now})
	}
	s.queue = dropFront(s.queue, n)
	hasMore = len(s.queue) > 0
	if len(batch) == 0 {
		return nil, nil, false
	}
	sent = s.round.sent(!hasMore, now)
	for _, sh := range batch {
		sh.part = sent
	}
	return batch, sent, hasMore
}

// committed notes that a leader has the events in its log, at index.
func (s *shipper) committed(batch []*shipment, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range batch {
		sh.committed = index
	}
}

// undelivered puts events that reached no leader back to the front of the queue. at is when they
// were sent.
func (s *shipper) undelivered(batch []*shipment, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	back := make([]*shipment, 0, len(batch)+len(s.queue))
	for _, sh := range batch {
		if !(sending{sh, at}).stale() {
			sh.sends--
			sh.sentAt = time.Time{}
			back = append(back, sh)
		}
	}
	s.queue = append(back, s.queue...)
}

// requeue puts events back into the queue that were sent resendAfter ago and have not been seen
// applied. If a leader has committed an event, requeue waits until the replica has passed that
// index. If the event has not been seen even then, a snapshot has swallowed it.
func (s *shipper) requeue(now time.Time, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, f := range s.flight {
		if !f.stale() {
			if now.Sub(f.at) < forEntry(s.peers, resendAfter) {
				break
			}
			if f.sh.committed > index {
				f.sh.sentAt = now
				s.flight = append(s.flight, sending{f.sh, now})
			} else {
				s.sendAgain(f.sh)
			}
		}
		n++
	}
	s.flight = dropFront(s.flight, n)
	s.resendParked(now)
}

// dropFront removes the first n elements.
func dropFront[T any](q []T, n int) []T {
	clear(q[:n]) // so that they can be collected; append copies the rest to a new array in time
	if n == len(q) {
		return nil
	}
	return q[n:]
}

// sweep removes settled events from the outbox.
func (s *shipper) sweep() error {
	s.mu.Lock()
	entries := s.garbage
	s.garbage = nil
	s.mu.Unlock()
	if len(entries) == 0 {
		return nil
	}
	return s.outbox.remove(entries)
}

// checkDisk makes the node refuse events while the disk is nearly full.
func (s *shipper) checkDisk() {
	usage, err := s.fs.GetDiskUsage(s.dir)
	full := err == nil && usage.AvailBytes < minFreeDisk
	switch was := s.diskErr.Load() != nil; {
	case full && !was:
		s.log.Error("the disk is nearly full; this node takes no events", "dir", s.dir, "free_bytes", usage.AvailBytes)
		s.diskErr.Store(&errDiskFull)
	case !full && was:
		s.log.Info("the disk has free space again", "dir", s.dir)
		s.diskErr.Store(nil)
	}
}

// shipBackoff spaces the attempts to send while there is no leader.
type shipBackoff struct {
	mu    sync.Mutex
	wait  time.Duration
	until time.Time
}

func (b *shipBackoff) over(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !now.Before(b.until)
}

// failing reports whether the last answered part reached no leader.
func (b *shipBackoff) failing() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.wait > 0
}

func (b *shipBackoff) extend(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if now.Before(b.until) {
		return // parts that were sent together fail together, and count once
	}
	b.wait = min(max(2*b.wait, minShipBackoff), maxShipBackoff)
	b.until = now.Add(b.wait)
}

func (b *shipBackoff) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wait, b.until = 0, time.Time{}
}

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
