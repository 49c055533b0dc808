package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A hard budget stops calls when it refuses one (alert_refusal.go), or when its usage reaches its limit. Whichever comes
// first raises EventExhausted. The alert comes again only after calls could go on: in a new period, or once the limit or
// the balance has risen and something is left. So a budget of 1,000 that refuses a call at 990 has no second alert at
// 1,000, nor after a cut to 500. After a raise to 1,200 it has one.
//
// The unallocated rest of a pool has the alert too, unless the pool has no more left than the rest. Then the pool has it.

// fullPercent is the threshold that says what EventExhausted says.
const fullPercent = 100

func isReportedExhausted(b *lease.Budget) bool { return b.Alerts != nil && b.Alerts.Exhaustion != nil }

// markLimit adds a value to a budget's AlertState.Limits.
func markLimit(b *cachedBudget, mark int64) {
	alerts := b.AlertsSoFar()
	alerts.AddLimit(mark)
	b.SetAlerts(alerts)
}

func markExhaustion(b *cachedBudget, x *lease.Exhaustion) {
	alerts := b.AlertsSoFar()
	alerts.Exhaustion = x
	b.SetAlerts(alerts)
}

// exhaustionOf returns how a budget stands, for comparing it after later entries.
func (t *txn) exhaustionOf(r *assignmentRecord, b *cachedBudget) lease.Exhaustion {
	credits := b.Credits
	if r.terms.IsRestOfBalance() {
		credits = t.s.records.get(r.terms.RestOf).credits()
	}
	if credits == nil {
		return lease.Exhaustion{Level: b.Limit}
	}
	x := lease.Exhaustion{Level: b.Left() - b.CreditsKept()}
	if credits.Plan != nil {
		x.Period = credits.Plan.Period.Seq
	}
	return x
}

// followExhaustion lets a budget that was reported as exhausted be reported again, if its calls can go on.
func (t *txn) followExhaustion(r *assignmentRecord, b *cachedBudget) {
	if !isReportedExhausted(&b.Budget) {
		return
	}
	was := *b.Alerts.Exhaustion
	is := t.exhaustionOf(r, b)
	hasRisen := is.Level > was.Level && b.Left() > b.CreditsKept()
	isRenewed := is.Period != was.Period
	switch {
	case hasRisen, isRenewed, !b.Leased:
		markExhaustion(b, nil)
	case is != was:
		markExhaustion(b, new(is))
	}
}

// tellExhausted raises EventExhausted. mark is what replay.ExhaustionRepeats remembers of the alert. reachesFull says that
// the entry has reported the threshold 100 of a budget without credits.
func (t *txn) tellExhausted(r *assignmentRecord, b *cachedBudget, mark int64, reachesFull bool) {
	if t.old(replay.ExhaustionRepeats) {
		markLimit(b, mark)
	} else {
		markExhaustion(b, new(t.exhaustionOf(r, b)))
	}
	creditsAreUsedUp := b.Credits.HasThresholds() && b.Credits.Thresholds.Reached >= fullPercent
	creditsWereFull := creditsAreUsedUp && slices.Contains(r.terms.Thresholds, fullPercent)
	t.budgetAlert(r, b, schema.EventExhausted, func(a *schema.BudgetAlert) { a.RepeatsFull = reachesFull || creditsWereFull })
}

// tellRest is tell for the unallocated rest of a pool. The pool has the thresholds and the pace.
func (t *txn) tellRest(r *assignmentRecord, b *cachedBudget) {
	if t.old(replay.ExhaustionRepeats) || b.end <= t.s.now || t.s.isObserved(r, schema.Forever) {
		return
	}
	t.followExhaustion(r, b)
	isUsedUp := b.Used >= max(b.Limit, 1)
	if isUsedUp && !isReportedExhausted(&b.Budget) && t.s.setsAside(r, &b.Budget) {
		t.tellExhausted(r, b, b.Limit, false)
	}
}

// setsAside reports whether a pool has more left than its rest, in a period that has not ended.
func (s *state) setsAside(rest *assignmentRecord, b *lease.Budget) bool {
	pool := s.records.get(rest.terms.RestOf)
	whole, isStored := s.peek(lease.BudgetKey{Assignment: pool.num, Start: b.Key.Start})
	if !isStored {
		whole.Limit = pool.limit
	}
	return whole.Left()-whole.CreditsKept() > max(0, b.Left())
}

// describeRestOfBalance gives an alert about the rest of a balance the balance's details and billing period.
func (t *txn) describeRestOfBalance(a *schema.Alert, r *assignmentRecord, rest *cachedBudget) {
	pool := t.s.records.get(r.terms.RestOf)
	shares := t.s.sharesOfBalance(t.s.accounts[pool.account()], pool, t.presentOf(pool))
	t.describeCredits(a, pool.budgets, creditDetails{Allocated: shares.kept})
	a.Budget.Limit = rest.Limit
	a.Budget.Used = rest.Used
}
