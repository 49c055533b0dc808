package headroom

import (
	"math/bits"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelname"
)

// Tightest returns the hard dollar budget with the least remaining, or nil. Given the names of a model, it chooses
// among the budgets that count that model. The first wins a tie, and a balance lists shared budgets last.
func Tightest(balance []client.Allowance, names ...string) (tightest *client.Allowance) {
	for i := range balance {
		b := &balance[i]
		limitsDollars := b.Capability == "usd" && !b.Soft && b.Remaining != nil
		if !limitsDollars || !counts(b, names) {
			continue
		}
		if tightest == nil || *b.Remaining < *tightest.Remaining {
			tightest = b
		}
	}
	return tightest
}

func counts(b *client.Allowance, names []string) bool {
	if len(b.Models) == 0 || len(names) == 0 {
		return true
	}
	for _, pattern := range b.Models {
		if slices.ContainsFunc(names, func(name string) bool { return modelname.Covers(pattern, name) }) {
			return true
		}
	}
	return false
}

// UsedPercent returns how much of a limit is used, rounded down, from 0 to 100. A shared budget has no percentage,
// which would reveal its limit. Nor have credits, whose limit is the sum of all grants ever made.
func UsedPercent(b *client.Allowance) (percent int, ok bool) {
	switch {
	case b.Of == client.OfShared, b.CreditRemaining != nil, b.Limit == nil, b.Used == nil:
		return 0, false
	case *b.Used >= *b.Limit:
		return 100, true
	case *b.Used <= 0:
		return 0, true
	}
	high, low := bits.Mul64(uint64(*b.Used), 100)
	quotient, _ := bits.Div64(high, low, uint64(*b.Limit))
	return int(quotient), true
}
