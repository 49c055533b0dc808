package people

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelcall/bidi"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A company's directory of people can keep the members of an account, by SCIM. It says who belongs to it, and
// to which of its groups. What that means here follows by one function, State.comply:
//
//   - A joiner is invited. He becomes active when he first signs in.
//   - A mover gets and loses the roles that the account has given to his groups. Roles that people gave stay.
//   - A leaver is suspended and signed out. If the account would have no owner without him, he stays, and the
//     audit trail says so.
//
// A directory only speaks of its own account. It changes its member's address, but not what the person signs in with.

// SourceSCIM is the Source of the grants that follow a directory's groups.
const SourceSCIM = "scim"

// Bounds of a directory.
const (
	MaxGroups       = 10_000 // of an account
	MaxMemberGroups = 1_000  // of a member
)

// Directory is what an account lets its company's directory do.
type Directory struct {
	Account   string      `msgpack:"a"`
	Digest    [32]byte    `msgpack:"d"` // SHA-256 of its token
	Roles     []GroupRole `msgpack:"r"` // that its groups give
	CreatedAt int64       `msgpack:"c"` // Unix milliseconds
	UpdatedAt int64       `msgpack:"u"`
}

// Listed is a member as the directory has him.
type Listed struct {
	Account    string   `msgpack:"a"`
	Member     string   `msgpack:"m"`
	UserName   string   `msgpack:"n"` // no other one in the account, compared without case
	ExternalID string   `msgpack:"x"` // the directory's own id
	Email      string   `msgpack:"e"`
	Display    string   `msgpack:"d"`
	Given      string   `msgpack:"g"`
	Family     string   `msgpack:"f"`
	Active     bool     `msgpack:"s"`
	Groups     []string `msgpack:"r"` // ids
	CreatedAt  int64    `msgpack:"c"`
	UpdatedAt  int64    `msgpack:"u"`
	Unset      Unset    `msgpack:"z,omitempty"`
	Secondary  bool     `msgpack:"y,omitempty"` // the directory does not call Email primary
}

// Unset is a set of attributes that the directory has removed. A member still needs each, so its field has a
// default or its last value, which the directory is not shown.
type Unset uint8

// The attributes that can be unset.
const (
	UnsetDisplay Unset = 1 << iota
	UnsetEmail
	UnsetActive
)

// Group is a group of the directory.
type Group struct {
	Account    string `msgpack:"a"`
	ID         string `msgpack:"i"` // "grp_" and a ULID
	Name       string `msgpack:"n"` // no other one in the account
	ExternalID string `msgpack:"x"`
	CreatedAt  int64  `msgpack:"c"`
	UpdatedAt  int64  `msgpack:"u"`

	// Former has the latest names and external ids that roles were mapped to when they changed; see scim_rename.go.
	Former []string `msgpack:"f,omitempty"`
}

// directories is what the state knows of all accounts' directories.
type directories struct {
	byDigest map[[32]byte]string // account
	accounts map[string]*listing
}

type listing struct {
	directory *Directory
	members   map[string]*Listed
	groups    map[string]*Group
	names     map[string]string          // member by user name, in lower case
	in        map[string]map[string]bool // members by group

	byEmail, byExternalID            textIndex // of members
	groupsByName, groupsByExternalID textIndex
}

// textIndex finds ids by a text, whatever its case and its direction. It lacks the empty text.
type textIndex map[string][]string

// indexKey goes by way of the upper case, because σ and ς have the same one.
func indexKey(text string) string { return strings.ToLower(strings.ToUpper(bidi.Strip(text))) }

func (x textIndex) add(text, id string) {
	if text != "" {
		key := indexKey(text)
		x[key] = append(x[key], id)
	}
}

func (x textIndex) remove(text, id string) {
	key := indexKey(text)
	x[key] = slices.DeleteFunc(x[key], func(other string) bool { return other == id })
	if len(x[key]) == 0 {
		delete(x, key)
	}
}

func (x textIndex) find(text string) []string {
	return sorting.Collect(slices.Values(x[indexKey(text)]))
}

func newDirectories() directories {
	return directories{byDigest: map[[32]byte]string{}, accounts: map[string]*listing{}}
}

var emptyListing = &listing{}

// listing returns an account's directory to read. It may be nobody's.
func (s *State) listing(account string) *listing {
	if s == nil || s.directories.accounts[account] == nil {
		return emptyListing
	}
	return s.directories.accounts[account]
}

// Directory returns an account's directory, or nil.
func (s *State) Directory(account string) *Directory { return s.listing(account).directory }

// DirectoryOf returns the directory whose token has the digest, or nil.
func (s *State) DirectoryOf(digest [32]byte) *Directory {
	if s == nil || digest == [32]byte{} {
		return nil
	}
	return s.Directory(s.directories.byDigest[digest])
}

// Listed returns a member as the directory has him. One that it does not have yet is as it would find him.
// It is nil if there is no such member.
func (s *State) Listed(account, member string) *Listed {
	m := s.Member(account, member)
	if m == nil || m.Removed {
		return nil
	}
	if l := s.listing(account).members[member]; l != nil {
		return l
	}
	p := s.Person(m.Person)
	return &Listed{
		Account: account, Member: member, UserName: s.Address(m), Email: s.Address(m), Display: p.Name,
		Active: m.Status != Suspended, CreatedAt: m.CreatedAt, UpdatedAt: m.UpdatedAt,
	}
}

// MemberNamed returns the id of the member with a user name, or "".
func (s *State) MemberNamed(account, name string) string {
	name = strings.ToLower(name)
	if id := s.listing(account).names[name]; id != "" && s.Listed(account, id) != nil {
		return id
	}
	if m := s.MemberByAnyAddress(account, name); m != nil && !m.Removed && strings.EqualFold(s.Listed(account, m.ID).UserName, name) {
		return m.ID
	}
	return ""
}

// MemberIDs returns the ids of an account's members, in the order in which they came.
func (s *State) MemberIDs(account string) []string { return slices.Clone(s.in(account).present) }

// MembersWithEmail returns the ids of the members whom the directory may know by an email, ascending.
func (s *State) MembersWithEmail(account, email string) []string {
	l := s.listing(account)
	ids := l.byEmail.find(email)
	if m := s.MemberByAnyAddress(account, email); m != nil && l.members[m.ID] == nil {
		ids = append(ids, m.ID)
		sorting.Strings(ids)
	}
	return ids
}

// MembersWithExternalID is MembersWithEmail for the directory's own id.
func (s *State) MembersWithExternalID(account, id string) []string {
	return s.listing(account).byExternalID.find(id)
}

// GroupsNamed returns the ids of the groups that may have a name, ascending.
func (s *State) GroupsNamed(account, name string) []string {
	return s.listing(account).groupsByName.find(name)
}

// GroupsWithExternalID is GroupsNamed for the directory's own id.
func (s *State) GroupsWithExternalID(account, id string) []string {
	return s.listing(account).groupsByExternalID.find(id)
}

// Group returns a group, or nil.
func (s *State) Group(account, id string) *Group { return s.listing(account).groups[id] }

// Groups returns an account's groups by id.
func (s *State) Groups(account string) []*Group {
	var all []*Group
	for _, g := range s.listing(account).groups {
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b *Group) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// GroupMembers returns the ids of a group's members.
func (s *State) GroupMembers(account, group string) []string {
	var ids []string
	for id := range s.listing(account).in[group] {
		if s.Listed(account, id) != nil {
			ids = append(ids, id)
		}
	}
	sorting.Strings(ids)
	return ids
}

// The rows of directories.
const (
	rowDirectory = "y" // account: Directory
	rowListed    = "l" // account NUL member: Listed
	rowGroup     = "g" // account NUL group: Group
)

func (s *State) loadDirectories(r fsm.ModuleReader) error {
	return errors.Join(rows(r, rowDirectory, s.keepDirectory), rows(r, rowGroup, s.keepGroup), rows(r, rowListed, s.keepListed))
}

// intoListing returns an account's directory to change.
func (s *State) intoListing(account string) *listing {
	l := s.directories.accounts[account]
	if l == nil {
		l = &listing{members: map[string]*Listed{}, groups: map[string]*Group{}, names: map[string]string{}, in: map[string]map[string]bool{}}
		l.byEmail = textIndex{}
		l.byExternalID = textIndex{}
		l.groupsByName = textIndex{}
		l.groupsByExternalID = textIndex{}
		s.directories.accounts[account] = l
	}
	return l
}

func (s *State) keepDirectory(d *Directory) {
	l := s.intoListing(d.Account)
	if l.directory != nil {
		delete(s.directories.byDigest, l.directory.Digest)
	}
	l.directory, s.directories.byDigest[d.Digest] = d, d.Account
}

func (s *State) keepGroup(g *Group) {
	l := s.intoListing(g.Account)
	l.forgetGroup(g.ID)
	l.groups[g.ID] = g
	l.groupsByName.add(g.Name, g.ID)
	l.groupsByExternalID.add(g.ExternalID, g.ID)
}

func (l *listing) forgetGroup(id string) {
	if old := l.groups[id]; old != nil {
		delete(l.groups, id)
		l.groupsByName.remove(old.Name, id)
		l.groupsByExternalID.remove(old.ExternalID, id)
	}
}

func (s *State) keepListed(x *Listed) {
	l := s.intoListing(x.Account)
	l.forget(x.Member)
	for _, id := range x.Groups {
		if l.in[id] == nil {
			l.in[id] = map[string]bool{}
		}
		l.in[id][x.Member] = true
	}
	l.members[x.Member], l.names[strings.ToLower(x.UserName)] = x, x.Member
	l.byEmail.add(x.Email, x.Member)
	l.byExternalID.add(x.ExternalID, x.Member)
}

// forget takes a member out of the listing, and reports whether he was in it.
func (l *listing) forget(member string) bool {
	old := l.members[member]
	if old == nil {
		return false
	}
	delete(l.members, member)
	delete(l.names, strings.ToLower(old.UserName))
	l.byEmail.remove(old.Email, member)
	l.byExternalID.remove(old.ExternalID, member)
	for _, id := range old.Groups {
		delete(l.in[id], member)
	}
	return true
}

// dropListed forgets what the directory said of a member who is removed. The directory cannot take him out of
// a group any more, so his groups must not count if he is invited again.
func (s *State) dropListed(t *fsm.Txn, account, member string) {
	if s.listing(account).forget(member) {
		t.Delete(rowListed + account + "\x00" + member)
	}
}

func (s *State) storeListed(t *fsm.Txn, x *Listed) {
	s.keepListed(x)
	t.Put(rowListed+x.Account+"\x00"+x.Member, x)
}

// comply brings a member to what the directory says of him. back says that he was gone and has come back. Only
// that ends a suspension, and never one by people.
func (s *State) comply(t *fsm.Txn, v fsm.ModuleView, account, id string, back bool) {
	old, x, d := s.Member(account, id), s.listing(account).members[id], s.Directory(account)
	if old == nil || old.Removed || x == nil || d == nil {
		return
	}
	var groups []string // by all that an account can call them
	if x.Active {
		for _, id := range x.Groups {
			if g := s.Group(account, id); g != nil {
				groups = append(groups, g.ID, g.Name, g.ExternalID)
			}
		}
	}
	next, kept := s.followGroups(v, old, SourceSCIM, d.Roles, groups)
	action := "member.follow"
	switch {
	case !x.Active && old.Status != Suspended:
		next.Status, next.Invitation, next.SignedOutAt, action = Suspended, nil, v.Now(), "member.suspend"
	case back && old.Status == Suspended && !old.Barred:
		next.Status, action = Active, "member.resume"
		if !old.Joined {
			next.Status = Invited // that he has a password proves nothing: another account may have chosen it
		}
	}
	if old.needsProof(next) {
		next.joinAnew(v.Now())
	}
	if s.checkOwner(old, next) != nil {
		next.Status, next.Invitation, next.SignedOutAt, kept = old.Status, old.Invitation, old.SignedOutAt, true
	}
	if kept {
		why := message.New("This member is the account's only active owner, and cannot lose that role. Make somebody else an owner first.")
		t.Refuse(action, account, id, "conflict: "+schema.StoredWords(v.Version(), why), 1, nil)
	}
	if next.Status != old.Status || !slices.Equal(next.Grants, old.Grants) {
		s.storeMember(t, next, action)
		s.moveWithGroups(t, v, old, next, SourceSCIM, d.Roles)
	}
}

// Gone returns an account's members who were suspended or removed.
func (s *State) Gone(account string) (all []*Member) {
	for _, m := range s.in(account).members {
		if m.Removed || m.Status == Suspended {
			all = append(all, m)
		}
	}
	return all
}
