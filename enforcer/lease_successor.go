package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// A budget that moves to another billing day has a successor; see fsm/budget_successor.go. Reservations on this node's leases
// still hold of the predecessor, until rule N14 has made them rows. The log counts those in the successor.

// predecessors returns the periods that a budget has replaced, oldest first.
func (e *Enforcer) predecessors(it *planItem) (keys []lease.BudgetKey) {
	if it.succeeds {
		e.m.View(func(v *fsm.View) { keys = v.Predecessors(it.meter.num) })
	}
	return keys
}

// firstNumber returns the number of a budget's oldest predecessor, or else its own.
func (e *Enforcer) firstNumber(it *planItem) uint64 {
	if keys := e.predecessors(it); len(keys) > 0 {
		return keys[0].Assignment
	}
	return it.meter.num
}

// findAll returns the slots that this node has of some budgets.
func (b *book) findAll(keys []lease.BudgetKey) (slots []*slot) {
	for _, key := range keys {
		if s := b.find(key); s != nil {
			slots = append(slots, s)
		}
	}
	return slots
}

// holdsOutsideRows reports whether reservations hold something of the slot or its predecessors. mu is held.
func (s *slot) holdsOutsideRows() bool {
	return s.Held() > 0 || slices.ContainsFunc(s.replaced, func(old *slot) bool {
		old.mu.Lock()
		defer old.mu.Unlock()
		return !old.gone && old.Held() > 0
	})
}

// onSuccessors moves holds from the journal to their budgets' successors, because a replaced budget gets no new slot.
func (e *Enforcer) onSuccessors(holds []holdOf) (moved []holdOf) {
	e.m.View(func(v *fsm.View) {
		for _, h := range holds {
			h.Budget = v.Successor(h.Budget)
			i := slices.IndexFunc(moved, func(o holdOf) bool { return o.Budget == h.Budget && o.On == h.On })
			if i < 0 {
				moved = append(moved, h)
			} else {
				moved[i].Amount += h.Amount
			}
		}
	})
	return moved
}
