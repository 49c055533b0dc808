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
)

// memberEntry is a member in a file: a row of a spreadsheet, with what no row can say. Roles are only added.
type memberEntry struct {
	client.MemberRow
	Roles  []roleEntry `json:"roles,omitempty"`
	EndsAt *time.Time  `json:"ends_at,omitempty"`
}

type roleEntry struct {
	Role   string     `json:"role"`
	Entity string     `json:"entity" entity:"entity"` // default: the account
	EndsAt *time.Time `json:"ends_at,omitempty"`
}

// hasRow reports whether an import writes the member. One with roles and no team has nothing for it.
func (m memberEntry) hasRow() bool { return len(m.Roles) == 0 || m.Team+m.Role != "" }

// joinsByRoles reports whether the list of roles gives the member their place. Otherwise their row does.
func (m memberEntry) joinsByRoles() bool {
	isInTeam := func(r roleEntry) bool { return r.lasts() && m.Team != "" && r.Entity == m.Team }
	return !m.hasRow() || slices.ContainsFunc(m.Roles, isInTeam)
}

// addsToRow reports whether the entry has more to write after the import.
func (m memberEntry) addsToRow() bool {
	hasMore := len(m.Roles) > 0 || m.EndsAt != nil
	return hasMore && !m.joinsByRoles()
}

// rows returns the members whom an import writes.
func (a *accountEntry) rows() (all []client.MemberRow) {
	for _, m := range a.Members {
		if m.hasRow() {
			all = append(all, m.MemberRow)
		}
	}
	return all
}

// members invites those who join by their roles first, because an import would give them the role member.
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

// endMembers takes those whose end date has passed out of the file, so that it invites nobody who has left. The cluster
// has suspended them, unless it never had the date.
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
		if !hasEnded(m) || !exists || present.Status == string(people.Suspended) {
			continue
		}
		if d := dryRunOf(w.s); d != nil {
			d.noteMember(w.account, m.Email, false, []fieldChange{{"status", present.Status, string(people.Suspended)}})
			continue
		}
		if _, err := w.s.SuspendMember(ctx, w.account, present.ID); err != nil {
			return fmt.Errorf("%s: %w", m.Email, err)
		}
		fmt.Fprintf(w.s.Warnings, "warning: %s is now suspended, because their end date (ends_at) has passed\n",
			cli.Visible(m.Email))
	}
	w.entry = new(*w.entry) // the file itself still lists them
	w.entry.Members = slices.DeleteFunc(slices.Clone(w.entry.Members), hasEnded)
	return nil
}

// addRoles gives some members the roles and the end dates that they lack.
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

// member writes what a stored member, who may be empty, lacks of an entry.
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
		default: // an invitation has one date
			invitations = append(invitations, client.Member{Roles: []client.HeldRole{want}, EndsAt: r.EndsAt})
			words += " until " + cli.FormatTime(r.EndsAt)
		}
		fields = append(fields, fieldChange{Field: "roles", To: words})
	}
	// A new member's first invitation decides their team.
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

	var link string // each invitation replaces the one before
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

// member exports the roles that were given by hand. An invitation would undo a suspension, so those members are left out.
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
	slices.SortFunc(entry.Roles, func(x, y roleEntry) int { return cmp.Compare(x.Entity+" "+x.Role, y.Entity+" "+y.Role) })
	for _, r := range entry.Roles { // only a role can place them, so it is their own team, or else the first that they are in
		isFirst := entry.Team == "" && slices.Contains([]string{people.TypeTeam, people.TierProject}, b.tree.known[r.Entity].Type)
		isTheirs := r.Entity == m.Team || isFirst
		if isTheirs && r.lasts() && r.Entity != b.Account {
			entry.Team = r.Entity
		}
	}
	if was := cmp.Or(m.Team, b.Account); was != cmp.Or(entry.Team, b.Account) {
		b.notApplied("the membership of %s in team %s, because %s gives them no permanent role in that team", m.Email, was, exportMembers)
	}
	return objectIn(b.form, entry)
}

func (r roleEntry) lasts() bool { return r.EndsAt == nil }

func (c *fileCheck) member(ctx context.Context, where string, m *memberEntry) {
	if len(m.Roles) == 0 {
		return
	}
	if !people.IsAddress(m.Email) {
		c.add(where, message.New("This is not an email address. Write it like ada@example.com."))
	}
	if !m.hasRow() && !slices.ContainsFunc(m.Roles, roleEntry.lasts) { // the cluster would end the membership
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

func (a *accountEntry) hasRole(name string) bool {
	isMeant := func(r client.Role) bool { return refersTo(name, r.ID, r.Name) }
	return name != "" && slices.ContainsFunc(a.Roles, isMeant)
}
