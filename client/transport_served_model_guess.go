package client

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// The hazard: a call is reserved on the budgets of the models that may serve it, and is cut off at one's limit before
// its response has named a model or a tier. Charged as the request's, it would free that room for the next such call.

// quotePatience is how long the event of a call waits for prices.
const quotePatience = 2 * time.Second

// guessServed completes the main part of a response that has reported no usage. Of the models and tiers that have served
// such calls, it takes the latest. If the worst case counts, or a budget has ended the call, it takes the most expensive, and
// prefers those that this budget lists.
func (g *Governed) guessServed(a *provider.Answer, main provider.Part) provider.Part {
	var candidates []provider.Part
	for _, m := range g.knownServed() {
		p := main
		if p.Model = cmp.Or(a.Model, m.name); p.Model != m.name {
			continue
		}
		if tier := g.servedTier(m); tier != "" && !g.statesTier(a) {
			p.Tier, _ = provider.TierOf(tier)
		}
		if !slices.Contains(candidates, p) {
			candidates = append(candidates, p)
		}
	}
	if denied, ok := errors.AsType[*DeniedError](g.stopped); ok && ofSomeModels(denied.Decision) {
		unlisted := func(p provider.Part) bool { return !mayList(denied.Decision.DeniedBy.Models, p.Model) }
		if listed := slices.DeleteFunc(slices.Clone(candidates), unlisted); len(listed) > 0 {
			candidates = listed
		}
	}
	if len(candidates) == 0 {
		return main
	}
	if !g.meter.Full() && !errors.Is(g.stopped, ErrDenied) {
		return candidates[0]
	}
	return g.mostExpensive(candidates)
}

// mayList reports whether a budget's patterns seem to have a model. Only a node knows all of a model's names.
func mayList(patterns []string, model string) bool {
	name := strings.ToLower(path.Base(model))
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		pattern = strings.ToLower(path.Base(pattern))
		whole, _ := path.Match(pattern, name) // a malformed pattern matches nothing
		undated, _ := path.Match(pattern, pricename.Undated(name))
		return whole || undated
	})
}

// mostExpensive returns the part that costs most, or the first if no node can price them in time.
func (g *Governed) mostExpensive(parts []provider.Part) provider.Part {
	if len(parts) == 1 {
		return parts[0]
	}
	ctx, cancel := context.WithTimeout(context.Background(), quotePatience)
	defer cancel()
	best, most := parts[0], int64(0)
	for _, part := range parts {
		p := g.part(part)
		q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: g.route.Model, ServiceTier: knownTier(p.ServiceTier), Conditions: p.Conditions, Usage: amounts(part)})
		if err == nil && q.USD > most {
			best, most = part, q.USD
		}
	}
	return best
}

// usualServed returns the model and the tier that have last served the route, for a call that this process may not
// live to see end. They are empty if none has.
func (g *Governed) usualServed() servedModel {
	known := g.t.served.of(g.tenant(), g.servedKey())
	if len(known) == 0 {
		known = g.knownServed()
	}
	if len(known) == 0 {
		return servedModel{}
	}
	return servedModel{name: known[0].name, tier: g.servedTier(known[0])}
}

// servedAs returns e as a call that m has served.
func (g *Governed) servedAs(e Event, m servedModel) Event {
	if m.name != "" && (m.name != cmp.Or(e.ServedModel, e.Model) || m.tier != "") {
		p := g.part((&provider.Answer{Model: m.name, Tier: cmp.Or(m.tier, g.route.Tier)}).Parts(g.request)[0])
		if e.Conditions, e.ServiceTier, e.ServedModel = p.Conditions, knownTier(p.ServiceTier), p.Model; p.Model == e.Model {
			e.ServedModel = ""
		}
	}
	return e
}

// statesTier reports whether an unfinished response says which tier serves it, and does not just repeat the request.
func (g *Governed) statesTier(a *provider.Answer) bool {
	return a.Tier != "" && a.Tier != g.request.Tier && a.Tier != "auto"
}

// journalServed tells the journal which model serves a running call, in case this process ends. The caller has the turn.
func (g *Governed) journalServed(a *provider.Answer) {
	tier := a.Tier
	if !g.statesTier(a) {
		tier = cmp.Or(g.usual.tier, tier)
	}
	served := servedModel{name: a.Model, tier: knownTier(tier)}
	if a.Model != "" && served != cmp.Or(g.journaled, servedModel{name: cmp.Or(g.event.ServedModel, g.event.Model), tier: g.event.ServiceTier}) {
		g.journaled = served
		_ = g.journalBegin(g.servedAs(g.event, servedModel{name: a.Model, tier: tier})) // it still has the call as it began
	}
}
