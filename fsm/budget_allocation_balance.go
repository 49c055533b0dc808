package fsm

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A balance is a budget with credits. It can be a pool, and its allocations may have any period. The hazard: a balance
// rises and falls by sales, debits and renewals, and none of those may be refused for an allocation. So no sum of limits
// is tested. A write that gives must find the credits unspent, and from then on the rest follows the balance:
//
//	the rest has left = the balance's Limit − Covered − Used − Σ what each allocation has left in its present period
//
// With 10,000 credits and an allocation of 6,000, a pack of 5,000 leaves the rest 9,000, and a debit of 5,000 leaves it
// nothing. The allocations then share the 5,000 as their calls come, and an alert says so.
//
// The rest never resets, like its pool. It is counted anew when the credits change, and when an allocation's period
// ends. For that end the rest has a raise of 0, so the leader proposes a Tick in time. A recount reads only memory.

// periodEndRaise is the id of that raise.
const periodEndRaise = "period"

// CountsSameCalls reports whether budgets with these terms differ at most in their periods.
func (t *Terms) CountsSameCalls(o *Terms) bool {
	return t.Capability == o.Capability && t.Policy == o.Policy && slices.Equal(t.Scope, o.Scope) && slices.Equal(t.Models, o.Models)
}

// IsBalanceFor reports whether t are the terms of a divided balance from which a budget with terms o can be allocated. At
// one entity, such a balance comes before a budget with the allocation's period.
func (t *Terms) IsBalanceFor(o *Terms) bool {
	return t.SharesCredits && t.RestOf == 0 && t.CountsSameCalls(o)
}

// IsRestOfBalance reports whether t are the terms of the rest of a balance.
func (t *Terms) IsRestOfBalance() bool { return t.SharesCredits && t.RestOf != 0 }

// BalanceFor returns an entity's budget with credits that counts the calls which a does, or nil.
func (v *View) BalanceFor(entity string, a *schema.Assignment) *schema.Assignment {
	if tn := v.s.accounts[a.Account]; tn != nil && tn.entities[entity] != nil {
		if r := tn.entities[entity].balanceFor(newTerms(a)); r != nil {
			return v.s.assignment(r)
		}
	}
	return nil
}

func (m *treeNode) balanceFor(terms *Terms) *assignmentRecord {
	for r := range m.records() {
		if r.credits() != nil && r.terms.CountsSameCalls(terms) {
			return r
		}
	}
	return nil
}

// dividedBalance returns the entity's balance that shares its credits with allocations like a, or nil.
func (p proposedTree) dividedBalance(entity string, a *schema.Assignment) *schema.Assignment {
	for r := range p.tn.entities[entity].records() {
		if r.credits() == nil || !r.terms.CountsSameCalls(newTerms(a)) {
			continue
		}
		balance, isWritten := p.put[r.num]
		if !isWritten {
			balance = p.s.assignment(r)
		}
		if balance != nil && balance.SharesCredits {
			return balance
		}
	}
	return nil
}

// undividedBalance returns the balance that is nearer to a new allocation than any pool, or nil.
func (p proposedTree) undividedBalance(a *schema.Assignment) *assignmentRecord {
	for id := p.parentOf(a.Entity); id != "" && p.dividedBalance(id, a) == nil; id = p.parentOf(id) {
		pool, balance := p.find(id, a), p.tn.entities[id].balanceFor(newTerms(a))
		if pool != nil && !p.s.isPrepaid(pool) {
			return nil
		}
		if balance != nil {
			return balance
		}
	}
	return nil
}

// allocatedBelow returns the allocations at and below an entity.
func (tn *accountState) allocatedBelow(entity string) (all []*assignmentRecord) {
	tn.walk(entity, func(e *schema.Entity, _ int) bool {
		for r := range tn.entities[e.ID].records() {
			if r.terms.Mode == schema.Allocated {
				all = append(all, r)
			}
		}
		return true
	})
	return all
}

// withOtherPeriods adds to some meters those of the allocations whose place in a balance the command may change.
func (p proposedTree) withOtherPeriods(meters map[schema.Meter]bool) map[schema.Meter]bool {
	all := maps.Clone(meters)
	for num, a := range p.put {
		if a == nil {
			a = p.s.assignment(p.s.records.get(num))
		}
		if !p.touchesBalance(a) {
			continue
		}
		for _, r := range p.tn.allocatedBelow(a.Entity) {
			all[r.terms.meter()] = true
		}
	}
	return all
}

// touchesBalance reports whether a is a divided balance, or an allocation somewhere below one.
func (p proposedTree) touchesBalance(a *schema.Assignment) bool {
	for id := p.parentOf(a.Entity); a.Mode == schema.Allocated && id != ""; id = p.parentOf(id) {
		if p.dividedBalance(id, a) != nil {
			return true
		}
	}
	return a.SharesCredits
}

// checkOnePeriod refuses an allocation of a balance whose calls another allocation counts too. The same credits would
// be set aside twice.
func (p proposedTree) checkOnePeriod(a, balance *schema.Assignment) *schema.Error {
	for id := a.Entity; id != balance.Entity; id = p.parentOf(id) {
		others := slices.Clone(p.added[id])
		for r := range p.tn.entities[id].records() {
			if next, isWritten := p.put[r.num]; !isWritten {
				others = append(others, p.s.assignment(r))
			} else if next != nil {
				others = append(others, next)
			}
		}
		for _, other := range others {
			if other.Num != a.Num && other.Mode == schema.Allocated && newTerms(other).CountsSameCalls(newTerms(a)) {
				const format = "%[1]s and %[3]s would both have %[2]s set aside from the same budget, but for different periods. Give both budgets the same period, or make one a cap (an independent limit)."
				return schema.Conflict(format, message.Entity(a.Entity), message.Metric(a.Capability),
					message.Entity(other.Entity))
			}
		}
	}
	return nil
}

// balanceShares is how the allocations of a balance stand in their present periods.
type balanceShares struct {
	// given is the sum of their limits, which is kept plus covered.
	given int64
	// kept is what they have left, and covered is what they have used within their limits.
	kept, covered int64
	// firstEnd and lastEnd are the earliest and the latest end of those periods.
	firstEnd, lastEnd int64
}

func (s *state) sharesOfBalance(tn *accountState, balance *assignmentRecord, at int64) balanceShares {
	shares := balanceShares{firstEnd: schema.Forever}
	for _, d := range tn.divisions[balance.num] {
		start, end := s.period(d.cadence, at)
		sums := d.sumsIn(s, start)
		shares.given = saturate.Add(shares.given, sums.given.value())
		shares.kept = saturate.Add(shares.kept, sums.kept.value())
		shares.covered = saturate.Add(shares.covered, sums.covered.value())
		shares.firstEnd = min(shares.firstEnd, end)
		shares.lastEnd = max(shares.lastEnd, end)
	}
	return shares
}

// unallocatedCredits returns how much of a balance can still be allocated, and how much is. Overage cannot be.
func (s *state) unallocatedCredits(tn *accountState, balance *schema.Assignment, at int64) (left, given int64) {
	shares := s.sharesOfBalance(tn, s.records.get(balance.Num), at)
	return max(0, saturate.Sub(s.unspentCredits(balance, at), shares.kept)), shares.given
}

// unspentCredits returns what a balance has left, without a plan's overage. An overdrawn balance has less than 0.
func (s *state) unspentCredits(balance *schema.Assignment, at int64) int64 {
	b := s.records.get(balance.Num).budgets.WithCreditsAt(s.zoneRules(), at)
	return saturate.Sub(saturate.Add(balance.LimitAt(at), b.Credits.Net), b.Used)
}

// SetAside returns the counterpart of Unallocated's left. For a balance, that is the unspent credits that are kept for
// allocations. For another pool, it is the sum of the allocations' limits.
func (v *View) SetAside(pool *schema.Assignment, at int64) int64 {
	left, given := v.Unallocated(pool, at)
	if !v.s.isPrepaid(pool) {
		return given
	}
	return max(0, v.s.unspentCredits(pool, at)) - left
}

// presentOf returns the time whose periods count for the allocations of a balance. A node whose clock is ahead may have
// had the plan renewed, and the new allowance belongs to the allocations' new periods.
func (t *txn) presentOf(balance *assignmentRecord) int64 {
	if p := balance.credits().PlanOrNil(); p != nil && p.Period.Open {
		return min(max(t.s.now, p.Period.Start), t.s.now+schema.ClockSlackMS)
	}
	return t.s.now
}

// creditsChanged notes the rest of a balance, unless only the payers of its usage have changed.
func (t *txn) creditsChanged(r *assignmentRecord, before, after *lease.Budget, isFinal bool) {
	if !r.terms.Guarantee {
		return
	}
	keepsLimit := before.Limit-before.CreditsKept() == after.Limit-after.CreditsKept()
	keepsPeriod := before.Credits != nil && before.Credits.Due == after.Credits.Due
	if isFinal || !keepsLimit || !keepsPeriod {
		t.recountLater(r.num)
	}
}

// recountBalances is recountRests for the balances alone. It follows the renewals with which an entry begins, so that
// the entry's command finds their rests up to date.
func (t *txn) recountBalances() {
	if len(t.changedPools) == 0 {
		return
	}
	t.noteTouchedAllocations()
	for _, num := range slices.Sorted(maps.Keys(t.changedPools)) {
		if r := t.s.records.get(num); r.credits() != nil && r.terms.Guarantee {
			delete(t.changedPools, num)
			t.recountBalance(t.s.accounts[r.account()], r)
		}
	}
}

// recountBalance makes or changes the rest of a balance. With a plan, its limit and its usage are those of the period.
func (t *txn) recountBalance(tn *accountState, pool *assignmentRecord) {
	if tn.purging && tn.rests[pool.num] != nil {
		return
	}
	whole := pool.budgets
	shares := t.s.sharesOfBalance(tn, pool, t.presentOf(pool))
	spendable := saturate.Sub(whole.Left(), whole.CreditsKept())
	used := whole.Used
	if standing, isOpen := t.planStanding(whole); isOpen {
		used = standing.Used
	}
	used = max(0, used-shares.covered)
	limit := lease.Ceiling(saturate.Sub(spendable, shares.kept), used, 0)

	r := t.storeRestOfBalance(tn, pool, limit, shares.firstEnd)
	rest := t.materialized(r, 0)
	hasGrown := limit-used > rest.Left()
	rest.Raised = 0
	rest.Limit = limit
	t.charge(tn, rest.Key, used-rest.Used)
	if hasGrown {
		rest.TopUp(t.roster, t.s.sliceCap(r, rest))
	}
	t.tellShortBalance(pool, rest, shares, spendable)
}

// storeRestOfBalance gives the rest of a balance a limit, and a time at which it is counted anew.
func (t *txn) storeRestOfBalance(tn *accountState, pool *assignmentRecord, limit, until int64) *assignmentRecord {
	next := t.s.restTerms(pool, nil)
	next.Limit = limit
	next.SharesCredits = true
	next.UpdatedAt = t.s.now
	next.Raises = nil
	if until != schema.Forever {
		next.Raises = []schema.Raise{{ID: periodEndRaise, Until: until}}
	}
	r := tn.rests[pool.num]
	keepsEnd := r != nil && slices.Equal(r.raises(), next.Raises)
	switch {
	case r == nil:
		next.Num = t.nextAssignment()
		next.BirthFrom = t.s.now
		next.CreatedAt = t.s.now
	case keepsEnd && r.limit == limit && r.terms.SharesCredits:
		return r
	default:
		t.s.sprout(r)
		next.Num = r.num
		next.BirthFrom = r.birthFrom()
		next.CreatedAt = r.created
	}
	r = t.storeAssignment(next)
	if !keepsEnd && until != schema.Forever {
		t.s.raiseEnds.expect(r, next.Raises[0])
	}
	return r
}

// tellShortBalance reports a balance that has less left than its allocations. It does so again in each of their periods,
// unless the balance is empty. The rest remembers the end of the period that was reported.
func (t *txn) tellShortBalance(pool *assignmentRecord, rest *cachedBudget, shares balanceShares, spendable int64) {
	alerts := rest.AlertsSoFar()
	if isShort := shares.kept > max(0, spendable); !isShort {
		alerts.Limits = nil
		rest.SetAlerts(alerts)
		return
	}
	if len(alerts.Limits) > 0 {
		if isEmpty := spendable <= 0; isEmpty || slices.Contains(alerts.Limits, shares.lastEnd) {
			return
		}
	}
	alerts.Limits = []int64{shares.lastEnd}
	rest.SetAlerts(alerts)
	t.creditAlert(pool, pool.budgets, schema.EventAllocationsShort, creditDetails{Allocated: shares.kept})
}

// noteOverdrawnRests has the rests counted anew that some charges have taken beyond their limits, for tellShortBalance.
func (t *txn) noteOverdrawnRests(tn *accountState, charges []lease.Charge) {
	for _, c := range charges {
		r := tn.rests[c.Budget.Assignment]
		if r == nil || !r.terms.IsRestOfBalance() {
			continue
		}
		rest, _ := t.s.peek(lease.BudgetKey{Assignment: r.num})
		if wasWithin := rest.Used-c.Amount <= rest.Limit; wasWithin && rest.Over() && len(rest.AlertsSoFar().Limits) == 0 {
			t.recountLater(r.terms.RestOf)
		}
	}
}
