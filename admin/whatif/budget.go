package whatif

import (
	"math/bits"
	"slices"

	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// budget is a proposed assignment with what each period has used of it.
type budget struct {
	schema.Assignment
	policy string // that it would come with; empty: none
	zones  period.Rules
	used   map[int64]int64
}

// applies reports whether every id of the scope is in a call's chain.
func (b *budget) applies(chain []string) bool {
	return !slices.ContainsFunc(b.Scope, func(id string) bool { return !slices.Contains(chain, id) })
}

// room reports whether an amount fits into the period of a time.
func (b *budget) room(at, amount int64) bool {
	start, _ := b.zones.Period(b.Cadence, at)
	return b.Unlimited || b.Enforcement == schema.Soft || amount <= b.Limit && b.used[start] <= b.Limit-amount
}

func (b *budget) use(at, amount int64) {
	start, _ := b.zones.Period(b.Cadence, at)
	b.used[start] = min(b.used[start]+amount, schema.MaxAmount) // both are at most that
}

// bucket is a rate limit's level at a time. It may be below zero, by one limit at most: tokens are known afterwards.
type bucket struct{ level, at int64 }

// fill brings a bucket to a time. A new one is full.
func (r *rate) fill(subject string, at int64) *bucket {
	b := r.buckets[subject]
	if b == nil {
		b = &bucket{r.Burst, at}
		r.buckets[subject] = b
	}
	every := access.Periods[r.Every]
	switch passed := at - b.at; {
	case passed < -every && r.Limit > 0: // a late line: the level at its time is not known, and the result is a lower bound
		b.level, b.at = r.Burst, at
	case passed <= 0 || r.Limit == 0: // lines are in the order in which they were settled: one may be older than the one before
	case passed/every > r.Burst/r.Limit+2: // from a whole limit of debt to full
		b.level, b.at = r.Burst, at
	default:
		hi, lo := bits.Mul64(uint64(r.Limit), uint64(passed))
		back, rest := bits.Div64(hi, lo, uint64(every)) // hi < every, because the product is at most every × (burst + 3 limits)
		b.level, b.at = min(r.Burst, b.level+int64(back)), at-int64(rest/uint64(r.Limit))
	}
	return b
}
