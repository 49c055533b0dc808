package client

import (
	"context"
	"errors"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: a model reasons although the request does not say so. Its output is then reserved as text, while reasoning
// may have a higher price or a budget of its own.

// expectCostlyReasoning has this call and later ones expect reasoning, if their requests leave that open. Otherwise
// only a reservation of the worst case covers it.
func (g *Governed) expectCostlyReasoning() {
	g.guess.costlyReasoning = true
	g.t.estimates.hasCostlyReasoning(g.estimateKey(g.route.Model))
	if g.request.Reasoning == provider.ReasoningUnknown && g.request.MayReasonSilently() {
		g.guess.reasoned, g.guess.hidesOutput, g.guess.plain = true, true, false
		g.t.estimates.hasReasoned(g.estimateKey(g.route.Model), false)
	}
}

// servedReasoningIsCostly asks about the models that have served the route, which quoteHold leaves out.
func (g *Governed) servedReasoningIsCostly(ctx context.Context, h hold) (bool, error) {
	worstCase := g.full || g.unstoppable || g.decision.Holds == HoldsFull
	if len(g.served) == 0 || h.reasons || h.output == 0 || !g.request.MayReasonSilently() && !worstCase {
		return false, nil
	}
	q, err := g.t.quote(ctx, QuoteRequest{Model: g.route.Model, Alternatives: g.served, Usage: h.amounts()})
	if errors.Is(err, errOlderNode) {
		return false, nil
	}
	return q.CostlyReasoning, err
}

// holdAsReasoning has a call that has not gone out reserve its output as reasoning, or else less of it.
func (g *Governed) holdAsReasoning(ctx context.Context) error {
	want := g.hold
	want.reasons = true
	err := g.cover(ctx, want, nil)
	if errors.Is(err, ErrDenied) {
		return g.reserveAgain(ctx)
	}
	return err
}

// coverReasoning reserves a stream's output as reasoning once it has shown some: all that is reserved, or else
// a step more than it has made. It returns why the call must end.
func (g *Governed) coverReasoning(made int64) error {
	if !g.silence.sure || g.hold.reasons || !g.hold.onlyText() || g.growing != nil || g.event.Reservation == "" {
		return nil
	}
	g.t.estimates.hasReasoned(g.estimateKey(g.route.Model), false)
	_, err := g.grower(Usage{"reasoning_tokens": g.hold.output}, nil)()
	if less := made + minGrowth; errors.Is(err, ErrDenied) && less < g.hold.output && !g.route.Finishes {
		if _, err = g.grower(Usage{"reasoning_tokens": less}, nil)(); err == nil {
			g.hold.output = less // the rest stays reserved as text, which does not cover reasoning
		}
	}
	g.hold.reasons = err == nil
	return err
}
