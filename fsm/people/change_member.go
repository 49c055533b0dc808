package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// SetRoles replaces a member's roles. It touches only those of one source, and of these only those at
// entities whose members By may read, because By sees no others.
type SetRoles struct {
	By      By      `msgpack:"b"`
	Account string  `msgpack:"a"`
	Member  string  `msgpack:"m"`
	Source  string  `msgpack:"s"` // as in Grant
	Grants  []Grant `msgpack:"g"`
}

func (SetRoles) kind() kind { return kindSetRoles }

func (c SetRoles) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.present(c.Account, c.Member)
	if err != nil {
		return p, err
	}
	by := s.rights(v, c.Account, c.By)
	next := *old
	next.Grants = nil
	for _, g := range old.Grants {
		if g.Source == c.Source && !slices.ContainsFunc(c.Grants, g.same) && s.sees(v, by, g.Entity) {
			if err := s.mayTake(v, by, g); err != nil {
				return p, err
			}
			continue
		}
		next.Grants = append(next.Grants, g)
	}
	if next.Grants, err = s.add(v, by, old, next.Grants, givenBy(c.Grants, c.By, c.Source)); err != nil {
		return p, err
	}
	if c.Source == "" && s.makesUnprovenOperator(v, old, &next) {
		return p, conflict("This member needs a new invitation from an owner before they can have this role. The role lets them operate the cluster, and a non-owner could have used their earlier invitation link.")
	}
	if c.Source == "" && s.outranksInviter(v, old, &next) {
		return p, needsNewInvitation(old)
	}
	return s.change(v, old, &next, "member.roles")
}

// sees reports whether somebody may read the members at an entity.
func (s *State) sees(v fsm.ModuleView, by *Rights, entity string) bool {
	j := s.Judge(v, by, Read("member"), entity)
	return j.Allowed()
}

// mayTake refuses to take a role from a member if by could not give it.
func (s *State) mayTake(v fsm.ModuleView, by *Rights, g Grant) *schema.Error {
	role := s.Role(by.Account, g.Role)
	if role == nil || s.MayGive(v, by, "", role, g.Entity) {
		return nil
	}
	return s.mayNotGive(by, "", role, g.Entity)
}

// mayRule refuses somebody who is not in charge of a member: who could not take each of their ProtectingRoles.
func (s *State) mayRule(v fsm.ModuleView, by *Rights, m *Member) *schema.Error {
	for _, g := range m.ProtectingRoles(v.Version()) {
		if s.mayTake(v, by, g) != nil {
			return forbidden("%s has roles that you cannot remove. Remove only the roles that you manage, or ask an owner to make this change.", message.Member(m.ID))
		}
	}
	if len(m.Grants) == 0 && !s.holds(v, by, Write("member"), pathOf(v, m.Account, m.Account)) {
		return forbidden("You do not have permission to change members across the whole account %s. Ask an owner to make this change.", message.Account(m.Account))
	}
	return nil
}

// MayRule reports whether somebody is in charge of a member. See also ActsInPart.
func (s *State) MayRule(v fsm.ModuleView, by *Rights, m *Member) bool {
	return s.mayRule(v, by, m) == nil
}

// present returns a member who has not been removed.
func (s *State) present(account, id string) (*Member, *schema.Error) {
	if m := s.Member(account, id); m != nil && !m.Removed {
		return m, nil
	}
	return nil, notFound("There is no member %[2]q.", account, id)
}

// change plans a changed member, unless nothing has changed.
func (s *State) change(v fsm.ModuleView, old, next *Member, action string) (p fsm.Plan, err *schema.Error) {
	isSuspendedAlike := slices.Equal(old.SuspendedIn, next.SuspendedIn)
	if isSuspendedAlike && old.Status == next.Status && old.Barred == next.Barred && old.SuspendedAt == next.SuspendedAt && old.Removed == next.Removed && old.SignedOutAt == next.SignedOutAt && slices.Equal(old.Grants, next.Grants) {
		return p, nil
	}
	if err := s.checkOwner(old, next); err != nil {
		return p, err
	}
	next.UpdatedAt = v.Now()
	p.Do = func(t *fsm.Txn) { s.storeMember(t, next, action) }
	return p, nil
}

// SetStatus suspends a member or lets him in again. Suspending ends his sessions in the account.
// Without authority over every role of the member, it holds in By's part alone; see part.go.
type SetStatus struct {
	By        By     `msgpack:"b"`
	Account   string `msgpack:"a"`
	Member    string `msgpack:"m"`
	Suspended bool   `msgpack:"s"`
}

func (SetStatus) kind() kind { return kindSetStatus }

func (c SetStatus) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.present(c.Account, c.Member)
	if err != nil {
		return p, err
	}
	by := s.rights(v, c.Account, c.By)
	part := s.partOf(v, by, old)
	concernsPart := len(part) > 0 || len(old.SuspendedIn) > 0
	switch {
	case c.Suspended && len(part) > 0:
		return s.suspendInPart(v, old, part)
	case c.Suspended:
		err = s.mayRuleWhole(v, by, old)
	case old.Status == Active && concernsPart:
		return s.resumeInPart(v, by, old)
	default: // a role that was given meanwhile keeps nobody from ending their own suspension of the member
		err = s.mayRule(v, by, old)
	}
	if err != nil {
		return p, err
	}
	if old.Status == Invited {
		return p, notAccepted(old)
	}
	next, action := *old, "member.resume"
	next.Barred = c.Suspended
	if next.Status = Active; c.Suspended {
		next.Status, next.SignedOutAt, action = Suspended, v.Now(), "member.suspend"
		next.SuspendedAt = s.suspendsAt(v, by, old)
		if old.Barred {
			next.SignedOutAt = old.SignedOutAt
		}
		if old.Barred && next.SuspendedAt == old.SuspendedAt {
			return p, nil
		}
	} else if err := s.MayEndSuspension(v, by, old); err != nil {
		return p, err
	} else if !old.Joined {
		next.Status = Invited // his password proves nothing: another account may have chosen it
	}
	return s.change(v, old, &next, action)
}

func notAccepted(m *Member) *schema.Error {
	return conflict("%s has not accepted the invitation yet. To cancel it, remove the member.", message.Member(m.ID))
}

// RemoveMember takes everything from a member. He stays in the state, because the ledger and the audit
// trail name him. Somebody who may not take all the member's roles takes only those that they may.
type RemoveMember struct {
	By      By     `msgpack:"b"`
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`
}

func (RemoveMember) kind() kind { return kindRemoveMember }

func (c RemoveMember) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	if raised := s.raisedRemoval(v, s.rights(v, c.Account, c.By), s.Member(c.Account, c.Member)); raised != nil {
		return fsm.Plan{Do: func(t *fsm.Txn) { s.storeMember(t, raised, "member.remove") }}, nil
	}
	old, err := s.present(c.Account, c.Member)
	if err == nil && s.OutlastsRemoval(v, s.rights(v, c.Account, c.By), old) {
		return s.takeOwnPart(v, s.rights(v, c.Account, c.By), old)
	}
	if err == nil {
		err = s.mayRule(v, s.rights(v, c.Account, c.By), old)
	}
	if err == nil {
		err = s.MayEndSuspension(v, s.rights(v, c.Account, c.By), old)
	}
	if err != nil {
		return p, err
	}
	next := *old
	next.Removed, next.Joined, next.Status, next.Grants, next.Invitation, next.SignedOutAt = true, false, Suspended, nil, nil, v.Now()
	by := s.rights(v, c.Account, c.By)
	if !v.Old(replay.AnybodyEndsRemovals) && s.Manages(v, by, c.Account) {
		next.Confirmed = true
	}
	next.RemovedFrom = s.removesFrom(v, by, old)
	next.SuspendedIn = s.suspensionsBeyond(v, by, old) // or a new invitation would be a way around them
	if s.mayChangeEnd(v, by, old) == nil {             // otherwise a new invitation would be a way around the date
		next.EndsAt, next.EndSetFrom = 0, ""
	}
	return s.change(v, old, &next, "member.remove")
}

// OutlastsRemoval reports whether a member has access that somebody may not take, and so stays a member if they remove them.
// That is a role, or a key under replay.OldKeysAreExempt.
func (s *State) OutlastsRemoval(v fsm.ModuleView, by *Rights, m *Member) bool {
	if v.Old(replay.RemovalTakesAllRoles) {
		return false
	}
	isOthersRole := func(g Grant) bool { return s.mayTake(v, by, g) != nil }
	isOthersPlace := func(place string) bool { return !s.Manages(v, by, place) }
	return slices.ContainsFunc(m.keyGrants(), isOthersRole) ||
		slices.ContainsFunc(fsm.PlacesWithoutRole(v, m.Account, m.ID), isOthersPlace)
}

// takeOwnPart plans a removal by somebody who may take only some of a member's roles. A role from a group would return at the
// group's next change, so that removal is refused.
func (s *State) takeOwnPart(v fsm.ModuleView, by *Rights, old *Member) (fsm.Plan, *schema.Error) {
	next := *old
	next.Grants = nil
	for _, g := range old.Grants {
		switch {
		case s.mayTake(v, by, g) != nil:
			next.Grants = append(next.Grants, g)
		case g.Source != "":
			const format = "The role %s in %s comes from a group in your identity provider. Take %s out of that group, or ask an owner to remove them."
			return fsm.Plan{}, conflict(format, message.Role(g.Role), message.Entity(g.Entity), message.Member(old.ID))
		}
	}
	if len(next.Grants) == len(old.Grants) {
		return fsm.Plan{}, forbidden("%s has no role that you can remove. Ask an owner.", message.Member(old.ID))
	}
	return s.change(v, old, &next, "member.roles")
}

// SignOut ends all sessions and personal tokens that a member has for the account. Without authority over every role of
// the member, By can only revoke the keys in their own part.
type SignOut struct {
	By      By     `msgpack:"b"`
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`

	RevokeKeys bool `msgpack:"k,omitempty"` // their own keys, trusted tokens and access tokens end, too
}

func (SignOut) kind() kind { return kindSignOut }

func (c SignOut) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.present(c.Account, c.Member)
	if err != nil {
		return p, err
	}
	by := s.rights(v, c.Account, c.By)
	if part := s.partOf(v, by, old); c.RevokeKeys && len(part) > 0 {
		return s.revokeKeysInPart(v, old, part), nil
	}
	if err := s.mayRuleWhole(v, by, old); err != nil {
		return p, err
	}
	next := *old
	next.SignedOutAt = v.Now()
	if !c.RevokeKeys {
		return s.change(v, old, &next, "member.sign_out")
	}
	next.KeysRevokedAt, next.UpdatedAt = v.Now(), v.Now()
	p.Do = func(t *fsm.Txn) {
		s.storeMember(t, &next, "member.revoke_keys")
		t.RevokeOwnKeys(c.Account, c.Member)
		t.TouchTokens()
	}
	return p, nil
}
