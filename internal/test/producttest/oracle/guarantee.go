package oracle

import (
	"maps"
	"slices"
)

// The invariant: when a call without an allocation is allowed on a pool that guarantees its allocations, the pool still
// has what they have left. Calls that were running when the pool was divided anew finish under the old division.

// allocations returns the budgets that a pool guarantees, with their terms. It is nil without a guarantee.
func (v version) allocations(pool Budget) map[Budget]Terms {
	if !v.Written[pool].Guarantee {
		return nil
	}
	found := map[Budget]Terms{}
	for b, terms := range v.Written {
		if from, ok := v.poolOf(b); ok && from == pool {
			found[b] = terms
		}
	}
	return found
}

// unallocated returns a test of whether a pool holds the call to its rest.
func (c *Call) unallocated(pool Budget) func(version) bool {
	return func(v version) bool {
		all := v.allocations(pool)
		return all != nil && !slices.ContainsFunc(slices.Collect(maps.Keys(all)), func(b Budget) bool { return c.concerns(b)(v) })
	}
}

// undivided reports whether a pool's allocations and the tree stayed as they were throughout s.
func (j *judge) undivided(pool Budget, s Span) bool {
	first := j.during(s)[0]
	return j.always(s, func(v version) bool {
		all := v.allocations(pool)
		return all != nil && maps.Equal(all, first.allocations(pool)) && !slices.ContainsFunc(slices.Collect(maps.Keys(first.Entities)), func(e string) bool {
			return v.Entities[e].Parent != first.Entities[e].Parent
		})
	})
}

// checkGuarantee judges the grants on p by t, of which the last was made in a span. It returns false after a report.
func (j *judge) checkGuarantee(p budgetPeriod, t Time, last Span) bool {
	if last.To > p.period.To || !j.undivided(p.Budget, last) {
		return true
	}
	var spent, kept int64
	for c := range j.charges[p] {
		amount, g := j.reservedBy(c, p, t)
		since := Span{c.Admitted.From, last.To}
		if amount > 0 && g.To >= last.From && !(j.undivided(p.Budget, since) && j.always(since, c.unallocated(p.Budget))) {
			return true // the last grant may have gone to a call that the rest does not limit
		}
		if j.faults.DoneBy(c.Settled.To) <= last.From || amount > 0 && j.undivided(p.Budget, since) {
			spent += amount
		}
	}
	for b := range j.during(last)[0].allocations(p.Budget) {
		part := budgetPeriod{b, p.period}
		kept += max(0, j.leastLimit(part, last)-j.mostTaken(part, Span{0, Never}, nil))
	}
	if limit := j.mostLimit(p, last); spent > 0 && spent+kept > limit {
		j.report(Overspend, "%v has allowed %d by %v, its allocations have %d left, and its hard limit is at most %d", p, spent, last.To, kept, limit)
		return false
	}
	return true
}

// mostKept returns the most that a guarantee can have kept from a refused call, beyond what is taken of the pool.
func (j *judge) mostKept(p budgetPeriod, r Refusal) (kept int64) {
	s := Span{r.Call.Admitted.From, r.To}
	if !j.sometimes(s, func(v version) bool { return v.allocations(p.Budget) != nil }) ||
		j.undivided(p.Budget, s) && !j.sometimes(s, r.Call.unallocated(p.Budget)) {
		return 0
	}
	if j.Forfeit != nil && j.Forfeit.From <= r.To {
		return unlimited // balances do not show the leases of a rest
	}
	var used int64 // of one allocation, since a call can charge two
	all := map[Budget]Terms{}
	for _, v := range j.during(p.reach(s)) {
		maps.Copy(all, v.allocations(p.Budget))
	}
	for b := range all {
		part := budgetPeriod{b, p.period}
		_, raised := j.raised(part, p.reach(s))
		kept += j.terms(b, p.reach(s)).mostLimit + raised + j.mostCarried(part)
		if !j.undivided(p.Budget, Span{j.firstCall(), r.To}) {
			continue
		}
		var own int64
		for c, charged := range j.charges[part] {
			if j.faults.DoneBy(c.Settled.To) <= r.From {
				own += min(charged.least, j.charges[p][c].least)
			}
		}
		used = max(used, min(own, j.leastLimit(part, Span{p.period.From, r.To})))
	}
	return kept - used
}

// firstCall returns when the account's first call began.
func (j *judge) firstCall() Time {
	first := Never
	for _, c := range j.Calls {
		first = min(first, c.Admitted.From)
	}
	return first
}
