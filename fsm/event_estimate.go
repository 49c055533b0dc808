package fsm

import (
	"maps"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// countDerived adds a line to what the event's cost has used of derived capabilities. Refunds, and adjustments that leave
// the cost alone, stay apart from that.
func (e *correctedEvent) countDerived(l *schema.Line) {
	isByHand := l.Kind == schema.KindAdjust && !schema.HasCapability(l.Event.Usage, schema.CapUSD)
	hasEstimate := l.Event.HasEstimate()
	isWorstCase := hasEstimate || l.Event.Basis == schema.Held
	if isByHand || !isWorstCase {
		return
	}
	if e.derived == nil {
		e.derived = map[partCapability]int64{}
	}
	for _, q := range l.Event.Usage {
		e.derived[partCapability{-1, q.Capability}] += q.Amount
	}
	for i, p := range l.Event.Parts() {
		for _, q := range p.Usage {
			e.derived[partCapability{i, q.Capability}] += q.Amount
			e.derived[partCapability{-1, q.Capability}] -= q.Amount
		}
	}
	pricesEstimate := hasEstimate && l.Kind != schema.KindAdjust
	setsCost := !hasEstimate && l.Kind != schema.KindReprice
	if pricesEstimate || setsCost {
		e.estimated = maps.Clone(e.derived)
	}
}

// isBounded reports whether a part's derived amount follows an estimate, and not its cost. For a repricing, a reservation that
// was charged before there were estimates has that charge as its bound: nobody knows what the call has used.
func (x *correction) isBounded(c *schema.Capability, part int, estimatesSince int64) bool {
	wasChargedInFull := x.event.estimated[partCapability{part, c.ID}] > 0
	repricesWorstCase := x.c.Kind == schema.KindReprice && wasChargedInFull && x.event.line.Settled <= estimatesSince
	return repricesWorstCase || x.event.line.Event.HasEstimate()
}

// partCapability names an amount of a part, or for -1 of the call itself.
type partCapability struct {
	part       int
	capability string
}

// followEstimate returns by how much a part's derived amount moves when its cost becomes usd. A repricing brings the
// estimate's new cost. Any other correction says nothing about the estimate, and only keeps the invariant.
func (x *correction) followEstimate(c *schema.Capability, rate schema.CostRate, part int, usd int64) int64 {
	key := partCapability{part, c.ID}
	due := rate.Of(x.c.Estimate.Bound(part, usd), c.Decimals)
	if x.c.Estimate == nil {
		due = min(due, x.event.estimated[key])
	}
	return due - x.event.derived[key]
}
