package verify

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// budgetCheck recomputes what budgets have used:
//
//	used = what its backfill counted or it resumed of a plan + what its lines charged, in their order + Forfeited
//
// Usage adds, and a correction adds its difference but never goes below zero, as txn.charge does. The charges stand
// in the lines. A backfill counted the lines before the entry that made the assignment which name its
// entity, in the present period. Budgets of assignments that are gone are gone with them.
type budgetCheck struct {
	v      *verifier
	passes int
	pass   int

	assignments map[uint64]*checkedAssignment   // of this pass
	backfilled  map[string][]*checkedAssignment // of those, by entity
	used        map[lease.BudgetKey]*checkedBudget
}

type checkedAssignment struct {
	schema.Assignment
	made       uint64 // log index of the entry that made it, where it matters
	start, end int64  // the period that it was made in
	pruned     int64  // periods before this time cannot be checked
}

type checkedBudget struct {
	used     int64
	backfill int64 // negative if refunds exceed the spend; used then begins at zero
	clamped  bool  // a correction would have gone below zero
}

// newBudgetCheck counts the account's budgets to decide how many passes they take.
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
	c.passes = 1 + rows/v.limit
	return c, err
}

// each calls f with each of the account's assignments.
func (c *budgetCheck) each(f func(a *schema.Assignment) error) error {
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
			if c.passes == 0 { // once
				v.fault(Fault{
					Kind: FaultUnreadable, Where: fmt.Sprintf("budget %q", key[len(lower):]),
					Found: fmt.Sprintf("number %d, stored %v, %v", num, ok, err),
				})
			}
			return true, nil
		}
		return true, errors.Join(f(&a), v.step())
	})
}

func (c *budgetCheck) begin(pass int) {
	c.pass = pass
	c.used = map[lease.BudgetKey]*checkedBudget{}
	c.assignments = nil
}

func (c *budgetCheck) mine(num uint64) bool { return num%uint64(c.passes) == uint64(c.pass) }

// load reads the pass's assignments, the first time that they are needed.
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
		x := &checkedAssignment{Assignment: *a}
		c.assignments[a.Num] = x
		err := c.resume(a)
		if err != nil {
			return err
		}
		if x.pruned, err = c.v.prunedBefore(a.Num); err != nil || !a.Backfill || a.Count != schema.BackfillNone ||
			a.IsBackfilledByDefault() {
			return err
		}
		x.start, x.end = c.v.zone.Rules.Period(a.Cadence, a.CreatedAt)
		c.backfilled[a.Entity] = append(c.backfilled[a.Entity], x)
		x.made, err = c.v.auditIndex(schema.ActionAssignmentPut, a.ID, a.CreatedAt)
		return err
	})
}

// resume adds what a budget began with; see budget_policy_usage.go, plan_adopt.go, budget_successor.go and
// budget_count.go.
func (c *budgetCheck) resume(a *schema.Assignment) error {
	var resumed schema.ResumedUsage
	found, err := c.v.Get(schema.ResumedUsageKey(a.Account, a.Num), &resumed)
	if found && err == nil {
		c.budget(lease.BudgetKey{Assignment: a.Num, Start: resumed.Start}).used = resumed.Used
	}
	return err
}

// line adds what a line charged.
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

// count adds a line to the backfills that have counted it.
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

// compare compares the budgets of the pass.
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
	for _, k := range slices.SortedFunc(maps.Keys(c.used), lease.BudgetKey.Compare) {
		if want := c.used[k]; want.used != 0 && k.Start > v.unsureBudgets() && k.Start >= c.assignments[k.Assignment].pruned {
			v.fault(Fault{
				Kind: FaultBudget, Where: c.assignments[k.Assignment].name(k.Start),
				Want: fmt.Sprintf("used %d", want.used), Found: "no budget",
			})
		}
	}
	return nil
}

// unsureBudgets returns the latest start of a period that dropped lines may have charged.
func (v *verifier) unsureBudgets() int64 {
	if v.mark.Dropped == 0 && len(v.mark.WriteOffs) == 0 {
		return math.MinInt64
	}
	return v.unsure
}

// one compares one budget.
func (c *budgetCheck) one(a *checkedAssignment, b *lease.Budget) error {
	v := c.v
	want := checkedBudget{}
	if x := c.used[b.Key]; x != nil {
		want = *x
	}
	used := saturate.Add(want.used, b.Forfeited)
	if b.Key.Start <= v.unsureBudgets() || b.Key.Start < a.pruned || want.clamped && b.Forfeited != 0 {
		v.out.UncheckedBudgets++
		return nil
	}
	v.out.Budgets++
	if b.Used != used {
		v.fault(Fault{
			Kind: FaultBudget, Where: a.name(b.Key.Start), Want: fmt.Sprintf("used %d", used),
			Found: fmt.Sprintf("used %d", b.Used),
		})
	}
	return nil
}

// name returns a text that identifies a budget of the assignment.
func (a *checkedAssignment) name(start int64) string {
	return fmt.Sprintf("budget of %s of %q (%s), %s from %s", a.Capability, a.Entity, a.ID, a.Cadence.Every,
		schema.Timestamp(start))
}

// settledBefore reports whether a line is older than what was made at a time, by the log entry with an index;
// 0: that is not known. Once the log's time was reset, only the index tells.
func (v *verifier) settledBefore(l *schema.Line, at int64, index uint64) bool {
	if l.Settled == at || len(v.resets) > 0 && index != 0 {
		return l.Index <= index
	}
	return l.Settled < at
}

// auditIndex returns the log index of the entry that made target, according to the audit trail; 0:
// the trail does not have it.
func (v *verifier) auditIndex(action, target string, at int64) (index uint64, err error) {
	e, err := v.auditEntry(action, target, at)
	return e.Index, err
}

// auditEntry returns the first audit entry at a time with this action and target that had nothing
// before. It is zero if there is none. An empty action is any.
func (v *verifier) auditEntry(action, target string, at int64) (found schema.AuditEntry, err error) {
	end := uint64(1)
	err = v.Scan(schema.AuditKey(0), []byte{schema.TableAudit + 1}, true, func(_, value []byte) (bool, error) {
		var e schema.AuditEntry
		err := schema.DecodeValue(value, &e)
		end = e.Seq + 1
		return false, err
	})
	bounds := slices.Concat([]uint64{1}, v.resets, []uint64{end})
	for i := 1; i < len(bounds) && found.Seq == 0 && err == nil; i++ {
		var low uint64
		if low, err = v.auditAt(at, bounds[i-1], bounds[i]); err != nil || low >= bounds[i] {
			continue
		}
		err = v.Scan(schema.AuditKey(low), schema.AuditKey(bounds[i]), false, func(_, value []byte) (bool, error) {
			var e schema.AuditEntry
			if schema.DecodeValue(value, &e) != nil || e.At > at {
				return false, nil
			}
			if e.At == at && (action == "" || e.Action == action) && e.Target == target && e.Account == v.account && e.From == nil {
				found = e
				return false, nil
			}
			return true, v.step()
		})
	}
	return found, err
}

// auditAt returns the number of the first audit entry in [low, high) that is at or after a time, or high.
// Times must not fall between the two.
func (v *verifier) auditAt(at int64, low, high uint64) (seq uint64, err error) {
	for err == nil && low < high {
		middle := low + (high-low)/2
		var e schema.AuditEntry
		if _, err = v.Get(schema.AuditKey(middle), &e); e.At < at {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, err
}

// credits checks the books of each budget that has had a credit grant. budgetCheck has compared its Used with the lines.
//
//	each grant       granted = used + expired + voided + debited + remaining
//	the months       add up to what the grants have granted, expired and voided, to the debits, and to the budget's Used
//	the budget       Net and Drawn are the grants' sums, and its limit has Net
func (v *verifier) credits() error {
	lower, upper := schema.PrefixRange(schema.AccountPrefix(schema.TableCredits, v.account))
	return v.Scan(lower, upper, false, func(key, value []byte) (bool, error) {
		where := fmt.Sprintf("credits of budget %s", key[len(lower):])
		row, _, err := schema.DecodeItem[schema.CreditRow](value)
		if err == nil {
			err = v.creditsOf(&row, where)
		}
		if err != nil {
			v.fault(Fault{Kind: FaultUnreadable, Where: where, Found: err.Error()})
		}
		v.out.Credits++
		return true, v.step()
	})
}

func (v *verifier) creditsOf(row *schema.CreditRow, where string) error {
	c := &row.Credits
	compare := func(what string, want, found int64) {
		if want != found {
			v.fault(Fault{
				Kind: FaultCredits, Where: where + ": " + what, Want: fmt.Sprint(want), Found: fmt.Sprint(found),
			})
		}
	}
	var grants credit.CreditMovements
	var count, live, debits, debited int64
	var months credit.CreditMovements
	var deferred, booked int64
	addMonth := func(m *credit.CreditMonth) {
		months.Add(m.CreditMovements)
		for _, g := range m.Grants {
			booked += g.Money.Sum()
		}
	}
	addMonth(&c.Month)
	err := errors.Join(
		ledger.EachValue(v.r, schema.CreditPrefix(v.account, row.Assignment, schema.CreditMonths), addMonth),
		ledger.EachValue(v.r, schema.CreditPrefix(v.account, row.Assignment, schema.CreditDebits),
			func(d *schema.CreditDebit) { debits, debited = debits+1, debited+d.Amount }),
		ledger.EachValue(v.r, schema.CreditPrefix(v.account, row.Assignment, schema.CreditGrants),
			func(g *credit.CreditGrant) {
				if i := slices.IndexFunc(c.Grants, func(o credit.CreditGrant) bool { return o.Seq == g.Seq }); i >= 0 {
					g, live = &c.Grants[i], live+1
				} else {
					compare("remaining of the ended grant "+g.ID, 0, g.Remaining)
				}
				count++
				compare("granted of grant "+g.ID, g.Used+g.Expired+g.Voided+g.Debited+g.Remaining, g.Granted)
				grants.Add(g.Movements())
				if g.Books != nil {
					deferred += g.Books.Deferred
				}
			}),
	)
	if err != nil {
		return err
	}
	grants.Used, grants.Voided = grants.Used-c.Unrefunded-c.RefundDebited, grants.Voided+c.Unrefunded
	compare("number of debits", int64(c.Debits), debits)
	compare("debited in all months", debited, months.Debited)
	compare("debited from grants or owed", debited, grants.Debited+c.RefundDebited+c.Owed)
	compare("covered", credit.CoveredBy(c.Leftovers), c.Covered)
	compare("number of grants", int64(c.Made), count)
	compare("number of live grants", int64(len(c.Grants)), live)
	compare("granted in all months", grants.Granted, months.Granted)
	compare("expired in all months", grants.Expired, months.Expired)
	compare("voided in all months", grants.Voided, months.Voided)
	compare("used in all months", c.Booked, months.Used)
	compare("deferred money in all months", deferred, booked)
	compare("drawn", grants.Used, c.Drawn)
	compare("granted less expired, voided and debited", grants.Granted-grants.Expired-grants.Voided-debited, c.Net)
	if row.Num == 0 {
		return nil
	}
	var a schema.Assignment
	var b lease.Budget
	_, errAssignment := store.Get(v.r, schema.AssignmentKey(row.Num), &a)
	_, errBudget := store.Get(v.r, schema.BudgetKey(lease.BudgetKey{Assignment: row.Num}), &b)
	b.Credits = c
	compare("limit", b.OwnLimit(a.Limit, false), b.Limit)
	return errors.Join(errAssignment, errBudget)
}
