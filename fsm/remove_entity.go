package fsm

import "slices"

// remove deletes an entity with its assignments, unless something is below it. Only modules remove
// entities, and only those that no ledger line has in its chain: sums and statements look those up.
func (t *txn) remove(tn *tenant, id string) {
	m := tn.entities[id]
	if m == nil || id == tn.ID || m.children != nil && len(m.children.runs) > 0 {
		return
	}
	for _, r := range slices.Collect(m.records()) {
		t.deleteAssignment(tn, r)
	}
	tn.removeEntity(id)
	tn.moves++ // a reader of rows may stand on it
	t.del(entityKey(tn.ID, id))
	t.changes.tree(tn.ID, id)
	t.changes.c.Removed++
}
