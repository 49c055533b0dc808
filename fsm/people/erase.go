package people

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// PersonErase lets somebody erase a person. Only the built-in role owner has it. It is not among Permissions, so no
// custom role, personal token or embedded view can be given it.
const PersonErase Permission = "person:erase"

// ErasedName is the name of a member who is erased.
const ErasedName = "Erased member"

var (
	_ fsm.Eraser         = (*State)(nil)
	_ fsm.ActorDirectory = (*State)(nil)
)

// PersonBehind implements fsm.ActorDirectory.
func (s *State) PersonBehind(id string) (email string, accounts []string) {
	if m := s.ids[id]; m != nil {
		id, email = m.Person, m.Address
	}
	p := s.persons[id]
	if p == nil {
		return "", nil
	}
	for _, at := range s.memberships[id] {
		accounts = append(accounts, at.account)
	}
	return cmp.Or(email, p.Email), accounts
}

// PlanErasure implements fsm.Eraser. The member stays, because keys, requests and audit entries have its id. It gets a
// person without a name, whom nobody can sign in as or invite. The real person goes with their last account.
func (s *State) PlanErasure(v fsm.ModuleView, x *fsm.Erasure) *schema.Error {
	m := s.MemberByAnyAddress(x.Account, x.Email())
	s.reportMentions(x, m)
	if m == nil || !strings.Contains(x.Email(), "@") {
		return nil
	}
	if !m.Removed {
		return conflict("%s is still a member. Remove them first, and then erase their data.", message.Member(m.ID))
	}
	x.Member = m.ID
	x.Remove("members", func(t *fsm.Txn) {
		s.detachPerson(t, m)
		blank := &Person{ID: "per_erased_" + m.ID, Email: "erased-" + strings.ToLower(m.ID), Name: ErasedName, CreatedAt: v.Now(), UpdatedAt: v.Now()}
		next := *m
		next.Person, next.UpdatedAt = blank.ID, max(v.Now(), m.UpdatedAt+1)
		next.InvitedAs, next.Addresses, next.Address = nil, nil, ""
		next.FormerTeams = nil
		s.storePerson(t, blank)
		s.keepMember(&next)
		s.memberships[blank.ID] = []place{{m.Account, m.ID}}
		t.Put(memberRow(m.Account, m.ID), &next)
		t.TouchTokens()
		t.TouchAccount(m.Account) // the address leaves StoppedNames
	})
	return nil
}

// reportMentions reports the settings, and the names of other members, that have the name. erased may be nil.
func (s *State) reportMentions(x *fsm.Erasure, erased *Member) {
	for _, role := range s.Roles(x.Account) {
		x.KeepIfIn("the name of role "+role.ID, role.Name)
	}
	for _, provider := range s.Providers(x.Account) {
		x.KeepIfIn("identity provider "+provider.ID, provider.document())
	}
	if d := s.Directory(x.Account); d != nil {
		x.KeepIfIn("a group of the SCIM directory", []any{d.document(), s.listing(x.Account).groups})
	}
	for _, id := range s.MemberIDs(x.Account) {
		if m := s.Member(x.Account, id); m != erased && x.Mentions(s.NameOf(m)) {
			x.Keep("the name of member %s", id)
		}
	}
}

// detachPerson takes from a person all that belongs to a member's account, and deletes a person who has no other.
func (s *State) detachPerson(t *fsm.Txn, m *Member) {
	p := *s.persons[m.Person]
	others := slices.DeleteFunc(slices.Clone(s.memberships[p.ID]), func(at place) bool { return at.account == m.Account })
	for _, digest := range slices.SortedFunc(maps.Keys(s.digests[p.ID]), func(a, b [32]byte) int { return slices.Compare(a[:], b[:]) }) {
		token, session := s.tokens[digest], s.sessions[digest]
		ofAccount := token != nil && token.Account == m.Account || session != nil && VouchedIn(session.Factors) == m.Account
		if ofAccount || len(others) == 0 {
			s.end(t, p.ID, digest)
		}
	}
	if len(others) > 0 {
		s.memberships[p.ID] = others
		p.Identities = slices.DeleteFunc(slices.Clone(p.Identities), func(i AccountIdentity) bool { return i.Account == m.Account })
		s.storePerson(t, &p)
		return
	}
	s.identify(&p, &Person{})
	delete(s.memberships, p.ID)
	delete(s.emails, p.Email)
	delete(s.persons, p.ID)
	t.Delete(rowPerson + p.ID)
}
