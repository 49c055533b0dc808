package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Limits of members and roles.
const (
	MaxRoles   = 1_000   // custom ones of an account
	MaxGrants  = 1_000   // of a member
	MaxMembers = 100_000 // of an account, removed ones included
)

// PutRole makes a custom role or changes one.
type PutRole struct {
	By   By   `msgpack:"b"`
	Role Role `msgpack:"r"` // without times, which come from the log
}

func (PutRole) kind() kind { return kindPutRole }

func (c PutRole) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	r, by := &c.Role, s.rights(v, c.Role.Account, c.By)
	if v.Account(r.Account) == nil {
		return p, notFound("There is no account %q.", r.Account)
	}
	old := s.in(r.Account).roles[r.ID]
	if err := s.checkRole(v, r, old); err != nil {
		return p, err
	}
	slices.Sort(r.Permissions)
	r.Permissions = slices.Compact(r.Permissions)
	var before []Permission
	if old != nil {
		if before = old.Permissions; old.Name == r.Name && old.Tier == r.Tier && slices.Equal(before, r.Permissions) {
			return p, nil
		}
	}
	if err := s.mayWriteRole(v, by, r, before); err != nil {
		return p, err
	}
	r.CreatedAt, r.UpdatedAt = v.Now(), v.Now()
	var from any
	if old != nil {
		r.CreatedAt, from = old.CreatedAt, old.document()
	}
	p.Do = func(t *fsm.Txn) {
		s.keepRole(r)
		t.TouchTokens() // its holders may have lost key:own
		t.Put(roleRow(r.Account, r.ID), r)
		t.Audit("role.put", r.Account, r.ID, from, r.document())
		s.judgeAllOwnKeys(t, r.Account)
	}
	return p, nil
}

func (s *State) checkRole(v fsm.ModuleView, r, old *Role) *schema.Error {
	var f schema.Faults
	f.ID("id", "role's ID", r.ID)
	f.Name("name", "role's name", r.Name)
	// Scripts that are older than a built-in role may still make their own of that id, unless members hold the built-in one.
	yields := builtInLater[r.ID] != 0 && s.held(r.Account, r.ID) == nil
	if known := s.roleAt(v, r.Account, r.ID); known != nil && known.Account == "" && !yields {
		f.Add("id", "A built-in role already has the ID %q. Choose another ID.", r.ID)
	}
	switch {
	case r.Tier == schema.TypeKey:
		f.Add("tier", "A role cannot be given at the %s level. Choose a higher level, such as project.", r.Tier)
	case !s.isTier(r.Account, r.Tier) && v.EntityType(r.Tier) == nil:
		f.Add("tier", "There is no level %q. Choose account, org, project or another entity type.", r.Tier)
	case old != nil && old.Tier != r.Tier && s.held(r.Account, r.ID) != nil:
		f.Add("tier", "The role's level cannot change from %[2]s to %[1]s while members have the role. Create another role.", r.Tier, old.Tier)
	}
	if len(r.Permissions) == 0 {
		f.Add("permissions", "A role needs at least one permission. Choose what it allows.")
	}
	for _, p := range r.Permissions {
		if !p.ExistsAt(v.Version()) {
			f.Add("permissions", "There is no permission %q. Choose an existing one for the role.", p)
		}
	}
	if err := f.Err(); err != nil {
		return err
	}
	if n := len(s.in(r.Account).roles); old == nil && n >= MaxRoles {
		return conflict("The account %s has %d roles, which is the limit. Delete a role that no member has.", message.Account(r.Account), n)
	}
	return nil
}

// mayWriteRole refuses a change of a role by which somebody would give more than he holds: at the
// account's root, and wherever the role is held already.
func (s *State) mayWriteRole(v fsm.ModuleView, by *Rights, r *Role, before []Permission) *schema.Error {
	root := pathOf(v, r.Account, r.Account)
	if !s.holds(v, by, Write("role"), root) {
		return forbidden("You need the permission to change roles in %s. Ask an owner.", message.Account(r.Account))
	}
	for _, p := range r.Permissions {
		if !slices.Contains(before, p) && !s.holds(v, by, p, root) {
			return forbidden("This role cannot get the permission %[3]q, because you do not have that permission for the whole account %[2]s. Ask an owner.", p, message.Account(r.Account), p.Words())
		}
	}
	for _, id := range s.MemberIDs(r.Account) { // in order, so that every replica names the same entity
		m := s.Member(r.Account, id)
		for _, g := range m.Grants {
			if g.Role == r.ID && !s.MayGive(v, by, m.ID, r, g.Entity) {
				return forbidden("You cannot make this change to the role, because members in %s would get permissions that you are not allowed to give them. Create a new role instead.", message.Entity(g.Entity))
			}
		}
	}
	return nil
}

// held returns a member who holds a role, or nil.
func (s *State) held(account, role string) *Member {
	for _, m := range s.in(account).members {
		if slices.ContainsFunc(m.Grants, func(g Grant) bool { return g.Role == role }) {
			return m
		}
	}
	return nil
}

// DeleteRole deletes a custom role that nobody holds.
type DeleteRole struct {
	By      By     `msgpack:"b"`
	Account string `msgpack:"a"`
	ID      string `msgpack:"i"`
}

func (DeleteRole) kind() kind { return kindDeleteRole }

func (c DeleteRole) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	r := s.roleAt(v, c.Account, c.ID)
	switch {
	case v.Account(c.Account) == nil || r == nil:
		return p, notFound("There is no role with the ID %[2]q.", c.Account, c.ID)
	case r.Account == "":
		return p, conflict("The role %s is built in, so it cannot be deleted.", message.Role(c.ID))
	case !s.holds(v, s.rights(v, c.Account, c.By), Write("role"), pathOf(v, c.Account, c.Account)):
		return p, forbidden("You need the permission to change roles in %s. Ask an owner.", message.Account(c.Account))
	case s.held(c.Account, c.ID) != nil:
		return p, conflict("Members still have the role %s. Remove it from them first.", message.Role(c.ID))
	}
	p.Do = func(t *fsm.Txn) {
		s.dropRole(c.Account, c.ID)
		t.Delete(roleRow(c.Account, c.ID))
		t.Audit("role.delete", c.Account, c.ID, r.document(), nil)
		s.judgeAllOwnKeys(t, c.Account)
	}
	return p, nil
}

type roleDocument struct {
	ID          string       `json:"id"`
	Name        string       `json:"name"`
	Tier        string       `json:"tier"`
	Permissions []Permission `json:"permissions"`
}

func (r *Role) document() any { return roleDocument{r.ID, r.Name, r.Tier, r.Permissions} }
