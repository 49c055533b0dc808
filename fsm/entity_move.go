package fsm

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// applyMoveEntity puts an entity with everything below it under another parent (empty: the root).
// Usage that was charged already stays where it is, because charges name budgets.
func (t *txn) applyMoveEntity(c MoveEntity) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	e, err := tn.entity(c.ID)
	if err != nil {
		return err
	}
	if c.Parent == "" {
		c.Parent = tn.ID
	}
	if e.ID == tn.ID {
		return schema.Conflict("%s is the account itself, so it cannot be moved. Move the teams or customers under it instead.", message.Entity(e.ID))
	}
	if t.isKey(e.Type) && !t.old(replay.KeysDoNotMove) {
		return schema.Conflict("%s is an API key, so it cannot be moved this way. If it is a shared key, move it with bursar key move. If it is a personal key, move the member who owns it.", message.Entity(e.ID))
	}
	if t.isKey(e.Type) {
		return schema.Conflict("The key %q cannot be moved. Create a new key under %q instead.", e.ID, c.Parent)
	}
	if c.Parent == e.Parent {
		return nil
	}
	if err := t.checkMove(tn, e, c.Parent); err != nil {
		return err
	}
	t.moveEntity(tn, c)
	return nil
}

// moveEntity makes a move that has been checked. The budgets that it takes along follow their new billing day.
func (t *txn) moveEntity(tn *accountState, c MoveEntity) {
	formerDay := t.s.billingDay(tn, c.ID)
	t.move(tn, &tn.entities[c.ID].Entity, c.Parent)
	t.changeDay(tn, c.ID, formerDay, t.s.now)
}

// moveKey moves the entity of a key, for the module that keeps keys.
func (t *txn) moveKey(c *MoveEntity) *schema.Error {
	tn, err := t.account(c.Account)
	if err != nil {
		return err
	}
	e, err := tn.entity(c.ID)
	if err != nil {
		return err
	}
	if err := t.checkMove(tn, e, c.Parent); err != nil {
		return err
	}
	t.move(tn, e, c.Parent)
	return nil
}

// move makes a move that checkMove has allowed.
func (t *txn) move(tn *accountState, e *schema.Entity, parent string) {
	from, to := e.Document(), *e
	formerParent := e.Parent
	to.Parent, to.UpdatedAt = parent, t.s.now
	t.subtreeChanged(tn, to.ID)
	t.storeEntity(tn, &to)
	t.subtreeChanged(tn, to.ID)
	t.guaranteeNewPools(tn, to.ID)
	mayHoldCustomers := t.s.hasCustomersApart(tn) && !t.isKey(to.Type)
	switch mayHoldTeams := tn.defaults.withTeams > 0 && !t.isKey(to.Type); {
	case mayHoldTeams: // their members' budgets are further up
		t.defaultsChanged(tn, tn.ID)
	case tn.defaults.typed > 0, mayHoldCustomers && len(tn.defaults.byID) > 0: // other defaults may apply to what is below it
		t.defaultsChanged(tn, to.ID)
	}
	t.audit(schema.ActionEntityMove, tn.ID, to.ID, from, to.Document())
	if !t.old(replay.MovesKeepUsage) {
		t.restartAtNewCustomer(tn, to.ID, formerParent)
	}
}

// restartAtNewCustomer replaces the budgets that a move has brought to another customer, who could otherwise work out
// the earlier usage from what is left. The new ones have the same ids and terms, no raises, and count only within that
// customer. Credits belong to their entity, so their budgets stay.
func (t *txn) restartAtNewCustomer(tn *accountState, moved, formerParent string) {
	v := &View{s: t.s}
	customer := v.CustomerOf(tn.ID, moved)
	if customer == nil || customer.ID == moved || tn.within(formerParent, customer.ID) {
		return
	}
	var brought []*schema.Assignment // pools before their allocations
	tn.walk(moved, func(e *schema.Entity, _ int) bool {
		if v.CustomerOf(tn.ID, e.ID).ID != customer.ID {
			return true
		}
		for _, sp := range tn.spendersAt(e.ID) {
			for r := range tn.records(sp) {
				if r.credits() == nil {
					brought = append(brought, t.s.assignment(r))
				}
			}
		}
		return true
	})
	for _, a := range slices.Backward(brought) {
		t.deleteAssignment(tn, t.s.records.get(a.Num))
		if a.Policy != "" {
			t.del(schema.LeftBudgetsKey(tn.ID, a.Entity))
		}
	}
	for _, a := range brought {
		a.BirthFrom = t.s.now
		a.CreatedAt = t.s.now
		a.UpdatedAt = t.s.now
		a.Raises = nil
		a.Backfill = a.Cadence.Every != schema.EveryNever
		a.BackfillWithin = ""
		t.createAssignment(tn, a, 0)
	}
}

func (t *txn) checkMove(tn *accountState, e *schema.Entity, parent string) *schema.Error {
	moved := map[string]bool{}
	if err := t.checkPlace(tn, e, parent, moved); err != nil {
		return err
	}
	would := proposedTree{s: t.s, tn: tn, parents: map[string]string{e.ID: parent}, asking: moved}
	return t.checkDivision(would, tn.carvedBelow(moved))
}

// checkPlace checks all of a move but its allocations. It adds the entity and those below it to moved.
func (t *txn) checkPlace(tn *accountState, e *schema.Entity, parent string, moved map[string]bool) *schema.Error {
	p := tn.entities[parent]
	switch {
	case p == nil:
		return schema.Invalid("parent", "There is no team or customer with the ID %[1]q to move to. Check the ID, or create it first.", parent, tn.ID)
	case t.isKey(p.Type):
		return schema.Conflict("%s cannot be moved under %s, which is an API key. Choose the team or customer that the key belongs to.", message.Entity(e.ID), message.Entity(parent))
	case p.Archived:
		return schema.Conflict("%s cannot be moved under %s, which is archived. Restore %s first.",
			message.Entity(e.ID), message.Entity(parent), message.Entity(p.ArchivedBy))
	case e.Archived && e.ArchivedBy != e.ID:
		return schema.Conflict("%[1]s was archived together with %[2]s, so it cannot be moved. Restore %[2]s first.",
			message.Entity(e.ID), message.Entity(e.ArchivedBy))
	}
	if typ := t.s.types[e.Type]; typ != nil && !typ.AllowsParent(p.Type) {
		return schema.Conflict("%[1]s cannot be moved under %[2]s, which has the type %[3]q. Choose a parent of the type %[6]s.", message.Entity(e.ID), message.Entity(parent), p.Type, e.Type, typ.Parents, typ.ParentsInWords())
	}
	if err := t.checkViewMove(tn, e, parent); err != nil {
		return err
	}
	var levels int
	cycle := false
	tn.walk(e.ID, func(d *schema.Entity, level int) bool {
		levels = max(levels, level+1)
		cycle = cycle || d.ID == parent
		moved[d.ID] = true
		return !cycle
	})
	if cycle {
		return schema.Conflict("%[1]s cannot be moved under itself, or under anything that it contains. Choose a parent other than %[2]s.", message.Entity(e.ID), message.Entity(parent))
	}
	if depth := tn.depth(parent) + levels; depth > schema.MaxDepth {
		err := schema.Conflict("Moving %s under %s would make the hierarchy %d levels deep, and the limit is %d. Choose a parent higher up.", message.Entity(e.ID), message.Entity(parent), depth, schema.MaxDepth)
		err.Numbers = map[string]int64{"limit": schema.MaxDepth, "requested": int64(depth)}
		return err
	}
	return nil
}
