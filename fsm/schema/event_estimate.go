package schema

import (
	"math/bits"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// A call whose usage was not reported may be charged its worst-case cost, so that no dollar limit is exceeded. If
// credits were derived from that cost, a customer who stops a stream would pay for all the output that was allowed.
//
// So such an event also carries an estimate of its real usage, and derived capabilities such as credits are computed
// from the estimate. No part of a call ever uses more of a derived capability than the part's charged cost would give.

// MetadataEstimate is the metadata key under which an event carries an estimate of its real usage. Package
// internal/modelcall/estimate describes the format.
const MetadataEstimate = "bursar.estimate"

// MaxEstimateBytes is the greatest length of the usage estimate in an event's metadata.
const MaxEstimateBytes = 448

// ValidEstimate reports whether a text is a well-formed usage estimate. It allocates nothing.
func ValidEstimate(text string) bool { return readEstimate(text, func(int, string, int64) {}) }

// readEstimate parses a usage estimate, and calls found with each amount. It reports whether the text is well formed.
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

// HasEstimate reports whether the event's usage was not reported, and its metadata estimates the real usage.
func (e *Event) HasEstimate() bool {
	return e.Basis != Told && ValidEstimate(e.Metadata[MetadataEstimate])
}

// EstimatedCosts holds the cost of an event's estimated usage, in nano-dollars. Element 0 is the cost that belongs to
// no part of the call, and element i+1 is the cost of part i. The slice is nil for an event without an estimate.
type EstimatedCosts []int64

// Bound returns the lesser of usd, the cost charged for one separately priced part of a call, and that part's estimated
// cost. Amounts such as credits are derived from the result. Pass -1 for the cost that belongs to no part.
func (c EstimatedCosts) Bound(part int, usd int64) int64 {
	if part+1 >= len(c) {
		return usd
	}
	return min(usd, c[part+1])
}

// Estimate returns the cost of the usage estimate in a priced event's metadata. It scales each charged cost by the
// ratio of the estimated usage's price to the charged usage's price, which also works for a cost that the sender gave.
func (r *Pricer) Estimate(e *Event) EstimatedCosts {
	r.At = e.At
	parts := e.Parts()
	if len(parts) == 0 {
		parts = []CallPart{e.AsPart()}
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
		probableCost := r.costOf(p, probable[i])
		chargedCost := r.costOf(p, p.Usage)
		allProbable = saturate.Add(allProbable, probableCost)
		allCharged = saturate.Add(allCharged, chargedCost)
		if len(e.Parts()) > 0 {
			costs[i+1] = shrink(AmountOf(p.Usage, CapUSD), probableCost, chargedCost)
			unparted -= AmountOf(p.Usage, CapUSD)
		}
	}
	costs[0] = shrink(max(0, unparted), allProbable, allCharged)
	return costs
}

// costOf returns the cost of a usage at the prices of a part's model, in nano-dollars, or MaxAmount on overflow.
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
