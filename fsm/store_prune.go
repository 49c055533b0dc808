package fsm

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// PruneRows deletes rows that have expired, and past budgets.
type PruneRows struct {
	Before []lease.BudgetKey `msgpack:"b,omitempty"` // the earlier budgets of the same assignment are deleted
}

func (PruneRows) kind() kind { return kindPruneRows }

// PutFor is Put for a row that is deleted some time after life has passed. The module must not keep the row in
// memory, nor write it again.
func (x *Txn) PutFor(life time.Duration, key string, value any) {
	if x.Put(key, value); !x.t.old(replay.ModuleRowsNeverExpire) {
		x.t.set(schema.ExpiryKey(x.t.s.now+life.Milliseconds(), x.key(key)), nil)
	}
}

func (t *txn) applyPruneRows(c PruneRows) *schema.Error {
	for _, k := range c.Before {
		if r := t.s.records.get(k.Assignment); r != nil && k.Start <= t.s.now-schema.KeptPeriodsMS {
			k.Start, _ = t.s.period(r.terms.Cadence, k.Start)
			t.pruneBudgets(r, k)
		}
	}
	var expired [][]byte
	_ = t.Scan(schema.ExpiryKey(0, nil), schema.ExpiryKey(t.s.now, nil), false, func(key, _ []byte) (bool, error) { // an error fails the whole Apply call
		expired = append(expired, slices.Clone(key))
		return len(expired) < schema.MaxPruned, nil
	})
	for _, key := range expired {
		t.del(key)
		if row := key[len(schema.ExpiryKey(0, nil)):]; row[0] == schema.TableEvent {
			t.pruneRecalled(row)
		} else {
			t.del(row)
		}
	}
	return nil
}

// pruneBudgets deletes from memory too, because replicas differ in which old budgets they have there.
func (t *txn) pruneBudgets(r *assignmentRecord, before lease.BudgetKey) {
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
	t.delFew(schema.BudgetPrefix(r.num), schema.BudgetKey(before))
	if tn := t.s.accounts[r.account()]; tn.mark.PrunedBefore < before.Start {
		tn.mark.PrunedBefore = before.Start
		t.putMark(tn)
	}
}

// NextPrune returns the PruneRows that is due, or nil. It looks at some assignments from a number on, and returns the
// number to go on with; that is 0 after the last.
func (m *Machine) NextPrune(from uint64) (due *PruneRows, next uint64, err error) {
	var now int64
	var old []lease.BudgetKey // an assignment is looked at if it has a budget before this one
	m.View(func(v *View) {
		now = v.s.now
		for num := from; num < min(from+schema.MaxPruned, v.s.nextAssignment); num++ {
			r := v.s.records.get(num)
			if r == nil || r.terms.Cadence.Every == schema.EveryNever {
				continue
			}
			start, end := v.Period(r.terms.Cadence, now)
			if before := now - max(schema.KeptPeriodsMS,
				schema.KeptPeriods*(end-start)) - schema.PruneDelayMS; r.created < before {
				old = append(old, lease.BudgetKey{Assignment: num, Start: before})
			}
		}
		if next = from + schema.MaxPruned; next >= v.s.nextAssignment {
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
	expired, err := m.hasRow(schema.ExpiryKey(0, nil), schema.ExpiryKey(max(0, now-schema.PruneDelayMS), nil))
	if err != nil || !expired && len(c.Before) == 0 {
		return nil, next, err
	}
	return &c, next, nil
}

// prunable returns before which budget those of an assignment can be deleted. ok is false unless one of them is before old.
func (m *Machine) prunable(old lease.BudgetKey, now int64) (before lease.BudgetKey, ok bool, err error) {
	prefix := schema.BudgetPrefix(old.Assignment)
	if ok, err = m.hasRow(prefix, schema.BudgetKey(old)); !ok {
		return before, false, err
	}
	before, rows := old, 0
	err = m.scan(prefix, schema.BudgetKey(lease.BudgetKey{Assignment: old.Assignment, Start: now}), true,
		func(key, _ []byte) (_ bool, err error) {
			_, before.Start, err = schema.SplitBudgetKey(key)
			rows++
			return rows < schema.KeptPeriods, err
		})
	if err != nil || rows < schema.KeptPeriods {
		return before, false, err
	}
	before.Start = min(before.Start, now-schema.KeptPeriodsMS)
	ok, err = m.hasRow(prefix, schema.BudgetKey(lease.BudgetKey{
		Assignment: old.Assignment, Start: min(before.Start, old.Start),
	}))
	return before, ok, err
}

func (m *Machine) hasRow(lower, upper []byte) (found bool, err error) {
	err = m.scan(lower, upper, false, func(_, _ []byte) (bool, error) {
		found = true
		return false, nil
	})
	return found, err
}
