package fsm

import (
	"cmp"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// account returns the account that a command names, or the rejection.
func (t *txn) account(id string) (*accountState, *schema.Error) {
	if tn := t.s.liveAccount(id); tn != nil {
		return tn, nil
	}
	if d := t.s.tombstone(id); d != nil {
		return nil, schema.NotFound("%s", d.DeletedMessage())
	}
	return nil, schema.NotFound("There is no account %q. Check the ID, or create the account first.", id)
}

func (t *txn) applyPutAccount(c PutAccount) *schema.Error {
	var f schema.Faults
	f.ID("account", "account's ID", c.ID)
	f.Name("name", "account's name", c.Name)
	if _, err := period.Location(c.Timezone); err != nil {
		f.Add("timezone", "There is no time zone %q. Use a name such as Europe/Berlin or UTC.", c.Timezone)
	}
	c.Pseudonymize.check(&f)
	if err := f.Err(); err != nil {
		return err
	}
	if d := t.s.tombstone(c.ID); d != nil { // late events of the former account would be charged to the new one
		return schema.Conflict("%s A deleted account's ID cannot be reused, so choose a different ID.",
			d.DeletedMessage())
	}
	tn := t.s.accounts[c.ID]
	if tn == nil {
		t.createAccount(c)
		return nil
	}
	if c.Timezone == "" {
		c.Timezone = tn.Timezone
	}
	pseudonyms := c.Pseudonymize.next(tn.Pseudonyms, tn.ledgerSeq > 0)
	align := *cmp.Or(c.AlignBudgets, &tn.AlignBudgets)
	refuse := *cmp.Or(c.RefuseUnknownEntities, &tn.RefuseUnknownEntities)
	keepsSwitches := tn.AlignBudgets == align && tn.RefuseUnknownEntities == refuse
	switch {
	case tn.Name == c.Name && tn.Timezone == c.Timezone && tn.Pseudonyms == pseudonyms && keepsSwitches:
		return nil
	case tn.Timezone != c.Timezone && tn.ledgerSeq > 0:
		err := schema.Conflict("You cannot change the time zone of %[1]s, because its daily usage has already been recorded in %[2]q. If a budget should reset in a different time zone, change that budget's time zone instead.", message.Account(c.ID), tn.Zone(), tn.ledgerSeq)
		err.Numbers = map[string]int64{"lines": int64(tn.ledgerSeq)}
		return err
	}
	from := tn.Account
	to := from
	to.Name, to.Timezone, to.AlignBudgets, to.UpdatedAt = c.Name, c.Timezone, align, t.s.now
	to.RefuseUnknownEntities = refuse
	if to.Pseudonyms = pseudonyms; from.Pseudonyms == nil && pseudonyms != nil && c.Pseudonymize.Taken > 0 {
		t.setLastPseudonym(tn, c.Pseudonymize.Taken)
	}
	delete(t.s.rollups.latest, c.ID)
	t.storeAccount(tn, to)
	root := tn.entities[c.ID].Entity
	root.Name, root.UpdatedAt = c.Name, t.s.now
	t.storeEntity(tn, &root)
	t.audit(schema.ActionAccountPut, c.ID, c.ID, from.Document(), to.Document())
	return nil
}

// createAccount creates an account and its root entity, which has the account's name.
func (t *txn) createAccount(c PutAccount) {
	a := schema.Account{
		ID: c.ID, Name: c.Name, Timezone: c.Timezone, CreatedAt: t.s.now, UpdatedAt: t.s.now,
		Pseudonyms: c.Pseudonymize.next(nil, false),
	}
	a.AlignBudgets = c.AlignBudgets != nil && *c.AlignBudgets
	a.RefuseUnknownEntities = c.RefuseUnknownEntities != nil && *c.RefuseUnknownEntities
	tn := newAccountState(a)
	t.s.accounts[c.ID] = tn
	t.storeAccount(tn, a)
	t.storeEntity(tn, &schema.Entity{
		Account: c.ID, ID: c.ID, Type: schema.TypeAccount, Name: c.Name, CreatedAt: t.s.now, UpdatedAt: t.s.now,
	})
	t.audit(schema.ActionAccountPut, c.ID, c.ID, nil, a.Document())
}

func (t *txn) applyFreezeAccount(c FreezeAccount) *schema.Error {
	tn, err := t.account(c.ID)
	if err != nil {
		return err
	}
	if tn.Frozen == c.Frozen {
		return nil
	}
	if t.s.deletions[c.ID] != nil {
		return schema.Conflict("The account %s is deleted. Undelete it first.", message.Account(c.ID))
	}
	from := tn.Account
	to := from
	to.Frozen, to.UpdatedAt = c.Frozen, t.s.now
	t.storeAccount(tn, to)
	action := schema.ActionAccountFreeze
	if !c.Frozen {
		action = schema.ActionAccountUnfreeze
	}
	t.audit(action, c.ID, c.ID, from.Document(), to.Document())
	return nil
}

func (t *txn) storeAccount(tn *accountState, a schema.Account) {
	tn.Account = a
	t.put(schema.AccountKey(a.ID), &a)
	t.changes.account(a.ID)
}
