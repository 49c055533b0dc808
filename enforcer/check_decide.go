package enforcer

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm"
)

// maxLocalTTL is the longest life of a reservation on a lease, in milliseconds. After a crash of its machine
// a node waits that long, and journal.MarkAhead more. Longer reservations are rows.
const maxLocalTTL = int64(fsm.MaxLocalTTL / time.Millisecond)

// decide grants a call, refuses it with a proof, or gives up in time.
//
// The usual call fits at once and returns before any defer.
func (e *Enforcer) decide(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	wall := e.c.Wall(at)
	now := c.periodsAt(wall)
	sc.place(e, now)
	sc.requireSomethingLeft(wall)
	if !sc.creditsExpired(wall) && !e.needsRow(c, sc.targets, now) && sc.fit(e, c.ReserveTTL > 0) {
		return e.grant(c, d, sc, ap, now)
	}
	return e.decideLater(ctx, c, d, sc, ap, at)
}

// needsRow reports whether the reservation of a call that is decided now has to be a row, however much the leases have.
func (e *Enforcer) needsRow(c *Call, targets []target, now int64) bool {
	if c.ReserveTTL == 0 {
		return false
	}
	if c.growth != nil && c.growth.sent || c.ReserveTTL > maxLocalTTL {
		return true
	}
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
func outlives(expires, end int64) bool { return expires+fsm.MaxClockSkew.Milliseconds() >= end }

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

// decideLater decides a call that the leases do not. The call holds nothing until it is granted.
func (e *Enforcer) decideLater(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	via, arrived, now := c.route(), at, c.periodsAt(e.c.Wall(at))
	until, lastTrip := at.Add(e.wait(c)), at.Add(e.tripWait(c))
	caughtUp := false
	settled := c.growth != nil && c.growth.waited // no settlement is waited for any more
	var w *waiter
	for first := true; ; first = false {
		if err := e.awaitCredits(ctx, c, sc, lastTrip); err != nil {
			return err
		}
		v, t, p := sc.worst(via)
		if first && via == viaLog && (c.growth != nil || p.carried) && v != tooLarge {
			// Its row may have the room already, from a request whose answer was lost. Or the next period gives it back.
			v, p = fits, proof{}
		}
		refusedByRows := v == refused && p.recent
		var err error
		switch {
		case p.recent && !caughtUp:
			c.needs(neededAnswer)
			caughtUp, err = true, e.awaitLog(ctx, arrived, lastTrip)
		case v == inDoubt || refusedByRows && e.refusedByExpired(sc.targets, via):
			return errInDoubt
		case refusedByRows && !settled && e.mayLackSettlements(c, sc.targets, via):
			c.needs(neededAnswer)
			settled, err = e.awaitSettlements(ctx, sc, via, arrived.Add(-c.Queued), lastTrip)
			if c.growth != nil {
				c.growth.waited = settled
			}
		case v >= refused:
			e.deny(c, d, sc, t, p, v, now)
			return nil
		case v == fits && via == viaNothing:
			return e.grant(c, d, sc, ap, now)
		case v == fits && via == viaLog:
			if err = e.reserveInLog(ctx, c, d, sc, ap, now, lastTrip); err != errShort {
				return err
			}
			caughtUp, err = true, nil
		case v == short:
			c.needs(neededAnswer)
			if w == nil {
				if w, err = e.newWaiter(); err != nil {
					return err
				}
				defer e.doneWaiting(w)
			}
			err = e.await(ctx, sc, t, w, via, until)
		default: // another call has taken the room just now
			err = e.giveUp(lastTrip)
		}
		if err != nil {
			return err
		}
		if sc.outdated(e, ap) {
			return errOutdated
		}
		now = c.periodsAt(e.now()) // the call's periods, and the life of its reservation, are those of its decision
		sc.place(e, now)
		if !sc.creditsExpired(e.now()) && !e.needsRow(c, sc.targets, now) && sc.fit(e, c.ReserveTTL > 0) {
			return e.grant(c, d, sc, ap, now)
		}
	}
}

// fit reports whether all targets fit on this node now, and takes them if reserve is set. It looks
// at all of them before it takes anything. So a call that does not fit everywhere does not make
// others see less room than there is.
func (sc *scratch) fit(e *Enforcer, reserve bool) bool {
	for i := range sc.targets {
		t := &sc.targets[i]
		if kind := t.slot.Kind(); t.amount > 0 && (kind == room.Tight || kind == room.Leased && t.slot.Avail() < t.amount) {
			return false
		}
	}
	return !reserve || sc.take(e)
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
		if t.taken = taken; left < t.slot.low.Load() {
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
		if t.slot.Undo(&t.taken); t.slot.watched.Load() {
			e.stir(t.slot)
		}
	}
}
