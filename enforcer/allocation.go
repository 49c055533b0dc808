package enforcer

import "github.com/bursar-dev/bursar/fsm"

// hasAllocation reports whether one of the call's chains has an allocation from the pool at a level, which the
// caller may spend. Such a call does not match the pool's rest; see fsm/budget_allocation_guarantee.go. Of the budgets below a
// pool in one chain, only the highest can be allocated from it.
func (sc *scratch) hasAllocation(pool *compiled, rest *fsm.Terms) bool {
	allocated := false
	for n, at := range sc.path {
		if allocated && at.id == pool.id {
			return true
		}
		if t := at.dividing(rest); t != nil {
			allocated = t.Mode == fsm.Allocated && sc.mayLoosen(n)
		}
		allocated = allocated && at.up != nil // the next chain begins after the root
	}
	return false
}

// guaranteedToOthers reports whether a budget at a level of the path is a guaranteed allocation, or the rest of one,
// that the caller may not spend. The call pays from the pool's rest, and must not use up the allocation as well.
func (sc *scratch) guaranteedToOthers(n int, it *planItem) bool {
	own := it.terms
	if it.rest {
		own = sc.path[n].dividing(it.terms)
	}
	if own.Mode != fsm.Allocated || sc.mayLoosen(n) {
		return false
	}
	for ; sc.path[n].up != nil && n+1 < len(sc.path); n++ {
		if pool := sc.path[n+1].dividing(own); pool != nil {
			return pool.Guarantee
		}
	}
	return false
}

// dividing returns the terms of the level's budget that is in one tree of pools and allocations with like, or nil.
func (at *compiled) dividing(like *fsm.Terms) *fsm.Terms {
	for i := range at.items {
		if t := at.items[i].terms; t.Divides(like) {
			return t
		}
	}
	return nil
}
