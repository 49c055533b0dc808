package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a model without a price uses nothing of a budget in dollars, so such a budget would never
// end, and the caller chooses the model. So a call with such a model, tier or speed is refused where a hard
// budget in dollars applies. Prices can be removed at any time, so no answer is remembered: each call
// is quoted, unless its own check has found every price.

// quoteHold asks what a hold of the call costs.
func (g *Governed) quoteHold(ctx context.Context, h hold) (Quote, error) {
	c := g.check(h)
	q := QuoteRequest{Model: c.Model, ServiceTier: g.main.ServiceTier, Conditions: c.Conditions, Usage: c.Usage}
	q.Alternatives = slices.DeleteFunc(c.Alternatives, isServedAlternative)                        // the caller has not chosen them
	q.Parts = slices.DeleteFunc(slices.Clone(c.Parts), func(p Part) bool { return p.Model == "" }) // only offered
	return g.t.Client.Quote(ctx, q)
}

// checkHasPriced reports whether the decision on the call's hold makes a quote needless. A check
// prices an unknown tier as standard.
func (g *Governed) checkHasPriced() bool {
	_, known := provider.TierOf(g.main.ServiceTier)
	return g.decision.Priced && known
}

// affordable returns why the budgets in dollars cannot judge a call that holds h, or nil. priced: h is known
// to lack no price. Errors: as Transport.AdmitTo.
func (g *Governed) affordable(ctx context.Context, h hold, priced bool) (err error) {
	if g.decision.Degraded {
		return nil // the client's options let calls pass while Bursar is away
	}
	if inBatch := g.meter.Mode == meter.WorstCase; g.decision.Strict && !inBatch { // a batch cannot be edited
		g.request.LimitTools(addedToolCalls)
	}
	q := Quote{Priced: true, CostlyReasoning: g.decision.CostlyReasoning}
	if !priced {
		if q, err = g.quoteHold(ctx, h); err != nil {
			return err
		}
	}
	if !priced && !q.CostlyReasoning {
		if q.CostlyReasoning, err = g.servedReasoningIsCostly(ctx, h); err != nil {
			return err
		}
	}
	if q.CostlyReasoning {
		g.meter.ExpectCostlyReasoning()
	}
	if g.decision.RefuseUnpricedTools {
		if err := g.toolsPriced(ctx); err != nil {
			return err
		}
	}
	refusal, err := g.unboundedCost(ctx, q)
	if refusal == nil || err != nil {
		return err
	}
	d, err := g.costBudgets(ctx, h)
	switch {
	case err != nil:
		return err
	case d.hasHardCostBudget():
		return refusal(d)
	case !d.Allowed && len(d.Chain) == 0: // it has not shown the budgets
		return &DeniedError{Decision: d}
	}
	return nil
}

// servedReasoningIsCostly asks about the models that have served the route, which quoteHold leaves out.
func (g *Governed) servedReasoningIsCostly(ctx context.Context, h hold) (bool, error) {
	worstCase := g.meter.Full() || g.meter.Unstoppable() || g.decision.Holds == HoldsFull
	mayReason := g.request.MayReasonSilently() || worstCase
	if len(g.served) == 0 || h.Reasons() || h.Output() == 0 || !mayReason {
		return false, nil
	}
	q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: g.route.Model, Alternatives: g.served, Usage: h.Usage()})
	return q.CostlyReasoning, err
}

// unboundedCost returns how a hard budget in dollars refuses the call, or nil if such a budget can bound its cost.
// Under full reservations that takes a price and a limit for every hosted tool.
func (g *Governed) unboundedCost(ctx context.Context, q Quote) (refusal func(budgets *CheckResponse) error, err error) {
	if what := lacksPrice(q, g.request); what != "" && !g.decision.AllowUnpriced {
		return func(d *CheckResponse) error {
			if d.PaysInCredits() {
				return unpriced(d, "%s, so it cannot be charged to your budget. Use another model.", what)
			}
			remedy := "An operator can add a price with `bursar prices set`, or allow such calls in a policy."
			if q.Unpriced == UnpricedModel {
				remedy += " With fallback prices turned on, Bursar prices a hosted provider's new model like the most similar model that has a price."
			}
			return unpriced(d, "%s, so this call cannot be checked against a hard dollar budget. %s", what, remedy)
		}, nil
	}
	if g.decision.Holds != HoldsFull {
		return nil, nil
	}
	if !g.decision.AllowUnpriced && !g.decision.RefuseUnpricedTools { // the latter has been asked
		if err = g.toolsPriced(ctx); err != nil && !errors.Is(err, ErrDenied) {
			return nil, err
		}
	}
	inBatch := g.meter.Mode == meter.WorstCase
	if why := cmp.Or(err, meter.Unbounded(g.request, g.decision.Strict && !inBatch)); why != nil {
		return func(*CheckResponse) error { return why }, nil
	}
	return nil, nil
}

// costBudgets returns a decision that takes nothing, and shows the budgets that count the call's cost.
func (g *Governed) costBudgets(ctx context.Context, h hold) (*CheckResponse, error) {
	c := g.asked
	c.Model, c.Usage, c.Explain = g.route.Model, Usage{"requests": 0, "usd": 0}, true
	named := c // a budget for some models may list the call under an alias, or only its model without a price
	named.PriceAs = g.main.PriceAs
	others, err := g.unpricedOthers(ctx, h)
	if err != nil {
		return nil, err
	}
	named.Alternatives = others
	for _, p := range g.served { // or only a model that serves it; if that has a price, the budget counts the call
		served, err := g.t.Client.Quote(ctx, QuoteRequest{Model: c.Model, Conditions: p.Conditions, Usage: g.meter.Reserved.Usage()})
		if err != nil {
			return nil, err
		}
		if served.Unpriced == UnpricedModel {
			named.Alternatives = append(named.Alternatives, p)
		}
	}
	return g.t.Client.Check(ctx, named)
}

// unpricedOthers returns the request's fallbacks and advisors that lack a price. A quote of the whole call names only one.
func (g *Governed) unpricedOthers(ctx context.Context, h hold) (others []Part, err error) {
	c := g.check(h)
	for _, p := range slices.Concat(c.Alternatives, c.Parts) {
		if p.Model == "" { // the caller has not chosen it
			continue
		}
		if p.Usage == nil {
			p.Usage = c.Usage
		}
		q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: p.Model, ServiceTier: p.ServiceTier, Conditions: p.Conditions, Usage: p.Usage})
		if err != nil {
			return nil, err
		}
		if lacksPrice(q, g.request) != "" {
			others = append(others, Part{Model: p.Model, PriceAs: p.PriceAs})
		}
	}
	return others, nil
}

// lacksPrice says what a budget in dollars would not see of the call, or nothing.
func lacksPrice(q Quote, r *provider.Request) string {
	model := cmp.Or(q.UnpricedModel, r.Model)
	tier := cmp.Or(r.Tier, "standard")
	switch {
	case q.Unpriced == UnpricedTier:
		return fmt.Sprintf("The model %q has no price at the service tier %q", model, q.UnpricedName)
	case q.Unpriced == UnpricedSpeed:
		return fmt.Sprintf("The model %q has no price at the speed %q (service tier %q)", model, q.UnpricedName, tier)
	case q.Unpriced == UnpricedModel, !q.Priced && q.USD == 0:
		return fmt.Sprintf("The model %q has no price (service tier %q)", model, tier)
	}
	return ""
}

// toolsPriced refuses a request that offers a hosted tool without a price.
func (g *Governed) toolsPriced(ctx context.Context) error {
	const refusal = "The hosted tool %q has no price for the model %q, and a policy refuses requests with unpriced tools. Leave the tool out, or have an operator add its price with `bursar prices set`."
	main := g.main
	for _, tool := range g.request.Tools {
		if tool.Free {
			continue
		}
		var q Quote
		if tool.Usage != "" {
			var err error
			if q, err = g.t.Client.Quote(ctx, QuoteRequest{Model: main.Model, PriceAs: main.PriceAs, Usage: Usage{tool.Usage: 1}}); err != nil {
				return err
			}
		}
		if !q.Priced {
			return unpriced(g.decision, refusal, tool.Type, main.Model)
		}
	}
	for _, o := range g.request.Others {
		if !o.Images {
			continue
		}
		q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: o.Model, Conditions: g.other(o).Conditions, Usage: o.ImageUsage().Amounts()})
		if err != nil {
			return err
		}
		if q.USD == 0 && !q.Priced {
			return unpriced(g.decision, refusal, "image_generation", o.Model)
		}
	}
	return nil
}

func unpriced(at *CheckResponse, format string, a ...any) error {
	return &DeniedError{Decision: &CheckResponse{Code: CodeModelUnpriced, Index: at.Index, Detail: fmt.Sprintf(format, a...)}}
}

// measure asks the price book for the measures of the call's model. Errors: as Transport.AdmitTo.
func (g *Governed) measure(ctx context.Context) error {
	r, main := g.request, g.main
	if searches := r.RankingSearches(); searches > 0 {
		q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: main.Model, Conditions: main.Conditions, Usage: Usage{"queries": 1}})
		if r.Queries = 0; q.USD > 0 {
			r.Queries = searches
		}
		return err
	}
	if !r.Endpoint.Media() {
		return nil
	}
	pieces, err := g.t.Client.Quote(ctx, QuoteRequest{Model: main.Model, Conditions: main.Conditions, Usage: r.MediaUsage(false, nil).Amounts()})
	if err != nil {
		return err
	}
	tokens, err := g.t.Client.Quote(ctx, QuoteRequest{Model: main.Model, Conditions: main.Conditions, Usage: r.MediaUsage(true, nil).Amounts()})
	g.meter.Guess.Measures = meter.Measures{Pieces: pieces.USD > 0, Tokens: tokens.USD > 0}
	return err
}
