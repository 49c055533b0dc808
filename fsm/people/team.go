package people

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A member's team is the one place whose team limits and models they have. It is a team, a project, or the account for
// somebody who has neither.
//
// The hazard: any lead can give any address a role, and members can delete their keys. So neither says where a member
// belongs.
//
// Invariant: a newcomer's first roles choose their team, and afterwards only a move changes it.

var _ fsm.MemberDirectory = (*State)(nil)

// Team returns the member's team. Of one who has not changed since cluster version 8, the roles say it.
func (m *Member) Team() string { return cmp.Or(m.TeamID, placeOf(m.Grants), m.Account) }

// Place returns where a member is listed: in their team, or in the one that a newcomer is invited to.
func (m *Member) Place() string {
	if m.Newcomer {
		return cmp.Or(placeOf(m.Grants), m.Team())
	}
	return m.Team()
}

// IsOfTeamAdmin reports whether a grant is project_admin at a team.
func (g Grant) IsOfTeamAdmin(v fsm.ModuleView, account string) bool {
	e := v.Entity(account, g.Entity)
	return g.Role == ProjectAdmin && e != nil && e.Type == TypeTeam
}

// IsWithinTeam reports whether a grant is at or below a team, so that the team's admin could have given it.
func (g Grant) IsWithinTeam(v fsm.ModuleView, account string) bool {
	return slices.ContainsFunc(pathOf(v, account, g.Entity), func(e *schema.Entity) bool { return e.Type == TypeTeam })
}

// maxFormerTeams bounds a member's history. The oldest team that is kept stands for all time before it.
const maxFormerTeams = 32

// FormerTeam is where a member was until they moved. Bills come after their month, and go to the team of their day.
type FormerTeam struct {
	Entity string `msgpack:"e"`
	Until  int64  `msgpack:"u"`
}

// PlaceAt is Place as it was at a time.
func (m *Member) PlaceAt(at int64) string {
	for _, former := range m.FormerTeams {
		if at < former.Until {
			return former.Entity
		}
	}
	return m.Place()
}

// rememberTeam gives the next form of a member its history. old is nil for a new member.
func (m *Member) rememberTeam(v fsm.ModuleView, old *Member) {
	if old == nil || v.Old(replay.FormerTeamsAreForgotten) {
		return
	}
	m.FormerTeams = old.FormerTeams
	hadNoTeam := old.Place() == m.Account && len(old.FormerTeams) == 0
	if hadNoTeam || old.Place() == m.Place() {
		return
	}
	kept := old.FormerTeams[max(0, len(old.FormerTeams)+1-maxFormerTeams):]
	m.FormerTeams = append(slices.Clone(kept), FormerTeam{old.Place(), v.Now()})
}

// TeamByEmail implements fsm.MemberDirectory.
func (s *State) TeamByEmail(account, email string) string {
	if m := s.MemberByAnyAddress(account, email); m != nil {
		return m.Team()
	}
	return ""
}

// RolePlace returns the entity of a member's nth role. ok is false beyond the last role, and for a stranger.
func (s *State) RolePlace(account, email string, n int) (entity string, ok bool) {
	m := s.MemberByAnyAddress(account, email)
	if m == nil || n >= len(m.Grants) {
		return "", false
	}
	return m.Grants[n].Entity, true
}

// placeOf returns the entity of the role that best says where somebody works, or "" if they have none.
func placeOf(grants []Grant) string {
	for _, role := range []string{Ordinary, TeamLead, ProjectAdmin} {
		if i := slices.IndexFunc(grants, func(g Grant) bool { return g.Role == role }); i >= 0 {
			return grants[i].Entity
		}
	}
	if len(grants) == 0 {
		return ""
	}
	return grants[0].Entity
}

// settleTeam gives the next form of a member its team. old is nil for a new member.
func (s *State) settleTeam(v fsm.ModuleView, old, m *Member) {
	switch {
	case v.Old(replay.TeamsFollowRoles):
		return
	case old == nil:
		m.TeamID, m.Newcomer = m.Account, true
	case m.TeamID == "":
		m.TeamID, m.Newcomer = old.Team(), len(old.Grants) == 0
	}
	if m.Removed { // they keep their team's limit until another invitation places them
		m.Newcomer = true
	}
	if !m.Newcomer {
		return
	}
	// Applications may name somebody who has never signed in, so a lead's invitation counts only once it is accepted. It
	// never counts for one who had another team, or a removal and an invitation would be a move.
	anyRoleCounts := m.Joined && m.TeamID == m.Account
	placing := slices.DeleteFunc(slices.Clone(m.Grants), func(g Grant) bool {
		return !anyRoleCounts && g.Source == "" && !s.Manages(v, s.rights(v, m.Account, By{ID: g.By}), m.TeamID)
	})
	m.Confirmed = m.Confirmed || len(placing) > 0 || old.HasLeft()
	place := placeOf(placing)
	hasTeam := place != "" && place != m.Account // a role at the account may come before that in a team
	hasBegun := m.Joined && len(m.Grants) > 0
	m.TeamID, m.Newcomer = cmp.Or(place, m.TeamID), !hasTeam && !hasBegun
}

// Manages reports whether somebody manages the members of a place.
func (s *State) Manages(v fsm.ModuleView, by *Rights, place string) bool {
	return s.MayGive(v, by, "", s.Role(by.Account, Ordinary), place)
}

// changesTeam reports whether a move makes its destination the member's team. Somebody who is a member in two places
// keeps their team when the other role moves.
func (c MoveMember) changesTeam(s *State, v fsm.ModuleView, m *Member) bool {
	team := m.Team()
	if v.Old(replay.TeamsFollowRoles) || team == c.To {
		return false
	}
	staysMember := team != c.From && slices.ContainsFunc(m.Grants, Grant{Role: Ordinary, Entity: team}.same)
	return !staysMember && s.Manages(v, s.rights(v, c.Account, c.By), team)
}

// spendingPlaces returns the entities at which a member's roles let them have own keys.
func (s *State) spendingPlaces(v fsm.ModuleView, m *Member) (places []string) {
	for _, g := range m.Grants {
		if s.MaySpendAt(v, m, g.Entity) {
			places = append(places, g.Entity)
		}
	}
	return places
}
