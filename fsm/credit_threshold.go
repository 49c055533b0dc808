package fsm

import (
	"sort"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: the limit and the usage of a budget with credits are sums over its whole life, so 80% of them comes earlier
// in each period, and then never.
//
// So from a budget's first grant or renewal at Version9 on, its thresholds are percentages of the live grants.

// creditThresholds is what the thresholds of a budget with credits go by.
type creditThresholds struct {
	Armed   bool  `msgpack:"a,omitempty"`
	Scale   int64 `msgpack:"s,omitempty"` // 100%: the live grants at the latest grant, renewal, expiry or void
	Reached int   `msgpack:"r,omitempty"` // the percentage up to which no alert comes any more
}

// IsZero keeps the stored form of credits as it was before Version9.
func (c creditThresholds) IsZero() bool { return !c.Armed }

// liveAmount returns the sum of the grants that can be spent or will renew.
func (c *Credits) liveAmount() (sum int64) {
	for i := range c.Grants {
		if c.Grants[i].Ended == "" {
			sum = saturate.Add(sum, c.Grants[i].Amount)
		}
	}
	return sum
}

// unspent returns the balance at a budget's Used, with what a pause withholds.
func (c *Credits) unspent(used int64) int64 { return saturate.Sub(c.Net+c.Withheld(), used) }

// usedOfScale returns how much of the thresholds' scale is gone at a budget's Used.
func (c *Credits) usedOfScale(used int64) int64 {
	return saturate.Sub(c.Thresholds.Scale, c.unspent(used))
}

// percentUsed returns the highest percentage that a budget's Used has reached.
func (c *Credits) percentUsed(used int64) int {
	gone := c.usedOfScale(used)
	return sort.Search(maxThreshold, func(percent int) bool { return thresholdAmount(c.Thresholds.Scale, percent+1) > gone })
}

// hasThresholds reports whether the credits decide a budget's thresholds. c may be nil.
func (c *Credits) hasThresholds() bool { return c != nil && c.Thresholds.Armed }

// rescaleThresholds follows an expiry or a void, which is no usage.
func (x *creditChange) rescaleThresholds() {
	if x.Thresholds.Armed {
		x.Thresholds.Scale = x.liveAmount()
	}
}

// rearmThresholds follows a grant. The thresholds that it has taken the usage below will be reported again.
func (x *creditChange) rearmThresholds() {
	if x.armsThresholds {
		x.Thresholds.Armed, x.Thresholds.Scale = true, x.liveAmount()
		x.Thresholds.Reached = min(x.Thresholds.Reached, x.percentUsed(x.used))
	}
}

// tellCreditThresholds reports the thresholds that a budget with credits has newly reached.
func (t *txn) tellCreditThresholds(r *record, b *cachedBudget) {
	c := b.Credits
	if len(r.terms.Thresholds) == 0 || c.Thresholds.Scale == 0 || b.Unlimited {
		return
	}
	var reached []int
	gone := c.usedOfScale(b.Used)
	for _, percent := range r.terms.Thresholds {
		if percent > c.Thresholds.Reached && thresholdAmount(c.Thresholds.Scale, percent) <= gone {
			reached = append(reached, percent)
		}
	}
	if len(reached) == 0 {
		return
	}
	last := len(reached) - 1
	t.noteReported(r, b, func(c *Credits) { c.Thresholds.Reached = reached[last] })
	t.budgetAlert(r, b, EventThreshold, func(a *BudgetAlert) {
		a.Threshold, a.Also = reached[last], reached[:last]
		a.Limit, a.Used = c.Thresholds.Scale, gone
	})
}

// tellLowCredits reports a balance that has fallen to the budget's LowBalance, once after each grant or renewal.
func (t *txn) tellLowCredits(r *record, b *cachedBudget) {
	if r.terms.LowBalance == 0 {
		return
	}
	if balance := b.Credits.unspent(b.Used); balance > r.terms.LowBalance || balance >= b.Credits.LowBelow {
		return
	}
	t.noteReported(r, b, func(c *Credits) { c.LowBelow = lowReported })
	t.creditAlert(r, b, EventCreditLow, creditDetails{LowBalance: r.terms.LowBalance})
}

// noteReported stores what people were told of a budget's credits. No amount may change.
func (t *txn) noteReported(r *record, b *cachedBudget, note func(*Credits)) {
	b.Credits = new(*b.Credits)
	note(b.Credits)
	t.putCredits(t.s.assignment(r), &creditChange{Credits: *b.Credits})
}
