package people

import (
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// Status is where a member stands.
type Status string

// The statuses of a member.
const (
	Invited   Status = "invited"
	Active    Status = "active"
	Suspended Status = "suspended"
)

// Member is a person in an account. Members are never deleted from the state: the ledger and the audit
// trail name them.
type Member struct {
	ID          string      `msgpack:"i"` // "mem_" and a ULID
	Account     string      `msgpack:"a"`
	Person      string      `msgpack:"p"`
	Status      Status      `msgpack:"s"`
	Removed     bool        `msgpack:"x"` // not listed any more, and without roles
	Grants      []Grant     `msgpack:"g"`
	Invitation  *Invitation `msgpack:"v"`           // nil: accepted, or none
	Joined      bool        `msgpack:"j"`           // he has accepted an invitation, or come by an identity provider, since he was last made a member
	Vouched     bool        `msgpack:"w"`           // an identity provider has made him a member: only those of the account open it
	Unproven    bool        `msgpack:"n,omitempty"` // somebody less than an owner saw his link, and may have accepted in his place
	Barred      bool        `msgpack:"b,omitempty"` // people have suspended him, so no directory lets him in again
	SignedOutAt int64       `msgpack:"o"`           // sessions and personal tokens that are not newer do not open the account
	CreatedAt   int64       `msgpack:"c"`           // Unix milliseconds
	UpdatedAt   int64       `msgpack:"u"`

	SuspendedAt string  `msgpack:"t,omitempty"` // the entity from which people have suspended them; see suspension.go
	InvitedAs   *string `msgpack:"d,omitempty"` // the name that the inviter typed, until they join; see NameOf

	// See address.go. Both are empty until an address changes.
	Addresses []string `msgpack:"as,omitempty"` // read them with State.AddressesOf
	Address   string   `msgpack:"ad,omitempty"` // read it with State.Address

	// See team.go.
	TeamID   string `msgpack:"tm,omitempty"` // read it with Team
	Newcomer bool   `msgpack:"nc,omitempty"` // their roles are still to choose their team

	Confirmed bool `msgpack:"cf,omitempty"` // more than a lead's invitation says that they are, or were, of the account

	// Likewise. An empty entity is the account.
	RemovedFrom string `msgpack:"r,omitempty"` // the entity from which they were removed; see suspension.go
	EndsAt      int64  `msgpack:"e,omitempty"` // when they are suspended; 0: never. See end_date.go
	EndSetFrom  string `msgpack:"f,omitempty"` // the entity from which that was set

	SignedInAt    int64 `msgpack:"si,omitempty"` // when they last began a session that opens the account
	KeysRevokedAt int64 `msgpack:"kr,omitempty"` // trusted tokens that are not newer do not act as them

	LinkSeenBy string `msgpack:"ls,omitempty"` // with Unproven: the inviter; empty: unknown

	InvitationsRestAt int64 `msgpack:"ir,omitempty"` // when they may get InvitationBurst mails again

	FormerTeams []FormerTeam `msgpack:"ft,omitempty"` // oldest first; read them with PlaceAt

	// Unconfirmed are roles from an identity provider's groups that have ended, although the member may still be in a group
	// that gives them. They allow nothing, but keep own keys working until a sign-in lists the groups.
	Unconfirmed []Grant `msgpack:"uc,omitempty"`

	// SuspendedIn are the suspensions that hold in parts of the account, whatever Status is; see part.go.
	SuspendedIn []PartSuspension `msgpack:"sp,omitempty"`
}

// Grant gives a member a role at an entity.
type Grant struct {
	Role   string `msgpack:"r"`
	Entity string `msgpack:"e"`
	// Source says who keeps the grant: empty for people, "oidc:<provider>" or "scim". What follows
	// another system's groups changes only the grants of its own source.
	Source string `msgpack:"s"`
	By     string `msgpack:"b"` // the member or the access token that gave it

	EndsAt int64 `msgpack:"x,omitempty"` // 0: never; see further_role.go
}

// same reports whether two grants give the same.
func (g Grant) same(h Grant) bool { return g.Role == h.Role && g.Entity == h.Entity }

// Invitation lets a person become a member. Of its secret, only a digest exists.
type Invitation struct {
	Digest    [32]byte `msgpack:"d"` // SHA-256 of the secret
	By        string   `msgpack:"b"` // who invited: a member or a token
	ExpiresAt int64    `msgpack:"x"`
	Shown     bool     `msgpack:"s,omitempty"` // By gets the link, because the cluster sends no mail
	Unmailed  bool     `msgpack:"u,omitempty"` // no mail server has taken its mail yet
}

// Member returns a member, or nil. One who was removed is returned.
func (s *State) Member(account, id string) *Member { return s.in(account).members[id] }

// Email returns a member's first address, which is their name in budgets and in the ledger and never changes, or "" if there
// is no such member. Mail goes to Address.
func (s *State) Email(account, member string) string {
	if m := s.Member(account, member); m != nil {
		return s.AddressesOf(m)[0]
	}
	return ""
}

// NameOf returns a member's name as their account may know it. A person's own name is shared by all accounts, and anybody
// can invite any address. So until the member joins, it is the name that the inviter typed.
func (s *State) NameOf(m *Member) string {
	p := s.Person(m.Person)
	switch {
	case p == nil:
		return ""
	case m.InvitedAs != nil:
		return *m.InvitedAs
	case m.Joined || m.Removed:
		return p.Name
	case p.CreatedAt == m.CreatedAt && len(s.memberships[p.ID]) == 1: // the person came with this invitation
		return p.Name
	}
	return ""
}

// HasMember reports whether an account has a member with an email. The core asks it.
func (s *State) HasMember(account, email string) bool {
	return s.MemberByAnyAddress(account, email) != nil
}

// Invited returns the member whose invitation has the digest, or nil.
func (s *State) Invited(digest [32]byte) *Member {
	at := s.invitations[digest]
	return s.Member(at.account, at.id)
}

// ListMembers lists an account's members by id.
func ListMembers(m *fsm.Machine, account, after string, limit int) (members []Member, next string, err error) {
	return fsm.ListModule(m, ID, memberRow(account, ""), after, limit, func(m *Member) bool { return !m.Removed })
}

// Memberships returns a person's accounts: those that a session or a personal token from a time opens.
// A suspension, a removal and a sign-out by an account's admin each close one.
func (s *State) Memberships(person string, since int64) (open []*Member) {
	if s == nil {
		return nil
	}
	for _, at := range s.memberships[person] {
		if m := s.Member(at.account, at.id); m.isOpenSince(since) {
			open = append(open, m)
		}
	}
	return open
}

// isOpenSince reports whether a member is active, and has not been signed out since a time.
func (m *Member) isOpenSince(at int64) bool {
	return m.Status == Active && !m.Removed && at > m.SignedOutAt
}

// Rights returns what the member may use now. Only an active member may use anything.
func (m *Member) Rights() *Rights {
	r := &Rights{Account: m.Account, ID: m.ID, Basis: m.UpdatedAt}
	if m.Status == Active && !m.Removed {
		r.Grants = m.UnsuspendedGrants()
	}
	return r
}

// ActorBasis returns the Basis that a member's rights have now. The core asks it for each of his commands.
func (s *State) ActorBasis(member string) int64 {
	if m := s.ids[member]; m != nil {
		return m.UpdatedAt
	}
	return 0
}

// TokenRights returns what an access token of the cluster may use in an account, or nil if it does not
// cover the account or is for the data plane. It has its role at the account's root, unless it is narrowed.
func TokenRights(t *schema.Token, account string, now int64) *Rights {
	if t == nil || t.Account != "" && t.Account != account || t.ExpiresAt != 0 && t.ExpiresAt <= now {
		return nil
	}
	role := Owner
	switch t.Role {
	case schema.RoleService, schema.RoleBackup:
		return nil
	case schema.RoleAuditor:
		role = Auditor
	}
	r := &Rights{Account: account, ID: t.ID, Grants: []Grant{{Role: role, Entity: account}}}
	r.Only = narrowedTo(t)
	r.OfCustomers = t.Role == schema.RoleBackend
	return r
}

// MayHandOut reports whether somebody may give all that an access token with a role does on the control plane.
func (s *State) MayHandOut(v fsm.ModuleView, by *Rights, role schema.Role) bool {
	if role == schema.RoleAuditor {
		return s.MayGive(v, by, "", s.Role(by.Account, Auditor), by.Account)
	}
	return s.Rules(v, by)
}

// Backed returns an access token, or nil if a member has made it who could not make it now. A service or backend
// token stays good, as shared API keys do.
func (s *State) Backed(v fsm.ModuleView, t *schema.Token) *schema.Token {
	if t == nil || !t.EndsWithMaker() {
		return t
	}
	if m := s.Member(t.Account, t.Member); m == nil || !s.MayHandOut(v, m.Rights(), t.Role) {
		return nil
	}
	return t
}

// By is who asks for a command: a member or an access token of the cluster. Applying the command judges
// it by the rights of that moment.
type By struct {
	ID   string       `msgpack:"i"`
	Only []Permission `msgpack:"o"` // as in Rights
}

// Cluster asks for what follows a group of another system. It may do everything, because the rule for the
// group has been judged.
var Cluster = By{ID: "cluster"}

// rights returns the present rights of who asks, which may be none.
func (s *State) rights(v fsm.ModuleView, account string, by By) *Rights {
	if by.ID == Cluster.ID {
		return &Rights{Account: account, Grants: []Grant{{Role: Owner, Entity: account}}}
	}
	r := TokenRights(s.Backed(v, v.Token(by.ID)), account, v.Now())
	if m := s.Member(account, by.ID); m != nil {
		r = m.Rights()
	}
	if r == nil {
		r = &Rights{Account: account, ID: by.ID}
	}
	if by.Only != nil {
		r.Only = by.Only
	}
	return r
}

// Accept returns a member who accepts an invitation, as he will be. Each role is judged again by the
// present rights of whoever gave it, and left out if he could not give it now.
func (s *State) Accept(v fsm.ModuleView, m *Member) (*Member, *schema.Error) {
	next := *m
	next.Status, next.Invitation, next.Joined, next.Vouched, next.UpdatedAt = Active, nil, true, false, v.Now()
	next.Unproven = false
	next.LinkSeenBy = ""
	next.Grants = slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool {
		role := s.Role(m.Account, g.Role)
		return g.Source == "" && (role == nil || !s.MayGive(v, s.rights(v, m.Account, By{ID: g.By}), m.ID, role, g.Entity))
	})
	if len(m.Grants) > 0 && len(next.Grants) == 0 {
		return nil, conflict("This invitation is no longer valid. The person who invited you can no longer give the roles that you were offered. Ask for a new invitation.")
	}
	return &next, nil
}

// acceptLink is Accept for somebody who shows the link. If the one who invited has seen the link, it gives no
// more than he may give now.
func (s *State) acceptLink(v fsm.ModuleView, m *Member) (*Member, *schema.Error) {
	next, err := s.Accept(v, m)
	mayBeHandedBack := m.Invitation.Unmailed && !v.Old(replay.UnmailedLinksAreUnseen) // the inviter gets it if the mail fails
	isSeen := m.Invitation.Shown || mayBeHandedBack
	if err != nil || !isSeen {
		return next, err
	}
	by := s.rights(v, m.Account, By{ID: m.Invitation.By})
	if slices.ContainsFunc(next.Grants, func(g Grant) bool { return s.mayTake(v, by, g) != nil }) {
		return nil, conflict("You cannot accept this invitation, because the person who invited you is not allowed to give the roles that you were offered. Ask another admin for a new invitation.")
	}
	next.Unproven = !s.Rules(v, by)
	if s.isInvitedByBackend(v, m) {
		if next.holdsOwner() {
			return nil, conflict("You cannot accept this invitation, because an owner did not send it. Only an owner can invite you to operate the cluster. Ask an owner for a new invitation.")
		}
		next.Unproven = true
	}
	if next.Unproven && !v.Old(replay.AdminsPromoteUnprovenMembers) {
		next.LinkSeenBy = m.Invitation.By
	}
	return next, nil
}

// needsProof reports whether groups give a new role to a member who may not be the person whom they mean.
func (m *Member) needsProof(next *Member) bool {
	return m.Unproven && !m.owns() && slices.ContainsFunc(next.Grants, func(g Grant) bool { return !slices.ContainsFunc(m.Grants, g.same) })
}

// outranksInviter reports whether a change by hand gives a role of the whole account to a member in whose place the inviter
// may have accepted, and the inviter could not give that role. old may be nil.
func (s *State) outranksInviter(v fsm.ModuleView, old, next *Member) bool {
	mayBeInviter := old != nil && old.Unproven && old.Joined && old.LinkSeenBy != ""
	if !mayBeInviter || old.holdsOwner() {
		return false
	}
	inviter := s.rights(v, old.Account, By{ID: old.LinkSeenBy})
	return slices.ContainsFunc(next.Grants, func(g Grant) bool {
		role := s.Role(old.Account, g.Role)
		isOfAccount := role != nil && role.Tier == TierAccount
		isNew := !slices.ContainsFunc(old.Grants, g.same)
		return isOfAccount && isNew && s.mayTake(v, inviter, g) != nil
	})
}

// needsNewInvitation is the refusal for outranksInviter.
func needsNewInvitation(m *Member) *schema.Error {
	return conflict("%s needs a new invitation to get this role, because the person who invited them saw the link and could have used it. An owner can invite them again with the role.", message.Member(m.ID))
}

// joinAnew shuts a member out until they come by an identity provider, or by the link of somebody who may give their roles.
func (m *Member) joinAnew(now int64) {
	m.Joined, m.Unproven, m.SignedOutAt = false, false, now
	if m.Status == Active {
		m.Status = Invited
	}
}

// owns reports whether the member is one of those whom an account always has one of.
func (m *Member) owns() bool {
	return m != nil && m.Status == Active && !m.Removed && m.holdsOwner()
}

// checkOwner refuses to take the last active owner from an account.
func (s *State) checkOwner(old, next *Member) *schema.Error {
	if old.owns() && !next.owns() && s.in(old.Account).owners == 1 {
		return conflict("%s is the only active owner of %s. Make somebody else an owner first.", message.Member(old.ID), message.Account(old.Account))
	}
	return nil
}

// storeMember writes a new or changed member.
func (s *State) storeMember(t *fsm.Txn, m *Member, action string) {
	var from any
	old := s.Member(m.Account, m.ID)
	if old != nil {
		from = old.document()
		m.UpdatedAt = max(m.UpdatedAt, old.UpdatedAt+1) // each form has another; see ActorBasis
	}
	if m.Joined {
		m.InvitedAs = nil
	}
	if m.Status != Suspended || m.Removed {
		m.SuspendedAt = ""
	}
	if m.Removed {
		m.Barred = false
		m.Unconfirmed = nil
		s.dropListed(t, m.Account, m.ID)
	} else {
		m.RemovedFrom = ""
	}
	m.settleSuspensions(t.View())
	s.settleTeam(t.View(), old, m)
	m.rememberTeam(t.View(), old)
	s.keepMember(m)
	t.Put(memberRow(m.Account, m.ID), m)
	t.Audit(action, m.Account, m.ID, from, m.document())
	if old != nil && !slices.Equal(old.Grants, m.Grants) {
		t.TouchTokens() // roles decide whether and where a member's trusted tokens spend
	}
	if old != nil && !slices.Equal(old.keyGrants(), m.keyGrants()) {
		t.JudgeOwnKeys(m.Account, m.ID)
	}
	if old != nil && !slices.Equal(old.SuspendedIn, m.SuspendedIn) {
		t.JudgeOwnKeys(m.Account, m.ID)
		t.TouchTokens()
	}
	if hasNewTeam := old == nil || old.Team() != m.Team(); hasNewTeam {
		t.MemberTeamChanged(m.Account, m.ID, s.Email(m.Account, m.ID))
	}
	if old != nil && !slices.Equal(old.Addresses, m.Addresses) {
		t.TouchAccount(m.Account) // see ChangedAddresses
		t.TouchTokens()
	}
	if old.HasLeft() != m.HasLeft() {
		t.TouchAccount(m.Account) // see StoppedNames
	}
	if old != nil && (old.Status != m.Status || old.Removed != m.Removed) {
		t.MemberStatusChanged(m.Account, m.ID)
	}
	if old != nil && (m.Removed || m.SignedOutAt > old.SignedOutAt && action != "member.suspend") {
		t.SignedOut(m.Account, m.ID, anyFactors)
	}
	if old != nil && m.losesAccessTokens(old) && !t.Old(replay.TokensOutliveOwners) {
		t.DeleteTokensOf(m.Account, m.ID)
	}
}

// losesAccessTokens reports whether the next form of a member ends the access tokens that they have made. A removal
// before cluster version 12 left those tokens stored, so they end when the address is invited again.
func (m *Member) losesAccessTokens(old *Member) bool {
	return m.Removed || old.Removed || m.KeysRevokedAt != old.KeysRevokedAt
}

// memberDocument is a member in the audit trail. People stand in it by their ids, so that a name can be
// changed or forgotten.
type memberDocument struct {
	ID      string          `json:"id"`
	Person  string          `json:"person"`
	Status  Status          `json:"status"`
	Removed bool            `json:"removed,omitempty"`
	Roles   []grantDocument `json:"roles"`
	Team    string          `json:"team,omitempty"`
	EndsAt  string          `json:"ends_at,omitempty"`

	SuspendedIn []string `json:"suspended_in,omitempty"`
}

type grantDocument struct {
	Role   string `json:"role"`
	Entity string `json:"entity"`
	Source string `json:"source,omitempty"`
	EndsAt string `json:"ends_at,omitempty"`
}

func (m *Member) document() any {
	d := memberDocument{ID: m.ID, Person: m.Person, Status: m.Status, Removed: m.Removed, Roles: []grantDocument{}, Team: m.TeamID}
	for _, g := range m.Grants {
		d.Roles = append(d.Roles, grantDocument{g.Role, g.Entity, g.Source, endText(g.EndsAt)})
	}
	d.EndsAt = endText(m.EndsAt)
	d.SuspendedIn = m.SuspendedPlaces()
	return d
}

// endText writes an end date as the API does, or nothing for 0.
func endText(at int64) string {
	if at == 0 {
		return ""
	}
	return time.UnixMilli(at).UTC().Format(time.RFC3339Nano)
}

// Counts returns how many members, custom roles and SCIM groups an account has. Removed members count.
func (s *State) Counts(account string) (members, roles, groups int) {
	return len(s.in(account).members), len(s.in(account).roles), len(s.listing(account).groups)
}
