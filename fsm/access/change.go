package access

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// ChangeKey changes the changeable fields of a key. A nil field stays as it is.
type ChangeKey struct {
	Account   string  `msgpack:"a"`
	ID        string  `msgpack:"i"`
	Name      *string `msgpack:"n,omitempty"`
	ExpiresAt *int64  `msgpack:"e,omitempty"` // 0: never
	Disabled  *bool   `msgpack:"d,omitempty"`
	AsLead    bool    `msgpack:"l,omitempty"` // Disabled is set by a lead, who may not write keys

	LeadsRotate *bool `msgpack:"r,omitempty"`

	Budgets []schema.Assignment `msgpack:"b,omitempty"` // made or changed; the key's other budgets stay
	Seed    Seed                `msgpack:"s"`

	Policies *[]string `msgpack:"p,omitempty"` // all policies that are bound to the key from now on
	Borrowed []string  `msgpack:"w,omitempty"` // policies whose new bindings are borrowed; see Binding
	Author   *Author   `msgpack:"u,omitempty"`
}

func (ChangeKey) kind() kind { return kindChangeKey }

func (c ChangeKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.find(c.Account, c.ID)
	if err != nil {
		return p, err
	}
	if old.Parent != "" && (c.ExpiresAt != nil && *c.ExpiresAt != old.ExpiresAt || c.Policies != nil && len(*c.Policies) > 0) {
		return p, fixed(old, "expiry and policies")
	}
	if c.Disabled != nil && !*c.Disabled && old.Stopped() && old.RevokedAt == 0 {
		return p, conflict("The key %s has stopped working, because its owner is %s. To use the key again, give it a new owner.", message.Entity(old.ID), old.OwnerStatus)
	}
	if c.Disabled != nil && !*c.Disabled && old.OwnerRole == RoleLost && old.RevokedAt == 0 {
		return p, conflict("The key %s has stopped working, because its owner has no role in %s. To use the key again, give the owner a role there, or give the key a new owner.", message.Entity(old.ID), message.Entity(old.Entity))
	}
	k, action := *old, "key.put"
	var f schema.Faults
	if c.Name != nil {
		k.Name = *c.Name
		f.Name("name", "key's name", k.Name)
	}
	if c.ExpiresAt != nil && *c.ExpiresAt != k.ExpiresAt {
		k.changeExpiry(&f, *c.ExpiresAt, s.maxLife(v, old, nil))
		checkExpiry(&f, *c.ExpiresAt, v.Now())
	}
	if c.LeadsRotate != nil {
		k.LeadsRotate = *c.LeadsRotate
		k.checkDelegation(&f)
	}
	if c.Disabled != nil {
		if err := k.setDisabled(*c.Disabled, c.AsLead); err != nil {
			return p, err
		}
	}
	switched := k.Disabled != old.Disabled || k.ByLead != old.ByLead
	if switched && k.Disabled {
		action = "key.disable"
	} else if switched {
		action = "key.enable"
	}
	checkBudgets(&f, c.Budgets)
	if err := f.Err(); err != nil {
		return p, err
	}
	p = fsm.Plan{Account: k.Account, List: "budgets", Assignments: c.Seed.budgets(v.Now(), k.ID, c.Budgets)}
	b := binder{s: s, v: v, borrowed: c.Borrowed, author: c.Author, spread: spread{s: s, v: v, seed: c.Seed, plan: &p}}
	if c.Policies != nil {
		if err := b.rebind(k.Account, k.ID, *c.Policies); err != nil {
			return p, err
		}
	}
	isSame := k.Name == old.Name && k.ExpiresAt == old.ExpiresAt && k.LeadsRotate == old.LeadsRotate
	limitsRevokedKey := old.RevokedAt != 0 && len(c.Budgets) > 0
	if isSame && !switched && len(b.changes) == 0 && !limitsRevokedKey {
		return p, nil
	}
	if old.RevokedAt != 0 {
		return p, revoked(old)
	}
	k.UpdatedAt = v.Now()
	if k.Name != old.Name {
		p.Entities = []schema.Entity{{ID: k.ID, Type: schema.TypeKey, Name: k.Name}}
	}
	p.Do = func(t *fsm.Txn) {
		from := old.document(s)
		b.do(t)
		s.storeFrom(t, &k, action, from)
	}
	return p, nil
}

// setDisabled disables or enables a key. A lead undoes only what a lead has done, and cannot make an admin's pause
// theirs by repeating it. An admin who repeats a lead's pause does make it an admin's.
func (k *Key) setDisabled(disabled, asLead bool) *schema.Error {
	byAdmin := k.Disabled && !k.ByLead
	if asLead && byAdmin && !disabled {
		return forbidden("You do not have permission to enable this key, because an admin disabled it. Ask an admin to enable it.")
	}
	k.Disabled, k.ByLead = disabled, disabled && asLead && !byAdmin
	return nil
}

func revoked(k *Key) *schema.Error {
	return conflict("The key %s is permanently revoked. Create another key for %s.", message.Entity(k.ID), message.Entity(k.Entity))
}

// RevokeKey revokes a key for good, with its child keys. Its spend stays, and it stays listed unless it is
// a child.
type RevokeKey struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (RevokeKey) kind() kind { return kindRevokeKey }

func (c RevokeKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.find(c.Account, c.ID)
	if err != nil || old.RevokedAt != 0 {
		return p, err
	}
	p.Do = func(t *fsm.Txn) { s.revoke(t, *old) }
	return p, nil
}

func (s *State) revoke(t *fsm.Txn, k Key) {
	k.RevokedAt, k.UpdatedAt = t.View().Now(), t.View().Now()
	s.store(t, &k, "key.revoke")
	s.revokeChildren(t, &k, k.RevokedAt)
	if k.Parent == "" { // child keys come and go by the thousand
		t.Alert(k.alert(schema.EventKeyRevoked), k.document(s))
	}
}
