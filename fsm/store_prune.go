package fsm

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/replay"
)

// Two kinds of rows are deleted when they are old, because nothing reads them any more: the budgets of past
// periods, and rows that a module or a search has written for a limited time. The ledger and its sums keep what was used.
//
// An assignment keeps its latest keptPeriods budgets, whatever the clock says. So a clock that runs ahead takes no
// budget that is still in use, nor one that a carry-over looks back at. An event for a period whose budget is gone begins
// a new one, which is pruned in its turn.
const (
	keptPeriods    = 400
	keptPeriodsMS  = 35 * dayMS // all budgets of this time are kept, too
	maxPruned      = 1024       // assignments, and expired rows, in one entry
	pruneAllowance = dayMS      // of further budgets, so that an assignment is pruned once a day at most
)

// PruneRows deletes rows that have expired, and past budgets.
type PruneRows struct {
	Before []BudgetKey `msgpack:"b,omitempty"` // the earlier budgets of the same assignment are deleted
}

func (PruneRows) kind() kind { return kindPruneRows }

func expiryKey(at int64, key []byte) []byte {
	return append(binary.BigEndian.AppendUint64([]byte{tableAging, 'x'}, uint64(at)), key...)
}

// PutFor is Put for a row that is deleted some time after life has passed. The module must not keep the row in
// memory, nor write it again.
func (x *Txn) PutFor(life time.Duration, key string, value any) {
	if x.Put(key, value); !x.t.old(replay.ModuleRowsNeverExpire) {
		x.t.set(expiryKey(x.t.s.now+life.Milliseconds(), x.key(key)), nil)
	}
}

func (t *txn) applyPruneRows(c PruneRows) *Error {
	for _, k := range c.Before {
		if r := t.s.records.get(k.Assignment); r != nil && k.Start <= t.s.now-keptPeriodsMS {
			k.Start, _ = t.s.period(r.terms.Cadence, k.Start)
			t.pruneBudgets(r, k)
		}
	}
	var expired [][]byte
	_ = t.scan(expiryKey(0, nil), expiryKey(t.s.now, nil), false, func(key, _ []byte) (bool, error) { // an error fails the whole Apply call
		expired = append(expired, slices.Clone(key))
		return len(expired) < maxPruned, nil
	})
	for _, key := range expired {
		t.del(key)
		if row := key[len(expiryKey(0, nil)):]; row[0] == tableEvent {
			t.pruneRecalled(row)
		} else {
			t.del(row)
		}
	}
	return nil
}

// pruneBudgets deletes from memory too, because replicas differ in which old budgets they have there.
func (t *txn) pruneBudgets(r *assignmentRecord, before BudgetKey) {
	for b := r.budgets; b != nil && b.Key.Start < before.Start; b = r.budgets {
		r.drop(b)
		t.s.dequeue(b)
		delete(t.s.tight, b.Key)
		t.writeBuffer.unwritten = slices.DeleteFunc(t.writeBuffer.unwritten,
			func(other *cachedBudget) bool { return other == b })
	}
	if r.seed != nil && r.seed.start < before.Start {
		r.seed = nil
	}
	t.delFew(budgetPrefix(r.num), budgetKey(before))
	if tn := t.s.accounts[r.account()]; tn.mark.PrunedBefore < before.Start {
		tn.mark.PrunedBefore = before.Start
		t.putMark(tn)
	}
}

// NextPrune returns the PruneRows that is due, or nil. It looks at some assignments from a number on, and returns the
// number to go on with; that is 0 after the last.
func (m *Machine) NextPrune(from uint64) (due *PruneRows, next uint64, err error) {
	var now int64
	var old []BudgetKey // an assignment is looked at if it has a budget before this one
	m.View(func(v *View) {
		now = v.s.now
		for num := from; num < min(from+maxPruned, v.s.nextAssignment); num++ {
			r := v.s.records.get(num)
			if r == nil || r.terms.Cadence.Every == EveryNever {
				continue
			}
			start, end := v.Period(r.terms.Cadence, now)
			if before := now - max(keptPeriodsMS, keptPeriods*(end-start)) - pruneAllowance; r.created < before {
				old = append(old, BudgetKey{Assignment: num, Start: before})
			}
		}
		if next = from + maxPruned; next >= v.s.nextAssignment {
			next = 0
		}
	})
	var c PruneRows
	for _, k := range old {
		before, ok, err := m.prunable(k, now)
		if err != nil {
			return nil, next, err
		}
		if ok {
			c.Before = append(c.Before, before)
		}
	}
	expired, err := m.hasRow(expiryKey(0, nil), expiryKey(max(0, now-pruneAllowance), nil))
	if err != nil || !expired && len(c.Before) == 0 {
		return nil, next, err
	}
	return &c, next, nil
}

// prunable returns before which budget those of an assignment can be deleted. ok is false unless one of them is before old.
func (m *Machine) prunable(old BudgetKey, now int64) (before BudgetKey, ok bool, err error) {
	prefix := budgetPrefix(old.Assignment)
	if ok, err = m.hasRow(prefix, budgetKey(old)); !ok {
		return before, false, err
	}
	before, rows := old, 0
	err = m.scan(prefix, budgetKey(BudgetKey{Assignment: old.Assignment, Start: now}), true, func(key, _ []byte) (_ bool, err error) {
		_, before.Start, err = splitBudgetKey(key)
		rows++
		return rows < keptPeriods, err
	})
	if err != nil || rows < keptPeriods {
		return before, false, err
	}
	before.Start = min(before.Start, now-keptPeriodsMS)
	ok, err = m.hasRow(prefix, budgetKey(BudgetKey{Assignment: old.Assignment, Start: min(before.Start, old.Start)}))
	return before, ok, err
}

func (m *Machine) hasRow(lower, upper []byte) (found bool, err error) {
	err = m.scan(lower, upper, false, func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	return found, err
}

// prunedBefore returns before which time an assignment may lack budgets, or have only a part of their usage.
func (v *verifier) prunedBefore(num uint64) (before int64, err error) {
	rows := 0
	if v.mark.PrunedBefore != 0 {
		lower, upper := prefixRange(budgetPrefix(num))
		err = v.scan(lower, upper, false, func(_, _ []byte) (bool, error) {
			rows++
			return rows < keptPeriods, nil
		})
	}
	if rows < keptPeriods {
		return math.MinInt64, err
	}
	return v.mark.PrunedBefore, err
}
