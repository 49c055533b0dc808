package enforcer

import (
	"context"
	"errors"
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
// node's own room, or into the replica's free pool. Only if neither can tell does the call ask for
// room and wait. Room that arrives that way stays available.
func (e *Enforcer) Check(ctx context.Context, c *Call, d *Decision) error {
	return e.CheckAt(ctx, c, d, time.Now())
}

// CheckAt is Check for a call that arrived at a given time.
func (e *Enforcer) CheckAt(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	c.needed, c.stands = neededNobody, len(c.Standing) > 0
	c.headroom, c.gathers = 0, false
	err := e.checkAnew(ctx, c, d, at)
	switch {
	case err == nil:
		e.countCheck(c, d)
	case errors.Is(err, ErrUnavailable):
		c.needs(neededAnswer) // a check that was not decided is never local
		e.countCheck(c, d)
	}
	return err
}

// checkAnew decides a call, and again if the configuration has changed while it waited.
func (e *Enforcer) checkAnew(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	for {
		err := e.checkOnce(ctx, c, d, at)
		if err != errOutdated { // as it is: nobody wraps it
			return err
		}
		now := time.Now()
		e.WaitAtMost(c, e.wait(c)-now.Sub(at))
		at = now
		c.unpad()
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
	} else if name := c.name(); len(name) > 0 {
		e.refusals.passed(c.Account, name, e.now())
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
		if len(g.key.Secrets) > 1 {
			e.noteOldSecret(c, g)
		}
	}
	now := e.c.Wall(at)
	if d.Code = gate(c, ap, sc, now); d.Code != "" {
		d.Detail = sc.ownerLeft(d.Code)
		return nil
	}
	if ap.refusesUnknown && sc.namesNoEntity() {
		return e.refuseUnprovisioned(ctx, c, d, sc, ap, at)
	}
	if len(c.key) == 0 {
		sc.warnOfUnprovisioned(d)
	}
	if c.identifiesKey() {
		c.asked = true
	}
	if sc.refusesMember(c, d, ap) || e.refusesNames(c, d, sc) {
		return nil
	}
	if sc.guarded {
		sc.policies()
		if len(sc.owner()) > 0 {
			e.addTeamRestrictions(cat, ap, sc)
		}
		if by, err := e.judge(c, d, cat, ap, sc, now); err != nil {
			return err
		} else if by >= 0 && c.asksOnlyLists() {
			return nil
		} else if by >= 0 {
			return e.limitedBefore(ctx, c, d, sc, by, at)
		}
		sc.noteStrict(d)
	}
	if c.asksOnlyLists() {
		d.Allowed, d.Code = true, CodeOK
		return nil
	}
	if err := e.findUnknown(c, d, sc, now); err != nil {
		return err
	}
	if refused, err := e.matchCall(ctx, c, d, sc, ap, at); refused || err != nil {
		return err
	}
	if !sc.priced && (len(c.Model) > 0 || c.others() > 0) {
		if refused, err := e.judgeUnpriced(c, d, sc, now); refused || err != nil {
			return err
		}
	}
	if err := e.warnOfTokensWithoutCost(c, d, sc, now); err != nil {
		return err
	}
	d.Code = CodeOK
	if len(sc.targets) == 0 {
		d.Code = CodeUngoverned
	}
	if len(sc.bound) > 0 && !c.onlyAsks() {
		if err := e.countLimits(c, sc); err != nil {
			return err
		}
	}
	if err := e.padOutput(c, d, sc, now); err != nil {
		return err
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
	if err := e.readUsage(c, sc); err != nil {
		return nil, err
	}
	for _, id := range c.Entities {
		if len(id) == 0 || len(id) > fsm.MaxIDBytes {
			return nil, &RequestError{Field: "entities", Message: fmt.Sprintf("an id is 1 to %d bytes", fsm.MaxIDBytes)}
		}
	}
	sc.addCaller(e, cat, ap, c)
	c.Member = sc.member(c.Member)
	if sc.addresses = ap.knownAs(view(c.Member)); sc.addresses != nil {
		c.Member = readOnlyBytes(sc.addresses[0])
	}
	return ap, nil
}

// readUsage adds the amounts of a call and its parts, and those that follow from them.
func (e *Enforcer) readUsage(c *Call, sc *scratch) error {
	for i := range c.Usage {
		if err := sc.addUsage(e, c.Usage[i].Capability, c.Usage[i].Amount); err != nil {
			return err
		}
	}
	if err := sc.deriveTokens(); err != nil {
		return err
	}
	if err := e.addParts(c, sc); err != nil {
		return err
	}
	if err := e.priceCall(c, sc); err != nil {
		return err
	}
	return e.deriveCall(c, sc)
}

// addCaller adds the entities of a call to the path: those of its reservation if it has one, and otherwise its
// key and the entities that it names, as the tree stands now.
func (sc *scratch) addCaller(e *Enforcer, cat *catalog, ap *accountPlans, c *Call) {
	if len(c.chain) > 0 {
		sc.keyGone = sc.addChain(e, cat, ap, c.chain)
		return
	}
	if len(c.key) > 0 {
		sc.addEntity(e, cat, ap, c.key)
	}
	for _, id := range c.Entities {
		sc.addName(e, cat, ap, id)
	}
}

// gate returns the refusal that follows from the configuration alone. It is empty if the budgets
// decide.
func gate(c *Call, ap *accountPlans, sc *scratch, now int64) Code {
	if len(c.key) > 0 {
		g := sc.path[0].guard
		if g == nil || g.key == nil {
			return CodeKeyUnknown
		}
		if status := g.key.Opens(&c.digest, now); status != access.Active && c.TokenKey == nil { // standing judges a token's key
			return keyCodes[status]
		}
	}
	if ap.frozen {
		return CodeAccountFrozen
	}
	return sc.standing(now)
}

// Ask decides a call that nobody makes, for a person who wants to know whether it would pass. It answers as
// Check does, with the whole chain. A rate limit counts nothing, and a refusal is not listed.
func (e *Enforcer) Ask(ctx context.Context, c *Call) (*Decision, error) {
	c.asked, c.Explain, c.ReserveTTL = true, true, 0
	d := new(Decision)
	return d, e.checkAnew(ctx, c, d, time.Now())
}
