package oracle

import (
	"cmp"
	"maps"
	"slices"
)

// The invariant: when a check or a growth is allowed on a hard budget, the budget's limit covers what has been used and
// what all live reservations go on to use. Put this way it also holds where limits change, raises end, or usage
// arrives without a reservation.

// reservedBy returns how much of what c has used of p was granted by t, and the grant that reached that amount.
func (j *judge) reservedBy(c *Call, p budgetPeriod, t Time) (amount int64, last Span) {
	if !c.foresees(p.Budget) || !j.always(c.Admitted, c.concerns(p.Budget)) {
		return 0, last
	}
	for _, g := range c.Grants {
		total := min(c.amount(p.Metric, g.Total), j.charges[p][c].least)
		if g.To <= t && total > amount && j.always(g.Span, func(v version) bool { return v.has(p.Budget) }) {
			amount, last = total, g.Span
		}
	}
	return amount, last
}

// granted returns the sum of reservedBy over all calls, and the span in which the last of those grants was made.
func (j *judge) granted(p budgetPeriod, t Time) (sum int64, last Span) {
	for c := range j.charges[p] {
		amount, g := j.reservedBy(c, p, t)
		sum, last = sum+amount, Span{max(last.From, g.From), max(last.To, g.To)}
	}
	return sum, last
}

// unreserved returns the usage of p that no reservation covered and that every node knew of by t.
func (j *judge) unreserved(p budgetPeriod, t Time) (sum int64) {
	for c, charged := range j.charges[p] {
		if reserved, _ := j.reservedBy(c, p, Never); j.faults.DoneBy(c.Settled.To) <= t {
			sum += charged.least - reserved
		}
	}
	return sum
}

// checkSomethingWasLeft reports the checks of unknown cost that were allowed when every node knew that p was spent.
func (j *judge) checkSomethingWasLeft(p budgetPeriod) {
	for _, c := range j.Calls {
		inPeriod := p.period.From <= c.Admitted.From && c.Admitted.To < p.period.To
		hadUnknownCost := len(c.Grants) > 0 && c.needs(p.Metric, c.Grants[0].Total) > c.amount(p.Metric, c.Grants[0].Total)
		neededSomething := c.AllowedWithoutUsage || hadUnknownCost
		if !neededSomething || !inPeriod || !j.always(c.Admitted, c.concerns(p.Budget)) {
			continue
		}
		var used int64
		for other, charged := range j.charges[p] {
			if j.faults.DoneBy(other.Settled.To) <= c.Admitted.From {
				used += charged.least
			}
		}
		if limit := j.mostLimit(p, c.Admitted); used >= limit {
			j.report(Overspend, "%v has allowed %s at an unknown cost, with %d of %d used", p, c.Name, used, limit)
		}
	}
}

func (j *judge) checkLimits() {
	periods := slices.SortedFunc(maps.Keys(j.charges), func(x, y budgetPeriod) int { return cmp.Compare(x.String(), y.String()) })
	for _, p := range periods {
		j.checkSomethingWasLeft(p)
		var times []Time
		for c := range j.charges[p] {
			for _, g := range c.Grants {
				times = append(times, g.To)
			}
		}
		slices.Sort(times)
		for _, t := range slices.Backward(times) {
			granted, last := j.granted(p, t)
			if spent, limit := granted+j.unreserved(p, last.From), j.mostLimit(p, last); granted > 0 && spent > limit {
				j.report(Overspend, "%v has allowed %d by %v, and its hard limit is at most %d", p, spent, last.To, limit)
				break
			}
			if !j.checkGuarantee(p, t, last) {
				break
			}
		}
	}
}
