package verify

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// budgetCheck recomputes the used amount of each budget. A budget is one period of an assignment, which is a configured
// limit.
//
//	used = initial usage + the charges of the ledger lines, in order + forfeited leases
//
// The initial usage is either stored as a schema.ResumedUsage, or was counted by a backfill. A backfill counts the
// lines that name the assignment's entity, fall into the assignment's first period, and were settled before the
// assignment was created. A correction adds its difference but never takes the used amount below zero, as in package
// fsm. The budgets of a deleted assignment are deleted too, so charges to such budgets are ignored.
type budgetCheck struct {
	v      *verifier
	passes int
	pass   int

	// assignments holds the assignments that the current pass checks, by assignment number.
	assignments map[uint64]*checkedAssignment
	// backfilled holds, by entity ID, the assignments (configured limits) whose initial usage was counted from earlier
	// ledger lines. It holds only the assignments that the current pass over the lines checks.
	backfilled map[string][]*checkedAssignment
	used       map[lease.BudgetKey]*checkedBudget
}

// newBudgetCheck counts the account's assignments and budgets, to decide how many passes over the ledger lines are
// needed to check them within the memory limit.
func newBudgetCheck(v *verifier) (*budgetCheck, error) {
	c := &budgetCheck{v: v}
	rows := 0
	err := c.each(func(a *schema.Assignment) error {
		rows++
		lower, upper := schema.PrefixRange(schema.BudgetPrefix(a.Num))
		return v.Scan(lower, upper, false, func(_, _ []byte) (bool, error) {
			rows++
			return true, v.step()
		})
	})
	c.passes = 1 + rows/v.maxRows
	return c, err
}

// each calls visit with each of the account's assignments, and skips assignments that cannot be read.
func (c *budgetCheck) each(visit func(a *schema.Assignment) error) error {
	v := c.v
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableAssignmentID, v.account))
	return v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		var num uint64
		var a schema.Assignment
		err := schema.DecodeValue(value, &num)
		ok := false
		if err == nil {
			ok, err = v.Get(schema.AssignmentKey(num), &a)
		}
		if ledger.IsReadFailure(err) {
			return false, err
		}
		if err != nil || !ok || a.Num != num {
			// Report an unreadable assignment only during the initial count, and not again in every pass.
			if c.passes == 0 {
				v.fault(Fault{
					Kind: FaultUnreadable, Where: fmt.Sprintf("budget %q", key[len(lower):]),
					Found: fmt.Sprintf("number %d, stored %v, %v", num, ok, err),
				})
			}
			return true, nil
		}
		return true, errors.Join(visit(&a), v.step())
	})
}

func (c *budgetCheck) begin(pass int) {
	c.pass = pass
	c.used = map[lease.BudgetKey]*checkedBudget{}
	c.assignments = nil
}

// mine reports whether the current pass over the ledger lines checks the assignment with the given number.
func (c *budgetCheck) mine(num uint64) bool { return num%uint64(c.passes) == uint64(c.pass) }

// load reads the assignments that the current pass checks, unless they are already loaded.
func (c *budgetCheck) load() error {
	if c.assignments != nil {
		return nil
	}
	c.assignments = map[uint64]*checkedAssignment{}
	c.backfilled = map[string][]*checkedAssignment{}
	if c.pass >= c.passes {
		return nil
	}
	return c.each(func(a *schema.Assignment) error {
		if !c.mine(a.Num) {
			return nil
		}
		checked := &checkedAssignment{Assignment: *a}
		c.assignments[a.Num] = checked
		err := c.resume(a)
		if err != nil {
			return err
		}
		if checked.pruned, err = c.v.prunedBefore(a.Num); err != nil ||
			!a.Backfill || a.Count != schema.BackfillNone || a.IsBackfilledByDefault() {
			return err
		}
		checked.start, checked.end = c.v.zone.Rules.Period(a.Cadence, a.CreatedAt)
		c.backfilled[a.Entity] = append(c.backfilled[a.Entity], checked)
		checked.made, err = c.v.auditIndex(schema.ActionAssignmentPut, a.ID, a.CreatedAt)
		return err
	})
}

// resume sets a recomputed budget to the usage that its assignment took over when it began. No ledger line charges that
// usage to the assignment. See fsm/budget_policy_usage.go, fsm/plan_adopt.go, fsm/budget_successor.go and
// fsm/budget_count.go.
func (c *budgetCheck) resume(a *schema.Assignment) error {
	var resumed schema.ResumedUsage
	found, err := c.v.Get(schema.ResumedUsageKey(a.Account, a.Num), &resumed)
	if found && err == nil {
		c.budget(lease.BudgetKey{Assignment: a.Num, Start: resumed.Start}).used = resumed.Used
	}
	return err
}

// line adds a ledger line's charges to the recomputed budgets of the current pass.
func (c *budgetCheck) line(l *schema.Line) error {
	if err := c.load(); err != nil {
		return err
	}
	if len(c.backfilled) > 0 {
		c.count(l)
	}
	for i := range l.Event.Charges {
		charge := &l.Event.Charges[i]
		if a := c.assignments[charge.Budget.Assignment]; a == nil || charge.Budget.Start < a.pruned {
			continue
		}
		b := c.budget(charge.Budget)
		b.used = saturate.Add(b.used, charge.Amount)
		if l.Kind != schema.KindUsage && b.used < 0 {
			b.used, b.clamped = 0, true
		}
	}
	return nil
}

func (c *budgetCheck) budget(k lease.BudgetKey) *checkedBudget {
	b := c.used[k]
	if b == nil {
		b = &checkedBudget{}
		c.used[k] = b
	}
	return b
}

// count adds a ledger line to the initial usage of each assignment that was created after the line was written, and
// whose entity and first period match the line.
func (c *budgetCheck) count(l *schema.Line) {
	e := &l.Event
	for i, id := range e.Chain {
		if slices.Index(e.Chain, id) < i {
			continue
		}
		for _, a := range c.backfilled[id] {
			if !c.v.settledBefore(l, a.CreatedAt, a.made) || e.At < a.start || e.At >= a.end {
				continue
			}
			b := c.budget(lease.BudgetKey{Assignment: a.Num, Start: a.start})
			before := max(0, b.backfill)
			b.backfill = saturate.Add(b.backfill, schema.AmountInPeriod(e.Usage, a.Capability, a.start, a.end))
			b.used = saturate.Add(b.used, max(0, b.backfill)-before)
		}
	}
}

// compare compares the stored budgets of the current pass with the recomputed budgets. It also reports each budget that
// ledger lines have charged but the store lacks.
func (c *budgetCheck) compare() error {
	if err := c.load(); err != nil {
		return err
	}
	v := c.v
	for _, num := range slices.Sorted(maps.Keys(c.assignments)) {
		a := c.assignments[num]
		lower, upper := schema.PrefixRange(schema.BudgetPrefix(num))
		err := v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
			var b lease.Budget
			if err := schema.DecodeValue(value, &b); err != nil {
				v.fault(Fault{
					Kind: FaultUnreadable, Where: fmt.Sprintf("a period of budget %s of %q", a.ID, a.Entity),
					Found: err.Error(),
				})
				return true, v.step()
			}
			err := c.one(a, &b)
			delete(c.used, b.Key)
			return true, errors.Join(err, v.step())
		})
		if err != nil {
			return err
		}
	}
	for _, k := range sorting.CollectBy(maps.Keys(c.used), lease.BudgetKey.Compare) {
		if want := c.used[k]; want.used != 0 && k.Start > v.unsureBudgets() && k.Start >= c.assignments[k.Assignment].pruned {
			v.fault(Fault{
				Kind: FaultBudget, Where: c.assignments[k.Assignment].name(k.Start),
				Want: fmt.Sprintf("used %d", want.used), Found: "no budget",
			})
		}
	}
	return nil
}

// one compares a stored budget's used amount with the recomputed amount. A budget whose amount cannot be recomputed
// exactly is counted as unchecked.
func (c *budgetCheck) one(a *checkedAssignment, b *lease.Budget) error {
	v := c.v
	want := checkedBudget{}
	if x := c.used[b.Key]; x != nil {
		want = *x
	}
	used := saturate.Add(want.used, b.Forfeited)
	if b.Key.Start <= v.unsureBudgets() || b.Key.Start < a.pruned || want.clamped && b.Forfeited != 0 {
		v.report.UncheckedBudgets++
		return nil
	}
	v.report.Budgets++
	if b.Used != used {
		v.fault(Fault{
			Kind: FaultBudget, Where: a.name(b.Key.Start), Want: fmt.Sprintf("used %d", used),
			Found: fmt.Sprintf("used %d", b.Used),
		})
	}
	return nil
}

// checkedBudget is a budget's usage as recomputed from the ledger lines.
type checkedBudget struct {
	used int64
	// backfill is the sum of the lines from before the assignment was created. If refunds exceed the spending, the sum
	// is negative and the budget's used amount starts at zero.
	backfill int64
	// clamped is true if a correction would have taken the budget's used amount below zero.
	clamped bool
}

// checkedAssignment is an assignment with the facts that are needed to recompute its budgets.
type checkedAssignment struct {
	schema.Assignment
	// made is the log index of the entry that created the assignment. It is set only if the assignment's initial usage
	// must be recomputed from earlier ledger lines.
	made uint64
	// start and end bound the period in which the assignment was created, in Unix milliseconds.
	start, end int64
	// pruned is the time before which the assignment's budgets may have been deleted, and so cannot be checked.
	pruned int64
}

// name describes the assignment's budget for the period with the given start, for the text of a fault.
func (a *checkedAssignment) name(start int64) string {
	return fmt.Sprintf("budget of %s of %q (%s), %s from %s", a.Capability, a.Entity, a.ID, a.Cadence.Every,
		schema.Timestamp(start))
}

// unsureBudgets returns the latest start of a budget period that dropped or written-off lines may have charged. It
// returns math.MinInt64 if the ledger still has all its lines.
func (v *verifier) unsureBudgets() int64 {
	if v.mark.Dropped == 0 && len(v.mark.WriteOffs) == 0 {
		return math.MinInt64
	}
	return v.lostUntil
}

// prunedBefore returns the time before which an assignment's budgets may have been deleted for their age, and so may be
// missing or incomplete. It returns math.MinInt64 if no budget of the assignment can have been deleted.
func (v *verifier) prunedBefore(num uint64) (before int64, err error) {
	rows := 0
	if v.mark.PrunedBefore != 0 {
		lower, upper := schema.PrefixRange(schema.BudgetPrefix(num))
		err = v.Scan(lower, upper, false, func(_, _ []byte) (bool, error) {
			rows++
			return rows < schema.KeptPeriods, nil
		})
	}
	if rows < schema.KeptPeriods {
		return math.MinInt64, err
	}
	return v.mark.PrunedBefore, err
}
