package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
)

// A member has one budget from a default, wherever they sit. Its limit is their own exception, else their team's limit,
// else the default's. So a move changes a limit, and the usage stays where it is.
//
// Invariant: an entry that changes a member's team, or what is above that team, either gives the member the new limit or
// leaves them behind on every node (INV5).

// MaxTeamLimits bounds the team limits of one default.
const MaxTeamLimits = 1_000

func compareTeamLimits(a, b schema.TeamLimit) int {
	return cmp.Or(cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Budget, b.Budget))
}

// MemberDirectory is the module that knows the members of accounts.
type MemberDirectory interface {
	// HasMember reports whether an account has, or has had, a member with an email.
	HasMember(account, email string) bool
	// TeamByEmail returns the entity whose team limits a member has, or "" for a stranger.
	TeamByEmail(account, email string) string
	// SandboxMember adds the rows of a member, if there is one.
	SandboxMember(c *SandboxCopy, email string)
}

// memberDirectory returns that module with its number, or nil if the machine has none.
func (s *state) memberDirectory() (MemberDirectory, uint8) {
	for id, m := range s.modules {
		if directory, ok := m.(MemberDirectory); ok {
			return directory, id
		}
	}
	return nil, 0
}

// addressBook is a MemberDirectory whose members can change their addresses.
type addressBook interface {
	// KnownAs returns all addresses of the member who has or had one, or nil. The books use the first.
	KnownAs(account, email string) []string
}

// valuesOf returns all values of a subject that name the same as one does. The books use the first.
func (s *state) valuesOf(account, subject, value string) []string {
	directory, _ := s.memberDirectory()
	if book, ok := directory.(addressBook); ok && subject == schema.SubjectMember {
		if all := book.KnownAs(account, value); all != nil {
			return all
		}
	}
	return []string{value}
}

// bookedSubject is NormalSubject with a member's first address.
func (s *state) bookedSubject(account, subject string) string {
	name, value, _ := strings.Cut(schema.NormalSubject(subject), ":")
	return name + ":" + s.valuesOf(account, name, value)[0]
}

// teamOf returns the team of a spender that is a member, or "".
func (s *state) teamOf(tn *accountState, sp schema.Spender) string {
	email, isMember := sp.MemberEmail()
	directory, _ := s.memberDirectory()
	if !isMember || directory == nil {
		return ""
	}
	return directory.TeamByEmail(tn.ID, email)
}

// budgetForTeam returns a budget of a default as the members of a team get it. from is the nearest entity with a team
// limit, or empty.
func (tn *accountState) budgetForTeam(d *schema.Default, budget int, team string) (b *schema.Assignment, from string) {
	for m := tn.entities[team]; m != nil; m = tn.entities[m.Parent] {
		if i, found := slices.BinarySearchFunc(d.TeamLimits, schema.TeamLimit{Entity: m.ID, Budget: budget},
			compareTeamLimits); found {
			return d.BudgetOf(d.TeamLimits[i]), m.ID
		}
	}
	return &d.Budgets[budget], ""
}

// BudgetForTeam returns a budget of a default as the members of a team get it.
func (v *View) BudgetForTeam(d *schema.Default, budget int, team string) *schema.Assignment {
	b, _ := v.s.accounts[d.Account].budgetForTeam(d, budget, team)
	return b
}

// LimitingTeam returns the entity whose team limit a member's budget has, or "".
func (v *View) LimitingTeam(a *schema.Assignment) string {
	tn := v.s.accounts[a.Account]
	if tn == nil || a.Default == "" {
		return ""
	}
	x, _ := v.s.dueLike(tn, a)
	return x.team
}

// checkTeamLimits checks the team limits in the order of the request.
func (t *txn) checkTeamLimits(f *schema.Faults, tn *accountState, d *schema.Default) {
	const list = "team_limits"
	if len(d.TeamLimits) > 0 && d.Subject != schema.SubjectMember {
		f.Add(list, "Only a default budget for members can have limits by team. Remove the team limits.")
		return
	}
	if len(d.TeamLimits) > MaxTeamLimits {
		f.Add(list, "The default budget has %d team limits, and can have at most %d. Set one limit on a project instead of on each of its teams.", len(d.TeamLimits), MaxTeamLimits)
		return
	}
	for i, l := range d.TeamLimits {
		field, team := schema.ItemField(list, i), tn.entities[l.Entity]
		isBelow := team != nil && l.Entity != d.Under && tn.within(l.Entity, d.Under)
		first := slices.IndexFunc(d.TeamLimits, func(o schema.TeamLimit) bool { return compareTeamLimits(o, l) == 0 })
		switch {
		case !isBelow || t.isKey(team.Type):
			f.Add(field+".entity", "There is no team or customer with the ID %q under %s. Choose one that the default budget applies to.", l.Entity, message.Entity(d.Under))
		case l.Budget < 0 || l.Budget >= len(d.Budgets):
			f.Add(field, "The team limit for %s does not match any limit in this default budget. Use the same metric, period and models as the limit that you want to override, or remove the team limit.", message.Entity(l.Entity))
		case l.Limit < 0 || l.Limit > schema.MaxAmount:
			f.Add(field+".limit", "The team's limit must be between 0 and %[3]s, or unlimited.", l.Limit,
				schema.MaxAmount,
				t.s.amounts(d.Budgets[l.Budget].Capability).Text(schema.MaxAmount, ""))
		case first < i:
			f.Add(field, "%s has two limits for the same budget. Keep only one.", message.Entity(l.Entity))
		}
	}
}

// TeamListener is a module whose state depends on the teams of members.
type TeamListener interface {
	// MemberTeamChanged is called in the entry that has given a member another team.
	MemberTeamChanged(t *Txn, account, member string)
}

// MemberTeamChanged gives a member the limits of their new team, and tells each TeamListener.
func (x *Txn) MemberTeamChanged(account, member, email string) {
	t, tn := x.t, x.t.s.accounts[account]
	notify(t, func(l TeamListener, t *Txn, _ ModuleView) { l.MemberTeamChanged(t, account, member) })
	if tn == nil || tn.defaults.withTeams == 0 {
		return
	}
	for _, d := range sortedDefaults(tn.defaults.ofMembers) {
		sp := schema.Spender{Entity: d.Under, Subject: schema.SubjectMember + ":" + email}
		if len(d.TeamLimits) > 0 && tn.value(sp) != nil {
			t.follow(tn, sp)
		}
	}
}
