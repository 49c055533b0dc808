package schema

import (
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

// Bound returns how much of the usd of a part, or for -1 of the call itself, derived capabilities follow.
func (c EstimatedCosts) Bound(part int, usd int64) int64 {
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
	r.At = e.At
	parts := e.Parts()
	if len(parts) == 0 {
		parts = []CallPart{e.Whole()}
	}
	probable := make([][]Quantity, len(parts))
	readEstimate(e.Metadata[MetadataEstimate], func(part int, capability string, amount int64) {
		if part < len(parts) {
			probable[part] = AddUsage(probable[part], capability, amount)
		}
	})
	costs := make(EstimatedCosts, 1+len(e.Parts()))
	unparted := AmountOf(e.Usage, CapUSD)
	var allProbable, allCharged int64
	for i, p := range parts {
		ofProbable := r.costOf(p, probable[i])
		ofCharged := r.costOf(p, p.Usage)
		allProbable = saturate.Add(allProbable, ofProbable)
		allCharged = saturate.Add(allCharged, ofCharged)
		if len(e.Parts()) > 0 {
			costs[i+1] = shrink(AmountOf(p.Usage, CapUSD), ofProbable, ofCharged)
			unparted -= AmountOf(p.Usage, CapUSD)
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
	return AmountOf(p.Usage, CapUSD)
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
