package enforcer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// agent runs the node's half of the lease protocol: it sends what lease_demand.go decides. It looks at
// every slot in use on each tick, and at once at a slot that it is told to attend to. Everything
// that one look decides goes into one part.
type agent struct {
	e *Enforcer

	mu        sync.Mutex
	urgent    []*slot      // to look at now
	live      []*slot      // to look at on each tick
	holds     []holdCopy   // to send
	undos     []*holding   // to send on each tick, until they are answered
	ends      []*returning // to send; they have no sequence yet
	flight    map[uint64]*returning
	seq       uint64 // last release sequence
	floor     uint64 // every lower sequence has been seen applied
	leader    lease.NodeNum
	newLeader bool // the leader has changed: releases not seen applied go out with the next part
	stopped   bool // nothing more is asked for or given back

	expired      []hold.ID // gathered; see reservation_expiry.go
	expiredSince time.Time

	moveAll atomic.Bool // every reservation is to become a row

	wake   chan struct{}
	sends  chan struct{} // one per part in flight
	loaded atomic.Int32  // of those, the parts with content: far from the leader, some heartbeat is always under way

	// Only run uses these; see move.
	tight     map[lease.BudgetKey]bool
	moveAfter time.Time
	ticks     int
	resting   [restTicks][]*slot // by the tick at which they are live again
}

// returning is a release on its way. Its amount is taken out of the slot before the release is
// sent, and stays out until the release is seen applied, whatever the leader's answer says (rule
// N12). The end of a reservation travels in the same way.
type returning struct {
	release schema.Release
	ends    []hold.ID     // the reservations that are over once it is applied
	seen    chan struct{} // closed then; nil: nobody waits
	sentAt  time.Time
}

const (
	maxPartAsks      = 4_096 // asks in one part; the same for releases
	maxPartHolds     = 256
	maxPartHoldBytes = 256 << 10 // of their callers
	maxReturning     = 1 << 17
	maxSendsUrgent   = 24 // with more parts in flight, only ticks send
	maxSends         = 32
	reconcileWait    = 500 * time.Millisecond
	askSoon          = 10 * time.Millisecond // to ask again after a part that reached no leader
	quietTicks       = 50                    // without any movement, after which a slot leaves the list
	restTicks        = 10                    // for which a calm slot without calls rests
	sweepEvery       = 10 * time.Second
	keepEnded        = time.Minute     // how long a slot stays after the end of its period
	keepIdle         = 5 * time.Minute // how long a slot without any movement stays
)

func newAgent(e *Enforcer) *agent {
	return &agent{
		e: e, flight: make(map[uint64]*returning), floor: 1,
		wake: make(chan struct{}, 1), tight: map[lease.BudgetKey]bool{}, sends: make(chan struct{}, maxSends),
	}
}

// attend makes the agent look at a slot now.
func (a *agent) attend(s *slot) {
	if !s.urgent.CompareAndSwap(false, true) {
		return
	}
	a.mu.Lock()
	a.urgent = append(a.urgent, s)
	a.mu.Unlock()
	a.kick()
}

func (a *agent) kick() { kickOn(a.wake) }

// activate makes the agent look at a slot on each tick, until nothing moves in it any more.
func (a *agent) activate(s *slot) {
	if !s.active.CompareAndSwap(false, true) {
		return
	}
	a.mu.Lock()
	a.live = append(a.live, s)
	a.mu.Unlock()
}

// run works until ctx ends, and returns when no part is in flight.
func (a *agent) run(ctx context.Context) {
	var sends sync.WaitGroup
	defer sends.Wait()
	sends.Go(func() { a.keepHeard(ctx) })
	for next := pause.Tick(tick); ; {
		select {
		case <-ctx.Done():
			return
		case <-next:
			next = pause.Tick(tick)
			a.step(ctx, &sends, true)
		case <-a.wake:
			a.step(ctx, &sends, false)
		}
	}
}

// keepHeard sends a heartbeat of its own whenever the ticks' parts go unanswered. A part with content is answered only
// after its commit, so a slow leader would look absent otherwise.
func (a *agent) keepHeard(ctx context.Context) {
	for pause.ForTick(ctx, tick) {
		if time.Since(a.e.peers.HeardLeader()) > afar(a.e.peers, 2*tick) {
			beat, cancel := context.WithTimeout(ctx, afar(a.e.peers, reconcileWait))
			a.send(beat, a.e.part(), nil)
			cancel()
		}
	}
}

// step looks at the slots that are due and sends the result. On a tick it sends even an empty part,
// because that is the node's heartbeat.
func (a *agent) step(ctx context.Context, sends *sync.WaitGroup, onTick bool) {
	if !onTick && len(a.sends) >= maxSendsUrgent {
		return // the next part that comes back kicks the agent
	}
	select {
	case a.sends <- struct{}{}:
	default:
		return
	}
	a.loaded.Add(1)
	now := time.Now()
	part := a.e.part()
	if onTick {
		a.lookAtLive(part, now)
		a.resendUndos()
	}
	a.resend(part, now, onTick)
	a.lookAtUrgent(part, now)
	a.sendExpiries(part, now)
	holds := a.takeQueued(part, now)
	a.move(part, now)
	isHeartbeat := part.Empty()
	if isHeartbeat {
		a.loaded.Add(-1)
	}
	if !onTick && isHeartbeat {
		<-a.sends
		return
	}
	sends.Go(func() {
		a.send(ctx, part, holds)
		if !isHeartbeat {
			a.loaded.Add(-1)
		}
		<-a.sends
		a.kickIfUrgent()
	})
}

func (a *agent) kickIfUrgent() {
	a.mu.Lock()
	more := len(a.urgent)+len(a.holds)+len(a.ends) > 0
	a.mu.Unlock()
	if more {
		a.kick()
	}
}

// end has the end of reservations sent until it is seen applied.
func (a *agent) end(r *returning) {
	a.mu.Lock()
	a.ends = append(a.ends, r)
	a.mu.Unlock()
	a.kick()
}

// takeQueued adds the ends and Holds that wait to a part, as many as fit. It returns the Holds.
func (a *agent) takeQueued(part *schema.Part, now time.Time) (holds []holdCopy) {
	if !a.e.begun.Load() {
		return nil // the log would void them
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	n := max(0, min(len(a.ends), maxPartAsks-len(part.Releases), maxReturning-len(a.flight)))
	for _, r := range a.ends[:n] {
		a.launch(r, part, now)
	}
	a.ends = dropFront(a.ends, n)
	bytes := 0
	for n = 0; n < len(a.holds) && len(holds) < maxPartHolds && bytes < maxPartHoldBytes; n++ {
		if h := a.holds[n]; !h.over.Load() {
			holds, part.Holds, bytes = append(holds, h), append(part.Holds, h.Hold), bytes+len(h.Caller)
		}
	}
	a.holds = dropFront(a.holds, n)
	return holds
}

// launch numbers a release and adds it to a part. a.mu is held.
func (a *agent) launch(r *returning, part *schema.Part, now time.Time) {
	a.seq++
	r.release.Seq, r.sentAt, a.flight[a.seq] = a.seq, now, r
	part.Releases = append(part.Releases, r.release)
}

// lookAtUrgent looks at the slots that attend has collected, as many as fit into the part.
func (a *agent) lookAtUrgent(part *schema.Part, now time.Time) {
	a.mu.Lock()
	slots := a.urgent
	rest := slots[min(len(slots), maxPartAsks):]
	slots = slots[:len(slots)-len(rest)]
	if a.urgent = rest; len(rest) == 0 {
		a.urgent = nil
	}
	a.mu.Unlock()
	for _, s := range slots {
		s.urgent.Store(false)
		s.mu.Lock()
		a.look(s, part, now, true)
		s.mu.Unlock()
	}
	clear(slots) // rest lies behind them in the same array; these may be collected
	if len(rest) > 0 {
		a.kick()
	}
}

// lookAtLive measures the rate of every slot in use and looks at those that are not calm. A calm slot without calls rests
// for restTicks or until its next call, because a rare caller's one call would otherwise cost quietTicks visits.
func (a *agent) lookAtLive(part *schema.Part, now time.Time) {
	a.ticks++
	rested := &a.resting[a.ticks%restTicks]
	for _, s := range *rested {
		a.activate(s)
	}
	*rested = slices.Delete(*rested, 0, len(*rested))

	a.mu.Lock()
	slots := a.live
	a.live = nil
	a.mu.Unlock()
	kept := slots[:0]
	r := a.e.roster.Load()
	for _, s := range slots {
		s.mu.Lock()
		hasCalls := s.measure(now, a.ticks)
		switch {
		case s.quiet(now):
			s.active.Store(false)
		case !s.isCalm(r):
			kept = append(kept, s)
			a.look(s, part, now, false)
		case hasCalls:
			kept = append(kept, s)
			s.setLowMark()
		default:
			s.active.Store(false)
			s.setLowMark()
			if s.restsUntil <= a.ticks {
				s.restsUntil, *rested = a.ticks+restTicks, append(*rested, s)
			}
		}
		s.mu.Unlock()
	}
	clear(slots[len(kept):])
	a.mu.Lock()
	a.live = append(kept, a.live...)
	a.mu.Unlock()
}

// measure folds what was admitted since the last tick into the slot's rate, and reports whether that was anything.
// mu is held.
func (s *slot) measure(now time.Time, ticks int) (moved bool) {
	taken := s.Demand()
	idle := now.Sub(time.UnixMilli(s.lastMoved))
	if s.lastTaken == 0 { // the slot was made for this call
		idle = longestPause
	}
	for range min(ticks-s.measuredAt-1, restTicks) { // while it has rested
		s.rate = rateAfterPause(s.rate, 0, idle)
	}
	s.rate, s.measuredAt = rateAfterPause(s.rate, taken-s.lastTaken, idle), ticks
	if moved = taken != s.lastTaken; moved {
		s.lastTaken, s.lastMoved = taken, now.UnixMilli()
	}
	return moved
}

// isCalm reports whether no check waits for a slot, and a look at it would send nothing. It costs a few comparisons, and
// may be false although that is so. It ignores what goes back after settleAfter, which the sweep of the slots
// finds. mu is held.
func (s *slot) isCalm(r *roster) bool {
	if s.queue.len() > 0 {
		return false
	}
	b := s.Budget()
	if !b.Leased {
		return true
	}
	isNegotiating := s.asking || b.Tight() || len(b.Awaited) > 0
	if isNegotiating {
		return false
	}
	avail := s.Avail()
	if avail < wantedStock(s.rate, b.Avg) {
		return false
	}
	// A node may keep the larger of two amounts. The first is cheaper to compute.
	if avail <= toleratedLease(halfShare(b.Unheld(), r.Shares), b.Avg) {
		return true
	}
	return avail <= toleratedLease(b.Slice(r.Roster, s.slice), b.Avg)
}

// setLowMark has checks call the agent once half of the stock that a calm slot wants is left. mu is held.
func (s *slot) setLowMark() {
	if b := s.Budget(); b.Leased {
		s.low.Store(wantedStock(s.rate, b.Avg) / 2)
	}
}

// quiet reports whether the agent can stop looking at a slot on each tick. mu is held.
func (s *slot) quiet(now time.Time) bool {
	if s.gone {
		return true
	}
	return now.UnixMilli()-s.lastMoved > quietTicks*tick.Milliseconds() && s.rate == 0 &&
		s.queue.len() == 0 && !(s.Kind() == room.Tight && s.holdsOutsideRows())
}

// numbers gathers the numbers that lease_demand.go decides on. wall is the node's clock at now. mu is held.
func (s *slot) numbers(r *roster, now time.Time, wall int64, urgent bool) numbers {
	b := s.Budget()
	awaitsAnswer := s.asking && now.Before(s.askOverdue)
	n := numbers{
		shares: r.Shares, nodes: int64(len(r.Live)), left: b.Unheld(), free: b.Free(), avg: b.Avg, avail: s.Avail(), excess: s.Excess(), rate: s.rate,
		tight: s.Kind() == room.Tight, eases: b.Tight() && b.MayEase(r.Roster, wall),
		waiting: s.queue.len(), needed: s.needed, urgent: urgent, ended: wall >= s.end, open: b.Open,
		inFlight:   s.Credits() >= maxCredits || awaitsAnswer,
		emptyGrant: s.emptyGrantAt >= s.Index(),
		share:      b.Slice(r.Roster, s.slice),
		leaving:    r.self.Leaving,
		unmet:      s.unmet && s.askedBy == s.Index(),
	}
	if now.Sub(s.askOverdue) > settleAfter {
		n.slice = s.slice
	}
	if n.waiting > 0 {
		n.waitMin, n.waitSum = s.queue.least(), s.queue.sum
	}
	return n
}

// hasWork reports whether look would send something now. s.mu is held.
func (a *agent) hasWork(s *slot, now time.Time) bool {
	if !s.Budget().Leased || s.gone {
		return false
	}
	n := s.numbers(a.e.roster.Load(), now, a.e.c.Wall(now), true)
	if _, _, _, ask := n.ask(); ask {
		return true
	}
	s.moving = s.moving && n.tight
	if n.release() > 0 || s.mustReport(a.e.c.Node) {
		return true
	}
	return !s.moving && s.mustMove()
}

// look adds to the part what the rules say about one slot. s.mu is held.
func (a *agent) look(s *slot, part *schema.Part, now time.Time, urgent bool) {
	if s.gone || !s.Budget().Leased || !a.e.begun.Load() {
		return
	}
	n := s.numbers(a.e.roster.Load(), now, a.e.c.Wall(now), urgent)
	a.mu.Lock()
	stopped, full := a.stopped, len(a.flight) >= maxReturning
	a.mu.Unlock()
	if stopped || a.e.givingBack() {
		return
	}
	if needMin, needSum, want, ok := n.ask(); ok && len(part.Asks) < maxPartAsks {
		part.Asks = append(part.Asks, schema.Ask{Budget: s.key, NeedMin: needMin, NeedSum: needSum, Want: want})
		s.asking, s.askOverdue, s.askedBy, s.unmet = true, now.Add(forEntry(a.e.peers, askAgain)), s.Index(), false
		a.e.counters.Asks.Add(1)
	}
	s.low.Store(n.target() / 2)
	if s.asking {
		s.low.Store(0)
	}
	// After a crash of the machine, room that looks free may have been given out.
	if full || len(part.Releases) >= maxPartAsks || !a.e.mayGive(a.e.c.Wall(now)) {
		return
	}
	if s.mustMove() && !(urgent && s.moving) {
		s.moving, a.tight[s.key] = true, true
		for _, old := range s.replaced {
			a.tight[old.key] = true
		}
		a.activate(s) // the tick repeats it
	}
	if s.mustReport(a.e.c.Node) {
		s.reported = s.Budget().Round
		a.mu.Lock()
		a.launch(&returning{release: schema.Release{Budget: s.key, Final: true, Gen: s.reported}}, part, now)
		a.mu.Unlock()
	}
	if got := s.GiveUp(n.release()); got > 0 {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.launch(&returning{release: schema.Release{Budget: s.key, Amount: got}}, part, now)
		a.e.counters.Releases.Add(1)
	}
}

// resend adds releases to the part that have not been seen applied for too long.
func (a *agent) resend(part *schema.Part, now time.Time, onTick bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !onTick && !a.newLeader {
		return
	}
	a.newLeader = false
	for _, r := range a.flight {
		if len(part.Releases) >= maxPartAsks {
			return
		}
		if now.Sub(r.sentAt) >= forEntry(a.e.peers, releaseWait) {
			r.sentAt = now
			part.Releases = append(part.Releases, r.release)
		}
	}
}

// seen notes that a release has been applied. It returns the release the first time, and nil after that.
func (a *agent) seen(seq uint64) *returning {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.flight[seq]
	if r == nil {
		return nil
	}
	delete(a.flight, seq)
	for a.floor <= a.seq && a.flight[a.floor] == nil {
		a.floor++
	}
	return r
}

// send hands a part to the leader, credits the grants in the answer, and answers holds, which are the first
// of the part's Holds.
func (a *agent) send(ctx context.Context, part *schema.Part, holds []holdCopy) {
	defer func() {
		for _, h := range holds {
			kickOn(h.tried)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, forEntry(a.e.peers, reconcileWait))
	defer cancel()
	again := time.AfterFunc(forEntry(a.e.peers, askAgain), func() { a.attendAsked(part) }) // does nothing for a part without asks
	sent := time.Now()
	reply, err := a.e.peers.Reconcile(ctx, part)
	if err != nil {
		if errors.Is(err, ErrNoLeader) && again.Stop() {
			time.AfterFunc(askSoon, func() { a.attendAsked(part) })
		}
		return
	}
	again.Stop()
	a.e.fresh.answered(sent.Add(-reply.Age), reply.Commit, a.e.applied.Load())
	a.heard(reply.Leader)
	for i, g := range reply.Grants {
		if i < len(part.Asks) && g.Budget == part.Asks[i].Budget {
			a.granted(part.Asks[i], g, reply.Index)
		} else if n := i - len(part.Asks); n >= 0 && n < len(holds) {
			a.answer(holds[n], g, reply.Index)
		}
	}
}

// granted counts a grant as credit until the replica shows it.
func (a *agent) granted(ask schema.Ask, g fsm.Grant, index uint64) {
	s := a.e.book.find(g.Budget)
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gone {
		return
	}
	s.asking = false
	if g.Amount == 0 {
		s.emptyGrantAt = index
		s.unmet = ask.NeedMin > 0
		a.activate(s)
	}
	s.Credit(g.Amount, index)
	a.e.changed(s)
}

// attendAsked looks again at slots whose ask was not answered, if checks wait for them.
func (a *agent) attendAsked(part *schema.Part) {
	for i := range part.Asks {
		s := a.e.book.find(part.Asks[i].Budget)
		if s == nil {
			continue
		}
		s.mu.Lock()
		waited := s.queue.len() > 0
		if waited {
			s.asking = false
		}
		s.mu.Unlock()
		if waited {
			a.attend(s)
		}
	}
}

// heard notes which node leads. When that has changed, releases not seen applied go out again at
// once.
func (a *agent) heard(leader lease.NodeNum) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if leader == a.leader {
		return
	}
	a.leader, a.newLeader = leader, len(a.flight) > 0
	a.kick()
	for _, r := range a.flight {
		r.sentAt = time.Time{}
	}
}

// part returns an empty part of this node's present boot.
func (e *Enforcer) part() *schema.Part {
	e.agent.mu.Lock()
	defer e.agent.mu.Unlock()
	return &schema.Part{Node: e.c.Node, Boot: e.boot.Load(), ReleaseFloor: e.agent.floor}
}

// stop ends asking and giving back.
func (a *agent) stop() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.stopped = true
}

func (a *agent) inFlight() (releases, parts int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.flight) + len(a.ends) + len(a.expired), int(a.loaded.Load())
}

// releasesAmounts reports whether a release of more than nothing is on its way.
func (a *agent) releasesAmounts() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.flight {
		if r.release.Amount > 0 {
			return true
		}
	}
	return false
}
