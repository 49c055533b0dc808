package people

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Invite makes somebody a member, or gives a member more roles. A person who is no member yet gets an
// invitation, and one who has an invitation gets another in its place.
type Invite struct {
	By         By         `msgpack:"b"`
	Account    string     `msgpack:"a"`
	Member     string     `msgpack:"m"` // id, if there is no such member yet
	Person     Person     `msgpack:"p"` // id, email and name, if nobody has the email yet
	Grants     []Grant    `msgpack:"g"`
	Invitation Invitation `msgpack:"v"`
	EndsAt     int64      `msgpack:"e,omitempty"` // of the membership; 0: as it is
}

func (Invite) kind() kind { return kindInvite }

func (c Invite) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	by := s.rights(v, c.Account, c.By)
	if v.Account(c.Account) == nil {
		return p, notFound("There is no account %q.", c.Account)
	}
	var f schema.Faults
	c.Person.Email = strings.ToLower(c.Person.Email)
	isMistyped := !v.Old(replay.MistypedAddressesPass) && !IsAddress(c.Person.Email) && !s.HasMember(c.Account, c.Person.Email)
	if !validEmail(c.Person.Email) || isMistyped {
		f.Add("email", "The email address %q is not valid. Enter one such as ada@example.com.", c.Person.Email)
	}
	f.Name("name", "name", c.Person.Name)
	f.ID("id", "member's ID", c.Member)
	f.ID("id", "person's ID", c.Person.ID)
	if err := f.Err(); err != nil {
		return p, err
	}
	person, fresh := s.personIn(c.Account, c.Person.Email), false
	if person == nil {
		person, fresh = &c.Person, true
		person.CreatedAt, person.UpdatedAt = v.Now(), v.Now()
	}
	old := s.memberOf(c.Account, person.ID)
	next := Member{ID: c.Member, Account: c.Account, Person: person.ID, Status: Invited, CreatedAt: v.Now()}
	if old != nil {
		next = *old
		if !old.Removed && s.Address(old) != c.Person.Email { // it may have gone to somebody new, who must not be taken for them
			return p, conflict("This is a former email address of %s. %s.", message.Member(old.ID), formerAddressRemedy)
		}
		if err := s.readdress(&next, c.Person.Email); err != nil {
			return p, err
		}
		if next.Removed {
			next.Removed, next.Status = false, Invited
		}
	} else if s.Member(c.Account, c.Member) != nil || fresh && s.persons[person.ID] != nil {
		return p, conflict("Bursar could not create the member, because it generated an ID that is already in use. Retry the invitation.")
	} else if len(s.in(c.Account).members) >= MaxMembers {
		return p, conflict("You cannot invite a new member, because the account %s has reached its limit of %d members, including removed members.", message.Account(c.Account), MaxMembers)
	}
	if next.Grants, err = s.add(v, by, old, next.Grants, givenBy(c.Grants, c.By, "")); err != nil {
		return p, err
	}
	if err := s.MayEndRemoval(v, by, old); err != nil {
		return p, err
	}
	if err := s.setRoleEnds(v, by, &next, c.Grants); err != nil {
		return p, err
	}
	if c.EndsAt != 0 && c.EndsAt != next.EndsAt {
		if err := s.setEnd(v, by, &next, c.EndsAt); err != nil {
			return p, err
		}
	}
	needsProof := s.outranksInviter(v, old, &next)
	if needsProof && s.mayRuleWhole(v, by, old) != nil {
		return p, needsNewInvitation(old)
	}
	if needsProof || s.makesUnprovenOperator(v, old, &next) {
		next.joinAnew(v.Now())
	}
	if next.Status == Invited {
		if next.Invitation, err = s.invitation(v, by, &next, &c); err != nil {
			return p, err
		}
		if err := next.paceInvitations(v, &c); err != nil {
			return p, err
		}
		if repeats := c.Person.Name == "" && old != nil && !old.Removed; !v.Old(replay.InvitationsKeepNoName) && !repeats {
			next.InvitedAs = new(c.Person.Name)
		}
	} else if slices.Equal(next.Grants, old.Grants) && next.EndsAt == old.EndsAt {
		return p, conflict("%[1]s is already a member, and already has the roles that you chose.", c.Person.Email, old.ID)
	}
	next.UpdatedAt = v.Now()
	p.Do = func(t *fsm.Txn) {
		if fresh {
			s.keepPerson(person)
			t.Put(rowPerson+person.ID, person)
		}
		s.storeMember(t, &next, "member.invite")
		if next.Status == Invited {
			t.Alert(schema.Alert{
				Event: schema.EventMemberInvited, Account: c.Account, Target: next.ID,
			}, next.document())
		}
	}
	return p, nil
}

// invitation returns a member's next invitation. Its link makes whoever has it the member. So it is
// given only to somebody who may give all that the member has been promised.
func (s *State) invitation(v fsm.ModuleView, by *Rights, m *Member, c *Invite) (*Invitation, *schema.Error) {
	if c.Invitation.Digest == [32]byte{} || c.Invitation.ExpiresAt <= v.Now() || s.invitations[c.Invitation.Digest] != (place{}) {
		return nil, conflict("Bursar could not create a valid invitation link. Send the invitation again.")
	}
	if len(m.Grants) == 0 && !s.holds(v, by, Write("member"), pathOf(v, m.Account, m.Account)) {
		return nil, forbidden("The invitation has no role. Choose a role and where it applies, or ask an owner of %s to send the invitation without one.", message.Account(m.Account))
	}
	for _, g := range m.Grants {
		if role := s.roleAt(v, m.Account, g.Role); role == nil || !s.MayGive(v, by, m.ID, role, g.Entity) {
			return nil, forbidden("%s already has an invitation with roles that you are not allowed to give. Wait until they accept the invitation, and then add more roles.", c.Person.Email)
		}
	}
	inv := c.Invitation
	inv.By = c.By.ID
	inv.Unmailed = !v.Old(replay.InvitationsAreNotTracked) && !inv.Shown
	return &inv, nil
}

// An account mails an address InvitationBurst invitations at once, and after that one in each InvitationInterval.
const (
	InvitationBurst    = 5
	InvitationInterval = time.Hour
)

// paceInvitations counts an invitation's mail, or refuses it. A token for all accounts can always invite.
func (m *Member) paceInvitations(v fsm.ModuleView, c *Invite) *schema.Error {
	token := v.Token(c.By.ID)
	isForAllAccounts := token != nil && token.Account == ""
	isClusters := c.By.ID == Cluster.ID || isForAllAccounts
	if c.Invitation.Shown || isClusters || v.Old(replay.InvitationsAreNotPaced) {
		return nil
	}
	restAt := max(m.InvitationsRestAt, v.Now()) + InvitationInterval.Milliseconds()
	if allowedAt := restAt - InvitationBurst*InvitationInterval.Milliseconds(); allowedAt > v.Now() {
		const format = "Too many invitations have been sent to %s lately. Use the latest one, or invite them again after %s."
		return conflict(format, c.Person.Email, message.Time(allowedAt))
	}
	m.InvitationsRestAt = restAt
	return nil
}

// NoteMailed records that a mail server has taken an invitation. Successes are recorded and not failures, because a node
// that stops forgets the mail that was waiting.
type NoteMailed struct {
	Digest [32]byte `msgpack:"d"`
}

func (NoteMailed) kind() kind { return kindNoteMailed }

func (c NoteMailed) plan(s *State, _ fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	if m := s.Invited(c.Digest); m != nil {
		next := *m
		next.Invitation = new(*m.Invitation)
		next.Invitation.Unmailed = false
		p.Do = func(t *fsm.Txn) { s.storeQuietly(t, &next) }
	}
	return p, nil
}

// givenBy returns grants with where they come from.
func givenBy(grants []Grant, by By, source string) []Grant {
	out := slices.Clone(grants)
	for i := range out {
		out[i].By, out[i].Source = by.ID, source
	}
	return out
}

// add returns a member's grants with more of them, each of which by may give. m is nil for somebody new.
func (s *State) add(v fsm.ModuleView, by *Rights, m *Member, have, more []Grant) ([]Grant, *schema.Error) {
	to, out := "", slices.Clone(have)
	if m != nil {
		to = m.ID
	}
	var f schema.Faults
	var refused *schema.Error
	for i, g := range more {
		if slices.ContainsFunc(out, g.same) {
			continue
		}
		if err := s.checkGrant(v, &f, fmt.Sprintf("roles[%d]", i), by, to, g); err != nil {
			refused = err
		}
		out = append(out, g)
	}
	if err := f.Err(); err != nil || refused != nil {
		return nil, cmp.Or(refused, err)
	}
	if len(out) > MaxGrants {
		return nil, conflict("This member would have %[2]d roles, and the limit is %[1]d. Give fewer roles. For example, replace roles in several teams with one role at the level above them.", MaxGrants, len(out))
	}
	return out, nil
}

// checkGrant checks a grant's fields, and refuses one that by may not give. Whether an entity exists is
// told only to somebody who may invite to the whole account.
func (s *State) checkGrant(
	v fsm.ModuleView, f *schema.Faults, field string, by *Rights, to string, g Grant,
) *schema.Error {
	role, e := s.roleAt(v, by.Account, g.Role), v.Entity(by.Account, g.Entity)
	switch {
	case role == nil:
		f.Add(field+".role", "There is no role with the ID %[1]q. Choose one such as member, team_lead, auditor or owner, or one of the account's own roles.", g.Role, by.Account)
	case e == nil && s.holds(v, by, Write("member"), pathOf(v, by.Account, by.Account)):
		f.Add(field+".entity", "There is no team or customer with the ID %[1]q. Choose an existing one for the role.", g.Entity, by.Account)
	case e == nil || !s.MayGive(v, by, to, role, g.Entity):
		return s.mayNotGive(by, to, role, g.Entity)
	case !role.givenAt(v.Version(), e.Type):
		f.Add(field+".entity", "The role %[3]s can be given only at the %[4]s level, but %[1]s is at the %[2]s level. Choose another role, or give this one at the %[4]s level.", message.Entity(e.ID), e.Type, message.Role(role.ID), role.Tier)
	case s.lacksTeamBudgets(v, by, role, e):
		return forbidden("To appoint an admin of the team %s, you also need the permission to change its budgets. Ask an owner.", message.Entity(e.ID))
	}
	return nil
}

func (s *State) mayNotGive(by *Rights, to string, role *Role, entity string) *schema.Error {
	if to != "" && to == by.ID {
		return forbidden("You cannot give yourself the role %[2]s in %[1]s. Ask another admin.", message.Entity(entity), message.Role(role.ID))
	}
	return forbidden("You are not allowed to give or remove the role %s in %s. Ask an admin who can change members there and has all of that role's permissions.", message.Role(role.ID), message.Entity(entity))
}

// memberOf returns a person's member in an account, or nil.
func (s *State) memberOf(account, person string) *Member {
	for _, at := range s.memberships[person] {
		if at.account == account {
			return s.Member(at.account, at.id)
		}
	}
	return nil
}

// validEmail reports whether a text can be an address that mail reaches: a local part and a domain of
// printable ASCII without spaces, angle brackets or a list.
func validEmail(s string) bool {
	local, domain, ok := strings.Cut(s, "@")
	return ok && local != "" && domain != "" && len(s) <= MaxEmailBytes && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`<>,;:"()[]\`, r) }) &&
		!strings.Contains(domain, "@")
}

// IsAddress is validEmail with a domain that is a host name. It refuses an address that was pasted with its punctuation,
// which would invite nobody.
func IsAddress(s string) bool { return validEmail(s) && endsWithHostName.MatchString(s) }

var endsWithHostName = regexp.MustCompile(`@[\w-]+(\.[\w-]+)*$`)

// MaxEmailBytes is the longest address that mail can carry.
const MaxEmailBytes = 254
