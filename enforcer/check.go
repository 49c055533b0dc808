package enforcer

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
)

// Check decides a call and fills d, which must have been Reset. Errors: ErrUnavailable,
// ErrOverloaded, ErrAccountNotFound, *RequestError, or the context's. A call that is granted on
// this node alone allocates nothing.
//
// Without ReserveTTL nothing is set aside, and the call is granted if it would fit: into this
// node's own room, into the replica's free pool, or, if another node holds the rest of the budget,
// according to that node. Only if none of these can tell does the call ask for room and wait, like
// a call that reserves. Room that arrives that way stays available.
func (e *Enforcer) Check(ctx context.Context, c *Call, d *Decision) error {
	return e.CheckAt(ctx, c, d, time.Now())
}

// CheckAt is Check for a call that arrived at a given time.
func (e *Enforcer) CheckAt(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	for {
		err := e.checkOnce(ctx, c, d, at)
		if err != errOutdated { // as it is: nobody wraps it
			return err
		}
		now := time.Now()
		e.WaitAtMost(c, e.wait(c)-now.Sub(at))
		at = now
		d.Reset()
	}
}

// checkOnce is CheckAt by the configuration as it is now.
func (e *Enforcer) checkOnce(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	if err := e.readyAt(at); err != nil {
		return err
	}
	sc := getScratch()
	defer putScratch(sc)
	if err := e.answerCall(ctx, c, d, sc, at); err != nil {
		return err
	}
	e.advise(c, d, sc)
	if !d.Allowed && !c.asked {
		e.refuse(c, d, sc)
	}
	return nil
}

// answerCall asks, in this order, the key, what stands about the entities, each policy with its lists
// and rate limits, and the budgets. The first that refuses decides.
func (e *Enforcer) answerCall(ctx context.Context, c *Call, d *Decision, sc *scratch, at time.Time) error {
	d.Index = e.applied.Load()
	cat := e.catalog.Load()
	if len(c.Key) > 0 && !e.identify(cat, c) {
		d.Code = CodeKeyUnknown
		return nil
	}
	if len(c.key) > 0 {
		d.Account, d.Key = c.Account, c.key
	}
	ap, err := e.read(cat, c, sc)
	if err != nil {
		return err
	}
	if g := sc.path[0].guard; len(c.key) > 0 && g != nil && g.key != nil {
		d.KeyOf, d.Owner = g.key.Entity, g.member
	}
	now := e.c.Wall(at)
	if d.Code = gate(c, ap, sc, now); d.Code != "" {
		return nil
	}
	if sc.guarded {
		sc.policies()
		if by, err := e.judge(c, d, sc, now); err != nil {
			return err
		} else if by >= 0 {
			return e.limitedBefore(ctx, c, d, sc, by, at)
		}
	}
	if refused, err := e.matchCall(ctx, c, d, sc, ap, at); refused || err != nil {
		return err
	}
	d.Code = CodeOK
	if len(sc.targets) == 0 {
		d.Code = CodeUngoverned
	}
	if len(sc.bound) > 0 {
		if err := e.countLimits(c, sc); err != nil {
			return err
		}
	}
	return e.decideLimited(ctx, c, d, sc, ap, at)
}

// read looks up what a call names: its account, its capabilities and its entities.
func (e *Enforcer) read(cat *catalog, c *Call, sc *scratch) (*accountPlans, error) {
	if c.ReserveTTL != 0 && (c.ReserveTTL < fsm.MinReserveTTL.Milliseconds() || c.ReserveTTL > fsm.MaxReserveTTL.Milliseconds()) {
		return nil, &RequestError{Field: "reserve_ttl_ms", Message: fmt.Sprintf("must be 0 or between %d and %d",
			fsm.MinReserveTTL.Milliseconds(), fsm.MaxReserveTTL.Milliseconds())}
	}
	ap := e.account(cat, c.Account)
	if ap == nil {
		return nil, ErrAccountNotFound
	}
	if len(c.Entities) == 0 && len(c.key) == 0 || len(c.Entities) > fsm.MaxCallEntities {
		return nil, &RequestError{Field: "entities", Message: fmt.Sprintf("must name 1 to %d entities", fsm.MaxCallEntities)}
	}
	for i := range c.Usage {
		if err := sc.addUsage(e, c.Usage[i].Capability, c.Usage[i].Amount); err != nil {
			return nil, err
		}
	}
	if err := sc.deriveTokens(); err != nil {
		return nil, err
	}
	if err := e.addParts(c, sc); err != nil {
		return nil, err
	}
	if err := e.priceCall(c, sc); err != nil {
		return nil, err
	}
	if err := e.deriveCall(c, sc); err != nil {
		return nil, err
	}
	if len(c.key) > 0 {
		sc.addEntity(e, cat, ap, c.key)
	}
	owned := len(sc.owner()) > 0
	for _, id := range c.Entities {
		if len(id) == 0 || len(id) > fsm.MaxIDBytes {
			return nil, &RequestError{Field: "entities", Message: fmt.Sprintf("an id is 1 to %d bytes", fsm.MaxIDBytes)}
		}
		if !owned {
			sc.addEntity(e, cat, ap, id)
		}
	}
	c.Member = sc.member(c.Member)
	return ap, nil
}

// gate returns the refusal that follows from the configuration alone. It is empty if the budgets
// decide.
func gate(c *Call, ap *accountPlans, sc *scratch, now int64) Code {
	if len(c.key) > 0 {
		g := sc.path[0].guard
		if g == nil || g.key == nil {
			return CodeKeyUnknown
		}
		if status := g.key.Opens(&c.digest, now); status != access.Active {
			return keyCodes[status]
		}
	}
	if ap.frozen {
		return CodeAccountFrozen
	}
	return sc.standing(now)
}

// decide grants a call, refuses it with a proof, or gives up in time.
//
// A call holds nothing while it waits in a queue. While it draws on another node it holds what it
// has taken here, for one round trip at most.
//
// The usual call fits at once and returns before any defer.
func (e *Enforcer) decide(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time) error {
	now := c.periodsAt(e.c.Wall(at))
	reserve := c.ReserveTTL > 0
	sc.place(e, now)
	if sc.fit(e, reserve) {
		e.counters.Local.Add(1)
		return e.grant(c, d, sc, ap, now)
	}
	return e.decideLater(ctx, c, d, sc, ap, at, now)
}

// decideLater decides a call that does not fit here and now.
func (e *Enforcer) decideLater(ctx context.Context, c *Call, d *Decision, sc *scratch, ap *accountPlans, at time.Time, now int64) error {
	reserve := c.ReserveTTL > 0
	until := at.Add(e.wait(c))
	var w *waiter
	drawn := drawing{e: e, growth: c.growth}
	defer drawn.cancel()
	for {
		v, t, p := sc.worst(reserve)
		if p.byHearsay && !e.heardLately() {
			return errLeaderless
		}
		switch v {
		case fits:
			if !reserve {
				return e.grant(c, d, sc, ap, now)
			}
		case tooLarge, refused:
			if w == nil {
				e.counters.Local.Add(1)
			}
			e.deny(c, d, sc, t, p, v, now)
			return nil
		case short:
			drawn.cancel() // a call that waits holds nothing
			if w == nil {
				var err error
				if w, err = e.newWaiter(); err != nil {
					return err
				}
				defer e.doneWaiting(w)
				e.counters.Waited.Add(1)
			}
			for i := range sc.targets {
				w.count(sc.targets[i].slot, sc.targets[i].amount)
			}
			if err := e.await(ctx, t.slot, w, t.amount, reserve, until); err != nil {
				return err
			}
		case elsewhere:
			if !time.Now().Before(until) {
				return errUndecided
			}
			if w != nil {
				w.passOn()
			}
			done, err := e.decideElsewhere(ctx, c, d, sc, ap, &drawn, at, until)
			if done || err != nil {
				return err
			}
		}
		if err := e.giveUp(until); err != nil {
			return err
		}
		if sc.outdated(e, ap) {
			return errOutdated
		}
		at = time.Now() // the call's periods, and the life of its reservation, are those of its decision
		now = c.periodsAt(e.c.Wall(at))
		sc.place(e, now)
		if sc.fit(e, reserve) {
			return e.grant(c, d, sc, ap, now)
		}
	}
}

// fit reports whether all targets fit on this node now, and holds them if reserve is set. It looks
// at all of them before it takes anything. So a call that does not fit everywhere does not make
// others see less room than there is.
func (sc *scratch) fit(e *Enforcer, reserve bool) bool {
	for i := range sc.targets {
		t := &sc.targets[i]
		t.drawn = 0
		if t.amount > 0 && t.slot.kind.Load() == kindLeased && t.slot.avail.Load() < t.amount {
			return false
		}
	}
	return !reserve || sc.hold(e, false)
}

// hold sets aside every target on this node, all or none. With skipDrawn it leaves out the targets
// that another node is to set aside; then what is set aside stays undecided until decided is
// called.
func (sc *scratch) hold(e *Enforcer, skipDrawn bool) bool {
	n, ok := sc.takeAll(e, skipDrawn)
	if !ok {
		sc.unhold(e, n, skipDrawn)
	}
	if !ok || !skipDrawn {
		sc.decided(e)
	}
	return ok
}

// decided ends the undecided state that takeAll began.
func (sc *scratch) decided(e *Enforcer) {
	for i := range sc.targets {
		if t := &sc.targets[i]; t.undecided != 0 {
			e.decided(t.slot, t.undecided)
			t.undecided = 0
		}
	}
}

// takeAll takes the targets for hold. If one has no room, it returns how many were taken before it.
func (sc *scratch) takeAll(e *Enforcer, skipDrawn bool) (n int, ok bool) {
	for i := range sc.targets {
		t := &sc.targets[i]
		if t.amount == 0 || (skipDrawn && t.drawn != 0) {
			continue
		}
		var ok bool
		if t.slot.kind.Load() == kindLeased {
			if len(sc.targets) > 1 {
				t.undecided = t.amount
				t.slot.undecide(t.amount)
			}
			var left int64
			if left, ok = t.slot.take(t.amount); ok && left < t.slot.low.Load() {
				e.agent.attend(t.slot)
			}
		} else {
			ok = t.slot.takeAnyway(t.amount)
		}
		if !ok {
			return i, false
		}
		if !t.slot.active.Load() {
			e.agent.activate(t.slot)
		}
	}
	return len(sc.targets), true
}

// unhold gives back what takeAll took for the first n targets.
func (sc *scratch) unhold(e *Enforcer, n int, skipDrawn bool) {
	for i := range sc.targets[:n] {
		if t := &sc.targets[i]; t.amount != 0 && !(skipDrawn && t.drawn != 0) {
			e.give(t.slot, t.amount)
		}
	}
}

// worst judges all targets and returns the one that decides the call: one that can never fit; else
// the first that is refused; else the first that is short; else the first whose rest another node
// holds. It marks every target of the last kind with that node.
func (sc *scratch) worst(reserve bool) (v verdict, t *target, p proof) {
	for i := range sc.targets {
		ti := &sc.targets[i]
		vi, pi := ti.slot.judgeNow(ti.amount, reserve)
		ti.drawn = 0
		if vi == elsewhere {
			ti.drawn = pi.holder
		}
		if t == nil || vi > v {
			v, t, p = vi, ti, pi
		}
	}
	return v, t, p
}
