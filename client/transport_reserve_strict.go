package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/resend"
)

// This file asks the cluster for the output limit of a strict call, by the rules of package meter.
//
// Invariants:
//   - The limit that a call is sent with is reserved in full.
//   - A call that waits has no reservation, or calls that each had a part would wait for each other.
//
// Rate limits should count a call's usual output. So the limit is added to its first reservation if it can be, and a
// check that replaces that reservation is marked as repeated.
const (
	// addedToolCalls is the limit of hosted tools for a request that has none, as Codex's with its web search.
	addedToolCalls = 10
	maxRaises      = 4 // tries for a fair part: each may meet another budget
	maxDescents    = 64

	// metadataLimitReached marks the line of a response that has reached a limit which the gateway has set.
	metadataLimitReached = "bursar.output_limit_reached"
)

// OutputLimit returns the output limit of each choice that has been lowered or added to fit the budgets; 0: the request's own
// applies. It is for the gateway alone.
func (g *Governed) OutputLimit() int64 { return g.meter.ChangedLimit() }

// modeOf returns what a decision's policies want reserved.
func modeOf(d *CheckResponse) meter.Mode {
	switch {
	case d.Strict:
		return meter.Strict
	case d.Holds == HoldsFull:
		return meter.WorstCase
	}
	return meter.Probable
}

// askLimit makes the call a strict one.
func (g *Governed) askLimit(ctx context.Context) error {
	g.meter.Mode = meter.Strict
	g.request.LimitTools(addedToolCalls)
	return g.askOwnLimit(ctx)
}

// askOwnLimit has the call want its request's output limit, or else its model's default.
func (g *Governed) askOwnLimit(ctx context.Context) error {
	r := g.request
	if err := r.CheckLimitNames(); err != nil {
		return err
	}
	if stated := meter.StatedLimit(r); stated > 0 && !r.Endpoint.Media() && !r.Endpoint.InputOnly() {
		limit := stated / r.Choices
		if g.meter.AskLimit(limit, false); r.LimitAdded || limit > meter.MaxTokens { // no budget could be asked for more
			g.askAddedLimit(min(limit, meter.MaxTokens))
		}
		return nil
	}
	statesZero, noOutput := r.ZeroLimit()
	if noOutput {
		g.meter.AskLimit(1, false) // to the meter, 0 stands for no limit
		return nil
	}
	facts, _ := g.t.FactsAt(ctx, g.asked.Account, g.route, g.said)  // a token that is not a gateway's gets none
	if facts.MaxOutputTokens == 0 && g.meter.Mode != meter.Strict { // it gets a limit only if the budgets cannot pay for that
		facts.MaxOutputTokens = meter.LongestOutput
	}
	limit, err := r.LimitToAdd(meter.DefaultLimit(r, g.main.PriceAs, facts.MaxOutputTokens))
	if g.meter.AskLimit(limit, false); !statesZero { // a zero stays, and the server may take it for no limit
		g.askAddedLimit(limit)
	}
	if limit > 0 && g.mayBeServedBy(g.meter.MayPassLimit) {
		g.meter.DistrustLimit()
	}
	return err
}

// askAddedLimit has the call want an output limit that its client has not set, as far as its provider is known to take it.
func (g *Governed) askAddedLimit(limit int64) {
	g.meter.AskLimit(limit, true)
	to := resend.Route{SendsOnce: g.route.SendsOnce, Key: g.asked.KeyID}
	if fit, known := g.t.edits.LimitFit(&g.meter, to); known {
		g.meter.FitLimit(fit)
	}
}

// holdStrictly has the call's reservation cover an output limit. as, if given, prices it from now on.
func (g *Governed) holdStrictly(ctx context.Context, as *Part) error {
	if err := g.askLimit(ctx); err != nil {
		return err
	}
	if g.meter.Reserved.OnCache() {
		return g.reserveAgain(ctx)
	}
	err := g.cover(ctx, g.meter.Wanted(), as)
	if g.route.yields(err) {
		return err
	}
	if !lacksMoney(err) && !lacksLease(err) {
		return err
	}
	if fair := g.meter.FairLimit(g.meter.LeastLimit()); fair < g.meter.AskedLimit() {
		g.meter.SetLimit(fair)
		if err = g.cover(ctx, g.meter.Wanted(), as); err == nil {
			return g.raiseLimit(ctx)
		}
	}
	if !lacksMoney(err) {
		return err
	}
	return g.reserveAgain(ctx)
}

// raiseLimit adds to a lowered limit a fair part of what the budgets have free.
func (g *Governed) raiseLimit(ctx context.Context) error {
	from, to := g.meter.UseReserved(), g.meter.AskedLimit()
	for try := 0; try < maxRaises && to > from; try++ {
		g.meter.SetLimit(to)
		err := g.cover(ctx, g.meter.Wanted(), nil)
		if err == nil {
			return nil
		}
		g.meter.SetLimit(from)
		switch {
		case lacksMoney(err) && !g.route.yields(err):
			to = meter.FairPart(from, to, refusalOf(err))
		case errors.Is(err, ErrUnavailable): // the call can go out with what it has
			return nil
		default:
			return err
		}
	}
	return nil
}

// grantStrictly reserves the fair limit of a call that has no reservation, or all that is left if the money is spent.
func (g *Governed) grantStrictly(ctx context.Context, event string) (*Reservation, error) {
	if err := g.askLimit(ctx); err != nil {
		return nil, err
	}
	ctx = g.reserving(ctx, func() Event { return g.callerEvent(event) })
	descent := meter.Descent{Least: g.meter.LeastLimit()}
	limit, until := g.meter.FairLimit(descent.Least), g.waitsSince(time.Now()).Add(longestWait)
	for try := 0; ; try++ {
		g.meter.SetLimit(limit)
		wanted := g.wanted()
		g.meter.Reserved, g.parts = wanted.Amount, wanted.parts
		reservation, err := g.t.reserve(ctx, patience{least: until}, g.tenant(), g.checkToReserve(event), g.waitsAfter)
		if !lacksMoney(err) || g.route.yields(err) {
			return reservation, err
		}
		denied, _ := errors.AsType[*DeniedError](err)
		if onlyHeld(denied.Decision) || try == maxDescents || try == 0 && g.hasBetterWay(ctx, denied.Decision) {
			return nil, err
		}
		if limit = descent.Below(limit, refusalOf(err)); limit == 0 {
			return nil, err
		}
	}
}

// hasBetterWay reports whether a call whose money is spent can get a whole response from a fallback model, or after
// an approval. The gateway tries those when it gets the refusal.
func (g *Governed) hasBetterWay(ctx context.Context, refusal *CheckResponse) bool {
	if g.asked.KeyID == "" { // no gateway's call
		return false
	}
	if refusal.Fallback != "" {
		return true
	}
	return g.t.WaitsForApproval != nil && g.t.WaitsForApproval(ctx, &g.asked, g.request.Model, refusal.DeniedBy)
}

// lacksMoney reports whether a budget has refused, with its numbers.
func lacksMoney(err error) bool {
	denied, ok := errors.AsType[*DeniedError](err)
	return ok && kindOf(denied.Decision.Code) == provider.NoBudget && denied.Decision.DeniedBy != nil
}

// refusalOf returns the numbers of an error for which lacksMoney holds.
func refusalOf(err error) meter.Refusal {
	denied, _ := errors.AsType[*DeniedError](err)
	by := denied.Decision.DeniedBy
	budget := fmt.Sprint(by.Entity, by.Subject, by.Capability, by.Models)
	return meter.Refusal{Budget: budget, Limit: by.Limit, Used: by.Used, Reserved: by.Reserved, Requested: by.Requested}
}
