package enforcer

import "github.com/bursar-dev/bursar/fsm"

// hasAllocation reports whether one of the call's chains has an allocation from the pool at a level. Such a
// call does not match the pool's rest; see fsm/allocated_rest.go. Of the budgets below a pool in one chain,
// only the highest can be allocated from it.
func (sc *scratch) hasAllocation(pool *compiled, rest *fsm.Terms) bool {
	allocated := false
	for _, at := range sc.path {
		if allocated && at.id == pool.id {
			return true
		}
		for i := range at.items {
			if t := at.items[i].terms; t.Divides(rest) {
				allocated = t.Mode == fsm.Allocated
			}
		}
		allocated = allocated && at.up != nil // the next chain begins after the root
	}
	return false
}
