package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// applyArchiveEntity archives an entity with everything below it, or brings it back.
//
// An archive command marks what it takes along, and unarchiving brings back exactly that. So a
// child that was archived by itself before stays archived when its parent comes back. If an entity
// that an ancestor's command took along is then archived by itself, it stays archived when the
// ancestor comes back.
//
// An archived entity takes no children and no assignments, and its allocated assignments give their
// part back. Unarchiving needs that room again.
func (t *txn) applyArchiveEntity(c ArchiveEntity) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	e, err := tn.entity(c.ID)
	if err != nil {
		return err
	}
	if t.isKey(e.Type) {
		return schema.Conflict("%[1]s is an API key, so it cannot be archived. Disable or revoke it instead.",
			message.Entity(e.ID), tn.ID, e.ID)
	}
	if !c.Archived {
		return t.unarchive(tn, e)
	}
	if e.ID == tn.ID {
		return schema.Conflict("%s is the account itself, so it cannot be archived. Freeze the account instead.",
			message.Entity(e.ID))
	}
	if e.ArchivedBy == e.ID {
		return nil
	}
	gone := map[string]bool{}
	tn.walk(e.ID, func(d *schema.Entity, _ int) bool {
		gone[d.ID] = true
		return true
	})
	if err := t.redivide(proposedTree{s: t.s, tn: tn, archived: gone},
		tn.carvedBelow(gone)).checkAuthority(); err != nil {
		return err
	}
	t.setArchived(tn, e, e.ArchivedBy, e.ID, schema.ActionEntityArchive)
	return nil
}

func (t *txn) unarchive(tn *accountState, e *schema.Entity) *schema.Error {
	if !e.Archived {
		return nil
	}
	if err := tn.checkUnarchive(e); err != nil {
		return err
	}
	back := map[string]bool{}
	for _, d := range tn.rearchived(e.ID, e.ID, "") {
		back[d.ID] = true
	}
	if err := t.checkDivision(proposedTree{s: t.s, tn: tn, restored: back, asking: back},
		tn.carvedBelow(back)); err != nil {
		return err
	}
	t.setArchived(tn, e, e.ID, "", schema.ActionEntityUnarchive)
	t.guaranteeNewPools(tn, e.ID)
	return nil
}

// checkUnarchive checks all of a restore but its allocations.
func (tn *accountState) checkUnarchive(e *schema.Entity) *schema.Error {
	switch {
	case e.ArchivedBy != e.ID:
		return schema.Conflict("%[1]s was archived together with %[2]s. Restore %[2]s to get both back.",
			message.Entity(e.ID), message.Entity(e.ArchivedBy))
	case tn.entities[e.Parent].Archived:
		return schema.Conflict("%s is under %s, which is archived. Restore %s first.", message.Entity(e.ID),
			message.Entity(e.Parent), message.Entity(tn.entities[e.Parent].ArchivedBy))
	}
	return nil
}

// rearchived returns copies of the entities at and below top whose ArchivedBy is from, with to in its place. Empty means
// not archived.
func (tn *accountState) rearchived(top, from, to string) (copies []schema.Entity) {
	tn.walk(top, func(d *schema.Entity, _ int) bool {
		if d.ArchivedBy == from {
			next := *d
			next.Archived = to != ""
			next.ArchivedBy = to
			copies = append(copies, next)
		}
		return true
	})
	return copies
}

// storeRearchived stores what rearchived returns.
func (t *txn) storeRearchived(tn *accountState, top, from, to string) {
	for _, next := range tn.rearchived(top, from, to) {
		next.UpdatedAt = t.s.now
		t.storeEntity(tn, &next)
	}
}

// setArchived changes ArchivedBy from one value to another in e's subtree, and puts that on the audit trail.
func (t *txn) setArchived(tn *accountState, e *schema.Entity, from, to string, action string) {
	t.subtreeChanged(tn, e.ID)
	before := e.Document()
	t.storeRearchived(tn, e.ID, from, to)
	t.audit(action, tn.ID, e.ID, before, tn.entities[e.ID].Document())
}

// remove deletes an entity with its assignments, unless something is below it. Only modules remove
// entities, and only those that no ledger line has in its chain: sums and statements look those up.
func (t *txn) remove(tn *accountState, id string) {
	m := tn.entities[id]
	if m == nil || id == tn.ID || m.children != nil && len(m.children.runs) > 0 {
		return
	}
	for _, r := range slices.Collect(m.records()) {
		t.deleteAssignment(tn, r)
	}
	tn.removeEntity(id)
	t.forgetLastCall(tn, id)
	tn.moves++ // a reader of rows may stand on it
	t.del(schema.EntityKey(tn.ID, id))
	t.changes.tree(tn.ID, id)
	t.changes.c.Removed++
}
