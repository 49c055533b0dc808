package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client/internal/meter"
)

// MetadataOverrun is the name of the metadata by which a gateway marks a call that has cost more than it had reserved.
const MetadataOverrun = "bursar.overrun"

// Overrun is by how much a call has exceeded its reservation.
type Overrun struct {
	Cause       string // input, output, tools or price
	USD, Tokens int64  // USD is 0 for a caller who pays in credits
}

const overrunFormat = "%s usd=%d tokens=%d"

// OverrunOf reads the overrun in the metadata of an event or a ledger line.
func OverrunOf(metadata map[string]string) (o Overrun, found bool) {
	text, found := metadata[MetadataOverrun]
	if !found {
		return o, false
	}
	_, err := fmt.Sscanf(text, overrunFormat, &o.Cause, &o.USD, &o.Tokens)
	known := slices.Contains([]string{meter.MoreInput, meter.MoreOutput, meter.MoreTools, meter.OtherPrice}, o.Cause)
	return o, err == nil && known && o.USD >= 0 && o.Tokens >= 0
}

// noteOverrun marks the event of a call that has cost more than it had reserved. It asks for prices only if it may have.
func (g *Governed) noteOverrun(e *Event) {
	if !g.meter.Budgeted || e.Basis == BasisHeld {
		return
	}
	o := Overrun{Cause: g.meter.Reserved.Overrun(e.Usage)}
	if o.Cause == "" && tokensOf(nil, e.Parts) > tokensOf(nil, g.parts) {
		o.Cause = meter.MoreTools
	}
	if o.Cause == "" && g.pricedOtherwise(e) {
		o.Cause = meter.OtherPrice
	}
	if o.Cause == "" {
		return
	}
	reserved := g.check(g.reserved())
	o.Tokens = max(0, tokensOf(e.Usage, e.Parts)-tokensOf(reserved.Usage, reserved.Parts))
	if o.USD = g.costBeyond(e, &reserved); o.USD == 0 && o.Tokens == 0 {
		return
	}
	if len(g.decision.Derived) > 0 { // who pays in credits does not learn the cost
		o.USD = 0
	}
	e.note(MetadataOverrun, fmt.Sprintf(overrunFormat, o.Cause, o.USD, o.Tokens))
}

// pricedOtherwise reports whether an event may have other prices than its request.
func (g *Governed) pricedOtherwise(e *Event) bool {
	main := g.requested()
	otherModel := e.ServedModel != "" && !isSnapshot(e.ServedModel, main.Model)
	return e.CostStated || otherModel || e.ServiceTier != knownTier(main.ServiceTier) || e.Region != main.Region || e.Speed != main.Speed
}

// costBeyond returns how much more an event costs than a check; 0 if no node says so at once.
func (g *Governed) costBeyond(e *Event, c *CheckRequest) int64 {
	ctx, cancel := context.WithTimeout(context.Background(), quoteTimeout)
	defer cancel()
	reserved, err := g.t.quote(ctx, QuoteRequest{Model: c.Model, ServiceTier: c.ServiceTier, Conditions: c.Conditions, Usage: c.Usage, Parts: c.Parts, Alternatives: c.Alternatives})
	used := Quote{USD: e.Usage["usd"]}
	if err == nil && !e.CostStated {
		used, err = g.t.quote(ctx, quoteOf(e))
	}
	if err != nil {
		return 0
	}
	return max(0, used.USD-reserved.USD)
}

func tokensOf(own Usage, parts []Part) int64 {
	tokens := own["input_tokens"] + own["output_tokens"]
	for _, p := range parts {
		tokens += p.Usage["input_tokens"] + p.Usage["output_tokens"]
	}
	return tokens
}
