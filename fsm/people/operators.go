package people

import (
	"bytes"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
)

// The hazard: an account's admin token has an owner's rights, and lives in web backends. In the operators' account it could
// make an owner whom its holder controls, and that owner would operate the cluster.

// OpensCluster reports whether a command would make an operator, or change how operators sign in. Only somebody who operates
// the cluster may propose it. A command that repeats what is stored does neither.
func (s *State) OpensCluster(body fsm.Body) bool {
	encoded, ok := body.(fsm.ModuleCommand)
	account := s.Operators()
	if !ok || encoded.Module != ID || account == "" {
		return false
	}
	command, _ := s.DecodeCommand(encoded.Command) // applying refuses what cannot be read
	switch c := command.(type) {
	case Invite:
		m := s.MemberByAnyAddress(account, strings.ToLower(c.Person.Email))
		renewsOwnersLink := m.holdsOwner() && m.Status == Invited
		prolongsOwner := c.EndsAt != 0 && m.holdsOwner() && endsLater(c.EndsAt, m.EndsAt)
		makesOwner := renewsOwnersLink || prolongsOwner || m.gainsOwner(c.Grants)
		return c.Account == account && makesOwner
	case SetRoles: // it leaves the end of a role that the member has
		return c.Account == account && givesOwner(c.Grants) && !s.Member(account, c.Member).holdsOwner()
	case SetEndDate:
		m := s.Member(account, c.Member)
		return c.Account == account && m.holdsOwner() && endsLater(c.EndsAt, m.EndsAt)
	case SetStatus:
		m := s.Member(account, c.Member)
		return c.Account == account && !c.Suspended && m.holdsOwner() && m.Status == Suspended
	case PutProvider:
		return c.Provider.Account == account && !c.Provider.repeats(s.Provider(account, c.Provider.ID))
	case DeleteProvider:
		return c.Account == account
	case PutDirectory:
		old := s.Directory(account)
		repeats := old != nil && c.Digest == [32]byte{} && slices.Equal(c.Roles, old.Roles)
		return c.Account == account && !repeats
	case DeleteDirectory:
		return c.Account == account
	case RequireSignIn:
		return c.Account == account && c.Require != s.Requires(account)
	}
	return false
}

func givesOwner(grants []Grant) bool {
	return slices.ContainsFunc(grants, func(g Grant) bool { return g.Role == Owner })
}

// holdsOwner reports whether a member has the role owner, whatever their status is. m may be nil.
func (m *Member) holdsOwner() bool { return m != nil && givesOwner(m.Grants) }

// gainsOwner reports whether grants give a member the role owner, or give it for longer. m may be nil.
func (m *Member) gainsOwner(grants []Grant) bool {
	return slices.ContainsFunc(grants, func(given Grant) bool {
		covers := func(held Grant) bool { return held.Role == Owner && !endsLater(given.EndsAt, held.EndsAt) }
		isHeld := m != nil && slices.ContainsFunc(m.Grants, covers)
		return given.Role == Owner && !isHeld
	})
}

// endsLater compares two ends, of which 0 is never.
func endsLater(a, b int64) bool { return b != 0 && (a == 0 || a > b) }

// makesUnprovenOperator reports whether a change makes an operator of a member in whose place somebody else may have
// accepted. old may be nil.
func (s *State) makesUnprovenOperator(v fsm.ModuleView, old, next *Member) bool {
	isPromoted := !old.holdsOwner() && next.holdsOwner()
	isUnproven := old != nil && old.Unproven && old.Joined
	return isPromoted && isUnproven && next.Account == s.Operators() && !v.Old(replay.TokensVouchForOperators)
}

// repeats reports whether a put of the provider changes nothing. stored may be nil.
func (p *Provider) repeats(stored *Provider) bool {
	if stored == nil {
		return false
	}
	sameClient := p.Issuer == stored.Issuer && p.ClientID == stored.ClientID && bytes.Equal(p.Sealed, stored.Sealed)
	sameRoles := p.GroupsClaim == stored.GroupsClaim && slices.Equal(p.Roles, stored.Roles)
	return sameClient && sameRoles && slices.Equal(p.Domains, stored.Domains)
}

// isInvitedByBackend reports whether a member of the operators' account has their link from a token of that account.
func (s *State) isInvitedByBackend(v fsm.ModuleView, m *Member) bool {
	token := v.Token(m.Invitation.By)
	isAccountsToken := token != nil && token.Account != ""
	return isAccountsToken && m.Account == s.Operators() && !v.Old(replay.TokensVouchForOperators)
}
