package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// What a provider's batch reserves and is charged. The gateway keeps the batch itself, in its package batchplan.

// BatchNeeds returns the checks that cover the most that one request of a batch can use, and what it probably uses. The
// first check is for its own model. A model that runs in addition has another, because the parts of a hold cannot grow.
// A free request has none.
//
// The first request of a kind is judged by the policies, and fills measures. Later ones pass isJudged and the same measures.
// It sets r.Model to the provider's name for the model. Errors: as AdmitTo. It is for the gateway alone.
func (t *Transport) BatchNeeds(ctx context.Context, r *provider.Request, who CheckRequest, to Route, isJudged bool, measures *meter.Measures) (checks []CheckRequest, usual Usage, err error) {
	g := t.newGoverned(r, who, to)
	g.meter.InBatch()
	if isJudged {
		g.meter.Guess.Measures = *measures
	} else if err := g.judgeInBatch(ctx); err != nil {
		return nil, nil, err
	}
	*measures = g.meter.Guess.Measures
	if r.Endpoint.Free {
		return nil, nil, nil
	}
	h := g.wanted()
	checks = []CheckRequest{g.check(h)}
	extras := slices.DeleteFunc(slices.Clone(r.Others), func(o provider.OtherModel) bool { return !o.Extra })
	for i, p := range h.parts {
		c := g.asked
		c.Model = cmp.Or(extras[i].Model, g.route.Model)
		c.Conditions = p.Conditions
		c.Usage = p.Usage
		checks = append(checks, c)
	}
	return checks, g.meter.Usual(), nil
}

// judgeInBatch asks the policies about every model of a request, and whether the budgets can price it.
func (g *Governed) judgeInBatch(ctx context.Context) (err error) {
	if g.decision, err = g.judge(ctx); err != nil || g.request.Endpoint.Free {
		return err
	}
	if err = g.judgeHostedMCP(ctx); err != nil {
		return err
	}
	if _, err = g.judgeImplied(ctx); err != nil {
		return err
	}
	for _, o := range g.request.Others {
		if !o.Implied && o.Model != "" {
			if _, err = g.judgeModel(ctx, o.Model); err != nil {
				return err
			}
		}
	}
	if err = g.measure(ctx); err != nil {
		return err
	}
	return g.affordable(ctx, g.wanted(), false)
}

// OpenBatchHold makes the reservation of a check that has ReserveTTLMS and OnExpiry. It outlives the client, and grow
// adds to it. A lost answer is not retried: both reservations would name the same event, and the unknown one would
// record it while the batch runs. Errors: as AdmitTo. It is for the gateway alone.
func (t *Transport) OpenBatchHold(ctx context.Context, c CheckRequest, to *Route) (decision *CheckResponse, grow func(context.Context, ExtendRequest) error, err error) {
	decision, opts := new(CheckResponse), &t.Client.opts
	err = t.Client.post(ctx, &request{
		path: "/v1/check", safety: once, tryTimeout: opts.Timeout, timeout: opts.Timeout,
		read: func(a *answer) error { return unmarshal(a.contentType, a.body, decision) },
	}, c)
	if errors.Is(err, ErrOutcomeUnknown) || err != nil && ctx.Err() != nil {
		go t.void(Event{ID: c.OnExpiry.EventID, Account: c.Account, Entities: c.chargedEntities(), Key: c.KeyID, At: time.Now().UTC().Truncate(time.Millisecond)})
	}
	if err != nil {
		return nil, nil, err
	}
	if !decision.Allowed {
		return nil, nil, &DeniedError{Decision: decision}
	}
	r := &Reservation{client: t.Client, request: c, decision: decision}
	return decision, func(ctx context.Context, growth ExtendRequest) error { return growPatiently(ctx, r, growth, to) }, nil
}

// growPatiently waits a while for room that running calls hold and will not use.
func growPatiently(ctx context.Context, r *Reservation, growth ExtendRequest, to *Route) error {
	until := time.Now().Add(holdWait)
	for try := 0; ; try++ {
		err := r.grow(ctx, growth)
		denied, ok := errors.AsType[*DeniedError](err)
		mayWait := ok && onlyHeld(denied.Decision) && !to.yields(err)
		if !mayWait || time.Now().After(until) || !sleep(ctx, backoff(holdPoll, time.Second, try)) {
			return err
		}
	}
}

// BatchEvent returns the event that charges the response a to one request of a batch. of has what a hold and the batch
// know of it: ID, Account, Entities, Key, Member, Subjects, At, Reservation and Metadata, and as Model the client's name
// for the model. The event is a part of that reservation, so it is charged to the budgets and the period that have room
// for it, and does not end the hold. limit is the request's output limit. It is for the gateway alone.
func (t *Transport) BatchEvent(of Event, to Route, r *provider.Request, measures meter.Measures, limit int64, a *provider.Answer) Event {
	who := CheckRequest{Account: of.Account, Entities: of.Entities, Key: of.Key, Member: of.Member, Subjects: of.Subjects}
	g := &Governed{t: t, request: r, said: of.Model, asked: who, route: to, at: of.At}
	g.route.Model = r.Model
	g.event.Metadata = of.Metadata
	if id := of.Reservation; id != "" {
		g.event.Reservation = id + "/part"
	}
	g.main = g.mainPart()
	g.meterAtRoute()
	g.meter.Guess = meter.PlainGuess(measures)
	g.event = g.held(of.ID)
	e := g.bill(a)
	if g.learnServed(a); a.Usage.Reasoning > 0 {
		g.meter.LearnReasoning(true)
	}
	g.meter.LearnLimit(a, limit)
	return e
}
