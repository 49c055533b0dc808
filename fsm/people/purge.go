package people

import (
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// RefusesDeletion implements fsm.DeletionJudge.
func (s *State) RefusesDeletion(account string) *schema.Error {
	if account == s.setup.Operators {
		return conflict("The account %s cannot be deleted, because its owners operate the cluster.", message.Account(account))
	}
	return nil
}

// PurgeRules implements fsm.AccountPurger. What can add members goes first.
func (s *State) PurgeRules() []fsm.PurgeRule {
	return []fsm.PurgeRule{
		fsm.PurgeRows(rowDirectory, func(p *fsm.Purge, _ string, d *Directory) {
			delete(s.directories.byDigest, d.Digest)
			s.purgeListing(p.Account, func(l *listing) { l.directory = nil })
		}),
		fsm.PurgeRows(rowProvider, func(_ *fsm.Purge, _ string, x *Provider) { delete(s.providers, place{x.Account, x.ID}) }),
		fsm.PurgeRows(rowListed, func(p *fsm.Purge, _ string, x *Listed) {
			s.purgeListing(p.Account, func(l *listing) { l.forget(x.Member) })
		}),
		fsm.PurgeRows(rowGroup, func(p *fsm.Purge, _ string, g *Group) {
			s.purgeListing(p.Account, func(l *listing) { l.forgetGroup(g.ID) })
		}),
		fsm.PurgeRows(rowRule, func(p *fsm.Purge, _ string, _ *rule) { delete(s.rules, p.Account) }),
		fsm.SiftRows(rowToken, func(p *fsm.Purge, _ string, x *Token) bool {
			ours := x.Account == p.Account
			if ours {
				s.end(p.Txn, x.Person, x.Digest)
			}
			return ours
		}),
		fsm.SiftRows(rowSession, func(p *fsm.Purge, _ string, x *Session) bool {
			lostToken := x.Token != "" && p.View.Token(x.Token) == nil
			over := lostToken || VouchedIn(x.Factors) == p.Account
			if over {
				s.end(p.Txn, x.owner(), x.Digest)
			}
			return over
		}),
		fsm.PurgeRows(rowMember, s.purgeMember),
		fsm.RowsGoWithOthers(rowPerson),
		fsm.PurgeRows(rowRole, func(p *fsm.Purge, _ string, r *Role) {
			delete(s.accounts[p.Account].roles, r.ID)
			s.forgetIfEmpty(p.Account)
		}),

		// The cluster's own.
		fsm.RowsStay(rowSpent),
		fsm.RowsStay(rowSetup),
	}
}

// purgeListing changes an account's directory, and forgets it once it is empty.
func (s *State) purgeListing(account string, change func(*listing)) {
	l := s.intoListing(account)
	if change(l); l.directory == nil && len(l.members)+len(l.groups) == 0 {
		delete(s.directories.accounts, account)
	}
}

func (s *State) forgetIfEmpty(account string) {
	if a := s.accounts[account]; len(a.members)+len(a.roles) == 0 {
		delete(s.accounts, account)
	}
}

// purgeMember forgets a member. The person stays only if another account has them.
func (s *State) purgeMember(p *fsm.Purge, _ string, m *Member) {
	a := s.accounts[m.Account]
	if m.owns() {
		a.owners--
	}
	if m.Invitation != nil {
		delete(s.invitations, m.Invitation.Digest)
	}
	a.fileAddresses(m, nil)
	a.setPresent(m.ID, false)
	delete(a.members, m.ID)
	delete(a.leaders, m.ID)
	delete(s.ids, m.ID)
	delete(s.temporary, m.ID)
	a.index.Store(nil)
	s.forgetIfEmpty(m.Account)

	elsewhere := slices.DeleteFunc(s.memberships[m.Person], func(at place) bool { return at == place{m.Account, m.ID} })
	if s.memberships[m.Person] = elsewhere; len(elsewhere) == 0 {
		delete(s.memberships, m.Person)
	}
	person := s.persons[m.Person]
	if person == nil {
		return
	}
	if len(elsewhere) == 0 {
		s.purgePerson(p.Txn, person)
		return
	}
	next := *person
	next.Identities = slices.DeleteFunc(slices.Clone(person.Identities), func(i AccountIdentity) bool { return i.Account == m.Account })
	if len(next.Identities) < len(person.Identities) {
		s.storePerson(p.Txn, &next)
	}
}

// purgePerson deletes a person whom no account has, with their sessions and tokens.
func (s *State) purgePerson(t *fsm.Txn, person *Person) {
	for _, digest := range slices.SortedFunc(maps.Keys(s.digests[person.ID]), func(a, b [32]byte) int { return slices.Compare(a[:], b[:]) }) {
		s.end(t, person.ID, digest)
	}
	s.identify(person, &Person{})
	delete(s.emails, person.Email)
	delete(s.persons, person.ID)
	t.Delete(rowPerson + person.ID)
}
