package members

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// The values of client.ImportedMember.Action.
const (
	actionInvited   = "invited"
	actionMoved     = "moved"
	actionChanged   = "changed"
	actionUnchanged = "unchanged"
	actionMissing   = "missing"
	actionRemoved   = "removed"
	actionFailed    = "failed"
)

// memberChange is the difference between one row and the account.
type memberChange struct {
	client.ImportedMember
	member string // empty: the person is new

	move    *client.MemberMove
	add     []people.Grant
	drop    []people.Grant
	invites bool
	secret  string // of the invitation, once that is written
}

func (c *memberChange) writes() bool { return c.Action != actionUnchanged && c.Action != actionMissing }

// importPlan is all that an import would change.
type importPlan struct {
	account string
	asked   *client.MemberImport
	sheet   *sheet
	teams   *teamIndex
	changes []*memberChange
	listed  map[string]sheetRow   // by email
	wrong   map[int]*message.Text // by line; 0: of no row
	former  []string              // the emails of the rows that skipFormerAddress has skipped
	stopped []string              // the own keys that lose their role, each with its owner
	centers costCenters
}

// refuse notes what is wrong with a row.
func (p *importPlan) refuse(line int, email string, err error) {
	switch why := textOf(err); {
	case line == 0:
		p.wrong[line] = message.New("The member %s cannot be removed. %s", email, why)
	case email == "":
		p.wrong[line] = message.New("Row %d cannot be imported. %s", line, why)
	case p.sheet.isFile:
		p.wrong[line] = message.New("Row %d (%s) cannot be imported. %s", line, email, why)
	default:
		p.wrong[line] = message.New("The row for %s cannot be imported. %s", email, why)
	}
}

// textOf returns an error's message for a person.
func textOf(err error) *message.Text {
	if text, ok := err.(*message.Text); ok {
		return text
	}
	return api.ProblemOf(err).Text()
}

// compare notes the change of one row.
func (p *importPlan) compare(ctx context.Context, v *fsm.View, row sheetRow) error {
	m, isFormer := people.Of(v).Identify(p.account, row.Email)
	if isFormer {
		p.skipFormerAddress(row)
		return nil
	}
	first, isRepeated := p.listed[row.Email]
	switch {
	case row.Email == "":
		return message.New("It has no email address. Add one, or delete the row.")
	case slices.ContainsFunc([]string{row.Name, row.Team, row.Role}, bill.LacksValue):
		return message.New("One of its cells has a formula that failed or was never calculated. Open the file in a spreadsheet program, check the formula, and save the file again.")
	case m == nil && !people.IsAddress(row.Email):
		return message.New("The email address is not valid. Enter an address such as ada@example.com.")
	case isRepeated && strings.EqualFold(first.Team, row.Team) && strings.EqualFold(first.Role, row.Role):
		return nil
	case isRepeated:
		return message.New("The same address is in %s, with another team or role. Keep only one of the rows.", p.sheet.field(first.line))
	}
	p.listed[row.Email] = row
	role, err := roleNamed(v, p.account, row.Role)
	var team *schema.Entity
	if err == nil && row.Team != "" {
		team, err = p.teams.find(v, row.Team)
	}
	c := &memberChange{Line: row.line, Email: row.Email, Name: row.Name, Action: actionUnchanged}
	switch {
	case err != nil:
	case m == nil:
		err = p.invite(v, c, team, role)
	case m.Removed:
		if who := api.Caller(ctx); who.Token() == nil {
			if refusal := people.Of(v).MayEndRemoval(v, who.In(p.account), m); refusal != nil {
				return refusal
			}
		}
		c.Note = "was removed earlier"
		err = p.invite(v, c, team, role)
	default:
		err = p.update(ctx, v, c, m, team, role)
	}
	if err == nil {
		p.centers.note(team, row.costCenter)
		p.changes = append(p.changes, c)
	}
	return err
}

// skipFormerAddress notes a row that may be a member's, and may be a newcomer's. So it neither changes nor removes the member.
func (p *importPlan) skipFormerAddress(row sheetRow) {
	if _, isRepeated := p.listed[row.Email]; isRepeated {
		return
	}
	p.listed[row.Email] = row
	p.former = append(p.former, row.Email)
	p.changes = append(p.changes, &memberChange{
		Line: row.line, Email: row.Email, Name: row.Name, Action: actionUnchanged, Note: "skipped: a member's former address",
	})
}

// notes returns the warnings about the whole sheet.
func (p *importPlan) notes() []string {
	notes := slices.Clone(p.sheet.notes)
	if len(p.former) > 0 {
		const note = "Skipped %s. Each is a member's former address, so use that member's current address. " +
			"To give the address to somebody else, an owner must first remove and erase that member."
		notes = append(notes, fmt.Sprintf(note, change.Some(p.former)))
	}
	if len(p.stopped) > 0 {
		notes = append(notes, "These keys stop working at once, because their owners lose the role that allows them: "+change.Some(p.stopped)+".")
	}
	return notes
}

// noteStoppedKeys notes the own keys that a row's change of roles stops. A move gives a role that allows the keys which it takes along.
func (p *importPlan) noteStoppedKeys(ctx context.Context, v *fsm.View, c *memberChange, m *people.Member) {
	if c.move != nil || len(c.drop) == 0 {
		return
	}
	next := *m
	next.Grants = slices.DeleteFunc(slices.Concat(m.Grants, c.add), func(g people.Grant) bool { return slices.Contains(c.drop, g) })
	for k := range access.Of(v).Owned(m.Account, m.ID) {
		worksByRole := k.Status(api.Now()) == access.Active && k.OwnerRole == ""
		if !worksByRole || people.Of(v).MaySpendAt(v, &next, k.Entity) {
			continue
		}
		name := "a key"
		if sees := api.Sees(ctx, v, m.Account, "key:read"); sees == nil || sees(k.ID) {
			name = k.Name
		}
		p.stopped = append(p.stopped, name+" of "+c.Email)
	}
}

// roleNamed returns the role with an id or a name, or nil for an empty cell.
func roleNamed(v *fsm.View, account, cell string) (*people.Role, error) {
	// Sheets are older than the built-in bookkeeper, so they go on meaning an account's own role of that name.
	yields := func(r *people.Role) bool { return r.Account == "" && r.ID == people.Bookkeeper }
	if cell == "" {
		return nil, nil
	}
	if exact := people.Of(v).Role(account, cell); exact != nil && !yields(exact) {
		return exact, nil
	}
	named := slices.DeleteFunc(people.Of(v).Roles(account), func(r *people.Role) bool {
		return !strings.EqualFold(r.ID, cell) && !strings.EqualFold(r.Name, cell) && !strings.EqualFold(api.RoleName(r, nil), cell)
	})
	if len(named) > 1 {
		named = slices.DeleteFunc(named, yields)
	}
	if len(named) > 0 {
		return named[0], nil
	}
	return nil, message.New("There is no role %q. Use a role such as member or team_lead. If this column lists job titles, rename the column so that they are not read as roles.", cell)
}

// grantNear returns a role at a team, which may be nil, or at the nearest entity above it where that role is held.
// A project_admin is a team's only if no project is above.
func (p *importPlan) grantNear(v *fsm.View, role *people.Role, team *schema.Entity) (people.Grant, error) {
	for e := cmp.Or(team, v.Entity(p.account, p.account)); e != nil; e = v.Entity(p.account, e.Parent) {
		prefersProject := role.ID == people.ProjectAdmin && e.Type == people.TypeTeam
		if role.HeldAt(v.Version(), e.Type) && !prefersProject {
			return people.Grant{Role: role.ID, Entity: e.ID}, nil
		}
	}
	if team != nil && role.HeldAt(v.Version(), team.Type) {
		return people.Grant{Role: role.ID, Entity: team.ID}, nil
	}
	if team == nil || team.ID == p.account {
		return people.Grant{}, message.New("The role %s needs a team. Add one to the row.", message.Role(role.ID))
	}
	return people.Grant{}, message.New("The role %s cannot be assigned in the %s %q. Choose another team or role.", message.Role(role.ID), change.Noun(team.Type), nameOf(team))
}

func nameOf(e *schema.Entity) string { return cmp.Or(e.Name, e.ID) }

// invite plans the invitation of a new person. team and role may be nil.
func (p *importPlan) invite(v *fsm.View, c *memberChange, team *schema.Entity, role *people.Role) error {
	ordinary := people.Of(v).Role(p.account, people.Ordinary)
	if role = cmp.Or(role, ordinary); role == ordinary {
		team = cmp.Or(team, p.teams.usual)
	}
	grant, err := p.grantNear(v, role, team)
	if err != nil {
		return err
	}
	c.Action, c.Role, c.invites, c.add = actionInvited, role.ID, true, []people.Grant{grant}
	if team == nil {
		return nil
	}
	c.Team = nameOf(team)
	if isAbove := grant.Entity != team.ID; isAbove && ordinary.HeldAt(v.Version(), team.Type) { // somebody in finance has a team, too
		c.add = append(c.add, people.Grant{Role: people.Ordinary, Entity: team.ID})
	}
	return nil
}

// update plans the change of a member. team and role may be nil.
func (p *importPlan) update(ctx context.Context, v *fsm.View, c *memberChange, m *people.Member, team *schema.Entity, role *people.Role) error {
	seen, isSeen := MemberSeen(ctx, v, m)
	present := v.Entity(p.account, m.Place())
	may := api.Sees(ctx, v, p.account, "member:read")
	seesTeam := may == nil || may(present.ID)
	if !isSeen || !seesTeam {
		return message.New("This member belongs to a team that you do not manage. Ask an owner to move them.")
	}
	c.member, c.Name = m.ID, cmp.Or(seen.Name, c.Name)
	awaitsTeam := team != nil && team.ID == present.ID && m.Team() != present.ID
	if awaitsTeam && seen.Team != "" { // a lead's invitation has not placed them yet, and this caller can
		present = v.Entity(p.account, m.Team())
	}
	// HR knows departments, and not the teams inside them.
	if team == nil || v.Within(p.account, present.ID, team.ID) {
		team = present
	} else {
		c.Action, c.From, c.move = actionMoved, nameOf(present), &client.MemberMove{From: present.ID, To: team.ID}
	}
	c.Team = nameOf(team)
	if role != nil {
		grant, err := p.grantNear(v, role, team)
		if err != nil {
			return err
		}
		isHeldInTeam := func(g people.Grant) bool { return g.Role == role.ID && g.Entity == present.ID }
		staysInTeams := present.Type == people.TypeTeam && team.Type == people.TypeTeam
		if staysInTeams && slices.ContainsFunc(m.Grants, isHeldInTeam) { // a team's admin does not rise to its project
			grant.Entity = team.ID
		}
		c.changeRole(m, grant, present.ID, team.ID)
		p.noteStoppedKeys(ctx, v, c, m)
	}
	switch {
	case m.Status == people.Suspended:
		c.Note = "stays suspended"
	case m.Status == people.Invited && p.asked.Reinvite:
		c.invites = true
		c.Note = "gets a new link, and the earlier one stops working"
		if c.Action == actionUnchanged {
			c.Action = actionInvited
		}
	case m.Invitation != nil && m.Invitation.Unmailed:
		c.Note = "their invitation was not mailed"
	case m.Status == people.Invited && c.move == nil:
		c.Note = "has not accepted yet"
	case c.move != nil || role != nil:
		c.Note = c.keptRoles(seen.Roles, role)
	}
	return nil
}

// changeRole gives a member a role. One that is held at their team replaces the appointments that they had in their
// team. Roles elsewhere stay, so no sheet demotes an owner; and so do those that a group gives.
func (c *memberChange) changeRole(m *people.Member, grant people.Grant, from, to string) {
	isHeld := false
	for _, g := range m.Grants {
		isInTeam := g.Entity == from || g.Entity == to
		isAppointment := g.Role != people.Ordinary && g.Source == "" && g.Entity != m.Account
		if g.Role == grant.Role && g.Entity == grant.Entity {
			isHeld = true
		} else if grant.Entity == to && isInTeam && isAppointment {
			c.drop = append(c.drop, g)
		}
	}
	comesWithMove := c.move != nil && grant.Role == people.Ordinary
	if needsGrant := !isHeld && !comesWithMove; !needsGrant && len(c.drop) == 0 {
		return
	}
	c.add, c.Role = []people.Grant{grant}, grant.Role
	if c.move == nil {
		c.Action = actionChanged
	}
}

// keptRoles names the appointments that stay although the row does not have them.
func (c *memberChange) keptRoles(held []client.HeldRole, listed *people.Role) string {
	var kept []string
	for _, r := range held {
		isDropped := slices.ContainsFunc(c.drop, func(g people.Grant) bool { return g.Role == r.Role && g.Entity == r.Entity })
		isListed := listed != nil && listed.ID == r.Role
		if r.Role != people.Ordinary && !isDropped && !isListed {
			kept = append(kept, r.Role+" at "+r.Entity)
		}
	}
	if len(kept) == 0 {
		return ""
	}
	return api.Shown("stays " + strings.Join(kept, ", "))
}

// noteMissing notes a member whom no row has.
func (p *importPlan) noteMissing(ctx context.Context, v *fsm.View, m *people.Member) {
	s, who := people.Of(v), api.Caller(ctx)
	isListed := slices.ContainsFunc(s.AddressesOf(m), func(address string) bool {
		_, hasRow := p.listed[address]
		return hasRow
	})
	if isListed || m.Removed {
		return
	}
	seen, isSeen := MemberSeen(ctx, v, m)
	if !isSeen {
		return
	}
	c := &memberChange{member: m.ID, Email: seen.Email, Name: seen.Name, Action: actionMissing}
	if team := v.Entity(p.account, seen.Team); team != nil {
		c.Team = nameOf(team)
	}
	for _, address := range s.AddressesOf(m) {
		c.Note = cmp.Or(c.Note, p.sheet.gone[address])
	}
	switch {
	case !p.asked.RemoveMissing:
	case m.Status == people.Suspended && strings.HasSuffix(lettersOf(c.Note), string(people.Suspended)): // as during a leave
		c.Note = "stays suspended"
	case slices.ContainsFunc(m.Grants, func(g people.Grant) bool { return g.Role != people.Ordinary }):
		c.Note = "stays: has a role other than member"
	case m.EndsAt != 0: // contractors are not on HR's list
		c.Note = "stays: has an end date"
	case s.InDirectory(m):
		c.Note = "stays: SCIM manages them"
	case who.Token() == nil && !s.MayRule(v, who.In(p.account), m):
		c.Note = "stays: you may not remove them"
	case seen.OutlastsRemoval:
		c.Action, c.Note = actionRemoved, otherAccessRemains
	default:
		c.Action = actionRemoved
	}
	p.changes = append(p.changes, c)
}

// accountRoles names each role that an import gives in the whole account, with who gets it.
func (p *importPlan) accountRoles() (given []string) {
	for _, c := range p.changes {
		for _, g := range c.add {
			if g.Entity == p.account && c.Action != actionFailed {
				given = append(given, g.Role+" for "+c.Email)
			}
		}
	}
	return given
}

// noteNamesakes warns of a new person who has the name of a missing member, and so is probably that member.
func (p *importPlan) noteNamesakes() {
	missing := map[string]string{}
	for _, c := range p.changes {
		if c.Line == 0 && c.Name != "" {
			missing[c.Name] = c.Email
		}
	}
	for _, c := range p.changes {
		if former := missing[c.Name]; former != "" && c.member == "" {
			c.Note = "has the same name as " + former + "; if this is the same person, have them change their address under Profile first, so that they keep their keys"
		}
	}
}
