package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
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

func (c PutRole) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *fsm.Error) {
	r, by := &c.Role, s.rights(v, c.Role.Account, c.By)
	if v.Account(r.Account) == nil {
		return p, notFound("no account %q", r.Account)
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

func (s *State) checkRole(v fsm.ModuleView, r, old *Role) *fsm.Error {
	var f fsm.Faults
	f.ID("id", "ID", r.ID)
	f.Name("name", "name", r.Name)
	// Scripts that are older than a built-in role may still make their own of that id, unless members hold the built-in one.
	yields := builtInLater[r.ID] != 0 && s.held(r.Account, r.ID) == nil
	if known := s.roleAt(v, r.Account, r.ID); known != nil && known.Account == "" && !yields {
		f.Add("id", "is %q, which is a built-in role; choose another", r.ID)
	}
	switch {
	case r.Tier == fsm.TypeKey:
		f.Add("tier", "is %q, and nobody holds a role at an API key; use the type of an entity above", r.Tier)
	case !s.isTier(r.Account, r.Tier) && v.EntityType(r.Tier) == nil:
		f.Add("tier", "is %q, which is not an entity type; use account, org, project or a type that exists", r.Tier)
	case old != nil && old.Tier != r.Tier && s.held(r.Account, r.ID) != nil:
		f.Add("tier", "is %q, and members hold the role at entities of type %q; make another role", r.Tier, old.Tier)
	}
	if len(r.Permissions) == 0 {
		f.Add("permissions", "is empty; name what the role allows, as key:read")
	}
	for _, p := range r.Permissions {
		if !p.ExistsAt(v.Version()) {
			f.Add("permissions", "has %q; use a resource and what is done to it, as key:write", p)
		}
	}
	if err := f.Err(); err != nil {
		return err
	}
	if n := len(s.in(r.Account).roles); old == nil && n >= MaxRoles {
		return conflict("account %q has %d roles, which is as many as it can have; delete one that nobody holds", r.Account, n)
	}
	return nil
}

// mayWriteRole refuses a change of a role by which somebody would give more than he holds: at the
// account's root, and wherever the role is held already.
func (s *State) mayWriteRole(v fsm.ModuleView, by *Rights, r *Role, before []Permission) *fsm.Error {
	root := pathOf(v, r.Account, r.Account)
	if !s.holds(v, by, Write("role"), root) {
		return forbidden("changing roles needs role:write at %q", r.Account)
	}
	for _, p := range r.Permissions {
		if !slices.Contains(before, p) && !s.holds(v, by, p, root) {
			return forbidden("the role would allow %s, which you do not hold at %q yourself", p, r.Account)
		}
	}
	for _, id := range s.MemberIDs(r.Account) { // in order, so that every replica names the same entity
		m := s.Member(r.Account, id)
		for _, g := range m.Grants {
			if g.Role == r.ID && !s.MayGive(v, by, m.ID, r, g.Entity) {
				return forbidden("members hold the role at %q, where you may not give as much; make another role", g.Entity)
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

func (c DeleteRole) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *fsm.Error) {
	r := s.roleAt(v, c.Account, c.ID)
	switch {
	case v.Account(c.Account) == nil || r == nil:
		return p, notFound("account %q has no role %q", c.Account, c.ID)
	case r.Account == "":
		return p, conflict("role %q is built in and stays", c.ID)
	case !s.holds(v, s.rights(v, c.Account, c.By), Write("role"), pathOf(v, c.Account, c.Account)):
		return p, forbidden("changing roles needs role:write at %q", c.Account)
	case s.held(c.Account, c.ID) != nil:
		return p, conflict("members hold role %q; take it from them first", c.ID)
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
