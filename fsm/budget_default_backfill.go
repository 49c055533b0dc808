package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A default with Backfill gives budgets that count their period; see budget_count.go. This file says which of them do, and
// what becomes of a budget that another default has given.

// backfills reports whether a new budget of a default begins with its period's usage.
func (s *state) backfills(d *schema.Default, b *schema.Assignment) bool {
	switch {
	case !d.Backfill || b.Cadence.Every == schema.EveryNever:
		return false
	case s.old(replay.BudgetsStartAtZero):
		return len(b.Models) == 0
	case d.Subject == "":
		return true
	}
	// A value gets its budgets with its first call. So under a default that is older than the period, a new value has used nothing.
	start, _ := s.period(b.Cadence, s.now)
	return d.UpdatedAt+unawareMS >= start
}

// backfillSubjectDefaults gives Backfill to the stored defaults of subjects, which could not have it. Their stored budgets
// keep their counts.
func (t *txn) backfillSubjectDefaults() {
	for _, account := range sorting.Keys(t.s.accounts) {
		tn := t.s.accounts[account]
		for _, id := range sorting.Keys(tn.defaults.byID) {
			old := tn.defaults.byID[id]
			if old.Subject == "" {
				continue
			}
			d := *old
			d.Backfill = true
			tn.defaults.remove(old)
			tn.defaults.add(&d)
			t.put(schema.DefaultKey(account, id), &d)
		}
	}
}

// mayLackUsage reports whether a step has a default with Backfill take over a budget that has begun during its period, and
// without the usage within its present customer. A budget with raises is taken over as it is, because they would end with it.
func (s *state) mayLackUsage(tn *accountState, x step) bool {
	if x.r == nil || !x.to.backfills {
		return false
	}
	old := s.assignment(x.r)
	sum := s.backfillFor(tn, old.Spender(), old)
	isOfOtherDefault := old.Default != "" && old.Default != x.to.from.ID
	wasBackfilledHere := old.Backfill && old.BackfillWithin == sum.Within
	hasCounted := old.CreatedAt <= sum.Start || wasBackfilledHere
	return isOfOtherDefault && !hasCounted && len(old.Raises) == 0
}

// isCounted reports whether this entry has the sum for a step's budget, and the budget has used at least that.
func (t *txn) isCounted(tn *accountState, sp schema.Spender, x step) bool {
	wanted := t.s.backfillFor(tn, sp, x.to.Assignment)
	sum, isSummed := t.backfills[wanted.Key()]
	b, _ := t.s.peek(lease.BudgetKey{Assignment: x.r.num, Start: wanted.Start})
	return isSummed && !sum.Unfinished && sum.Amount <= b.Used
}

// recount replaces a step's budget by one that begins with its period's usage, or leaves that to an entry that has the sum.
func (t *txn) recount(tn *accountState, sp schema.Spender, x step) {
	a := x.to.assignment(sp, nil, t.s.now)
	wanted := t.s.backfillFor(tn, sp, a)
	if _, isSummed := t.backfills[wanted.Key()]; !isSummed {
		t.awaitBackfill(tn, sp.Entity)
		return
	}
	t.deleteAssignment(tn, x.r)
	a.ID = schema.GeneratedAssignmentID(t.s.now, t.s.nextAssignment)
	t.createBackfilled(tn, a)
}

// awaitBackfill has the leader look for the spenders that this entry leaves behind at an entity.
func (t *txn) awaitBackfill(tn *accountState, entity string) {
	switch t.cmd.Body.(type) {
	case PutEntities, SyncEntities, PutDefault: // their writers call Backfill
	default:
		tn.defaults.changes.add(t.index, entity)
	}
}

// createBackfilled makes a default's budget that counts its period.
func (t *txn) createBackfilled(tn *accountState, a *schema.Assignment) {
	if t.old(replay.BudgetsStartAtZero) {
		t.createIfSummed(tn, a)
		return
	}
	a.Backfill = true
	t.createAssignment(tn, a, 0)
}

// noteForgotten has a value's next budgets start at zero, which is what a person who forgets the value wants.
func (t *txn) noteForgotten(tn *accountState, sp schema.Spender) {
	if slices.ContainsFunc(t.s.dues(tn, sp), func(x due) bool { return x.backfills }) {
		t.put(schema.ForgottenKey(tn.ID, sp), t.s.now)
	}
}

// skipForgottenUsage changes the steps of a value that has come back after noteForgotten.
func (t *txn) skipForgottenUsage(tn *accountState, sp schema.Spender, steps []step) {
	if sp.Subject == "" || !slices.ContainsFunc(steps, func(x step) bool { return x.to.backfills }) {
		return
	}
	var at int64
	if wasForgotten, _ := t.Get(schema.ForgottenKey(tn.ID, sp), &at); !wasForgotten {
		return
	}
	t.del(schema.ForgottenKey(tn.ID, sp))
	for i := range steps {
		if to := &steps[i].to; to.backfills && to.from.CreatedAt <= at {
			to.backfills = false
		}
	}
}

// Subtree returns the ids of an entity and of all below it.
func (m *Machine) Subtree(account, top string) (ids []string) {
	m.View(func(v *View) {
		if v.Entity(account, top) == nil {
			return
		}
		v.s.accounts[account].walk(top, func(e *schema.Entity, _ int) bool {
			ids = append(ids, e.ID)
			return true
		})
	})
	return ids
}
