package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

// newInvitation is a link that no mail has delivered.
type newInvitation struct {
	Account string `json:"account"`
	Email   string `json:"email"`
	Link    string `json:"link"`
}

// applyMembers imports the account's members. Like all of apply, it leaves alone those whom the file does not list.
func (a *accountEntry) applyMembers(ctx context.Context, s *Conn, done *applied) error {
	if len(a.Members) == 0 {
		return nil
	}
	if s.compareMembers != nil {
		return s.compareMembers(a)
	}
	result, err := s.ImportMembers(ctx, a.ID, client.MemberImport{Members: a.Members})
	if err != nil {
		return err
	}
	done.Members += len(a.Members)
	for _, m := range result.Items {
		s.absolute(m.Invitation)
		if m.Invitation != nil && m.Invitation.Link != "" {
			done.Invitations = append(done.Invitations, newInvitation{a.ID, m.Email, m.Invitation.Link})
		}
	}
	for _, team := range result.NewTeams {
		fmt.Fprintf(s.warnings, "warning: team %s was neither in the file nor in the cluster, so it is new\n", visible(team))
	}
	for _, note := range result.Notes {
		fmt.Fprintln(s.warnings, "note:", visible(note))
	}
	return failedRows(result)
}

// splitMembers returns the members whose rows the cluster can judge before the file is applied, and those whose team the
// file is still to create.
func (a *accountEntry) splitMembers(ctx context.Context, s *Conn) (ready, waiting []client.MemberRow) {
	isNew := map[string]bool{"": false}
	for _, m := range a.Members {
		if _, known := isNew[m.Team]; !known {
			isNew[m.Team] = slices.ContainsFunc(a.Entities, func(e client.Entity) bool {
				if !strings.EqualFold(e.ID, m.Team) && !strings.EqualFold(e.Name, m.Team) {
					return false
				}
				_, err := s.Entity(ctx, a.ID, e.ID)
				return err != nil
			})
		}
		if isNew[m.Team] {
			waiting = append(waiting, m)
		} else {
			ready = append(ready, m)
		}
	}
	return ready, waiting
}

// members finds the rows that the import would refuse.
func (c *fileCheck) members(ctx context.Context, in string, a *accountEntry) {
	if len(a.Members) == 0 {
		return
	}
	ready, waiting := a.splitMembers(ctx, c.Conn)
	if len(ready) > 0 {
		_, err := c.ImportMembers(ctx, a.ID, client.MemberImport{Members: ready, DryRun: true})
		if problem, ok := errors.AsType[*client.Problem](err); ok && len(problem.Errors) > 0 {
			for _, row := range problem.Errors {
				c.add(in+": members", errors.New(row.Message))
			}
		} else if err != nil { // such as of an account that is new
			waiting = a.Members
		}
	}
	roles := newReferences(c.Roles(ctx, a.ID), func(r client.Role) string { return r.ID })
	for _, m := range waiting {
		isBuiltIn := slices.ContainsFunc(people.Builtin, func(r *people.Role) bool { return strings.EqualFold(r.ID, m.Role) || strings.EqualFold(r.Name, m.Role) })
		if m.Role != "" && !isBuiltIn {
			c.refers(in+": member "+m.Email, "the role", m.Role, roles)
		}
		if !people.IsAddress(m.Email) {
			c.add(in+": members", fmt.Errorf("%q is no address; write it as ada@example.com", m.Email))
		}
	}
}

// compareMembers notes what the import of an account's members would change. s sends its requests.
func (d *dryRun) compareMembers(ctx context.Context, s *Conn, a *accountEntry) error {
	ready, waiting := a.splitMembers(ctx, s)
	var result client.ImportedMembers
	if len(ready) > 0 {
		var err error
		result, err = s.ImportMembers(ctx, a.ID, client.MemberImport{Members: ready, DryRun: true})
		if isHidden(err) { // the account is new, or the caller may only read
			waiting = a.Members
		} else if err != nil {
			return err
		}
	}
	others, err := s.compareWithList(ctx, a.ID, waiting)
	if err != nil {
		return err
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
		d.note(c, false)
	}
	return nil
}

// compareWithList compares rows that the cluster cannot judge with its list of members.
func (s *Conn) compareWithList(ctx context.Context, account string, rows []client.MemberRow) (all []client.ImportedMember, err error) {
	if len(rows) == 0 {
		return nil, nil
	}
	members := map[string]client.Member{}
	for m, err := range s.Members(ctx, account) {
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return nil, err
		}
		members[m.Email], members[cmp.Or(m.LedgerEmail, m.Email)] = m, m
	}
	for _, row := range rows {
		m, exists := members[strings.ToLower(row.Email)]
		x := client.ImportedMember{Email: row.Email, From: m.Team, Team: row.Team}
		if !slices.ContainsFunc(m.Roles, func(r client.HeldRole) bool { return r.Role == row.Role }) {
			x.Role = row.Role
		}
		if !exists {
			x.Action = "invited"
		} else if row.Team != "" && !strings.EqualFold(row.Team, m.Team) {
			x.Action = "moved"
		}
		all = append(all, x)
	}
	return all, nil
}
