package enforcer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/journal"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// This file makes reservations rows of the state: new ones that the leases do not cover (rule N3), and
// those on the leases of a budget that has become tight (N4).

// errShort says that the log had too little free for a call, and that the slots show it.
var errShort = errors.New("the free pool is short")

// holding is a Hold on its way to the leader.
type holding struct {
	schema.Hold
	answer atomic.Pointer[holdAnswer] // set once, under the agent's mu
	copies int                        // submitted so far; under the agent's mu
	over   atomic.Bool                // nobody waits for it any more
	tried  chan struct{}              // an attempt has ended; holds one
}

// holdCopy is one attempt to deliver a Hold.
type holdCopy struct {
	*holding
	n int
}

// submit has a Hold sent, unless it is answered.
func (a *agent) submit(h *holding) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if h.answer.Load() == nil {
		h.copies++
		a.holds = append(a.holds, holdCopy{h, h.copies})
		a.kick()
	}
}

// answer takes the leader's word on a Hold. Short counts only for the latest copy: a later one may still make
// the row, and the call would be refused because of its own room.
func (a *agent) answer(h holdCopy, g fsm.Grant, index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g.Hold != fsm.HoldShort || h.n == h.copies {
		h.answer.CompareAndSwap(nil, &holdAnswer{g, index})
	}
}

// maxUndos bounds the growths that wait to be taken back. Beyond it, they stay held until their reservations end.
const maxUndos = 4_096

// undo has a Hold sent until it is answered. It takes back a growth whose caller was told that it failed.
func (a *agent) undo(h schema.Hold) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.undos) < maxUndos {
		a.undos = append(a.undos, &holding{Hold: h, tried: make(chan struct{}, 1)})
	}
}

// resendUndos queues the undos that have no answer yet, unless a whole part of Holds waits already.
func (a *agent) resendUndos() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.undos = slices.DeleteFunc(a.undos, func(h *holding) bool { return h.answer.Load() != nil })
	if len(a.holds) >= maxPartHolds {
		return
	}
	for _, h := range a.undos {
		h.copies++
		a.holds = append(a.holds, holdCopy{h, h.copies})
	}
}

type holdAnswer struct {
	fsm.Grant
	index uint64
}

// newHold returns the Hold that gives a reservation a row with these amounts.
func (e *Enforcer) newHold(rec *journal.Reservation, holds []holdOf) schema.Hold {
	h := schema.Hold{Reservation: rec.ID.String(), Account: rec.Account, Expires: rec.Expires, Amounts: make([]schema.HoldAmount, len(holds))}
	if len(rec.Caller) > 0 {
		h.Caller, h.Step = string(rec.Caller), rec.Step
	}
	for i, x := range holds {
		h.Amounts[i] = schema.HoldAmount{Budget: x.Budget, Total: x.Amount, Own: min(x.Amount, x.leased.Amount())}
	}
	slices.SortFunc(h.Amounts, func(a, b schema.HoldAmount) int { return a.Budget.Compare(b.Budget) })
	return h
}

// commitHold sends a Hold until the leader answers, and returns the index of its entry. Errors: errShort,
// errOver, errStaleRow, and ErrUnavailable or the context's, after which the outcome is unknown.
func (e *Enforcer) commitHold(ctx context.Context, hold schema.Hold, until time.Time) (index uint64, err error) {
	h := &holding{Hold: hold, tried: make(chan struct{}, 1)}
	defer h.over.Store(true)
	for h.answer.Load() == nil {
		if err := e.awaitLeader(ctx, until); err != nil {
			return 0, err
		}
		e.agent.submit(h)
		if err := e.waitFor(ctx, h.tried, earlier(until, time.Now().Add(forEntry(e.peers, askAgain)))); err != nil && !isTimeout(err) {
			return 0, err
		}
		if h.answer.Load() == nil && !pause.For(ctx, min(askSoon, time.Until(until))) {
			return 0, ctx.Err()
		}
	}
	switch a := h.answer.Load(); a.Hold {
	case fsm.HoldDone:
		return a.index, nil
	case fsm.HoldOver:
		return 0, errOver
	case fsm.HoldShort:
		return 0, e.awaitShort(ctx, a, until)
	case fsm.HoldStale:
		return 0, cmp.Or(e.awaitIndex(ctx, a.index, until), errStaleRow)
	}
	return 0, fmt.Errorf("%w: the cluster did not take the reservation from this node; retry on another node", ErrUnavailable)
}

// awaitIndex waits until the slots and the table show an entry. Errors: errUndecided.
func (e *Enforcer) awaitIndex(ctx context.Context, index uint64, until time.Time) error {
	wait, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	if e.m.WaitApplied(wait, index) != nil {
		return errUndecided
	}
	return nil
}

// awaitShort returns errShort once it is worth judging a call again that the log had too little for.
func (e *Enforcer) awaitShort(ctx context.Context, a *holdAnswer, until time.Time) error {
	if err := e.awaitIndex(ctx, a.index, until); err != nil {
		return err
	}
	wait, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	if s := e.lockSlot(a.Budget); s != nil {
		early := s.Budget().Open || !s.Budget().Tight() && s.start > e.now()
		s.mu.Unlock()
		if early && !pause.For(wait, tick) { // the period has not begun by the log's time
			return errUndecided
		}
	}
	return errShort
}

// reserveInLog grants a call if the free pools have room for it. The errors are those of commitHold.
func (e *Enforcer) reserveInLog(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, now int64, until time.Time) (err error) {
	if err := e.awaitLeader(ctx, until); err != nil {
		return err
	}
	c.needs(neededEntry)
	for i := range sc.targets {
		if t := &sc.targets[i]; c.ReserveTTL <= maxLocalTTL && t.slot.Avail() < t.amount {
			t.slot.Want(t.amount) // so that the next such call finds a lease
			e.agent.activate(t.slot)
		}
	}
	e.noteHeadroom(c, sc)
	if g := c.growth; g != nil {
		sc.logged, err = e.growInLog(ctx, g, sc.targets, until)
	} else {
		sc.logged, err = e.makeRow(ctx, c, d, sc, ap, now, until)
	}
	if err == nil {
		e.fill(c, d, sc)
	}
	return err
}

// makeRow makes a reservation that is a row from its beginning. The table has its id all the while, so that
// the row is not taken for one that nobody knows.
func (e *Enforcer) makeRow(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, now int64, until time.Time) (index uint64, err error) {
	id := e.table.newID(rand.Uint32())
	if !e.table.add(id, ap.id, func(_ *tableShard, r *reservation) { r.sent = true }) {
		return 0, ErrOverloaded
	}
	rec := sc.record(e, c, id, ap, now, e.c.Node)
	index, err = e.commitHold(ctx, e.newHold(&rec, withTargets(nil, sc.targets)), until)
	if err == nil && sc.outdated(e, ap) { // its key may have been revoked meanwhile
		err = errOutdated
	}
	if err != nil {
		e.table.forget(id)
		if index != 0 || e.row(id) != nil { // otherwise Applied sees the row come, if it does
			e.disown(id, ap.id)
			_ = e.awaitEnd(ctx, id) // so that the caller's next try is not refused because of this one
		}
		if err == errOver {
			err = errUndecided
		}
		return 0, err
	}
	live := false
	rec.Logged = true
	e.table.with(id, func(sh *tableShard, r *reservation, _ *ending) {
		if live = r != nil; live {
			r.logged = true
			sh.begin(r, &rec)
		}
	})
	if !live {
		return 0, errUndecided
	}
	return index, e.announce(&rec, d, nil)
}

// row returns the row of a reservation as the replica has it, or nil.
func (e *Enforcer) row(id hold.ID) (row *schema.Reservation) {
	e.m.View(func(v *fsm.View) { row = v.Reservation(id.String()) })
	return row
}

// disown ends a row of this node that no caller was told of, unless the table has it (rule N7).
func (e *Enforcer) disown(id hold.ID, account string) {
	e.table.adopt(id, account, func(sh *tableShard, r *reservation) {
		r.sent, r.logged = true, true
		e.endSoon(sh, r, &expired)
	})
}

// withTargets returns holds with the amounts of a call added.
func withTargets(holds []holdOf, targets []target) []holdOf {
	holds = slices.Clone(holds)
	for i := range targets {
		if t := &targets[i]; t.amount > 0 {
			holdIn(&holds, t.slot.key).Amount += t.amount
		}
	}
	return holds
}

// move adds Holds to a part for the reservations that are on the leases of tight budgets, or for all if the node is
// about to stop. It reads the whole table, so after one look it rests up to ten times as long; the tick asks again.
func (a *agent) move(part *schema.Part, now time.Time) {
	all := a.moveAll.Load()
	if len(a.tight) == 0 && !all {
		return
	}
	defer clear(a.tight)
	if now.Before(a.moveAfter) {
		return
	}
	wall, again := a.e.c.Wall(now), forEntry(a.e.peers, askAgain).Milliseconds()
	bytes := 0
	isTight := func(h holdOf) bool { return a.tight[h.Budget] }
	a.e.table.each(func(_ *tableShard, r *reservation) {
		if len(part.Holds) < maxPartHolds && bytes < maxPartHoldBytes && !r.logged && !r.spansNodes && r.live(wall) &&
			wall-r.movedAt >= again && (all || slices.ContainsFunc(r.holds, isTight)) {
			r.sent, r.movedAt, bytes = true, wall, bytes+len(r.caller)
			rec := journal.Reservation{ID: r.id, Account: r.account, Expires: r.expires, Step: r.step, Caller: r.caller}
			part.Holds = append(part.Holds, a.e.newHold(&rec, r.holds))
		}
	})
	a.moveAfter = now.Add(min(10*time.Since(now), askAgain))
}

// mustMove reports whether reservations are on the lease of a tight budget. s.mu is held.
func (s *slot) mustMove() bool {
	return s.Kind() == room.Tight && s.holdsOutsideRows()
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}
