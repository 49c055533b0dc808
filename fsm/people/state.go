package people

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm"
)

// ID is the module's number in the replicated state.
const ID = 4

// place names something of an account.
type place struct{ account, id string }

// State is the module. Read it only inside fsm.Machine.View. What it returns is never changed in place,
// so it may be kept.
type State struct {
	persons map[string]*Person
	emails  map[string]string // person by email

	accounts    map[string]*account
	ids         map[string]*Member // members of all accounts by id
	memberships map[string][]place // members by person, in the order of their accounts, which a restart keeps
	invitations map[[32]byte]place // members by the digest of their invitation
	temporary   map[string]*Member // members with an end date, by id

	sessions map[[32]byte]*Session
	tokens   map[[32]byte]*Token
	digests  map[string]map[[32]byte]bool // of sessions and tokens, by person
	signing
	directories directories
	setup       setup
}

// account has the members and the custom roles of one account, by id.
type account struct {
	members map[string]*Member
	leaders map[string]*Member // those with another role than Ordinary
	owners  int                // active ones
	roles   map[string]*Role
	tiers   map[string]int              // number of custom roles by entity type
	index   atomic.Pointer[memberIndex] // nil: out of date. Readers make it, and they share the lock

	addresses map[string]*Member // by each of Member.Addresses
	present   []string           // ids of the members who are not removed, ascending
}

func (a *account) setPresent(member string, isPresent bool) {
	switch i, wasPresent := slices.BinarySearch(a.present, member); {
	case isPresent && !wasPresent:
		a.present = slices.Insert(a.present, i, member)
	case wasPresent && !isPresent:
		a.present = slices.Delete(a.present, i, i+1)
	}
}

var emptyAccount = &account{}

// in returns an account to read. It may be nobody's.
func (s *State) in(id string) *account {
	if s == nil || s.accounts[id] == nil {
		return emptyAccount
	}
	return s.accounts[id]
}

// into returns an account to change.
func (s *State) into(id string) *account {
	if s.accounts[id] == nil {
		s.accounts[id] = &account{members: map[string]*Member{}, leaders: map[string]*Member{}, roles: map[string]*Role{}, tiers: map[string]int{}}
	}
	return s.accounts[id]
}

// Person returns a person, or nil.
func (s *State) Person(id string) *Person {
	if s == nil {
		return nil
	}
	return s.persons[id]
}

// New returns the empty module.
func New() *State {
	return &State{
		persons: map[string]*Person{}, emails: map[string]string{},
		accounts: map[string]*account{}, ids: map[string]*Member{}, memberships: map[string][]place{}, invitations: map[[32]byte]place{},
		sessions: map[[32]byte]*Session{}, tokens: map[[32]byte]*Token{}, digests: map[string]map[[32]byte]bool{},
		signing: newSigning(), directories: newDirectories(), temporary: map[string]*Member{},
	}
}

// Of returns the module as of a view, or nil if the machine was opened without it.
func Of(v fsm.ModuleView) *State {
	s, _ := v.Module(ID).(*State)
	return s
}

// The module's rows. No id has a NUL.
const (
	rowPerson  = "p" // person: Person
	rowMember  = "m" // account NUL member: Member
	rowRole    = "r" // account NUL role: Role
	rowSession = "s" // digest: Session
	rowToken   = "t" // digest: Token
)

// Load implements fsm.Module.
func (*State) Load(r fsm.ModuleReader) (fsm.Module, error) {
	s := New()
	err := errors.Join(
		rows(r, rowPerson, s.keepPerson),
		rows(r, rowMember, s.keepMember),
		rows(r, rowRole, s.keepRole),
		rows(r, rowSession, s.keepSession),
		rows(r, rowToken, s.keepToken),
		s.loadSigning(r),
		s.loadDirectories(r),
		rows(r, rowSetup, func(x *setup) { s.setup = *x }),
	)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func memberRow(account, id string) string { return rowMember + account + "\x00" + id }
func roleRow(account, id string) string   { return rowRole + account + "\x00" + id }

// rows calls keep for each row of a kind.
func rows[T any](r fsm.ModuleReader, kind string, keep func(*T)) error {
	return fsm.EachRow(r, kind, func(_ string, row *T) { keep(row) })
}

// keepPerson files a person and replaces his earlier form.
func (s *State) keepPerson(p *Person) {
	old := s.persons[p.ID]
	if old != nil {
		delete(s.emails, old.Email)
	}
	if old == nil || old.Email != p.Email || old.Name != p.Name {
		for _, at := range s.memberships[p.ID] {
			s.accounts[at.account].index.Store(nil)
		}
	}
	s.identify(old, p)
	s.persons[p.ID], s.emails[p.Email] = p, p.ID
}

// keepMember files a member and replaces its earlier form.
func (s *State) keepMember(m *Member) {
	a, at := s.into(m.Account), place{m.Account, m.ID}
	old := a.members[m.ID]
	if old == nil || old.Person != m.Person || old.InvitedAs != m.InvitedAs || old.Joined != m.Joined {
		a.index.Store(nil)
	}
	if old == nil {
		i, _ := slices.BinarySearchFunc(s.memberships[m.Person], at, func(a, b place) int { return cmp.Compare(a.account, b.account) })
		s.memberships[m.Person] = slices.Insert(s.memberships[m.Person], i, at)
	} else if old.Invitation != nil {
		delete(s.invitations, old.Invitation.Digest)
	}
	if m.Invitation != nil {
		s.invitations[m.Invitation.Digest] = at
	}
	if old.owns() {
		a.owners--
	}
	if m.owns() {
		a.owners++
	}
	a.fileAddresses(old, m)
	a.setPresent(m.ID, !m.Removed)
	a.members[m.ID], s.ids[m.ID] = m, m
	delete(s.temporary, m.ID)
	if m.EndsAt != 0 || slices.ContainsFunc(m.Grants, Grant.hasEnd) {
		s.temporary[m.ID] = m
	}
	if delete(a.leaders, m.ID); slices.ContainsFunc(m.Grants, func(g Grant) bool { return g.Role != Ordinary }) {
		a.leaders[m.ID] = m
	}
}

func (s *State) keepSession(x *Session) {
	s.sessions[x.Digest] = x
	s.willEnd(x)
	s.keepDigest(x.owner(), x.Digest)
}

func (s *State) keepToken(x *Token) {
	s.tokens[x.Digest] = x
	s.keepDigest(x.Person, x.Digest)
}

func (s *State) keepDigest(person string, digest [32]byte) {
	if s.digests[person] == nil {
		s.digests[person] = map[[32]byte]bool{}
	}
	s.digests[person][digest] = true
}
