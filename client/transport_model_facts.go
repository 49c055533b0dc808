package client

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// ModelFacts is what the price book says about a model besides its prices. What it does not say is left out.
type ModelFacts struct {
	MaxOutputTokens int64           `json:"max_output_tokens,omitempty"`
	Features        map[string]bool `json:"features,omitempty"` // by the price map's keys, such as supports_reasoning
}

const (
	factsFresh = time.Minute     // until they are asked for again
	factsWait  = 2 * time.Second // that a call is held up for them
	factsKept  = 24 * time.Hour  // for the time that no node answers
)

type knownFacts struct {
	ModelFacts
	at time.Time
}

// FactsAt returns the facts of a route's model, which the client has called said. They are up to a minute old, and
// older while no node answers. The caller must not change them. It is for the gateway alone.
func (t *Transport) FactsAt(ctx context.Context, account string, to Route, said string) (ModelFacts, error) {
	names := to.PriceNames(said)
	key := strings.Join(names, "\x00")
	known, ok := fair.Recall(&t.facts, account, key)
	if ok && time.Since(known.at) < factsFresh {
		return known.ModelFacts, nil
	}
	var facts ModelFacts
	query := map[string]any{"account": account, "ids": names}
	err := t.Client.AskForGateway(ctx, GatewayRequest{Path: "/v1/gateway/facts"}, query, &facts)
	switch {
	case err == nil, errors.Is(err, ErrNotFound): // the node does not know the account
	case ok:
		facts = known.ModelFacts
	default:
		return facts, err
	}
	fair.Remember(&t.facts, account, key, knownFacts{facts, time.Now()}, factsKept)
	return facts, nil
}

// recallReasoning tells the meter whether the model of a call that is about to go out may reason unasked. Without an
// answer from the price book, it may.
func (g *Governed) recallReasoning(ctx context.Context) {
	g.meter.ReasonsOnlyIfAsked = false
	hasDecision := g.meter.Mode != meter.FailOpen && !g.decision.Degraded // otherwise no node would answer
	if !hasDecision || !g.meter.DoubtsReasoning() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, factsWait)
	defer cancel()
	facts, _ := g.t.FactsAt(ctx, g.asked.Account, g.route, g.route.Model)
	names := g.route.PriceNames(g.route.Model)
	for _, p := range g.served {
		names = append(names, p.PriceAs...)
	}
	g.meter.ReasonsOnlyIfAsked = meter.ReasonsOnlyIfAsked(append(names, g.route.Model), facts.MaxOutputTokens, facts.Features)
}
