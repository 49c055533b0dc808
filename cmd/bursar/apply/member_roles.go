package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// memberEntry is a member in a configuration file. It has the columns of the bulk member import (a spreadsheet row),
// plus further roles and an end date. Apply adds the listed roles and removes none.
type memberEntry struct {
	client.MemberRow
	Roles  []roleEntry `json:"roles,omitempty"`
	EndsAt *time.Time  `json:"ends_at,omitempty"`
}

type roleEntry struct {
	Role   string     `json:"role"`
	Entity string     `json:"entity" entity:"entity"` // An empty Entity means the account.
	EndsAt *time.Time `json:"ends_at,omitempty"`
}

func (r roleEntry) lasts() bool { return r.EndsAt == nil }

// hasRow reports whether the entry is sent to the bulk member import. An entry with only a list of roles is not.
func (m memberEntry) hasRow() bool { return len(m.Roles) == 0 || m.Team+m.Role != "" }

// joinsByRoles reports whether the member is first invited with the entry's list of roles, instead of being created by
// the bulk member import.
func (m memberEntry) joinsByRoles() bool {
	isInTeam := func(r roleEntry) bool { return r.lasts() && m.Team != "" && r.Entity == m.Team }
	return !m.hasRow() || slices.ContainsFunc(m.Roles, isInTeam)
}

// addsToRow reports whether roles or an end date remain to be written after the member has been imported.
func (m memberEntry) addsToRow() bool {
	hasMore := len(m.Roles) > 0 || m.EndsAt != nil
	return hasMore && !m.joinsByRoles()
}

// rows returns the account's member entries that are sent to the bulk member import, in that import's format.
func (a *accountEntry) rows() (all []client.MemberRow) {
	for _, m := range a.Members {
		if m.hasRow() {
			all = append(all, m.MemberRow)
		}
	}
	return all
}

func (a *accountEntry) hasRole(name string) bool {
	isMeant := func(r client.Role) bool { return refersTo(name, r.ID, r.Name) }
	return name != "" && slices.ContainsFunc(a.Roles, isMeant)
}

// members writes an account's members. Members who are to join with a list of roles are invited before the bulk import
// runs, because the import would give them the role "member".
func (w *fileWriter) members(ctx context.Context, k *kind) error {
	err := w.skipFormerAddresses(ctx)
	if err == nil {
		err = w.endMembers(ctx)
	}
	if err == nil {
		err = w.addRoles(ctx, memberEntry.joinsByRoles)
	}
	if err == nil {
		err = w.entry.importMembers(ctx, w.s, w.done)
	}
	if err == nil {
		err = w.addRoles(ctx, memberEntry.addsToRow)
	}
	if err != nil {
		return fmt.Errorf("members: %w", err)
	}
	w.done.count(k, len(w.entry.Members)-len(w.entry.rows()))
	return nil
}

// endMembers drops the entries of members whose end date has passed, so that apply invites nobody who has left. It also
// suspends any such member whom the cluster has not yet suspended.
func (w *fileWriter) endMembers(ctx context.Context) error {
	if !slices.ContainsFunc(w.entry.Members, func(m memberEntry) bool { return m.EndsAt != nil }) {
		return nil
	}
	zone, err := w.s.ZoneOf(ctx, w.account)
	if err != nil {
		return err
	}
	stored, err := membersByAddress(ctx, w.s, w.account)
	if err != nil {
		return err
	}
	hasEnded := func(m memberEntry) bool { return m.EndsAt != nil && hasPassed(new(cli.InLocation(*m.EndsAt, zone))) }
	for _, m := range w.entry.Members {
		present, exists := stored[strings.ToLower(m.Email)]
		isSuspendedInPart := present.PartOnly && len(present.SuspendedIn) > 0
		if !hasEnded(m) || !exists || present.Status == string(people.Suspended) || isSuspendedInPart {
			continue
		}
		if d := dryRunOf(w.s); d != nil {
			d.noteMember(w.account, m.Email, false, []fieldChange{{"status", present.Status, string(people.Suspended)}})
			continue
		}
		if _, err := w.s.SuspendMember(ctx, w.account, present.ID); err != nil {
			return fmt.Errorf("%s: %w", m.Email, err)
		}
		where := ""
		if present.PartOnly {
			where = " in the part that you manage"
		}
		fmt.Fprintf(w.s.Warnings, "warning: %s is now suspended%s, because their end date (ends_at) has passed\n",
			cli.Visible(m.Email), where)
	}
	w.entry = new(*w.entry) // Copy the account's entry, so that the parsed file keeps the dropped members.
	w.entry.Members = slices.DeleteFunc(slices.Clone(w.entry.Members), hasEnded)
	return nil
}

// addRoles gives each member selected by isChosen the roles and the end date that the file lists, if they are missing.
func (w *fileWriter) addRoles(ctx context.Context, isChosen func(memberEntry) bool) error {
	if !slices.ContainsFunc(w.entry.Members, isChosen) {
		return nil
	}
	stored, err := membersByAddress(ctx, w.s, w.account)
	if err != nil {
		return err
	}
	for _, m := range w.entry.Members {
		if !isChosen(m) {
			continue
		}
		if err := w.member(ctx, m, stored[strings.ToLower(m.Email)]); err != nil {
			return fmt.Errorf("%s: %w", m.Email, err)
		}
	}
	return nil
}

// member gives one member the entry's missing roles and end date. For a new member, stored is the zero Member.
func (w *fileWriter) member(ctx context.Context, m memberEntry, stored client.Member) error {
	zone, err := w.s.ZoneOf(ctx, w.account)
	if err != nil {
		return err
	}
	var inTeam, lasting []client.HeldRole
	var invitations []client.Member
	var fields []fieldChange
	for _, r := range m.Roles {
		want := client.HeldRole{Role: r.Role, Entity: cmp.Or(r.Entity, w.account)}
		if r.EndsAt != nil {
			r.EndsAt = new(cli.InLocation(*r.EndsAt, zone))
		}
		isHeld := slices.ContainsFunc(stored.Roles, func(h client.HeldRole) bool {
			endFits := h.EndsAt == nil || cli.FormatTime(h.EndsAt) == cli.FormatTime(r.EndsAt)
			return h.Role == want.Role && h.Entity == want.Entity && endFits
		})
		words := want.Role + " at " + want.Entity
		switch {
		case isHeld || hasPassed(r.EndsAt):
			continue
		case r.EndsAt == nil && want.Entity == m.Team:
			inTeam = append(inTeam, want)
		case r.EndsAt == nil:
			lasting = append(lasting, want)
		default: // An invitation has only one end date, so each temporary role needs its own invitation.
			invitations = append(invitations, client.Member{Roles: []client.HeldRole{want}, EndsAt: r.EndsAt})
			words += " until " + cli.FormatTime(r.EndsAt)
		}
		fields = append(fields, fieldChange{Field: "roles", To: words})
	}
	// Send the invitation with the roles in the member's own team first: a new member's first invitation sets the team.
	invitations = slices.Insert(invitations, 0, client.Member{Roles: inTeam}, client.Member{Roles: lasting})
	invitations = slices.DeleteFunc(invitations, func(x client.Member) bool { return len(x.Roles) == 0 })
	if m.EndsAt != nil {
		m.EndsAt = new(cli.InLocation(*m.EndsAt, zone))
	}
	setsEnd := m.EndsAt != nil && cli.FormatTime(m.EndsAt) != cli.FormatTime(stored.EndsAt)
	if setsEnd {
		fields = append(fields, fieldChange{"ends_at", cli.FormatTime(stored.EndsAt), cli.FormatTime(m.EndsAt)})
	}
	if dryRunOf(w.s) != nil {
		dryRunOf(w.s).noteMember(w.account, m.Email, stored.ID == "", fields)
		return nil
	}

	var link string // Only the last link is kept, because each invitation voids the previous link.
	for _, x := range invitations {
		x.Email = m.Email
		x.Name = m.Name
		if stored, err = w.s.InviteMember(ctx, w.account, x); err != nil {
			return err
		}
		w.s.Absolute(stored.Invitation)
		link = cmp.Or(stored.Invitation, new(client.Invitation)).Link
	}
	if link != "" {
		w.done.noteInvitation(newInvitation{w.account, m.Email, link})
	}
	if setsEnd {
		_, err = w.s.SetMemberEndDate(ctx, w.account, stored.ID, m.EndsAt)
	}
	return err
}

func hasPassed(t *time.Time) bool { return t != nil && t.Before(time.Now()) }

// member exports a member with the roles that were assigned by hand. It returns nil for a member with no such permanent
// role, and for a suspended member, because an invitation would undo the suspension.
func (b *specBuilder) member(_ context.Context, m *client.Member) fileObject {
	entry := memberEntry{Email: m.Email, Name: m.Name, EndsAt: m.EndsAt}
	for _, r := range m.Roles {
		if r.Source == "" {
			entry.Roles = append(entry.Roles, roleEntry{r.Role, r.Entity, r.EndsAt})
		}
	}
	if m.Status == string(people.Suspended) || !slices.ContainsFunc(entry.Roles, roleEntry.lasts) {
		b.leftMembers++
		return nil
	}
	sorting.By(entry.Roles, func(x, y roleEntry) int { return cmp.Compare(x.Entity+" "+x.Role, y.Entity+" "+y.Role) })
	// The exported entry can name only one team, and the member must have a permanent role in it. Prefer the member's
	// current team, and otherwise take the first team or project that qualifies.
	for _, r := range entry.Roles {
		isFirst := entry.Team == "" && slices.Contains([]string{people.TypeTeam, people.TierProject}, b.tree.known[r.Entity].Type)
		isTheirs := r.Entity == m.Team || isFirst
		if isTheirs && r.lasts() && r.Entity != b.Account {
			entry.Team = r.Entity
		}
	}
	if len(m.SuspendedIn) > 0 {
		b.notApplied("the suspension of %s in %s, because a file has no suspensions", m.Email, strings.Join(m.SuspendedIn, ", "))
	}
	if was := cmp.Or(m.Team, b.Account); was != cmp.Or(entry.Team, b.Account) {
		b.notApplied("the membership of %s in team %s, because %s gives them no permanent role in that team", m.Email, was, exportMembers)
	}
	return objectIn(b.form, entry)
}

func (c *fileCheck) member(ctx context.Context, where string, m *memberEntry) {
	if len(m.Roles) == 0 {
		return
	}
	if !people.IsAddress(m.Email) {
		c.add(where, message.New("This is not an email address. Write it like ada@example.com."))
	}
	// Without a permanent role, the membership would end when the temporary roles do.
	if !m.hasRow() && !slices.ContainsFunc(m.Roles, roleEntry.lasts) {
		c.add(where, message.New("All of this member's roles have an end date, but a member needs at least one permanent role. Add a role without ends_at, or give the member a team."))
	}
	for _, r := range m.Roles {
		c.role(ctx, where, r.Role)
	}
}

func (c *fileCheck) role(ctx context.Context, where, name string) {
	isMeant := func(r *people.Role) bool { return refersTo(name, r.ID, r.Name) }
	if !slices.ContainsFunc(people.Builtin, isMeant) && !c.part.entry.hasRole(name) {
		c.refers(ctx, where, "role", name, "roles")
	}
}

func (c *fileCheck) identityProvider(ctx context.Context, where string, p *client.IdentityProvider) {
	c.directory(ctx, where, &client.Directory{Roles: p.Roles})
}

func (c *fileCheck) directory(ctx context.Context, where string, d *client.Directory) {
	for _, r := range d.Roles {
		c.role(ctx, where, r.Role)
	}
}
