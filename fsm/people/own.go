package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// MaySpendAt reports whether a member's own keys may spend at an entity, once the member is active. Whatever decides that asks
// this function.
func (s *State) MaySpendAt(v fsm.ModuleView, m *Member, entity string) bool {
	return s.AllowsOwnKeyAt(v, &Rights{Account: m.Account, ID: m.ID, Grants: m.keyGrants()}, entity)
}

// AllowsOwnKeyAt reports whether rights allow an own key at an entity, by key:write or by key:own.
func (s *State) AllowsOwnKeyAt(v fsm.ModuleView, r *Rights, entity string) bool {
	j := s.Judge(v, r, Write("key"), entity)
	return j.Allowed() || s.MayOwnKeyAt(v, r, entity)
}

// keyGrants returns the roles that keep a member's own keys working.
func (m *Member) keyGrants() []Grant {
	if len(m.Unconfirmed) == 0 {
		return m.Grants
	}
	return slices.Concat(m.Grants, m.Unconfirmed)
}

// KeyRights is Rights for keeping a member's logins working. It allows nothing new.
func (m *Member) KeyRights() *Rights {
	r := m.Rights()
	if m.Status == Active && !m.Removed {
		r.Grants = m.keyGrants()
	}
	return r
}

// judgeAllOwnKeys is for a change of an account's custom roles, which also decide at which entity types roles count.
func (s *State) judgeAllOwnKeys(t *fsm.Txn, account string) {
	for _, id := range s.MemberIDs(account) {
		t.JudgeOwnKeys(account, id)
	}
}

// MayOwnKeyAt reports whether key:own lets a member make a key for an entity: the one at which the role
// is held, or one below it that is the member's. Any other may have a colleague's budget.
func (s *State) MayOwnKeyAt(v fsm.ModuleView, r *Rights, entity string) bool {
	j := s.Judge(v, r, KeyOwn, entity)
	return j.Allowed() && (j.At == entity || s.StandsFor(v.Entity(r.Account, entity), r.ID))
}

// StandsFor reports whether an entity is a member's: its id, or "email" in its metadata, is their email.
func (s *State) StandsFor(e *schema.Entity, member string) bool {
	m := s.Member(e.Account, member)
	return m != nil && slices.ContainsFunc(s.AddressesOf(m), func(email string) bool {
		return strings.EqualFold(e.ID, email) || strings.EqualFold(e.Metadata["email"], email)
	})
}

// OwnToken returns a personal token of an account by its id, with the member whose it is, or nil.
func (s *State) OwnToken(account, id string, now int64) (*Token, *Member) {
	if s == nil {
		return nil, nil
	}
	for digest, t := range s.tokens {
		if t.ID == id && t.Account == account {
			if live, _ := s.TokenOf(digest, now); live != nil {
				return t, s.memberOf(account, t.Person)
			}
		}
	}
	return nil, nil
}

// Holding returns the active members who have a role with a permission somewhere, ascending by id.
func (s *State) Holding(account string, p Permission) (all []*Member) {
	gives := func(g Grant) bool {
		role := s.Role(account, g.Role)
		return role != nil && slices.Contains(role.Permissions, p)
	}
	among := s.in(account).leaders
	if gives(Grant{Role: Ordinary}) {
		among = s.in(account).members
	}
	for _, m := range among {
		if m.Status == Active && !m.Removed && slices.ContainsFunc(m.Grants, gives) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b *Member) int { return strings.Compare(a.ID, b.ID) })
	return all
}
