package enforcer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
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
	c.needed = neededNobody
	c.stands = len(c.Standing) > 0
	c.headroom = 0
	c.gathers = false
	c.asked = c.asked || c.Quiet
	err := e.checkAnew(ctx, c, d, at)
	switch {
	case err == nil:
		e.countCheck(c, d)
	case c.shared: // its caller sends it again
	case errors.Is(err, ErrUnavailable):
		c.needs(neededAnswer) // a check that was not decided is never local
		e.countCheck(c, d)
	}
	return err
}

// checkAnew decides a call. It begins again if the configuration has changed while the call waited.
func (e *Enforcer) checkAnew(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	for {
		err := e.checkOnce(ctx, c, d, at)
		// Nothing wraps errOutdated, so a plain comparison finds it.
		if err != errOutdated {
			return err
		}
		now := time.Now()
		e.WaitAtMost(c, e.wait(c)-now.Sub(at))
		at = now
		c.unpad()
		d.Reset()
	}
}

// checkOnce decides a call by the present configuration, and keeps the list of recent refusals up to date.
// It returns errOutdated if that configuration changes while the call waits.
func (e *Enforcer) checkOnce(ctx context.Context, c *Call, d *Decision, at time.Time) error {
	if err := e.readyAt(at); err != nil {
		return err
	}
	sc := getScratch()
	defer putScratch(sc)
	c.deferred = nil
	if err := e.answerCall(ctx, c, d, sc, at); err != nil {
		e.listIfLeaseUnreachable(c, sc, err)
		return err
	}
	e.keepDeferred(c, sc)
	e.advise(c, d, sc)
	if sc.wouldRefuse != nil && d.Allowed {
		d.WouldRefuse = sc.wouldRefuse
		e.advise(c, d.WouldRefuse, sc)
	}
	if !d.Allowed && !c.asked {
		e.refuse(c, d, sc)
	} else if name := c.name(); len(name) > 0 {
		e.notePassed(c.Account, name)
	}
	sc.conceal(c, d)
	return nil
}

// answerCall takes a call through the steps of a check, and writes the answer to d. The first step that refuses
// the call decides it. at is when the call arrived.
func (e *Enforcer) answerCall(ctx context.Context, c *Call, d *Decision, sc *scratch, at time.Time) error {
	d.Index = e.applied.Load()
	cat := e.catalog.Load()

	// 1. Find the call's API key, its account, and the entities that it charges.
	if len(c.Key) > 0 {
		known := e.identify(cat, c)
		if !known {
			d.Code = CodeKeyUnknown
			return nil
		}
	}
	if len(c.key) > 0 {
		d.Account = c.Account
		d.Key = c.key
	}
	ap, err := e.read(cat, c, sc)
	if err != nil {
		return err
	}
	e.spellEndUser(ap, c.Subjects)
	if g := sc.path[0].guard; len(c.key) > 0 && g != nil && g.key != nil {
		d.KeyOf = g.key.Entity
		d.Owner = g.member
		if len(g.key.Secrets) > 1 {
			e.noteOldSecret(c, g)
		}
	}

	// 2. Refuse a call whose key, account, entities or member may make no calls.
	now := e.c.Wall(at)
	d.Code = gate(c, ap, sc, now)
	if d.Code != "" {
		d.Detail = sc.ownerLeft(d.Code)
		return nil
	}
	if ap.refusesUnknown && sc.namesNoEntity() {
		d.Detail = noEntityDetail
		return e.refuseUnprovisioned(ctx, c, d, sc, ap, at)
	}
	d.ForeignEntities = append(d.ForeignEntities, sc.foreignNames...)
	if len(c.key) == 0 {
		sc.warnOfUnprovisioned(d)
		d.Detail = sc.misspeltDetail(e, cat, ap, d.UnknownEntities)
		if d.Detail != "" {
			return e.refuseUnprovisioned(ctx, c, d, sc, ap, at)
		}
	}
	if c.identifiesKey() || c.asksAboutLimit() {
		c.asked = true
	}
	refused := sc.refusesMember(c, d, ap) || e.refusesNames(c, d, sc) || e.refusesMCPServer(c, d, sc, ap)
	if refused {
		return nil
	}

	// 3. Ask the policies whether their lists allow the call.
	if sc.guarded {
		sc.policies()
		if len(sc.owner()) > 0 {
			e.addTeamRestrictions(cat, ap, sc)
		}
		// by is the index of the policy that refuses the call, or negative if none does.
		by, err := e.judge(c, d, cat, ap, sc, now)
		switch {
		case err != nil:
			return err
		case by >= 0 && c.asksOnlyLists():
			return nil
		case by >= 0:
			// The rate limit of an earlier policy may refuse the call first.
			return e.limitedBefore(ctx, c, d, sc, by, at)
		}
		sc.noteStrict(d)
	}
	if c.asksOnlyLists() {
		d.Allowed = true
		d.Code = CodeOK
		return nil
	}

	// 4. Find the budgets that the call charges, and how much it charges each.
	if err := e.findUnknown(c, d, sc, now); err != nil {
		return err
	}
	refused, err = e.matchCall(ctx, c, d, sc, ap, at)
	if refused || err != nil {
		return err
	}
	namesModel := len(c.Model) > 0 || c.others() > 0
	if namesModel && !sc.priced {
		refused, err = e.judgeUnpriced(c, d, sc, now)
		if refused || err != nil {
			return err
		}
	}
	d.Code = CodeOK
	if len(sc.targets)+len(sc.observed) == 0 {
		d.Code = CodeUngoverned
	}

	// 5. Ask the rate limits, and then the budgets (check_decide.go).
	if c.asksAboutLimit() {
		return e.judgeLimit(ctx, c, d, sc, at)
	}
	if len(sc.bound) > 0 && !c.onlyAsks() {
		if err := e.countLimits(c, sc, d.Strict); err != nil {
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
	ttlInRange := c.ReserveTTL >= schema.MinReserveTTL.Milliseconds() && c.ReserveTTL <= schema.MaxReserveTTL.Milliseconds()
	if c.ReserveTTL != 0 && !ttlInRange {
		return nil, &RequestError{Field: "reserve_ttl_ms", Message: fmt.Sprintf("The field reserve_ttl_ms must be from %d to %d, or 0 to reserve nothing.",
			schema.MinReserveTTL.Milliseconds(), schema.MaxReserveTTL.Milliseconds())}
	}
	ap := e.account(cat, c.Account)
	if ap == nil {
		return nil, ErrAccountNotFound
	}
	namesNobody := len(c.Entities) == 0 && len(c.key) == 0
	if namesNobody || len(c.Entities) > schema.MaxCallEntities {
		return nil, &RequestError{Field: "entities", Message: fmt.Sprintf("A call must name 1 to %d entities.", schema.MaxCallEntities)}
	}
	if err := e.readUsage(c, sc); err != nil {
		return nil, err
	}
	for _, id := range c.Entities {
		if len(id) == 0 || len(id) > schema.MaxIDBytes {
			return nil, &RequestError{Field: "entities", Message: fmt.Sprintf("An entity's ID must have 1 to %d bytes.", schema.MaxIDBytes)}
		}
	}
	sc.addCaller(e, cat, ap, c)
	c.Member = sc.member(c.Member)
	sc.addresses = ap.knownAs(view(c.Member))
	if sc.addresses != nil {
		c.Member = readOnlyBytes(sc.addresses[0])
	}
	return ap, nil
}

// readUsage fills sc.usage with the amounts of a call and its parts, and with the tokens, the cost and the
// credits that are derived from those amounts.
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

// addCaller fills sc.path with the entities of a call. A reservation that grows keeps the entities that it was
// admitted with. Any other call gets its key and the entities that it names, with their present ancestors.
func (sc *scratch) addCaller(e *Enforcer, cat *catalog, ap *accountPlans, c *Call) {
	if len(c.chain) > 0 {
		sc.keyGone = sc.addChain(e, cat, ap, c.chain)
		sc.recallForeign(c)
		return
	}
	if len(c.key) > 0 {
		sc.addEntity(e, cat, ap, c.key)
	}
	for _, id := range c.Entities {
		sc.addName(e, cat, ap, id)
	}
	sc.keepOneCustomer(0)
}

// gate returns the refusal that follows from the configuration alone. It is empty if the budgets
// decide.
func gate(c *Call, ap *accountPlans, sc *scratch, now int64) Code {
	if len(c.key) > 0 {
		g := sc.path[0].guard
		if g == nil || g.key == nil {
			return CodeKeyUnknown
		}
		// A call with a trusted token shows no secret. chainRefusal judges the key that the token acts as.
		if status := g.key.Opens(&c.digest, now); status != access.Active && c.TokenKey == nil {
			return keyCodes[status]
		}
	}
	if ap.frozen {
		return CodeAccountFrozen
	}
	return sc.chainRefusal(now)
}

// Ask decides a call that nobody makes, for a person who wants to know whether it would pass. It answers as
// Check does, with the whole chain. A rate limit counts nothing, and a refusal is not listed.
func (e *Enforcer) Ask(ctx context.Context, c *Call) (*Decision, error) {
	c.asked = true
	c.Explain = true
	c.ReserveTTL = 0
	d := new(Decision)
	return d, e.checkAnew(ctx, c, d, time.Now())
}
