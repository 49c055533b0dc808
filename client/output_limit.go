package client

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: a reservation stops growing at the request's output limit, but some providers bill reasoning beyond it.

// reasonsPastLimit reports whether a model may reason beyond the request's output limit. By xAI's and Alibaba Cloud's
// references, that limit is for the text alone. expected: the model is known to reason.
func reasonsPastLimit(r *provider.Request, model string, expected bool) bool {
	model = strings.ToLower(model)
	has := func(words ...string) bool {
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(model, word) })
	}
	if r.Limit == 0 || !has("grok", "qwen", "qwq", "qvq") {
		return false
	}
	byDefault := r.MayReasonSilently() && has("grok", "qwen3", "qwq", "qvq") && !has("non-reasoning", "instruct", "coder")
	return expected || r.Reasoning == provider.ReasoningOn || byDefault
}

// mayReasonPastLimit is reasonsPastLimit for every name of every model that may serve the call.
func (g *Governed) mayReasonPastLimit() bool {
	byName := func(model string) bool { return reasonsPastLimit(g.request, model, g.guess.reasoned) }
	byPart := func(p Part) bool { return byName(p.Model) || slices.ContainsFunc(p.PriceAs, byName) }
	return g.request.Limit > 0 && (byName(g.route.Model) || byName(g.usual.name) || byPart(g.main) || slices.ContainsFunc(g.served, byPart) ||
		slices.ContainsFunc(g.request.Others, func(o provider.OtherModel) bool {
			return !o.Extra && (byName(o.Model) || g.t.estimates.of(g.estimateKey(o.Model)).passesLimit)
		}))
}

// liftLimit lets a stream's reservation pass the output limit if its model may, or if it still shows reasoning there.
// The caller has the turn.
func (g *Governed) liftLimit(a *provider.Answer) {
	if !g.silence.open || g.hold.limit == 0 {
		return
	}
	if a.Thinking && g.shown(a)+minNotice >= g.hold.limit || reasonsPastLimit(g.request, a.Model, g.silence.sure || g.guess.reasoned) {
		g.guess.passesLimit, g.hold.limit = true, 0
	}
}

// learnLimit notes a call that has reasoned past its output limit, also one that was cut off.
func (g *Governed) learnLimit(a *provider.Answer) {
	r, made := g.request, a.Made()
	if a.Told {
		made = a.Usage.Output - r.Predicted*r.Choices
	}
	limit := outputLimit(r, guess{})
	if limit > 0 && ignoresLimit(made, limit) && len(r.Tools) == 0 && a.Usage.Reasoning+a.ShownReasoning > 0 { // each turn of a hosted tool has the limit anew
		g.t.estimates.hasPassedLimit(g.estimateKey(r.Model))
	}
}
