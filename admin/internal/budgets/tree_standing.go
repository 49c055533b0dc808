package budgets

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: an entity's budgets have different periods, so a row that shows whichever budget is tightest compares one
// user's day with another user's month.
//
// So used and limit always cover the entity's billing period, or else the month. Only utilization looks at every budget.
// A user has 1,000 credits a month and 100 a day, and has used 855 this month:
//
//	nothing today   855 of 1,000, utilization 0.855
//	95 today        855 of 1,000, utilization 0.95

// standing has the amounts of an entity's row.
type standing struct {
	used      int64
	limit     int64
	isLimited bool
	// isInLedger says that used is still to be read from the ledger, and set by setUsed.
	isInLedger bool
	// isPrepaid says that the limit is the period's usage plus balance.
	isPrepaid bool
	balance   int64
	// fullest is the utilization of the fullest budget, whatever its period.
	fullest fullness
}

// setUsed completes the amounts with the ledger's usage.
func (s *standing) setUsed(used int64) {
	s.used = used
	if s.isPrepaid {
		s.limit = max(0, saturate.Add(used, s.balance))
	}
}

// addTo gives a position the amounts.
func (s *standing) addTo(at *treePosition) {
	at.Used = s.used
	at.Limit = s.limit
	at.Unlimited = !s.isLimited
	at.Fullest = s.fullest
}

// fullness is a utilization as a fraction. The zero value stands for no limit.
type fullness struct {
	Num uint64 `json:"n"`
	Den uint64 `json:"d"`
}

func fullnessOf(used, limit int64) fullness {
	num, den := shareUsed(used, limit)
	return fullness{num, den}
}

func (f fullness) isLimited() bool { return f.Den > 0 }

func (f fullness) exceeds(other fullness) bool {
	return !other.isLimited() || compareRatios(f.Num, f.Den, other.Num, other.Den) > 0
}

// standingOfBudget returns a budget's own amounts, in its own period. They are the row of a subject or of a scope, whose
// calls are only a part of the entity's.
func standingOfBudget(r *fsm.TreeRow) standing {
	used, limit := r.Gauge()
	if r.Budget.Unlimited {
		return standing{used: used}
	}
	return standing{used: used, limit: max(0, limit), isLimited: true, fullest: fullnessOf(used, limit)}
}

// standingOfPlan takes both amounts from a plan, because the ledger also has the usage from before the plan.
func standingOfPlan(plan *credit.PlanStanding, balance int64) standing {
	limit := max(0, saturate.Add(plan.Used, balance))
	return standing{used: plan.Used, limit: limit, isLimited: true, fullest: fullnessOf(plan.Used, limit)}
}

// creditsLeft returns what a budget with credits has left, which is negative after an overdraft.
func creditsLeft(r *fsm.TreeRow) int64 {
	remaining, overdraft := r.Budget.CreditBalance()
	return remaining - overdraft
}

// rowChoice computes a row's standing from the budgets that it is shown.
type rowChoice struct {
	standing
	capability string
	period     report.EntityRange
	fenced     fencedBudgets
	isScoped   bool
	hasPlan    bool
	// least is what the budget that gives the row its limit has left.
	least int64
}

func (q *treeQuery) newChoice(capability string, period report.EntityRange, fenced fencedBudgets) rowChoice {
	return rowChoice{isInLedger: true, capability: capability, period: period, fenced: fenced, isScoped: q.scope == scopeScoped}
}

// consider reports whether a budget gives the row its limit so far. A plan does, or else the budget of the row's period
// with the least left. A budget for some models says nothing of the entity's other calls. Nor does a budget with a scope,
// so that counts only if the query asks for it.
func (c *rowChoice) consider(r *fsm.TreeRow) bool {
	a := &r.Assignment
	countsAll := len(a.Models) == 0 && (len(a.Scope) > 0) == c.isScoped
	if a.Capability != c.capability || r.Budget.Unlimited || !countsAll {
		return false
	}
	own := standingOfBudget(c.fenced.asKnown(r))
	plan, isPlan := r.Budget.Credits.PlanStanding(r.Budget.Used)
	if isPlan {
		own = standingOfPlan(&plan, creditsLeft(r))
	}
	if own.fullest.exceeds(c.fullest) {
		c.fullest = own.fullest
	}

	isPrepaid := r.Budget.Credits != nil
	isOfPeriod := r.Start == c.period.From && r.End == c.period.To
	hasLeastLeft := !c.isLimited || r.Budget.Left() < c.least
	switch {
	case isPlan:
		c.hasPlan = true
	case c.hasPlan || !hasLeastLeft:
		return false
	case c.isScoped:
		// The ledger has no sums by scope, so the budget's own amounts stay.
	case isPrepaid:
		own = standing{isLimited: true, isInLedger: true, isPrepaid: true, balance: creditsLeft(r)}
	case isOfPeriod:
		own = standing{isLimited: true, isInLedger: true, limit: own.limit}
	default:
		return false
	}
	own.fullest = c.fullest
	c.standing = own
	c.least = r.Budget.Left()
	return true
}
