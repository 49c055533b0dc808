package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// maxLocalTTL is the longest life of a reservation on a lease, in milliseconds. After a crash of its machine,
// a node gives out nothing from its leases for that long plus journal.MarkAhead (rule N8). Longer reservations are rows.
const maxLocalTTL = int64(schema.MaxLocalTTL / time.Millisecond)

// decide grants a call, refuses it with a proof, or gives up in time.
//
// The usual call fits this node's leases, and is granted here without a lock or a message. decideLater has the rest.
func (e *Enforcer) decide(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	wall := e.c.Wall(at)
	now := c.periodsAt(wall)
	sc.place(e, now)
	sc.requireSomethingLeft(wall)
	mayUseLeases := !sc.creditsExpired(wall) && !e.needsRow(c, sc.targets, now)
	if mayUseLeases {
		covered := sc.fit(e, c.ReserveTTL > 0)
		if covered {
			return e.grant(c, d, sc, ap, now)
		}
	}
	return e.decideLater(ctx, c, d, sc, ap, at)
}

// needsRow reports whether a call's reservation has to be a row of the replicated state, however much the leases have.
func (e *Enforcer) needsRow(c *Call, targets []target, now int64) bool {
	if c.ReserveTTL == 0 {
		return false
	}
	// A reservation that was once sent to the log grows only there (rule N4).
	if c.growth != nil && c.growth.sent {
		return true
	}
	if c.ReserveTTL > maxLocalTTL {
		return true
	}
	// A node that is about to stop has given its leases back (rule N18).
	if e.leaving.Load() {
		return true
	}
	expires := now + c.ReserveTTL
	if c.growth != nil {
		expires = c.growth.rec.Expires
	}
	for i := range targets {
		if t := &targets[i]; t.item.carries && t.amount > 0 && outlives(expires, t.slot.end) {
			return true
		}
	}
	return false
}

// outlives reports whether a reservation may still be live when a period has ended by the log's time. If that period
// carries over, the log has to know what the reservation holds (rule N9).
func outlives(expires, end int64) bool { return expires+schema.MaxClockSkew.Milliseconds() >= end }

// outlivesCarry reports whether holds that last until a time outlive a period that carries over.
func (e *Enforcer) outlivesCarry(holds []hold.Placed, expires int64) (does bool) {
	e.m.View(func(v *fsm.View) {
		does = slices.ContainsFunc(holds, func(h hold.Placed) bool {
			end, carries := v.CarriesAt(h.Budget)
			return carries && outlives(expires, end)
		})
	})
	return does
}

// route returns where the call gets its room if the leases do not have it at once.
func (c *Call) route() route {
	if c.ReserveTTL == 0 {
		return viaNothing
	}
	return viaLog
}

// decideLater decides a call that this node's leases cannot grant at once. The call holds nothing until it is granted.
//
// Each round judges all budgets, and then ends the call or waits for the one thing that could change the verdict.
// After a wait it tries the leases again.
func (e *Enforcer) decideLater(
	ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, arrived time.Time,
) error {
	via := c.route()
	now := c.periodsAt(e.c.Wall(arrived))
	// until ends the wait in a budget's queue, and lastTrip ends the wait for an answer of the leader.
	until := arrived.Add(e.wait(c))
	lastTrip := arrived.Add(e.tripWait(c))
	// caughtUp is set once the replica has everything that was committed when the call arrived.
	caughtUp := false
	// settled is set once the call has waited long enough for the settlements of other calls (rule N19).
	settled := c.growth != nil && c.growth.waited
	var w *waiter
	for first := true; ; first = false {
		if err := e.awaitCredits(ctx, c, sc, lastTrip); err != nil {
			return err
		}
		v, t, p := sc.worst(via)
		// In two cases only the log can tell, so it is asked once before any refusal. A growth's row may have the
		// amount already, from a request whose answer was lost. And the log may take back what was carried over.
		onlyLogKnows := c.growth != nil || p.carried
		if first && via == viaLog && onlyLogKnows && v != tooLarge {
			v = fits
			p = proof{}
		}
		if c.shared && !isFinal(v, p, via) {
			return ErrWouldWait
		}
		refusedByRows := v == refused && p.needsCatchUp
		var byExpired, nodeIsDown bool
		if refusedByRows && caughtUp {
			byExpired, nodeIsDown = e.refusedByExpired(sc.targets, via)
		}
		var err error
		switch {
		case p.needsCatchUp && !caughtUp:
			c.needs(neededAnswer)
			err = e.awaitLog(ctx, arrived, lastTrip)
			caughtUp = true
		case v == inDoubt:
			return errInDoubt
		case byExpired && nodeIsDown:
			// The rows have expired on a node that is down, so nobody knows whether they were spent.
			return errInDoubt
		case byExpired:
			// Their node ends them within a tick, unless it has just stopped.
			c.needs(neededAnswer)
			if time.Now().After(lastTrip) || !pause.For(ctx, askSoon) {
				return errUndecided
			}
		case refusedByRows && !settled && e.mayLackSettlements(c, sc.targets, via):
			c.needs(neededAnswer)
			settled, err = e.awaitSettlements(ctx, sc, via, arrived.Add(-c.Queued), lastTrip)
			if c.growth != nil {
				c.growth.waited = settled
			}
		case v == refused, v == tooLarge:
			e.deny(c, d, sc, t, p, v, now)
			return nil
		case v == fits && via == viaNothing:
			return e.grant(c, d, sc, ap, now)
		case v == fits:
			err = e.reserveInLog(ctx, c, d, sc, ap, now, lastTrip)
			if err != errShort {
				return err
			}
			// The log had too little. The replica has applied that answer, so the next round sees why.
			caughtUp = true
			err = nil
		default:
			// The budget is short: other nodes have the amount on their leases, and may give it back.
			c.needs(neededAnswer)
			if w == nil {
				w, err = e.newWaiter()
				if err != nil {
					return err
				}
				defer e.doneWaiting(w)
			}
			err = e.await(ctx, sc, t, w, via, until)
		}
		if err != nil {
			return err
		}
		if sc.outdated(e, ap) {
			return errOutdated
		}
		// The call's periods, and the life of its reservation, count from its decision and not from its arrival.
		now = c.periodsAt(e.now())
		sc.place(e, now)
		mayUseLeases := !sc.creditsExpired(e.now()) && !e.needsRow(c, sc.targets, now)
		if mayUseLeases {
			covered := sc.fit(e, c.ReserveTTL > 0)
			if covered {
				return e.grant(c, d, sc, ap, now)
			}
		}
	}
}

// fit reports whether all targets fit on this node now, and takes them if reserve is set. It looks
// at all of them before it takes anything. So a call that does not fit everywhere does not make
// others see less room than there is.
func (sc *scratch) fit(e *Enforcer, reserve bool) bool {
	for i := range sc.targets {
		t := &sc.targets[i]
		if t.amount <= 0 {
			continue
		}
		switch t.slot.Kind() {
		case room.Tight:
			// The lease is on its way back, and only the log grants what is left.
			return false
		case room.Leased:
			if t.slot.Avail() < t.amount {
				return false
			}
		}
	}
	if !reserve {
		return true
	}
	return sc.take(e)
}

// take sets aside every target on this node's leases, all or none.
func (sc *scratch) take(e *Enforcer) bool {
	for i := range sc.targets {
		t := &sc.targets[i]
		if t.amount == 0 {
			continue
		}
		taken, left, ok := t.slot.Take(t.amount)
		if !ok {
			sc.undo(e)
			return false
		}
		t.taken = taken
		// The agent asks the leader for more before the lease runs out.
		if left < t.slot.low.Load() {
			e.agent.attend(t.slot)
		}
		if !t.slot.active.Load() {
			e.agent.activate(t.slot)
		}
	}
	return true
}

// undo gives back what take has taken and no reservation has kept.
func (sc *scratch) undo(e *Enforcer) {
	for i := range sc.targets {
		t := &sc.targets[i]
		t.slot.Undo(&t.taken)
		// Other checks may be waiting for the amount.
		if t.slot.watched.Load() {
			e.stir(t.slot)
		}
	}
}
