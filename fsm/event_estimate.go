package fsm

import (
	"maps"
	"math/bits"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: a call without reported usage may be charged its worst case, so that no dollar limit is passed. If credits
// followed that cost, a customer who stops a stream would pay for all the output that was allowed.
//
// So such an event has an estimate, and derived capabilities follow that.
//
// Invariant: no part of a call uses more of a derived capability than its usd gives.

// MetadataEstimate is the name of the estimate in an event's metadata. internal/modelcall/estimate explains its form.
const MetadataEstimate = "bursar.estimate"

// MaxEstimateBytes bounds the text of an estimate.
const MaxEstimateBytes = 448

// ValidEstimate reports whether a text is an estimate. It allocates nothing.
func ValidEstimate(text string) bool { return readEstimate(text, func(int, string, int64) {}) }

// readEstimate calls found with each amount, and reports whether all of the text is an estimate.
func readEstimate(text string, found func(part int, capability string, amount int64)) bool {
	if len(text) > MaxEstimateBytes || !strings.Contains(text, ",") {
		return false
	}
	part := 0
	for usage := range strings.SplitSeq(text, ";") {
		for pair := range strings.SplitSeq(usage, ",") {
			name, number, _ := strings.Cut(pair, "=")
			amount, err := strconv.ParseUint(number, 10, 64)
			isName := name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") == ""
			if err != nil || !isName || amount > uint64(MaxAmount) {
				return false
			}
			found(part, name, int64(amount))
		}
		part++
	}
	return true
}

// EstimatedCosts has what an event's estimate costs, in nano-dollars: first for what belongs to none of its parts, and then
// for each part. nil stands for an event without an estimate.
type EstimatedCosts []int64

// bound returns how much of the usd of a part, or for -1 of the call itself, derived capabilities follow.
func (c EstimatedCosts) bound(part int, usd int64) int64 {
	if part+1 >= len(c) {
		return usd
	}
	return min(usd, c[part+1])
}

// HasEstimate reports whether an event is charged a worst case, and says what it has probably used.
func (e *Event) HasEstimate() bool {
	return e.Basis != Told && ValidEstimate(e.Metadata[MetadataEstimate])
}

// Estimate prices the estimate of a priced event. A cost that was given or stated shrinks in the proportion of the price book.
func (r *Pricer) Estimate(e *Event) EstimatedCosts {
	r.at = e.At
	parts := e.Parts()
	if len(parts) == 0 {
		parts = []CallPart{e.whole()}
	}
	probable := make([][]Quantity, len(parts))
	readEstimate(e.Metadata[MetadataEstimate], func(part int, capability string, amount int64) {
		if part < len(parts) {
			probable[part] = plus(probable[part], capability, amount)
		}
	})
	costs := make(EstimatedCosts, 1+len(e.Parts()))
	unparted := amountOf(e.Usage, CapUSD)
	var allProbable, allCharged int64
	for i, p := range parts {
		ofProbable := r.costOf(p, probable[i])
		ofCharged := r.costOf(p, p.Usage)
		allProbable = saturate.Add(allProbable, ofProbable)
		allCharged = saturate.Add(allCharged, ofCharged)
		if len(e.Parts()) > 0 {
			costs[i+1] = shrink(amountOf(p.Usage, CapUSD), ofProbable, ofCharged)
			unparted -= amountOf(p.Usage, CapUSD)
		}
	}
	costs[0] = shrink(max(0, unparted), allProbable, allCharged)
	return costs
}

// costOf returns what a part would cost by the price book with a usage.
func (r *Pricer) costOf(p CallPart, usage []Quantity) int64 {
	p.Usage = without(usage, CapUSD)
	if r.pricePart(&p, false, nil) != nil {
		return MaxAmount
	}
	return amountOf(p.Usage, CapUSD)
}

// shrink returns usd × part / whole, and at most usd.
func shrink(usd, part, whole int64) int64 {
	if part >= whole {
		return usd
	}
	hi, lo := bits.Mul64(uint64(usd), uint64(part))
	quotient, _ := bits.Div64(hi, lo, uint64(whole))
	return int64(quotient)
}

// countDerived adds a line to what the event's cost has used of derived capabilities. Refunds, and adjustments that leave
// the cost alone, stay apart from that.
func (e *correctedEvent) countDerived(l *Line) {
	isByHand := l.Kind == KindAdjust && !has(l.Event.Usage, CapUSD)
	hasEstimate := l.Event.HasEstimate()
	isWorstCase := hasEstimate || l.Event.Basis == Held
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
	pricesEstimate := hasEstimate && l.Kind != KindAdjust
	setsCost := !hasEstimate && l.Kind != KindReprice
	if pricesEstimate || setsCost {
		e.estimated = maps.Clone(e.derived)
	}
}

// isBounded reports whether a part's derived amount follows an estimate, and not its cost. For a repricing, a reservation that
// was charged before there were estimates has that charge as its bound: nobody knows what the call has used.
func (x *correction) isBounded(c *Capability, part int, estimatesSince int64) bool {
	wasChargedInFull := x.event.estimated[partCapability{part, c.ID}] > 0
	repricesWorstCase := x.c.Kind == KindReprice && wasChargedInFull && x.event.line.Settled <= estimatesSince
	return repricesWorstCase || x.event.line.Event.HasEstimate()
}

// partCapability names an amount of a part, or for -1 of the call itself.
type partCapability struct {
	part       int
	capability string
}

// followEstimate returns by how much a part's derived amount moves when its cost becomes usd. A repricing brings the
// estimate's new cost. Any other correction says nothing about the estimate, and only keeps the invariant.
func (x *correction) followEstimate(c *Capability, rate CostRate, part int, usd int64) int64 {
	key := partCapability{part, c.ID}
	due := rate.Of(x.c.Estimate.bound(part, usd), c.Decimals)
	if x.c.Estimate == nil {
		due = min(due, x.event.estimated[key])
	}
	return due - x.event.derived[key]
}
