package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// Admit asks whether the call may be made, and holds what it will probably take; with holdAll, for a
// provider that bills an answer that nobody reads, all that it can take. Errors: *DeniedError,
// *Problem, ErrUnavailable; Refused makes an answer of them.
func (t *Transport) Admit(ctx context.Context, r *provider.Request, who CheckRequest, holdAll bool) (*Governed, error) {
	g := t.newGoverned(r, who, Route{Model: r.Model, Finishes: holdAll, PriceFactor: who.PriceFactor, Region: who.Region})
	g.unstoppable = g.unstoppable || holdAll
	return g.admit(ctx)
}

// AdmitTo is Admit for a call that goes to one of several providers. It holds what the call takes there;
// Reroute moves it to another. It sets r.Model to the provider's name for the model.
func (t *Transport) AdmitTo(ctx context.Context, r *provider.Request, who CheckRequest, to Route) (*Governed, error) {
	return t.admitOrStandIn(ctx, t.newGoverned(r, who, to))
}

func (g *Governed) admit(ctx context.Context) (_ *Governed, err error) {
	r := g.request
	if r.Endpoint.Free {
		g.decision, err = g.judge(ctx)
		return g, err
	}
	d, err := g.judgeImplied(ctx)
	if slices.ContainsFunc(r.Others, func(o provider.OtherModel) bool { return o.Extra }) && err == nil {
		if d == nil {
			d, err = g.judge(ctx) // the parts of a hold cannot grow, so the policy has to be known first
		}
		g.full = err == nil && d.Holds == HoldsFull
	}
	if err != nil {
		return nil, err
	}
	if err := g.measure(ctx); err != nil {
		return nil, err
	}
	g.hold = g.wanted()
	err = g.reserve(ctx)
	if err == nil {
		err = g.affordable(ctx, g.hold, g.checkHasPriced())
	}
	if err == nil && g.decision.Holds == HoldsFull && !g.full {
		err = g.holdFull(ctx)
	}
	if err != nil {
		g.Release()
		return nil, err
	}
	return g, nil
}

// wanted returns what the call should hold before it goes out.
func (g *Governed) wanted() hold {
	h := newHold(g.request, g.guess, g.full || g.unstoppable)
	if g.full && h.media == nil {
		h.writesFor = g.request.LongestCacheLifetime()
	}
	for _, o := range g.request.Others {
		if runs := g.runsHeld(o); o.Extra && runs > 0 {
			p := g.other(o)
			p.Usage = extraHold(o, h.input, g.t.habits.of(g.toolHabit(o.Model)), runs)
			h.parts = append(h.parts, p)
		}
	}
	return h
}

// check returns the check of the call with a hold. It names every model that the request does.
func (g *Governed) check(h hold) CheckRequest {
	c, main := g.asked, g.requested()
	c.Model, c.ServiceTier, c.Conditions = main.Model, knownTier(main.ServiceTier), main.Conditions
	c.Usage, c.Parts, c.Alternatives = h.amounts(), h.parts, nil
	for _, o := range g.request.Others {
		if !o.Extra && o.Model != "" {
			p := g.other(o)
			p.ServiceTier = knownTier(p.ServiceTier)
			c.Alternatives = append(c.Alternatives, p)
		}
	}
	return c
}

// judge asks the policies about the call's own model; no budget is asked.
func (g *Governed) judge(ctx context.Context) (*CheckResponse, error) {
	return g.judgeModel(ctx, g.route.Model)
}

// providersChoice is the name by which policies judge "fallbacks":"default", where the provider may run any model.
const providersChoice = "default"

// judgeImplied asks the policies about the models that the request leaves to the provider, which no check of
// a hold names. It returns the last decision, or nil if there are no such models.
func (g *Governed) judgeImplied(ctx context.Context) (d *CheckResponse, err error) {
	var judged []string
	for _, o := range g.request.Others {
		model := cmp.Or(o.Model, providersChoice)
		if !o.Implied || slices.Contains(judged, model) {
			continue
		}
		if d, err = g.judgeModel(ctx, model); err != nil {
			if d != nil && d.Code == CodeModelBlocked {
				d.Detail += "; the request leaves that model to the provider, so name an allowed one in " + o.Param
			}
			return nil, err
		}
		judged = append(judged, model)
	}
	return d, nil
}

func (g *Governed) judgeModel(ctx context.Context, model string) (*CheckResponse, error) {
	c := g.asked
	c.Model, c.Usage = model, Usage{"requests": 0}
	d, err := g.t.Client.Check(ctx, c)
	if err == nil && !d.Allowed {
		err = &DeniedError{Decision: d}
	}
	return d, err
}

// reserve holds g.hold. Near the end of a budget it tries with less: the known prefix of the prompt at
// the cached price, and a shorter beginning of a stream.
func (g *Governed) reserve(ctx context.Context) error {
	id := cmp.Or(g.event.ID, NewEventID())
	var reservation *Reservation
	try := func(waits func(*CheckResponse) bool) (noRoom *CheckResponse, err error) {
		c := g.check(g.hold)
		c.OnExpiry = &OnExpiry{EventID: id} // if this machine is lost, what is held counts
		reservation, err = g.t.reserve(ctx, c, waits)
		if denied, ok := errors.AsType[*DeniedError](err); ok && kindOf(denied.Decision.Code) == provider.NoBudget {
			noRoom = denied.Decision
		}
		return noRoom, err
	}
	noRoom, err := try(func(d *CheckResponse) bool { return onlyHeld(d) && !g.cacheMayHelp(d) })
	if noRoom != nil && g.cacheMayHelp(noRoom) && g.countOnCache(ctx, noRoom.DeniedBy) {
		noRoom, err = try(onlyHeld)
	}
	if noRoom != nil && !g.unstoppable && !g.full && g.hold.begin(g.request, g.guess) {
		_, err = try(onlyHeld)
	}
	if err == nil {
		g.at = timeOf(g.began, reservation.Decision())
	}
	e := g.held(id)
	if err != nil {
		g.cacheDecided(0)
		if errors.Is(err, ErrOutcomeUnknown) || errors.Is(err, ctx.Err()) { // something may be held
			go g.t.void(e)
		}
		return err
	}
	g.reservation, g.decision, e.Reservation = reservation, reservation.Decision(), reservation.ID()
	g.event = e
	g.keepAlive(e.Reservation)
	return nil
}

// held returns the event that charges what is held.
func (g *Governed) held(id string) Event {
	c := g.check(g.hold)
	return Event{
		ID: id, Account: c.Account, Entities: c.Entities, Key: cmp.Or(c.KeyID, c.Key), Member: c.Member, Subjects: c.Subjects,
		Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: c.Usage, Parts: c.Parts,
		At: g.at.UTC().Truncate(time.Millisecond), Uncertain: g.marks(), Reservation: g.event.Reservation, Metadata: g.event.Metadata,
	}
}

// holdFull makes the hold as large as the call can be. It begins anew if the hold counts on a cache, or if
// other holds may be what leaves no room: calls that waited with a part of their holds would wait for each other.
// It also does if a budget for some models refuses, because only a check names a fallback.
func (g *Governed) holdFull(ctx context.Context) error {
	g.full = true
	if g.hold.cached == 0 {
		err := g.cover(ctx, g.wanted(), nil)
		if denied, ok := errors.AsType[*DeniedError](err); !ok || !onlyHeld(denied.Decision) && !ofSomeModels(denied.Decision) {
			return err
		}
	}
	g.cacheDecided(0)
	if err := g.reservation.Release(ctx); err != nil {
		return err
	}
	g.hold, g.event.Reservation = g.wanted(), ""
	return g.reserve(ctx)
}

// cover makes the hold at least as large as want. as, if given, prices it from now on.
func (g *Governed) cover(ctx context.Context, want hold, as *Part) (err error) {
	grown := g.hold.union(want)
	add := beyond(grown.amounts(), g.hold.amounts())
	if as != nil {
		as.ServiceTier = knownTier(as.ServiceTier)
		if err = g.reservation.GrowAs(ctx, aiHoldTTL, *as, add); RefusesNewFields(err) {
			as, err = nil, nil // an older node goes on with the first prices
		}
	}
	if as == nil && len(add) > 0 {
		err = g.reservation.Grow(ctx, aiHoldTTL, add)
	}
	if err == nil {
		g.hold = grown
		g.event = g.held(g.event.ID)
	}
	return err
}

// As asks whether the call may be made with another model, too, and makes it one of that model. Errors: as Admit.
func (g *Governed) As(ctx context.Context, model string) error {
	if model == g.route.Model {
		return nil
	}
	to := g.route
	to.Model = model
	return g.Reroute(ctx, to)
}

// Reroute asks whether a call that has cost nothing so far may go to another provider, and holds what it
// takes there. After an error the call is as it was. Errors: as Admit.
func (g *Governed) Reroute(ctx context.Context, to Route) (err error) {
	if g.standIn {
		return ErrUnavailable // nobody knows what it costs there
	}
	from, guess, unstoppable, held := g.route, g.guess, g.unstoppable, g.hold
	defer func() {
		if err != nil {
			g.take(from)
			g.guess, g.unstoppable, g.hold = guess, unstoppable, held
		}
	}()
	g.take(to)
	if to.Model != from.Model {
		if _, err := g.judge(ctx); err != nil {
			return err
		}
	}
	if g.event.ID == "" {
		return nil
	}
	if err := g.measure(ctx); err != nil {
		return err
	}
	want := g.wanted()
	if err := g.affordable(ctx, want, false); err != nil {
		return err
	}
	if g.event.Reservation == "" { // no budget applied at the last provider's prices
		g.hold = want
		return g.reserve(ctx)
	}
	if to.Provider == from.Provider && to.Model == from.Model {
		return nil
	}
	if err = g.cover(ctx, want, new(g.requested())); err == nil {
		g.cacheDecided(0) // the whole input is held now
	}
	return err
}
