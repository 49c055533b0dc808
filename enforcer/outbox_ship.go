package enforcer

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/gather"
)

// shipper carries accepted events from this node's disk into the log. An event passes these states:
//
//	claimed   its id is taken; it is being resolved and written to the outbox
//	undrawn   durable here, waiting for the node to catch up; see ingest_early.go
//	queued    durable here or unwritten (see outbox_bypass.go), not sent, or not delivered
//	sent      handed to a leader; the outcome is unknown until it is seen applied
//	done      seen applied here; soon gone from the outbox
//
// An error of Peers never means that an event was not settled. Only ErrNoLeader puts the event back
// into the queue at once. After any other error it stays sent until resendAfter has passed. To send
// it twice is harmless, because the state machine settles an id once.
type shipper struct {
	log           *slog.Logger
	peers         Peers
	node          lease.NodeNum
	boot          func() *schema.Part                   // returns an empty part of the present boot
	index         func() uint64                         // returns the log index that the replica has applied
	begun         func() bool                           // reports whether the boot has begun, so events may be sent
	catchUpTo     func(context.Context, time.Time) bool // applies all that was committed by then, if it can
	draw          func(*shipment) error
	applyDefaults func(context.Context, map[string][]schema.Spender) bool // see awaitDefaultsOf
	refused       func([]*shipment)
	outbox        *outbox
	fs            vfs.FS
	dir           string

	mu       sync.Mutex
	events   map[eventKey]*shipment // claimed, queued and sent ones
	oldest   *shipment              // of the events, which are linked in the order in which they were taken
	newest   *shipment
	bytes    int64         // of the durable events
	entering int           // admitted, but not claimed yet
	intake   intake        // decides how many may wait
	undrawn  []*shipment   // to draw and then queue, oldest first
	queue    []*shipment   // to send, oldest first
	round    partRound     // decides when the queue is sent
	flight   []sending     // by time of sending
	settled  []*shipment   // seen applied, not yet announced; see complete
	late     []*shipment   // acknowledged, and refused perhaps for an event on expiry; see ingest_late.go
	parking  parking       // old events that the log cannot decide yet; see outbox_ship_run.go
	garbage  []outboxEntry // to remove from the outbox
	idle     chan struct{} // closed while there are no events

	recordedAt time.Time // when an event was last seen applied
	refusal    error     // of the latest part that has failed

	wake      chan struct{} // wakes run when something is queued; holds one
	wakeEarly chan struct{} // the same for runEarly
	wakeLate  chan struct{} // the same for Enforcer.correctLapses
	slots     chan struct{} // one per part in flight
	backoff   shipBackoff
	diskErr   atomic.Pointer[error]
	stallErr  atomic.Pointer[error] // see outbox_stall.go

	refusedBacklog atomic.Uint64 // refused requests: more events waited than the cluster settles in good time
	refusedFull    atomic.Uint64 // refused requests: the outbox was full
}

// eventKey identifies an event, which counts once.
type eventKey struct{ account, id string }

// shipment is one event on its way.
type shipment struct {
	outboxEntry
	key     eventKey
	batch   *shipBatch
	taken   time.Time // when it began to wait
	older   *shipment // its neighbours in the list of waiting events
	newer   *shipment
	stored  bool            // durable here, or queued unwritten
	drawn   bool            // its charges are drawn, but the disk still has it undrawn
	pending []pendingCharge // what the slots count for it

	part      *sentPart // in which it was sent last
	sends     int
	passes    int       // how often a leader has committed it, and the replica has not shown it
	parked    bool      // see outbox_ship_run.go
	sentAt    time.Time // zero: not sent since it was queued
	committed uint64    // log index at which a leader has committed it; 0: unknown
	restored  bool      // an earlier process accepted it
	postponed bool      // accepted before the boot began
	done      bool
	announced bool // done, and the slots show that
	// acknowledged: this node has acknowledged it before it was in the ledger
	acknowledged bool
	late         bool // it is in shipper.late
	outcome      schema.EventOutcome
	waiters      []*ackWaiter
}

// sending is one attempt to deliver an event. It is void once the event is done or has been sent
// again.
type sending struct {
	sh *shipment
	at time.Time
}

func (f sending) stale() bool { return f.sh.done || !f.sh.sentAt.Equal(f.at) }

// shipBatch is the events that were claimed together and become durable together.
type shipBatch struct {
	stored    chan struct{} // closed when the outbox has answered
	err       error         // set before stored is closed
	admission *admission    // under which its events were admitted

	unwritten *unwrittenEvents // set before stored is closed; nil: the outbox has its events
}

// ackWaiter waits until a number of events are seen applied.
type ackWaiter struct {
	left int // guarded by shipper.mu
	done chan struct{}
}

const (
	maxPartEvents   = 256       // in one part
	maxPartBytes    = 128 << 10 // encoded size of the events of one part; a single event may be larger
	maxPartsSent    = 8         // parts in flight
	resendAfter     = 500 * time.Millisecond
	shipTick        = 100 * time.Millisecond // between looks at what to resend and what to remove from the outbox
	partTimeout     = 2 * time.Second
	minShipBackoff  = 20 * time.Millisecond // after ErrNoLeader; it doubles
	maxShipBackoff  = 500 * time.Millisecond
	minFreeDisk     = 96 << 20 // bytes; with less free space the node takes no events
	diskCheckPeriod = time.Second
)

// errDiskFull takes a node out of service before its stores fail.
var errDiskFull = fmt.Errorf("%w: the disk is nearly full", ErrUnavailable)

// shipConfig is what a shipper needs.
type shipConfig struct {
	log           *slog.Logger
	fs            vfs.FS
	dir           string
	node          lease.NodeNum
	peers         Peers
	boot          func() *schema.Part
	index         func() uint64
	begun         func() bool
	catchUpTo     func(context.Context, time.Time) bool // applies all that was committed by then, if it can
	draw          func(*shipment) error                 // draws an undrawn event
	applyDefaults func(context.Context, map[string][]schema.Spender) bool
	knownAs       func(*schema.Event) (schema.EventOutcome, error) // looks an event up in the ledger; 0: its id is new
	refused       func([]*shipment)                                // is told of acknowledged events that the ledger has refused; may be nil
}

// openShipper opens the outbox and takes up its events, without those that the replica has already.
// It sends nothing before run.
func openShipper(c shipConfig) (*shipper, error) {
	box, entries, err := openOutbox(c.fs, c.dir, c.log)
	if err != nil {
		return nil, err
	}
	s := &shipper{
		log: c.log, peers: c.peers, node: c.node, boot: c.boot, index: c.index, begun: c.begun, catchUpTo: c.catchUpTo,
		draw: c.draw, applyDefaults: c.applyDefaults, refused: c.refused, outbox: box, fs: c.fs, dir: c.dir,
		events: make(map[eventKey]*shipment), idle: make(chan struct{}),
		wake: make(chan struct{}, 1), wakeEarly: make(chan struct{}, 1), wakeLate: make(chan struct{}, 1), slots: make(chan struct{}, maxPartsSent),
	}
	s.round.Window = gather.NodeWindow
	now := time.Now()
	// An id is claimed again only when its event is done. So of several with one id, the last counts.
	last := make(map[eventKey]int, len(entries))
	for i, e := range entries {
		last[eventKey{e.ev.Account, e.ev.ID}] = i
	}
	for i, e := range entries {
		key := eventKey{e.ev.Account, e.ev.ID}
		outcome, err := c.knownAs(e.ev)
		if err != nil {
			return nil, errors.Join(err, box.close())
		}
		sh := &shipment{outboxEntry: e, key: key, taken: now, stored: true, restored: true}
		if outcome == schema.IDConflict {
			sh.done, sh.outcome = true, outcome
			s.settled = append(s.settled, sh) // it may have been acknowledged, so complete has to tell
		}
		if outcome != 0 || i != last[key] {
			s.retire(sh)
			continue
		}
		s.link(sh)
		s.bytes += int64(e.size)
		if sh.undrawn {
			s.undrawn = append(s.undrawn, sh)
		} else {
			s.queue = append(s.queue, sh)
		}
	}
	if len(s.events) == 0 {
		close(s.idle)
	}
	if len(entries) > 0 {
		s.log.Info("outbox restored", "events", len(s.events), "settled", len(s.garbage))
	}
	s.kick()
	return s, nil
}

// claim takes the id of an event that was admitted with b. If the id is taken already, it returns
// the shipment that has it.
func (s *shipper) claim(ev *schema.Event, b *shipBatch) (mine, other *shipment) {
	key := eventKey{ev.Account, ev.ID}
	s.mu.Lock()
	defer s.mu.Unlock()
	b.admission.left--
	s.entering--
	if other = s.events[key]; other != nil {
		return nil, other // that one is counted already
	}
	if len(s.events) == 0 {
		s.idle = make(chan struct{})
	}
	mine = &shipment{ev: ev, key: key, batch: b, taken: b.admission.at}
	s.link(mine)
	return mine, nil
}

// unclaim gives back an id whose event was not stored. outcome is what became of the event. 0 is an
// error, which callers that wait for the batch find there.
func (s *shipper) unclaim(sh *shipment, outcome schema.EventOutcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finish(sh, outcome)
	s.announce(sh)
}

// store makes claimed events durable, all or none, and queues them.
func (s *shipper) store(shipments []*shipment) error {
	entries := make([]*outboxEntry, len(shipments))
	for i, sh := range shipments {
		entries[i] = &sh.outboxEntry
	}
	if err := s.outbox.add(entries); err != nil {
		return fmt.Errorf("%w: write the outbox: %w", ErrUnavailable, err)
	}
	s.enqueue(shipments)
	return nil
}

// enqueue queues the events of one caller. It wakes run if they are the first to wait, or if the queue is due.
func (s *shipper) enqueue(shipments []*shipment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := len(s.queue)
	for _, sh := range shipments {
		sh.stored = true
		s.bytes += int64(sh.size)
		if sh.undrawn {
			s.undrawn = append(s.undrawn, sh)
			kickOn(s.wakeEarly)
		} else {
			s.queue = append(s.queue, sh)
		}
	}
	if len(s.queue) == before {
		return
	}
	s.round.queued++
	s.round.unanswered++
	if before == 0 || s.gathering(time.Now()) <= 0 {
		s.kick()
	}
}

// watch returns a channel that is closed once all shipments are done, except those that are parked.
func (s *shipper) watch(shipments []*shipment) <-chan struct{} {
	w := &ackWaiter{done: make(chan struct{})}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range shipments {
		if !sh.announced && !sh.parked {
			w.left++
			sh.waiters = append(sh.waiters, w)
		}
	}
	if w.left == 0 {
		close(w.done)
	}
	return w.done
}

// has reports whether an event of this id is on its way from here.
func (s *shipper) has(ev *schema.Event) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.events[eventKey{ev.Account, ev.ID}] != nil
}

// result returns the outcome of a shipment for an answer. 0: it has not been seen applied yet, and
// this node alone acknowledges it.
func (s *shipper) result(sh *shipment) schema.EventOutcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh.acknowledged = sh.acknowledged || sh.outcome == 0
	return sh.outcome
}

// applied notes an event of the log. If the event is in this node's outbox, it returns the node's
// own copy, and otherwise nil. The apply goroutine calls it, and calls
// complete once it has changed the slots.
func (s *shipper) applied(ev *fsm.EventApplied) *shipment {
	if ev.Node != s.node {
		return nil // another node's copy; ours will be seen as its duplicate
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sh := s.events[eventKey{ev.Account, ev.ID}]
	if sh == nil || !sh.stored {
		return nil
	}
	if sh.ev.Hash != ev.Hash {
		return nil // an earlier event under this id, which the replica applies again after a crash
	}
	outcome := ev.Outcome
	if outcome == schema.Duplicate && (sh.sends > 1 || sh.restored) {
		outcome = schema.Settled // a duplicate of its own earlier copy
	}
	s.finish(sh, outcome)
	s.settled = append(s.settled, sh)
	return sh
}

// complete answers the callers that wait for events which were seen applied since the last call.
func (s *shipper) complete() {
	if unheard := s.announceSettled(time.Now()); len(unheard) > 0 {
		s.refused(unheard)
	}
}

// announceSettled announces settled events. It returns those that had been acknowledged and were
// refused, because no answer will tell of them.
func (s *shipper) announceSettled(now time.Time) (unheard []*shipment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range s.settled {
		if s.refused != nil && (sh.acknowledged || sh.restored) && sh.outcome != schema.Settled && sh.outcome != schema.Duplicate && !sh.late {
			unheard = append(unheard, sh)
		}
		if !sh.parked {
			s.intake.waited(now, sh.taken)
		}
		s.endPart(sh.part, now)
		s.announce(sh)
	}
	if len(s.settled) > 0 {
		s.recordedAt = now
	}
	s.intake.done(now, len(s.settled))
	clear(s.settled)
	s.settled = s.settled[:0]
	return unheard
}

// finish notes the outcome of an event and takes it off the list. s.mu is held.
func (s *shipper) finish(sh *shipment, outcome schema.EventOutcome) {
	s.unlink(sh)
	if sh.done, sh.outcome = true, outcome; sh.stored {
		s.bytes -= int64(sh.size)
		s.retire(sh)
	}
	if len(s.events) == 0 {
		close(s.idle)
	}
}

// announce wakes the callers that wait for a done event. s.mu is held.
func (s *shipper) announce(sh *shipment) {
	sh.announced = true
	for _, w := range sh.waiters {
		if w.left--; w.left == 0 {
			close(w.done)
		}
	}
	sh.waiters = nil
}

// postpone leaves it to resume to count a claimed event, unless that has run already.
func (s *shipper) postpone(sh *shipment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh.postponed = !s.begun()
	return sh.postponed
}

// resume has the slots count the events from before the boot, and sets begun in the same step.
func (s *shipper) resume(pend func(*schema.Event) []pendingCharge, begun *atomic.Bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for sh := s.oldest; sh != nil; sh = sh.newer {
		if sh.restored || sh.postponed {
			sh.pending = pend(sh.ev)
		}
	}
	begun.Store(true)
}

// takePending returns what the slots count for an event that could not be stored.
func (s *shipper) takePending(sh *shipment) []pendingCharge {
	s.mu.Lock()
	defer s.mu.Unlock()
	sh.postponed = false
	return sh.pending
}

// drained waits until every event is seen applied.
func (s *shipper) drained(ctx context.Context) error {
	for {
		s.mu.Lock()
		idle, n := s.idle, len(s.events)
		s.mu.Unlock()
		select {
		case <-idle:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("%d events are not settled yet: %w", n, ctx.Err())
		}
	}
}

// health returns why no event can be taken now, or nil.
func (s *shipper) health() error {
	if err := s.diskErr.Load(); err != nil {
		return *err
	}
	return nil
}

// close closes the outbox. Call it once run has returned.
func (s *shipper) close() error {
	return errors.Join(s.sweep(), s.outbox.close())
}

func (s *shipper) kick() { kickOn(s.wake) }
