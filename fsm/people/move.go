package people

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

const actionMove = "member.move"

// MoveMember takes a member from one team or project to another, with the role member and their own keys. Other
// roles are appointments, and stay. So does a role that a group gives.
type MoveMember struct {
	By      By     `msgpack:"b"`
	Account string `msgpack:"a"`
	Member  string `msgpack:"m"`
	From    string `msgpack:"f"`
	To      string `msgpack:"t"`

	Usage []fsm.MemberUsage `msgpack:"u,omitempty"`
}

func (MoveMember) kind() kind { return kindMoveMember }

func (c MoveMember) plan(s *State, v fsm.ModuleView) (p fsm.Plan, err *schema.Error) {
	old, err := s.present(c.Account, c.Member)
	if err != nil {
		return p, err
	}
	if err := c.check(s, v); err != nil {
		return p, err
	}
	move := s.moveOf(v, old, c.To, func(e *schema.Entity) bool { return e.Parent == c.From })
	holdsRoleAt := func(entity string) bool {
		return slices.ContainsFunc(old.Grants, func(g Grant) bool { return g.Entity == entity })
	}
	changesTeam := c.changesTeam(s, v, old)
	leavesTeam := changesTeam && old.Team() == c.From
	if len(move.Entities) == 0 && !holdsRoleAt(c.From) && !leavesTeam {
		if holdsRoleAt(c.To) {
			return p, nil // a repeated request
		}
		return p, conflict("%s cannot be moved out of %s, because they have no role or personal key there. Move them from the team or project that they are in now.", message.Member(c.Member), message.Entity(c.From))
	}
	next := *old
	next.UpdatedAt = v.Now()
	next.Grants = slices.DeleteFunc(slices.Clone(old.Grants), func(g Grant) bool { return g.Role == Ordinary && g.Entity == c.From && g.Source == "" })
	if !holdsRoleAt(c.To) || !s.MaySpendAt(v, &next, c.To) {
		joined := givenBy([]Grant{{Role: Ordinary, Entity: c.To}}, c.By, "")
		if next.Grants, err = s.add(v, s.rights(v, c.Account, c.By), old, next.Grants, joined); err != nil {
			return p, err
		}
	}
	if len(move.Entities) == 0 && slices.Equal(old.Grants, next.Grants) && !changesTeam {
		return p, nil
	}
	if changesTeam {
		next.TeamID, next.Newcomer = c.To, false
		if i := slices.IndexFunc(next.Grants, Grant{Role: Ordinary, Entity: c.To}.same); i >= 0 {
			next.Grants[i].EndsAt = 0 // it is no further role any more
		}
	}
	move.From, move.Stays, move.Usage = c.From, s.spendingPlaces(v, &next), c.Usage
	return fsm.Plan{Move: &move, Do: func(t *fsm.Txn) { s.storeMember(t, &next, actionMove) }}, nil
}

// check refuses a move by somebody who does not manage the members of both places. Otherwise a lead could take a
// colleague's keys out from under another team's budget, or charge their own team's calls to it.
func (c MoveMember) check(s *State, v fsm.ModuleView) *schema.Error {
	by, role := s.rights(v, c.Account, c.By), s.Role(c.Account, Ordinary)
	managesAll := s.holds(v, by, Write("member"), pathOf(v, c.Account, c.Account))
	var f schema.Faults
	for _, place := range []struct{ field, id, receiver string }{{"from", c.From, ""}, {"to", c.To, c.Member}} {
		switch e := v.Entity(c.Account, place.id); {
		case e == nil && managesAll:
			f.Add(place.field, "There is no team or project with the ID %q. Choose an existing one.", place.id)
		case place.receiver == by.ID && s.Manages(v, by, place.id) && !s.MayGive(v, by, by.ID, role, place.id):
			return forbidden("You cannot move yourself to %s. Ask another admin.", message.Entity(place.id))
		case !s.MayGive(v, by, place.receiver, role, place.id):
			return forbidden("To move a member from or to %s, you need the permission to change members there. Ask an owner.", message.Entity(place.id))
		case place.field == "from":
		case !role.HeldAt(v.Version(), e.Type):
			f.Add("to", "Members cannot be moved to the %s %s. Choose a team or project.", e.Type, message.Entity(e.ID))
		case e.Archived:
			f.Add("to", "Members cannot be moved to %s, because it is archived. Restore it first.", message.Entity(e.ID))
		case c.From == c.To:
			f.Add("to", "You chose the same team or project to move the member from and to. Choose a different destination.")
		}
	}
	return f.Err()
}

// moveOf returns the move of those of a member's entities that are selected.
func (s *State) moveOf(v fsm.ModuleView, m *Member, to string, selected func(*schema.Entity) bool) fsm.MemberMove {
	move := fsm.MemberMove{Account: m.Account, Email: s.Email(m.Account, m.ID), To: to}
	for _, e := range fsm.MemberEntities(v, m.Account, m.ID) {
		if e.Parent != to && selected(e) {
			move.Entities = append(move.Entities, e.ID)
		}
	}
	return move
}

// moveWithGroups has a member's keys and team follow a change of their groups, if a rule with MoveKeys gives them a place.
// It moves the keys that the member's roles no longer allow where they are, and on joining those that no such rule
// holds. So the result is the same whether a directory sends the new group or the end of the old one first.
func (s *State) moveWithGroups(t *fsm.Txn, v fsm.ModuleView, old, next *Member, source string, rules []GroupRole) {
	if old == nil || slices.Equal(old.Grants, next.Grants) {
		return
	}
	var to string
	var joins bool
	var places []string
	for _, r := range slices.Backward(rules) { // the first one wins
		held := slices.ContainsFunc(next.Grants, Grant{Role: r.Role, Entity: r.Entity}.same)
		if r.MoveKeys && held && r.Entity != next.Account && s.MaySpendAt(v, next, r.Entity) {
			to, places = r.Entity, append(places, r.Entity)
			joins = !slices.ContainsFunc(old.keyGrants(), Grant{Role: r.Role, Entity: r.Entity}.same)
		}
	}
	if to == "" {
		return
	}
	follows := func(entity, spendsAt string) bool {
		heldByGroup := slices.ContainsFunc(places, func(place string) bool { return v.Within(next.Account, entity, place) })
		return !s.MaySpendAt(v, next, spendsAt) || joins && !heldByGroup
	}
	move := s.moveOf(v, next, to, func(e *schema.Entity) bool { return follows(e.ID, e.Parent) })
	move.Stays = s.spendingPlaces(v, next)
	team := next.Team()
	changesTeam := !v.Old(replay.TeamsFollowRoles) && team != to && follows(team, team)
	if changesTeam {
		move.From = team
	} else if len(move.Entities) == 0 {
		return
	}
	if err := t.MoveMember(move); err != nil { // the roles change all the same, and the team's page names the member
		t.Refuse(actionMove, next.Account, next.ID, "conflict: "+schema.StoredWords(v.Version(), err.Text), 1,
			map[string]string{"to": to, "source": source})
		return
	}
	if changesTeam {
		moved := *next
		moved.TeamID = to
		s.storeMember(t, &moved, actionMove)
	}
}
