package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: any lead can give any colleague a role, and could then end that colleague's work in other teams.
//
// So only somebody with authority over every role of a member acts on the whole person. Anybody else suspends the member,
// or revokes their keys, in their own part of the account. What cannot be divided, such as a sign-out, is refused.

// PartSuspension stops a member's roles and own keys at an entity and below it.
type PartSuspension struct {
	Entity string `msgpack:"e"`
	From   string `msgpack:"f"` // how high up its author stood; see suspension.go
}

// mayRuleWhole refuses to do something to a member in the whole account, unless all their roles are in by's part.
func (s *State) mayRuleWhole(v fsm.ModuleView, by *Rights, m *Member) *schema.Error {
	if err := s.mayRule(v, by, m); err != nil || v.Old(replay.LeadsRuleWholeMembers) {
		return err
	}
	isOutside := func(g Grant) bool {
		path := pathOf(v, m.Account, g.Entity)
		return path != nil && s.highestPlace(v, by, path) == ""
	}
	if slices.ContainsFunc(m.keyGrants(), isOutside) {
		const format = "This change affects %s in the whole account, and they also have a role outside the part that you manage. " +
			"Suspend them or revoke their keys in your part, or ask an owner to make this change."
		return forbidden(format, message.Member(m.ID))
	}
	return nil
}

// ActsInPart reports whether by suspends a member, or revokes their keys, only in a part of the account.
func (s *State) ActsInPart(v fsm.ModuleView, by *Rights, m *Member) bool {
	return len(s.partOf(v, by, m)) > 0
}

// partOf returns the suspensions by which by can stop a member. It returns none if by has authority over all of the
// member's roles, or over none.
func (s *State) partOf(v fsm.ModuleView, by *Rights, m *Member) (part []PartSuspension) {
	if v.Old(replay.LeadsRuleWholeMembers) || s.mayRuleWhole(v, by, m) == nil {
		return nil
	}
	for _, g := range m.Grants {
		from := s.highestPlace(v, by, pathOf(v, m.Account, g.Entity))
		if from == "" || s.mayTake(v, by, g) != nil {
			continue
		}
		for _, place := range []string{from, g.Entity} { // the widest place that by may close
			if place == m.Account || s.isProtectedWithin(v, by, m, place) {
				continue
			}
			part = withSuspension(part, PartSuspension{Entity: place, From: from})
			break
		}
	}
	return part
}

// isProtectedWithin reports whether a member has an appointment at or below a place that by may not take.
func (s *State) isProtectedWithin(v fsm.ModuleView, by *Rights, m *Member, place string) bool {
	return slices.ContainsFunc(m.Grants, func(g Grant) bool {
		return g.Role != Ordinary && v.Within(m.Account, g.Entity, place) && s.mayTake(v, by, g) != nil
	})
}

// withSuspension returns a list that has a suspension once. It does not write to the list that it is given.
func withSuspension(list []PartSuspension, added PartSuspension) []PartSuspension {
	if slices.Contains(list, added) {
		return list
	}
	return append(slices.Clip(list), added)
}

// covers reports whether an entity is at or below the place of one of some suspensions.
func covers(v fsm.ModuleView, account string, part []PartSuspension, entity string) bool {
	return slices.ContainsFunc(part, func(x PartSuspension) bool { return v.Within(account, entity, x.Entity) })
}

// IsSuspendedIn reports whether a suspension in a part of the account covers an entity.
func (m *Member) IsSuspendedIn(v fsm.ModuleView, entity string) bool {
	return covers(v, m.Account, m.SuspendedIn, entity)
}

// SuspendedPlaces returns the entities of a member's suspensions in parts of the account, each once.
func (m *Member) SuspendedPlaces() (places []string) {
	for _, x := range m.SuspendedIn {
		if !slices.Contains(places, x.Entity) {
			places = append(places, x.Entity)
		}
	}
	return places
}

// UnsuspendedGrants returns a member's roles, except those in the parts where the member is suspended.
func (m *Member) UnsuspendedGrants() []Grant {
	if len(m.SuspendedIn) == 0 {
		return m.Grants
	}
	return slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool {
		return slices.ContainsFunc(m.SuspendedIn, func(x PartSuspension) bool { return x.Entity == g.Entity })
	})
}

// settleSuspensions gives each role below a suspension's place a suspension of its own, because Member.Rights has no
// tree to look at. It drops the suspensions of entities that are gone.
func (m *Member) settleSuspensions(v fsm.ModuleView) {
	var settled []PartSuspension
	for _, x := range m.SuspendedIn {
		if v.Entity(m.Account, x.Entity) == nil {
			continue
		}
		settled = withSuspension(settled, x)
		for _, g := range m.Grants {
			if v.Within(m.Account, g.Entity, x.Entity) {
				settled = withSuspension(settled, PartSuspension{Entity: g.Entity, From: x.From})
			}
		}
	}
	m.SuspendedIn = settled
}

// suspensionsBeyond returns the member's suspensions whose authors stood higher than by, or in another part.
func (s *State) suspensionsBeyond(v fsm.ModuleView, by *Rights, m *Member) (beyond []PartSuspension) {
	for _, x := range m.SuspendedIn {
		if s.highestPlace(v, by, pathOrRoot(v, m.Account, x.From)) == "" {
			beyond = append(beyond, x)
		}
	}
	return beyond
}

// MayEndSuspensionIn is MayEndSuspension for what a member has at one entity.
func (s *State) MayEndSuspensionIn(v fsm.ModuleView, by *Rights, m *Member, entity string) *schema.Error {
	for _, x := range s.suspensionsBeyond(v, by, m) {
		if v.Within(m.Account, entity, x.Entity) {
			return suspendedFromAbove(m, pathOrRoot(v, m.Account, x.From)[0].ID)
		}
	}
	return s.MayEndSuspension(v, by, m)
}

// suspendInPart plans the suspension of a member in a part of the account.
func (s *State) suspendInPart(v fsm.ModuleView, old *Member, part []PartSuspension) (fsm.Plan, *schema.Error) {
	if old.Status == Invited {
		return fsm.Plan{}, notAccepted(old)
	}
	next := *old
	for _, x := range part {
		next.SuspendedIn = withSuspension(next.SuspendedIn, x)
	}
	return s.change(v, old, &next, "member.suspend")
}

// resumeInPart plans the end of the suspensions of an active member that by may end.
func (s *State) resumeInPart(v fsm.ModuleView, by *Rights, old *Member) (fsm.Plan, *schema.Error) {
	next := *old
	next.SuspendedIn = s.suspensionsBeyond(v, by, old)
	for _, x := range next.SuspendedIn {
		if isInPart := s.highestPlace(v, by, pathOf(v, old.Account, x.Entity)) != ""; isInPart {
			return fsm.Plan{}, suspendedFromAbove(old, pathOrRoot(v, old.Account, x.From)[0].ID)
		}
	}
	endsNone := len(next.SuspendedIn) == len(old.SuspendedIn)
	if endsNone && !s.ActsInPart(v, by, old) {
		return fsm.Plan{}, s.mayRule(v, by, old)
	}
	return s.change(v, old, &next, "member.resume")
}

// revokeKeysInPart plans the end of a member's own keys in a part of the account. The member's sessions stay.
func (s *State) revokeKeysInPart(v fsm.ModuleView, old *Member, part []PartSuspension) fsm.Plan {
	next := *old
	next.UpdatedAt = v.Now()
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.storeMember(t, &next, "member.revoke_keys")
		t.RevokeOwnKeysAt(old.Account, old.ID, func(entity string) bool { return covers(t.View(), old.Account, part, entity) })
		t.TouchTokens()
	}}
}
