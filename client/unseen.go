package client

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: this process ends during a call, and the provider bills what nobody has seen. If the call were charged
// only what had come, the rest of its reservation could be spent twice. A policy with full holds has the same done for
// every call that ends early. Without one, a provider that hangs must not use up the budgets of callers who have left.

// outlivesConnection reports whether the provider goes on after a disconnect.
func (g *Governed) outlivesConnection() bool { return g.route.Finishes || g.route.Drains }

// mayGoOn reports whether the provider may be continuing a stream that has ended here. Usage that it has reported is
// then an interim figure: some send it with each piece.
func (g *Governed) mayGoOn(a *provider.Answer) bool {
	return g.outlivesConnection() && g.request.Stream && !(a.Told && a.Final) && !a.Ended && !a.Failed
}

// ifCrashed returns what a running call's own model is charged if this process ends now.
func (g *Governed) ifCrashed(a *provider.Answer) Usage {
	if a.Final || a.Ended {
		return g.soFar(a)
	}
	return g.withUnseen(a, g.soFar(a))
}

// addUnseen completes the event of a call that has ended early, if this process is ending or a policy has full holds.
func (g *Governed) addUnseen(a *provider.Answer, e *Event) {
	early := (e.Basis == BasisCounted || g.mayGoOn(a)) && !a.Failed && !a.Ended
	if !early || g.stopped != errInterrupted && (!g.full || g.standIn) {
		return
	}
	if e.Usage = g.withUnseen(a, e.Usage); g.outlivesConnection() || !g.request.Stream || g.full && len(a.Extra) > 0 {
		e.Parts = slices.Clone(g.hold.parts)
	}
	if e.CostStated && g.mayGoOn(a) && g.decision.Priced { // the price book knows what the rest costs
		e.CostStated = false
		delete(e.Usage, "usd")
	}
	if e.Basis == BasisTold {
		e.Basis = BasisCounted
		e.mark(markEstimated)
	}
}

// withUnseen raises the usage of an unfinished call to what is reserved and may be billed unseen: the output if the
// provider goes on, the uses of hosted tools then or if no stream shows them, and a cache write that is not reported.
func (g *Governed) withUnseen(a *provider.Answer, used Usage) Usage {
	held := g.hold.amounts()
	isOutput := func(name string, _ int64) bool {
		return strings.HasPrefix(name, "output_") || name == "reasoning_tokens"
	}
	allOutput := g.outlivesConnection() && held["output_tokens"] >= used["output_tokens"]
	if allOutput {
		maps.DeleteFunc(used, isOutput) // the kinds of output must add up
	}
	for name, amount := range held {
		isTool := !strings.HasSuffix(name, "tokens")
		if allOutput && isOutput(name, amount) || isTool && (g.outlivesConnection() || !g.request.Stream) {
			used[name] = max(used[name], amount)
		}
		if strings.HasPrefix(name, "cache_creation_") && a.Usage.Input == 0 {
			used[name] = min(amount, used["input_tokens"]-used["cached_tokens"])
		}
	}
	return used
}

// journalAnew tells the journal what a running call has reserved now. The caller has the turn.
func (g *Governed) journalAnew() {
	g.event, g.journaled, g.noted = g.held(g.event.ID), servedModel{}, time.Time{}
	_ = g.t.journal().Begin(g.event) // it still has the call as it began
}
