package client

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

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

// journalAnew tells the journal what a running call has reserved now. The caller has the turn.
func (g *Governed) journalAnew() {
	g.event, g.journaled, g.noted = g.held(g.event.ID), servedModel{}, time.Time{}
	_ = g.t.journal().Begin(g.event) // it still has the call as it began
	if g.answer != nil && g.meter.Begun() {
		g.journalProgress(time.Now())
	}
}

// journalProgress tells the journal how far a running call has come. The caller has the turn.
func (g *Governed) journalProgress(now time.Time) {
	g.noted = now
	g.journalServed(g.answer)
	g.t.journal().Progress(g.event.ID, g.meter.IfCrashed(g.answer), answerID(g.answer))
}
