package people

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: a team lead may suspend and resume the team's members, and so could undo what an owner has done.
//
// So a suspension keeps how high up its author stood. Only somebody who stands as high ends it,
// whether by resuming the member or by removing them, after which they could be invited again. A
// removal keeps that, too, because an invitation lets calls name the member again.

// suspendedFrom returns the path of the entity from which a member was suspended. A suspension by a directory, or by
// an unknown author, counts as the account's.
func suspendedFrom(v fsm.ModuleView, m *Member) []*schema.Entity {
	return pathOrRoot(v, m.Account, m.SuspendedAt)
}

// pathOrRoot returns the path of an entity, or the account's if the entity is empty or gone.
func pathOrRoot(v fsm.ModuleView, account, entity string) []*schema.Entity {
	if path := pathOf(v, account, entity); path != nil {
		return path
	}
	return pathOf(v, account, account)
}

// highestPlace returns the highest entity of a path at which by may write members, or "".
func (s *State) highestPlace(v fsm.ModuleView, by *Rights, path []*schema.Entity) string {
	for i, e := range slices.Backward(path) {
		if s.holds(v, by, Write("member"), path[i:]) {
			return e.ID
		}
	}
	return ""
}

// suspendsAt returns a member's SuspendedAt after by has suspended them. A second suspension never lowers it.
func (s *State) suspendsAt(v fsm.ModuleView, by *Rights, m *Member) (at string) {
	if v.Old(replay.AnybodyEndsSuspensions) {
		return ""
	}
	if m.Status == Suspended {
		if at = s.highestPlace(v, by, suspendedFrom(v, m)); at == "" {
			return m.SuspendedAt
		}
		return at
	}
	return s.standsOver(v, by, m)
}

// standsOver returns the highest entity from which by may write a member.
func (s *State) standsOver(v fsm.ModuleView, by *Rights, m *Member) (at string) {
	for _, g := range m.Grants {
		place := s.highestPlace(v, by, pathOf(v, m.Account, g.Entity))
		if at == "" || place != "" && v.Within(m.Account, at, place) {
			at = place
		}
	}
	return at
}

// MayEndSuspension refuses somebody who stands lower than whoever has suspended a member.
func (s *State) MayEndSuspension(v fsm.ModuleView, by *Rights, m *Member) *schema.Error {
	if v.Old(replay.AnybodyEndsSuspensions) || m.Status != Suspended {
		return nil
	}
	if from := suspendedFrom(v, m); s.highestPlace(v, by, from) == "" {
		return suspendedFromAbove(m, from[0].ID)
	}
	return nil
}

func suspendedFromAbove(m *Member, from string) *schema.Error {
	return forbidden("You cannot make this change, because a higher-level admin suspended %s. Ask an admin who can change members in %s.", message.Member(m.ID), message.Entity(from))
}

// removesFrom returns a member's RemovedFrom after by has removed them.
func (s *State) removesFrom(v fsm.ModuleView, by *Rights, m *Member) string {
	at := s.suspendsAt(v, by, m)
	if v.Old(replay.AnybodyEndsRemovals) || at == m.Account || m.mayBeStranger() {
		return ""
	}
	return at
}

// raisedRemoval returns a removed member as if by had removed them, or nil unless by stands higher than whoever did. m may be nil.
func (s *State) raisedRemoval(v fsm.ModuleView, by *Rights, m *Member) *Member {
	if v.Old(replay.RemovalsAreNotRaised) || m == nil || !m.Removed {
		return nil
	}
	next := *m
	switch at := s.highestPlace(v, by, pathOrRoot(v, m.Account, m.RemovedFrom)); at {
	case "":
	case m.Account:
		next.RemovedFrom, next.Confirmed = "", true
	default:
		next.RemovedFrom = at
	}
	if next.RemovedFrom == m.RemovedFrom && next.HasLeft() == m.HasLeft() {
		return nil
	}
	next.UpdatedAt = v.Now()
	return &next
}

// MayEndRemoval refuses the invitation of a removed member by somebody who stands lower than whoever has removed them.
// A peer stands as high, so one team may take on whom another has let go. m may be nil.
func (s *State) MayEndRemoval(v fsm.ModuleView, by *Rights, m *Member) *schema.Error {
	if v.Old(replay.AnybodyEndsRemovals) || m == nil || !m.Removed {
		return nil
	}
	if !m.HasLeft() && m.RemovedFrom == "" { // an invitation was canceled, and no end date has passed
		return nil
	}
	from := pathOrRoot(v, m.Account, m.RemovedFrom)
	for _, id := range s.Places(v, by, Write("member")) {
		tier := v.Entity(m.Account, id).Type
		isBelow := id != from[0].ID && v.Within(m.Account, id, from[0].ID)
		isAsHigh := from[0].Type == TypeTeam ||
			slices.ContainsFunc(from, func(e *schema.Entity) bool { return e.Type == tier })
		if isAsHigh && !isBelow {
			return nil
		}
	}
	return forbidden("An admin at the %s level removed this person. Ask an admin at that level or higher to invite them again.", from[0].Type)
}

// HasLeft reports whether a member is suspended or removed. m may be nil.
func (m *Member) HasLeft() bool {
	if m == nil {
		return false
	}
	if m.Removed {
		return !m.mayBeStranger()
	}
	return m.Status == Suspended
}

// mayBeStranger reports whether only a lead's invitation names a member. Any lead can invite any address and cancel that,
// which must not stop its calls elsewhere.
func (m *Member) mayBeStranger() bool { return m.InvitedAs != nil && !m.Confirmed }

// StoppedNames returns the emails and ids of an account's suspended and removed members, in lower case. An entry that
// changes them touches the account.
func (s *State) StoppedNames(account string) map[string]bool {
	stopped := map[string]bool{}
	for _, m := range s.in(account).members {
		if m.HasLeft() {
			for _, address := range s.AddressesOf(m) {
				stopped[strings.ToLower(address)] = true
			}
			stopped[strings.ToLower(m.ID)] = true
		}
	}
	return stopped
}
