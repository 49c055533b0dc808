package client

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// The hazard: this process ends during a call, and the provider bills what nobody has seen. If the call were charged
// only what had come, the rest of its reservation could be spent twice. The same is done for every call that ends early
// under full holds, or at a provider that finishes. Elsewhere, a provider that hangs must not use up the budgets of
// callers who have left.

// outlivesConnection reports whether the provider goes on after a disconnect.
func (g *Governed) outlivesConnection() bool { return g.route.Finishes || g.route.Drains }

// mayGoOn reports whether the provider may be continuing a stream that has ended here.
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

// addUnseen completes the event of a call that has ended early, if this process is ending, a policy has full holds,
// or the provider finishes.
func (g *Governed) addUnseen(a *provider.Answer, e *Event) {
	early := e.Basis == BasisCounted && !a.Failed && !a.Ended
	if !early || g.stopped != errInterrupted && (!g.full && !g.route.Finishes || g.standIn) {
		return
	}
	e.Usage = g.withUnseen(a, e.Usage)
	if (g.outlivesConnection() || !g.request.Stream || g.full && len(a.Extra) > 0) && outputOf(g.hold.parts) >= outputOf(e.Parts) {
		e.Parts = slices.Clone(g.hold.parts)
	}
}

func outputOf(parts []Part) (tokens int64) {
	for _, p := range parts {
		tokens += p.Usage["output_tokens"]
	}
	return tokens
}

// completeStatedCost adds to the cost in interim usage what the price book says of the output after it.
func (g *Governed) completeStatedCost(a *provider.Answer, e *Event) {
	if !e.CostStated || a.Ended || e.Usage["output_tokens"] <= a.Usage.Output || !g.decision.Priced {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), quotePatience)
	defer cancel()
	delete(e.Usage, "usd") // without a quote, the ledger prices all of it
	q := QuoteRequest{Model: e.Model, ServiceTier: e.ServiceTier, Conditions: e.Conditions, Usage: e.Usage}
	all, allErr := g.t.quote(ctx, q)
	q.Usage = a.Usage.Amounts()
	reported, err := g.t.quote(ctx, q)
	if e.CostStated = err == nil && allErr == nil; e.CostStated {
		e.Usage["usd"] = a.Cost + max(0, all.USD-reported.USD)
	}
}

// withUnseen raises the usage of an unfinished call to what is reserved and may be billed unseen: the output if the
// provider goes on, the uses of hosted tools then or if no stream shows them, and a cache write that is not reported.
func (g *Governed) withUnseen(a *provider.Answer, used Usage) Usage {
	if g.request.Stream && !g.outlivesConnection() && g.hold.writesFor == 0 {
		return used
	}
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
	if g.answer != nil && !g.first.IsZero() {
		g.journalProgress(time.Now())
	}
}

// journalProgress tells the journal how far a running call has come. The caller has the turn.
func (g *Governed) journalProgress(now time.Time) {
	g.noted = now
	g.journalServed(g.answer)
	g.t.journal().Progress(g.event.ID, g.ifCrashed(g.answer), answerID(g.answer))
}
