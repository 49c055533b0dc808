package budgets

import (
	"cmp"
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: a budget that comes to a customer with its entity has counted another customer's calls.
//
// It goes on counting them, so an embedded view shows the true limit and what is truly left. As used, the view has only the
// known usage: what was charged within its customer.

// knownUsage returns, by index, what an embedded view may know of the usage of budgets that have come from another
// customer. What is available stays as it is. Credits belong to their entity, so those budgets stay whole.
func knownUsage(ctx context.Context, rows []budgetRow) (map[int]int64, error) {
	if report.FenceOf(ctx) == nil {
		return nil, nil
	}
	uses := make([]budgetUse, len(rows))
	for i := range rows {
		r := &rows[i]
		uses[i] = useOf(&r.assignment, &r.budget, r.start, r.end)
	}
	return knownPartOf(ctx, uses)
}

// IsOfFormerCustomer reports whether a budget may be of an end user or a member whom only another customer has had. That
// is so at an entity that has arrived, unless the person has called here in this period, or a view has set the budget.
func (h *Handlers) IsOfFormerCustomer(ctx context.Context, a *schema.Assignment) (bool, error) {
	arrivals, err := api.Arrivals(ctx)
	if _, hasArrived := arrivals[a.Entity]; !hasArrived || a.Subject == "" || a.OfView {
		return false, err
	}
	start, end := h.Machine().ZoneRules().Period(a.Cadence, api.Now())
	sum, err := report.FenceOf(ctx).SubjectSum(ctx, report.EntityRange{Entity: a.Entity, From: start, To: end}, a.Subject)
	if sum != nil || err != nil {
		return sum == nil || sum.Events() == 0, err
	}
	var used int64
	h.Machine().View(func(v *fsm.View) {
		if present := v.AssignmentByNum(a.Num); present != nil {
			used = v.Budget(present, start).Used
		}
	})
	return used == 0, nil
}

// withoutFormer leaves out the items whose budgets all are of a former customer.
func withoutFormer[T any](ctx context.Context, h *Handlers, items []T, budgetsOf func(*fsm.View, *T) []*schema.Assignment) (kept []T, err error) {
	if arrivals, err := api.Arrivals(ctx); len(arrivals) == 0 || err != nil {
		return items, err
	}
	for i := range items {
		var budgets []*schema.Assignment
		h.Machine().View(func(v *fsm.View) { budgets = budgetsOf(v, &items[i]) })
		isKnown := slices.ContainsFunc(budgets, func(a *schema.Assignment) bool {
			isFormer, failure := h.IsOfFormerCustomer(ctx, a)
			err = cmp.Or(err, failure)
			return !isFormer
		})
		if isKnown {
			kept = append(kept, items[i])
		}
	}
	return kept, err
}

// listValuesSeen is fsm.Machine.ListValues without those of a former customer. Its page may be short, and its next cursor
// may name such a value.
func (h *Handlers) listValuesSeen(ctx context.Context, account string, like schema.Spender, after string, limit int) ([]schema.Spender, string, error) {
	values, next, err := h.Machine().ListValues(account, like, after, limit)
	if err == nil {
		values, err = withoutFormer(ctx, h, values, func(v *fsm.View, sp *schema.Spender) []*schema.Assignment { return v.BudgetsOf(account, *sp) })
	}
	return values, next, err
}

// budgetUse is what a budget has counted in its present period.
type budgetUse struct {
	schema.Spender
	capability       string
	start, end, used int64
}

// useOf returns the zero budgetUse for credits.
func useOf(a *schema.Assignment, b *lease.Budget, start, end int64) budgetUse {
	if b.Credits != nil {
		return budgetUse{}
	}
	return budgetUse{a.Spender(), a.Capability, start, end, b.Used}
}

// knownPartOf returns, by index, the known usage of those budgets that may have counted more.
func knownPartOf(ctx context.Context, uses []budgetUse) (map[int]int64, error) {
	ranges, known := make([]report.EntityRange, len(uses)), map[int]int64{}
	note := func(i int, sum *ledger.Sum) {
		if sum != nil {
			known[i] = min(uses[i].used, max(0, report.AmountOf(sum, uses[i].capability)))
		}
	}
	for i, u := range uses {
		r := report.EntityRange{Entity: u.Entity, From: u.start, To: u.end}
		switch {
		case u.used <= 0:
		case u.Subject == "":
			ranges[i] = r
		default:
			sum, err := report.FenceOf(ctx).SubjectSum(ctx, r, u.Subject)
			if err != nil {
				return nil, err
			}
			note(i, sum)
		}
	}
	sums, err := report.FenceOf(ctx).Sums(ctx, ranges)
	for i, sum := range sums {
		note(i, sum)
	}
	return known, err
}

// fencedBudgets has the known usage of the budgets that have counted more, by entity and number of the assignment.
type fencedBudgets map[string]map[uint64]int64

// fencedBudgetsIn returns those of a subtree, for a ranking by amounts. A caller who is no embedded view has none.
func (h *Handlers) fencedBudgetsIn(ctx context.Context, account, subtree string) (fencedBudgets, error) {
	if report.FenceOf(ctx) == nil {
		return nil, nil
	}
	var uses []budgetUse
	var numbers []uint64
	var sketcher fsm.Sketcher
	now := api.Now()
	h.Machine().EachEntity(fsm.EntityQuery{Account: account, Part: fsm.PartAt(subtree), Sketcher: &sketcher}, func(v *fsm.View, e *schema.Entity) bool {
		sketcher.EachUpcoming(v, e, "", now, func(r *fsm.TreeRow) {
			if r.Budget.Credits == nil && r.Budget.Used > 0 {
				uses = append(uses, budgetUse{schema.Spender{Entity: e.ID}, r.Assignment.Capability, r.Start, r.End, r.Budget.Used})
				numbers = append(numbers, r.Assignment.Num)
			}
		})
		return ctx.Err() == nil
	})
	known, err := knownPartOf(ctx, uses)
	fenced := fencedBudgets{}
	for i, used := range known {
		fenced.note(uses[i].Entity, numbers[i], used)
	}
	return fenced, err
}

// note keeps a budget's known usage, unless f is nil because nothing is ranked.
func (f fencedBudgets) note(entity string, num uint64, used int64) {
	if f == nil {
		return
	}
	if f[entity] == nil {
		f[entity] = map[uint64]int64{}
	}
	f[entity][num] = used
}

// asKnown returns a row with its known usage. It does not change r.
func (f fencedBudgets) asKnown(r *fsm.TreeRow) *fsm.TreeRow {
	used, isFenced := f[r.Entity.ID][r.Assignment.Num]
	if !isFenced {
		return r
	}
	known := *r
	known.Budget.Used = used
	return &known
}

// predatesArrival returns a function that reports whether a record of a budget, such as a debit, is from before its entity
// came to an embedded view's customer. Errors: as of Assignment.
func (h *Handlers) predatesArrival(ctx context.Context, account, id string) (func(at int64) bool, error) {
	budget, err := h.Assignment(ctx, account, id)
	if err != nil {
		return nil, err
	}
	arrivals, err := api.Arrivals(ctx)
	return func(at int64) bool { return arrivals.Predates(budget.Entity, at) }, err
}
