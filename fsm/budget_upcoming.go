package fsm

import (
	"iter"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: after the write of a default or of a large policy, a spender's stored budgets are out of date until its
// next call (INV5). A reader that says what can be spent has to show the budgets that this call would meet.

// UpcomingBudgets is BudgetsOf, and also follows the policies that the spender is behind. It is for readers only.
func (v *View) UpcomingBudgets(account string, sp schema.Spender) []*schema.Assignment {
	tn := v.s.accounts[account]
	if tn == nil {
		return nil
	}
	all := v.BudgetsOf(account, sp)
	for _, step := range v.s.policySteps(tn, sp) {
		if step.r == nil {
			all = append(all, step.budget)
			continue
		}
		i := slices.IndexFunc(all, func(a *schema.Assignment) bool { return a.Num == step.r.num })
		if step.budget == nil {
			all = slices.Delete(all, i, i+1)
		} else {
			all[i] = all[i].WithTermsOf(step.budget)
		}
	}
	return all
}

// UpcomingBudget is Budget for one of UpcomingBudgets, whose terms may differ from the stored ones.
func (v *View) UpcomingBudget(a *schema.Assignment, start int64) lease.Budget {
	b := v.Budget(a, start)
	r := v.s.records.get(a.Num)
	if r == nil {
		return b
	}
	if r.limit != a.Limit || r.terms.Unlimited != a.Unlimited {
		b.Unlimited, b.Limit = a.Unlimited, b.OwnLimit(a.Limit, false)
	}
	return b
}

// UpcomingRows yields a whole row for each of an entity's UpcomingBudgets, with its credits drawn. The rows have no Depth.
func (v *View) UpcomingRows(e *schema.Entity, now int64) iter.Seq[*TreeRow] {
	return func(yield func(*TreeRow) bool) {
		for _, a := range v.UpcomingBudgets(e.Account, schema.Spender{Entity: e.ID}) {
			row := &TreeRow{Entity: *e, Assignment: *a}
			row.Start, row.End = v.Period(a.Cadence, now)
			row.Budget = v.UpcomingBudget(a, row.Start).WithCreditsAt(v.ZoneRules(), now)
			if !yield(row) {
				return
			}
		}
	}
}
