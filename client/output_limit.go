package client

import (
	"slices"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: a reservation stops growing at the request's output limit, but some providers bill reasoning beyond it, or ignore it.

// passesLimit reports whether a model may, by its name or by the account's earlier calls.
func (g *Governed) passesLimit(model string) bool {
	return model != "" && (g.request.MayPassLimit(model, g.silence.sure) || g.t.estimates.passesLimit(g.estimateKey(model)))
}

// judgeLimit distrusts the call's output limit if any name of any model that may serve it says so.
func (g *Governed) judgeLimit() {
	part := func(p Part) bool { return g.passesLimit(p.Model) || slices.ContainsFunc(p.PriceAs, g.passesLimit) }
	g.guess.passesLimit = g.request.Limit > 0 && (g.passesLimit(g.route.Model) || part(g.main) || slices.ContainsFunc(g.served, part) ||
		slices.ContainsFunc(g.knownServed(), func(m servedModel) bool { return g.passesLimit(m.name) }) ||
		slices.ContainsFunc(g.request.Others, func(o provider.OtherModel) bool { return !o.Extra && g.passesLimit(o.Model) }))
}

// liftLimit lets a stream's reservation pass the output limit if its model may, or if it still shows reasoning there.
// The caller has the turn.
func (g *Governed) liftLimit(a *provider.Answer) {
	if !g.silence.open || g.hold.limit == 0 {
		return
	}
	if a.Thinking && g.shown(a)+minNotice >= g.hold.limit || g.passesLimit(g.route.Model) || g.passesLimit(a.Model) {
		g.guess.passesLimit, g.hold.limit = true, 0
	}
}

// learnLimit notes a call whose text and reasoning have passed its output limit, also one that was cut off.
// Each turn of a hosted tool has the limit anew.
func (g *Governed) learnLimit(a *provider.Answer, limit int64) {
	r, u := g.request, a.Usage
	made := u.Output - u.OutputImage - u.OutputAudio - u.OutputVideo - r.Predicted*r.Choices
	if limit > 0 && !a.HasFinalUsage() && a.Images()+a.Videos() == 0 && !r.Speaks() && a.Made() > limit {
		made = max(made, a.Counted(g.t.Count))
	}
	if limit == 0 || !ignoresLimit(made, limit) || len(r.Tools) > 0 {
		return
	}
	for _, model := range [...]string{r.Model, a.Model} {
		if model != "" && isName(model, maxModelBytes) {
			g.t.estimates.hasPassedLimit(g.estimateKey(model), a.ShownReasoning > 0 || a.Made() <= limit)
		}
	}
}
