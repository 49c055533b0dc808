package enforcer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// A node that has restarted and hears no leader takes events, and acknowledges them as being on its
// disk. But its boot has not begun, so it does not know its leases yet. The replica may have lost
// an unsynced tail with a release or a settlement that made a lease smaller. An event drawn on such
// a lease could draw on room that was spent already.
//
// Nor does such a node know what the event charges: it may have missed a budget, an entity or a
// price. The same goes for a node that has been cut off beyond its staleness bound, and for one that
// stands in for the origin of a reservation. The event would end its reservation and leave that
// budget uncharged, and the room would be spent twice (rule N10).
//
// So an early event draws on nothing. It is stored as undrawn and counts as an overdraft. The
// reservation that it settles keeps all its holds and no longer expires.
//
// Once the node has caught up, the event is resolved and drawn as if it had arrived then
// (ingest_charge.go), and stored with its draws. Only after that is it sent for the first time. So the log
// and the outbox never disagree about an event's draws, not even after another restart.
//
//	undrawn ───caught up───▶ drawn ──durable──▶ queued
//	   └──settled by another copy──▶ done ◀──────────┘
//
// A crash in between leaves the event undrawn. Its draws are forgotten together with the slots that
// they were made in.

// upToDate reports whether the replica has every write that was answered. Ask before reading it.
func (e *Enforcer) upToDate() bool { return e.begun.Load() && !e.stale(time.Now()) }

// knowsCall reports whether the replica has at least what an event's call was decided by, because
// this node has decided it. Such an event is not early, even on a node that is cut off.
func (e *Enforcer) knowsCall(ev *schema.Event) bool {
	_, own := e.ownReservation(ev)
	return own && e.begun.Load() && !e.decidedElsewhere(ev)
}

// decidedElsewhere reports whether an event names another node's reservation, or a row, which any node may have
// grown. That node may have held it on a budget that was written a moment ago, so the event is always early here.
func (e *Enforcer) decidedElsewhere(ev *schema.Event) (elsewhere bool) {
	id, ok := namedReservation(ev)
	if !ok || id.Node != e.c.Node {
		return ok
	}
	e.table.with(id, func(_ *tableShard, r *reservation, _ *ending) {
		if r != nil {
			elsewhere = r.logged || r.sent
		}
	})
	return elsewhere
}

// chargeEarly resolves an early event again, and draws it. The event was acknowledged, so if it would
// be rejected now, it keeps the charges that it has. Errors: ErrUnavailable, errBehind; nothing has changed then.
func (e *Enforcer) chargeEarly(sh *shipment) error {
	ev := sh.ev
	now := *ev
	now.Unprice()
	behind, err := e.resolve(&now)
	if err == nil && len(behind) > 0 {
		return errBehind{ev.Account: behind}
	}
	if errors.Is(err, ErrUnavailable) {
		return err
	}
	if err == nil {
		// Its request may still be reading the other fields.
		ev.Chain, ev.Unattributed, ev.Usage, ev.Pricing, ev.Charges = now.Chain, now.Unattributed, now.Usage, now.Pricing, now.Charges
		ev.Billing = now.Billing
		if !maps.Equal(ev.Metadata, now.Metadata) { // its rates are not those that the node knew then
			ev.Metadata = now.Metadata
		}
		// The node may not have known then whose its key is, or its reservation.
		if ev.Member != now.Member || ev.Key != now.Key || ev.At != now.At || ev.Model != now.Model || !slices.Equal(ev.Subjects, now.Subjects) {
			ev.Member, ev.Key, ev.At, ev.Model, ev.Tier, ev.Subjects = now.Member, now.Key, now.At, now.Model, now.Tier, now.Subjects
			ev.TimeFlag = now.TimeFlag
		}
	}
	was := sh.pending
	sh.pending = e.accept(ev) // for a moment both count, so that nothing is granted in between
	e.unpend(was)
	return nil
}

// runEarly draws the undrawn events whenever the node can catch up, until ctx ends. Other events do
// not wait for it.
func (s *shipper) runEarly(ctx context.Context) {
	for ctx.Err() == nil {
		// Counted before catching up: the replica then has all that their calls were decided by.
		s.mu.Lock()
		n := len(s.undrawn)
		s.mu.Unlock()
		if n == 0 || !s.begun() {
			select {
			case <-ctx.Done():
			case <-s.wakeEarly:
			}
			continue
		}
		for counted := time.Now(); !s.catchUpTo(ctx, counted); {
			if !pause.For(ctx, shipTick) {
				return
			}
		}
		for ; n > 0 && ctx.Err() == nil; n -= maxPartEvents {
			err := s.drawEarly(min(n, maxPartEvents))
			if lacking, ok := err.(errBehind); ok && s.applyDefaults(ctx, lacking) {
				err = s.drawEarly(min(n, maxPartEvents))
			}
			if err != nil {
				s.log.Error("early events cannot be shipped yet", "err", err)
				pause.For(ctx, shipTick)
				break
			}
		}
	}
}

// drawEarly draws the n oldest undrawn events, makes that durable and queues them. An event that
// could not be written is tried again, but drawn only once.
func (s *shipper) drawEarly(n int) error {
	s.mu.Lock()
	batch := s.undrawn[:n:n]
	var entries []*outboxEntry
	lacking := errBehind{}
	for _, sh := range batch {
		if sh.done {
			continue
		}
		if !sh.drawn {
			// s.mu is held, because the apply goroutine reads the charges of an event that it has
			// seen settled.
			err := s.draw(sh)
			if behind, ok := err.(errBehind); ok {
				lacking[sh.ev.Account] = append(lacking[sh.ev.Account], behind[sh.ev.Account]...)
				continue
			}
			if err != nil {
				s.mu.Unlock()
				return err
			}
			sh.drawn = true
			size := len(appendOutboxEvents(nil, []*outboxEntry{&sh.outboxEntry}))
			s.bytes, sh.size = s.bytes+int64(size-sh.size), size
		}
		entries = append(entries, &sh.outboxEntry)
	}
	s.mu.Unlock()
	if len(lacking) > 0 {
		return lacking
	}
	if err := s.outbox.redraw(entries); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range batch {
		if sh.undrawn = false; sh.done {
			s.garbage = append(s.garbage, sh.outboxEntry)
		} else {
			s.queue = append(s.queue, sh)
		}
	}
	s.undrawn = dropFront(s.undrawn, n)
	s.kick()
	return nil
}
