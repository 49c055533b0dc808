package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The hazard: any lead can give any member a further role, as for a hackathon. That must change nothing about the
// member's everyday work: neither who is in charge of them, nor how long they stay.

// ProtectingRoles returns the roles that somebody must stand over to be in charge of a member. From cluster version 9
// on, the role member outside their team is not among them.
func (m *Member) ProtectingRoles(v schema.Version) []Grant {
	if v.Old(replay.FurtherRolesProtect) || len(m.Grants) < 2 || !m.HasRoleInTeam() {
		return m.Grants
	}
	return slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool { return g.Role == Ordinary && g.Entity != m.Team() })
}

// HasRoleInTeam reports whether a member holds a role at their team.
func (m *Member) HasRoleInTeam() bool {
	team := m.Team()
	return slices.ContainsFunc(m.Grants, func(g Grant) bool { return g.Entity == team })
}

// SetEnd gives an invitation its end date. That is the end of the further roles that it names, or else of the
// membership. m is the invited member as they are, or nil.
func (c *Invite) SetEnd(m *Member, at int64) {
	c.EndsAt = at
	if m == nil || m.Removed {
		return
	}
	for i, g := range c.Grants {
		if m.isFurther(g, c.Grants) {
			c.Grants[i].EndsAt, c.EndsAt = at, 0
		}
	}
}

// isFurther reports whether one of the roles that an invitation names is not what makes somebody a member.
func (m *Member) isFurther(g Grant, named []Grant) bool {
	held := slices.IndexFunc(m.Grants, g.same)
	switch {
	case held < 0:
		return m.Joined || len(m.Grants) > 0
	case m.Grants[held].hasEnd():
		return true
	case g.same(Grant{Role: Ordinary, Entity: m.Place()}):
		return false
	}
	return slices.ContainsFunc(m.Grants, func(other Grant) bool {
		return other.Entity == m.Place() && !slices.ContainsFunc(named, other.same)
	})
}

func (g Grant) hasEnd() bool { return g.EndsAt != 0 }

func (g Grant) endsBy(now int64) bool { return g.hasEnd() && g.EndsAt <= now }

// setRoleEnds gives the next form of a member the end dates of some of their roles, if by may do so.
func (s *State) setRoleEnds(v fsm.ModuleView, by *Rights, next *Member, named []Grant) *schema.Error {
	for _, g := range named {
		if !g.hasEnd() {
			continue
		}
		held := &next.Grants[slices.IndexFunc(next.Grants, g.same)]
		switch err := s.mayTake(v, by, g); {
		case err != nil:
			return err
		case next.ID == by.ID:
			return forbidden("You cannot set the end date of your own role. Ask another admin.")
		case held.Source != "":
			return conflict("You cannot set an end date for the role %s in %s, because the role comes from a group in your identity provider. To end the role, take the member out of that group.", message.Role(g.Role), message.Entity(g.Entity))
		case g.endsBy(v.Now()):
			var f schema.Faults
			f.Add("ends_at", "The role's end date is in the past. Choose a later date, or remove the role now.")
			return f.Err()
		}
		held.EndsAt = g.EndsAt
	}
	return nil
}

// hasEndedRoles reports whether the end date of one of a member's roles has come.
func (m *Member) hasEndedRoles(v fsm.ModuleView, now int64) bool {
	return slices.ContainsFunc(m.Grants, func(g Grant) bool { return g.endsBy(now) }) && m.hasAccount(v)
}

// endRoles takes away the roles whose end date has come. Before cluster version 12, only this way of ending a role stopped
// the keys that the role allowed, by disabling them.
func (s *State) endRoles(v fsm.ModuleView, old *Member) fsm.Plan {
	next := *old
	next.Grants, next.UpdatedAt = nil, v.Now()
	for _, g := range old.Grants {
		isLastOwner := g.Role == Owner && s.checkOwner(old, nil) != nil
		if isLastOwner && g.endsBy(v.Now()) {
			g.EndsAt = 0
		}
		if !g.endsBy(v.Now()) {
			next.Grants = append(next.Grants, g)
		}
	}
	return fsm.Plan{Do: func(t *fsm.Txn) {
		s.storeMember(t, &next, "member.roles")
		if v.Old(replay.KeysOutliveRoles) {
			isLost := func(entity string) bool { return s.MaySpendAt(v, old, entity) && !s.MaySpendAt(v, &next, entity) }
			t.DisableOwnKeys(old.Account, old.ID, isLost)
		}
	}}
}
