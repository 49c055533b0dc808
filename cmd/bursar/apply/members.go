package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/message"
)

// newInvitation is an invitation link that was not sent by email, so apply prints the link.
type newInvitation struct {
	Account string `json:"account"`
	Email   string `json:"email"`
	Link    string `json:"link"`
}

// noteInvitation records an invitation link. The link replaces any earlier link for the same member, which is now void.
func (a *applied) noteInvitation(i newInvitation) {
	key := [2]string{i.Account, strings.ToLower(i.Email)}
	if earlier, isInvited := a.invited[key]; isInvited {
		a.Invitations[earlier] = i
		return
	}
	if a.invited == nil {
		a.invited = map[[2]string]int{}
	}
	a.invited[key] = len(a.Invitations)
	a.Invitations = append(a.Invitations, i)
}

// importMembers imports the members that the account's entry lists. Members absent from the file are left alone.
func (a *accountEntry) importMembers(ctx context.Context, s *cli.Conn, done *applied) error {
	if len(a.rows()) == 0 {
		return nil
	}
	if d := dryRunOf(s); d != nil {
		return d.compareMembers(ctx, d.sender, a)
	}
	result, err := s.ImportMembers(ctx, a.ID, client.MemberImport{Members: a.rows()})
	if err != nil {
		return err
	}
	done.Members += len(a.rows())
	for _, m := range result.Items {
		s.Absolute(m.Invitation)
		if m.Invitation != nil && m.Invitation.Link != "" {
			done.noteInvitation(newInvitation{a.ID, m.Email, m.Invitation.Link})
		}
	}
	for _, team := range result.NewTeams {
		fmt.Fprintf(s.Warnings, "warning: team %s was neither in the file nor in the cluster, so it was created\n",
			cli.Visible(team))
	}
	for _, note := range result.Notes {
		fmt.Fprintln(s.Warnings, "note:", cli.Visible(note))
	}
	return FailedRows(result)
}

// FailedRows returns an error that names the first row that an import failed to write, or nil if no row failed.
func FailedRows(result client.ImportedMembers) error {
	for _, m := range result.Items {
		if m.Action == "failed" {
			return message.New("Some rows were not imported. Run the command again to retry them. The first row that failed is for %s: %s", m.Email, m.Note)
		}
	}
	return nil
}

// skipFormerAddresses drops entries that use a member's former email address, which may now belong to a newcomer.
func (w *fileWriter) skipFormerAddresses(ctx context.Context) error {
	stored, err := membersByAddress(ctx, w.s, w.account)
	if err != nil && !cli.IsHidden(err) { // Without the member list, the cluster's import skips former addresses.
		return err
	}
	var kept []memberEntry
	for _, entry := range w.entry.Members {
		m, exists := stored[strings.ToLower(entry.Email)]
		if exists && !strings.EqualFold(m.Email, entry.Email) {
			fmt.Fprintf(w.s.Warnings, "warning: skipped %s, which %s\n", cli.Visible(entry.Email),
				people.FormerAddressAdvice)
			continue
		}
		kept = append(kept, entry)
	}
	w.entry = new(*w.entry) // Copy the account's entry, so that the parsed file keeps the dropped members.
	w.entry.Members = kept
	return nil
}

// splitMembers divides the file's members into those whose import the cluster can validate now, and those that must
// wait until the file has created their team or role.
func (a *accountEntry) splitMembers(ctx context.Context, s *cli.Conn) (ready, waiting []client.MemberRow) {
	var stored accountEntry
	if len(a.Roles) > 0 {
		stored.Roles, _ = client.Collect(s.Roles(ctx, a.ID)) // If the roles cannot be read, every role counts as new.
	}
	// named maps entity IDs and names to IDs, because a member's team may be given as either.
	named := map[string][]string{}
	for _, e := range a.Entities {
		for _, cell := range []string{strings.ToLower(e.ID), strings.ToLower(e.Name)} {
			named[cell] = append(named[cell], e.ID)
		}
	}
	tree := NewEntityTree(s, a.ID)
	isNew := map[string]bool{"": false}
	for _, m := range a.rows() {
		if _, known := isNew[m.Team]; !known {
			isNew[m.Team] = slices.ContainsFunc(named[strings.ToLower(m.Team)], func(id string) bool { return tree.get(ctx, id).ID == "" })
		}
		hasNewRole := a.hasRole(m.Role) && !stored.hasRole(m.Role)
		if isNew[m.Team] || hasNewRole {
			waiting = append(waiting, m)
		} else {
			ready = append(ready, m)
		}
	}
	return ready, waiting
}

// members records a problem for each member in the file that the bulk member import would refuse.
func (c *fileCheck) members(ctx context.Context, in string, a *accountEntry) {
	if len(a.rows()) == 0 {
		return
	}
	ready, waiting := a.splitMembers(ctx, c.conn)
	if len(ready) > 0 {
		_, err := c.conn.ImportMembers(ctx, a.ID, client.MemberImport{Members: ready, DryRun: true})
		if problem, ok := errors.AsType[*client.Problem](err); ok && len(problem.Errors) > 0 {
			for _, row := range problem.Errors {
				c.add(in+": members", errors.New(row.Message))
			}
		} else if err != nil { // The import's dry run failed, perhaps as the account is new. Check all rows here.
			waiting = a.rows()
		}
	}
	for _, m := range waiting {
		if m.Role != "" {
			c.role(ctx, in+": member "+m.Email, m.Role)
		}
		if !people.IsAddress(m.Email) {
			c.add(in+": members", message.New("%q is not an email address. Write it like ada@example.com.", m.Email))
		}
	}
}

// compareMembers records the changes that importing an account's members would make. s must be a real connection, whose
// requests the dry run does not intercept.
func (d *dryRun) compareMembers(ctx context.Context, s *cli.Conn, a *accountEntry) error {
	ready, waiting := a.splitMembers(ctx, s)
	var result client.ImportedMembers
	if len(ready) > 0 {
		var err error
		result, err = s.ImportMembers(ctx, a.ID, client.MemberImport{Members: ready, DryRun: true})
		// The cluster refused the import's dry run, because the account does not exist yet or the user may only read.
		// Predict every member's result locally.
		if cli.IsHidden(err) {
			waiting = a.rows()
		} else if err != nil {
			return err
		}
	}
	others, err := compareWithList(ctx, s, a.ID, waiting)
	if err != nil {
		return err
	}
	for _, note := range result.Notes {
		fmt.Fprintln(s.Warnings, "note:", cli.Visible(note))
	}
	for _, team := range result.NewTeams {
		d.note(plannedChange{Action: "create", Kind: "entity", Account: a.ID, Name: team, Fields: []fieldChange{{Field: "type", To: people.TypeTeam}}}, false)
	}
	for _, m := range append(result.Items, others...) {
		c := plannedChange{Action: "change", Kind: "member", Account: a.ID, Name: m.Email, Fields: []fieldChange{}}
		switch m.Action {
		case "missing":
			continue
		case "invited":
			c.Action = "create"
			fallthrough
		case "moved":
			c.Fields = append(c.Fields, fieldChange{"team", m.From, m.Team})
		}
		if m.Role != "" {
			c.Fields = append(c.Fields, fieldChange{Field: "role", To: m.Role})
		}
		d.noteMember(a.ID, m.Email, c.Action == "create", c.Fields)
	}
	return nil
}

// compareWithList predicts what the bulk member import would do with rows, by comparing them with the stored members.
// It is used for the rows that the cluster's own dry run cannot validate.
func compareWithList(
	ctx context.Context, s *cli.Conn, account string, rows []client.MemberRow,
) ([]client.ImportedMember, error) {
	if len(rows) == 0 {
		return nil, nil
	}
	members, err := membersByAddress(ctx, s, account)
	if err != nil {
		return nil, err
	}
	roleNames := map[string]string{}
	for r := range s.Roles(ctx, account) { // If the roles cannot be read, roles match only by ID.
		roleNames[r.ID] = r.Name
	}
	var all []client.ImportedMember
	tree := NewEntityTree(s, account)
	for _, row := range rows {
		m, exists := members[strings.ToLower(row.Email)]
		x := client.ImportedMember{Email: row.Email, From: m.Team, Team: row.Team}
		if !slices.ContainsFunc(m.Roles, func(r client.HeldRole) bool { return refersTo(row.Role, r.Role, roleNames[r.Role]) }) {
			x.Role = row.Role
		}
		if !exists {
			x.Action = "invited"
		} else if row.Team != "" && !refersTo(row.Team, m.Team, tree.get(ctx, cmp.Or(m.Team, account)).Name) {
			x.Action = "moved"
		}
		all = append(all, x)
	}
	return all, nil
}

// noteMember records a member's planned changes. Repeated calls for one member are merged into a single change.
func (d *dryRun) noteMember(account, email string, isNew bool, fields []fieldChange) {
	const unchanged = -1
	key := account + " " + strings.ToLower(email)
	i, isNoted := d.members[key]
	if isNoted && i != unchanged {
		d.changes[i].Fields = append(d.changes[i].Fields, fields...)
		return
	}
	if isNoted {
		d.same--
	}
	c := plannedChange{Action: "change", Kind: "member", Account: account, Name: email, Fields: fields}
	d.members[key] = len(d.changes)
	if isNew {
		c.Action = "create"
	} else if len(fields) == 0 {
		d.members[key] = unchanged
	}
	d.note(c, false)
}

// AddressesOf returns a member's current and former email addresses.
func AddressesOf(m *client.Member) []string {
	return append([]string{m.Email, cmp.Or(m.LedgerEmail, m.Email)}, m.FormerEmails...)
}

// membersByAddress returns an account's members, keyed by each of their current and former email addresses.
func membersByAddress(ctx context.Context, s *cli.Conn, account string) (map[string]client.Member, error) {
	members := map[string]client.Member{}
	stored, err := storedAs[client.Member](ctx, s, "members", account)
	if err != nil && !errors.Is(err, client.ErrNotFound) {
		return nil, err
	}
	for _, m := range stored {
		for _, address := range AddressesOf(&m) {
			members[address] = m
		}
	}
	return members, nil
}

// refersTo reports whether a spreadsheet cell equals the ID or the name of a team or role, ignoring case.
func refersTo(cell, id, name string) bool {
	return strings.EqualFold(cell, id) || strings.EqualFold(cell, name)
}
