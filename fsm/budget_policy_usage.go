package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a policy's budget is deleted with its binding. An entity that left a plan and came back would have the
// limit a second time, unless the budget resets, and so counts its period again.
//
// So an entity keeps what such a budget had used. An Alike budget that never resets begins with this amount, and so
// does a plan's balance that replaces the budget; see plan_adopt.go.

// maxLeftBudgets bounds the budgets whose usage one entity keeps. Beyond it, the oldest is forgotten.
const maxLeftBudgets = 64

// keepsPlanUsage reports whether an assignment's usage outlasts it.
func (t *txn) keepsPlanUsage(a *schema.Assignment) bool {
	return a.Policy != "" && !t.old(replay.PlansForgetUsage)
}

// resumesPlanUsage reports whether a new assignment begins with what its entity has kept.
func (t *txn) resumesPlanUsage(a *schema.Assignment) bool {
	return t.keepsPlanUsage(a) && !t.s.backfillsGiven(a)
}

// leftUsage returns what an entity has kept of an assignment's present period, and its other budgets whose periods last.
func (t *txn) leftUsage(a *schema.Assignment) (used int64, others []schema.LeftBudget) {
	_, end := t.s.period(a.Cadence, t.s.now)
	_, _ = t.Get(schema.LeftBudgetsKey(a.Account, a.Entity), &others) // a read that fails, fails the entry
	others = slices.DeleteFunc(others, func(l schema.LeftBudget) bool {
		if l.IsPeriodOf(a, end) {
			used = l.Used
			return true
		}
		return l.End <= t.s.now
	})
	return used, others
}

// leavePlan keeps the usage of an assignment that is about to be deleted.
func (t *txn) leavePlan(r *assignmentRecord, a *schema.Assignment) {
	if !t.keepsPlanUsage(a) {
		return
	}
	t.del(schema.ResumedUsageKey(a.Account, a.Num))
	start, end := t.s.period(a.Cadence, t.s.now)
	b, stored := t.s.peek(lease.BudgetKey{Assignment: r.num, Start: start})
	if !stored || b.Used == 0 {
		return
	}
	kept, left := t.leftUsage(a)
	left = append(left, schema.LeftBudget{
		Capability: a.Capability, Cadence: a.Cadence, Models: a.Models, End: end, Used: max(kept, b.Used),
	})
	t.put(schema.LeftBudgetsKey(a.Account, a.Entity), left[max(0, len(left)-maxLeftBudgets):])
}

// resumePlan returns the usage that a new assignment begins with.
func (t *txn) resumePlan(a *schema.Assignment) int64 {
	if !t.resumesPlanUsage(a) {
		return 0
	}
	used, _ := t.leftUsage(a) // it stays, or a budget that the entity's own admin binds could use it up
	if used == 0 {
		return 0
	}
	start, _ := t.s.period(a.Cadence, t.s.now)
	t.put(schema.ResumedUsageKey(a.Account, a.Num), &schema.ResumedUsage{Start: start, Used: used})
	return used
}

// countsLessThanLeft reports whether an assignment has used less than an Alike budget that its entity has left.
func (t *txn) countsLessThanLeft(r *assignmentRecord, a *schema.Assignment) bool {
	if !t.resumesPlanUsage(a) {
		return false
	}
	kept, _ := t.leftUsage(a)
	start, _ := t.s.period(a.Cadence, t.s.now)
	b, _ := t.s.peek(lease.BudgetKey{Assignment: r.num, Start: start})
	return b.Used < kept
}
