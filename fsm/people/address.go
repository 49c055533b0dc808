package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: budgets, ledger lines and policies know a member by an address. If a new address were a new name, it would
// come with a fresh limit and without their history or their blocks.
//
// So a member's first address stays their name in the books, and every later one leads to it.
//
// Invariants:
//   - In an account, an address names at most one member, until that member is erased.
//   - A former address finds history, and identifies nobody: its mailbox may have gone to a newcomer.
//   - Only the person changes the address that they sign in with. A directory changes that of its own member.

// maxAddresses bounds the addresses that a member has had.
const maxAddresses = 10

// Address returns the address by which a member's account knows and mails them now.
func (s *State) Address(m *Member) string {
	if m.Address != "" {
		return m.Address
	}
	return s.Person(m.Person).Email
}

// AddressesOf returns every address that a member has had, the oldest first.
func (s *State) AddressesOf(m *Member) []string {
	if len(m.Addresses) > 0 {
		return m.Addresses
	}
	return []string{s.Person(m.Person).Email}
}

// KnownAs is AddressesOf for any address of a member who has changed theirs. It is nil for others. The core asks it.
func (s *State) KnownAs(account, email string) []string {
	if m := s.in(account).addresses[strings.ToLower(email)]; m != nil {
		return m.Addresses
	}
	return nil
}

// HasChangedAddresses reports whether KnownAs knows anybody in an account.
func (s *State) HasChangedAddresses(account string) bool { return len(s.in(account).addresses) > 0 }

// ChangedAddresses returns all that KnownAs knows. An entry that changes it touches the account.
func (s *State) ChangedAddresses(account string) map[string][]string {
	all := map[string][]string{}
	for address, m := range s.in(account).addresses {
		all[address] = m.Addresses
	}
	return all
}

// MemberOfPerson returns a person's member in an account, or nil.
func (s *State) MemberOfPerson(account, person string) *Member { return s.memberOf(account, person) }

// MemberByAnyAddress answers "whose spend is this?": it returns the member who has or had an address, or nil.
// Never give anybody the rights of that member; see Identify.
func (s *State) MemberByAnyAddress(account, email string) *Member {
	email = strings.ToLower(email)
	if m := s.memberOf(account, s.emails[email]); m != nil && len(m.Addresses) == 0 {
		return m
	}
	return s.in(account).addresses[email]
}

// Identify answers "who is this?": it returns the member whose present address this is, or nil.
// isFormer reports that a member has left the address, so that it cannot become a new member's either.
func (s *State) Identify(account, email string) (m *Member, isFormer bool) {
	m = s.MemberByAnyAddress(account, email)
	if m != nil && s.Address(m) != strings.ToLower(email) {
		return nil, true
	}
	return m, false
}

// formerAddressRemedy says what to do about an address that Identify has found to be a former one. Strangers read it, so it
// names nobody. It has no final full stop.
const formerAddressRemedy = "For that member, use their current address. " +
	"Anybody else needs a different address, until an owner removes and erases that member"

// FormerAddressAdvice follows such an address, and completes its sentence.
const FormerAddressAdvice = "is a member's former address. " + formerAddressRemedy

// refusesAddress reports whether a command must not take an address for anybody.
func (s *State) refusesAddress(v fsm.ModuleView, account, email string) bool {
	_, isFormer := s.Identify(account, email)
	return isFormer && !v.Old(replay.FormerAddressesPass)
}

// HasLeftMailbox reports whether a directory has replaced the address that a person signs in with. Their password still
// works with that address, but mail to it proves nothing.
func (s *State) HasLeftMailbox(p *Person) bool {
	return slices.ContainsFunc(s.ownMembers(p.ID), func(m *Member) bool {
		// An address that the person has chosen beside the directory's comes later in the list.
		signIn := slices.Index(m.Addresses, p.Email)
		return signIn >= 0 && signIn < slices.Index(m.Addresses, m.Address)
	})
}

// Mailboxes returns where mail reaches a person: at the address that they sign in with, or else at their directories'.
func (s *State) Mailboxes(p *Person) (addresses []string) {
	if !s.HasLeftMailbox(p) {
		return []string{p.Email}
	}
	for _, m := range s.ownMembers(p.ID) {
		if address := s.Address(m); address != p.Email && !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// personIn returns the person who has or had an address in lower case, or nil. Its callers refuse a former address.
func (s *State) personIn(account, email string) *Person {
	if m := s.in(account).addresses[email]; m != nil {
		return s.Person(m.Person)
	}
	return s.PersonByEmail(email)
}

// fileAddresses replaces a member's addresses in the index. Either form may be nil.
func (a *account) fileAddresses(old, next *Member) {
	if old != nil {
		for _, address := range old.Addresses {
			delete(a.addresses, address)
		}
	}
	if next == nil || len(next.Addresses) == 0 {
		return
	}
	if a.addresses == nil {
		a.addresses = map[string]*Member{}
	}
	for _, address := range next.Addresses {
		a.addresses[address] = next
	}
	a.index.Store(nil)
}

var errAddressTaken = conflict("Somebody else uses this email address, or used it before. Choose another address, or ask an owner to remove that member and erase their data.")

// readdress gives the next form of a member an address in lower case.
func (s *State) readdress(next *Member, email string) *schema.Error {
	if email == s.Address(next) {
		return nil
	}
	if other := s.MemberByAnyAddress(next.Account, email); other != nil && other.ID != next.ID {
		return errAddressTaken
	}
	all := s.AddressesOf(next)
	if !slices.Contains(all, email) {
		all = append(slices.Clone(all), email)
	}
	if len(all) > maxAddresses {
		return conflict("%s has already used %d different email addresses, which is the limit. Choose one that they used before.", message.Member(next.ID), maxAddresses)
	}
	next.Addresses, next.Address = all, email
	return nil
}

// followAddress returns a member with the address that their directory has sent, or nil if theirs stays.
func (s *State) followAddress(v fsm.ModuleView, old, sent *Listed) (*Member, *schema.Error) {
	next, email := *s.Member(sent.Account, sent.Member), strings.ToLower(sent.Email)
	// Directories garble the addresses of leavers, and nothing may hold up a suspension.
	if v.Old(replay.AddressesNeverChange) || !sent.Active || !IsAddress(email) || email == s.Address(&next) {
		return nil, nil
	}
	next.UpdatedAt = v.Now()
	switch err := s.readdress(&next, email); {
	case err == nil:
		return &next, nil
	case strings.EqualFold(old.Email, email): // it was taken in before, and this write is about something else
		return nil, nil
	default:
		return nil, err
	}
}

// ChangeAddress changes the address that a person signs in with. The control plane has seen proof of it.
type ChangeAddress struct {
	Person string `msgpack:"p"`
	Epoch  uint64 `msgpack:"e"` // the person's when they asked
	From   string `msgpack:"f"` // likewise
	To     string `msgpack:"t"`
}

func (ChangeAddress) kind() kind { return kindChangeAddress }

func (c ChangeAddress) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	old, email := s.Person(c.Person), strings.ToLower(c.To)
	if old == nil || old.Epoch != c.Epoch || old.Email != c.From || !IsAddress(email) {
		return plan, notFound("This link was already used, or your password has changed since it was sent. Request a new link.")
	}
	if s.PersonByEmail(email) != nil {
		return plan, errAddressTaken
	}
	own := s.ownMembers(old.ID)
	var told, untold []*Member
	for _, at := range s.memberships[old.ID] {
		m := s.Member(at.account, at.id)
		next := *m
		next.Addresses, next.Address = s.AddressesOf(m), s.Address(m)
		if !slices.Contains(own, m) { // any account can invite any address, and must not learn the next one by that
			untold = append(untold, &next)
			continue
		}
		if err := s.readdress(&next, email); err != nil {
			return plan, err
		}
		if s.InDirectory(m) {
			next.Address = s.Address(m)
		}
		next.UpdatedAt = v.Now()
		told = append(told, &next)
	}
	p := *old
	p.Email, p.UpdatedAt = email, v.Now()
	plan.Do = func(t *fsm.Txn) {
		for _, m := range untold {
			s.storeQuietly(t, m)
		}
		for _, m := range told {
			s.storeMember(t, m, "member.address")
		}
		s.storePerson(t, &p)
	}
	return plan, nil
}

// storeQuietly writes a member whose rights and standing are as they were, without an audit entry.
func (s *State) storeQuietly(t *fsm.Txn, m *Member) {
	s.keepMember(m)
	t.Put(memberRow(m.Account, m.ID), m)
}

// Rename changes a person's name.
type Rename struct {
	Person string `msgpack:"p"`
	Name   string `msgpack:"n"`
}

func (Rename) kind() kind { return kindRename }

func (c Rename) plan(s *State, v fsm.ModuleView) (plan fsm.Plan, err *schema.Error) {
	old := s.Person(c.Person)
	if old == nil {
		return plan, notFound("There is no person %q.", c.Person)
	}
	var f schema.Faults
	if f.Name("name", "name", c.Name); f.Err() != nil || c.Name == old.Name {
		return plan, f.Err()
	}
	p := *old
	p.Name, p.UpdatedAt = c.Name, v.Now()
	plan.Do = func(t *fsm.Txn) {
		s.storePerson(t, &p)
		s.audit(t, &p, "person.rename", nil)
	}
	return plan, nil
}
