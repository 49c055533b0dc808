package access

import (
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// MoveKey charges a shared key to another entity from now on. It keeps its secret, budgets, policies and child keys.
// Past lines and running calls stay with the old entity.
type MoveKey struct {
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
	Entity  string `msgpack:"e"`
}

func (MoveKey) kind() kind { return kindMoveKey }

func (c MoveKey) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	k, err := s.find(c.Account, c.ID)
	switch {
	case err != nil:
		return p, err
	case k.RevokedAt != 0:
		return p, revoked(k)
	case k.Parent != "":
		return p, conflict("The key %s is a child key, so it cannot be moved on its own. Move the key %s, and its child keys move too.", message.Entity(k.ID), message.Entity(k.TopID()))
	case k.Member != "":
		return p, conflict("The key %s is a personal key, so it cannot be moved on its own. Move the member who owns it, and the key moves too.", message.Entity(k.ID))
	case v.Entity(c.Account, c.Entity) == nil:
		var f schema.Faults
		f.Add("entity", "There is no team or customer with the ID %[1]q. Check the ID, or create the team or customer before you move the key.", c.Entity, c.Account)
		return p, f.Err()
	case k.Entity == c.Entity:
		return p, nil
	}
	p.MoveKey = &fsm.MoveEntity{Account: c.Account, ID: c.ID, Parent: c.Entity}
	p.Do = func(t *fsm.Txn) {
		s.MemberEntityMoved(t, v, c.Account, c.ID)
		if moved := *s.Key(c.Account, c.ID); moved.LeadsRotate {
			moved.LeadsRotate = false // it was delegated to other leads
			s.write(t, &moved)
		}
		t.Audit("key.move", c.Account, c.ID, k.document(s), s.Key(c.Account, c.ID).document(s))
	}
	return p, nil
}
