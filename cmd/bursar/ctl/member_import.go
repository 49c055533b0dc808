package ctl

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// maxSheetBytes bounds a spreadsheet of members, which must fit into one request.
const maxSheetBytes = 8 << 20

type memberImportCmd struct {
	Account       string `arg:"" help:"ID of the account."`
	File          string `arg:"" help:"CSV or .xlsx file to import. Use - to read standard input."`
	DryRun        bool   `help:"Preview the import without changing anything. Shows who would be invited, moved or left unchanged, and which members are not in the file."`
	RemoveMissing bool   `env:"-" help:"Remove members who are not in the file. Members are always kept if they are managed by SCIM, have temporary access, or have a role other than 'member'."`
	Reinvite      bool   `env:"-" help:"Create a new invitation link for people in the file who have not accepted yet."`
	cli.AdminFlags
}

// Help is shown below the flags' summary.
func (*memberImportCmd) Help() string {
	return `The file can have these column headings: email, name, team (or department), role, cost center.
Every row needs an email. Rows for new members also need a team, unless you manage only one team or the account has a project named 'general'.

Teams that do not exist yet are created. An empty cell keeps the member's current value.
If any row is invalid, nothing is imported.

You can import a file exported from your user directory without editing it. People marked as inactive are treated as missing from the file.
`
}

func (c *memberImportCmd) Run(ctx context.Context, k *kong.Context) error {
	in, err := cli.OpenBytes(c.File)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	defer in.Close()
	file, err := io.ReadAll(io.LimitReader(in, maxSheetBytes+1))
	if err != nil {
		return err
	}
	if len(file) > maxSheetBytes {
		return cli.UsageError{Err: message.New("%s is larger than the limit of %d MiB. Delete the columns that you do not need, or save the file as CSV, then retry.", c.File, maxSheetBytes>>20)}
	}
	return c.With(k, func(s *cli.Conn) error {
		x := client.MemberImport{File: base64.StdEncoding.EncodeToString(file), DryRun: c.DryRun, RemoveMissing: c.RemoveMissing, Reinvite: c.Reinvite}
		result, err := s.ImportMembers(ctx, c.Account, x)
		if err != nil {
			return err
		}
		for _, m := range result.Items {
			s.Absolute(m.Invitation)
		}
		return errors.Join(c.print(s, result), apply.FailedRows(result))
	})
}

var importedColumns = []cli.Column[client.ImportedMember]{
	{Title: "LINE", Number: true, Cell: func(m client.ImportedMember) string { return strings.TrimPrefix(strconv.Itoa(m.Line), "0") }},
	{Title: "EMAIL", Cell: func(m client.ImportedMember) string { return m.Email }},
	{Title: "NAME", Cell: func(m client.ImportedMember) string { return m.Name }},
	{Title: "CHANGE", Cell: func(m client.ImportedMember) string { return m.Action }},
	{Title: "TEAM", Cell: func(m client.ImportedMember) string { return strings.TrimPrefix(m.From+" -> "+m.Team, " -> ") }},
	{Title: "ROLE", Cell: func(m client.ImportedMember) string { return m.Role }},
	{Title: "NOTE", Cell: func(m client.ImportedMember) string { return m.Note }},
}

func (c *memberImportCmd) print(s *cli.Conn, result client.ImportedMembers) error {
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, result)
	}
	columns := slices.Clone(importedColumns)
	if slices.ContainsFunc(result.Items, func(m client.ImportedMember) bool { return m.Invitation != nil }) {
		columns = append(columns, cli.Column[client.ImportedMember]{Title: invitationColumn.Title, Cell: func(m client.ImportedMember) string {
			if m.Invitation == nil {
				return ""
			}
			return invitationColumn.Cell(client.Member{Invitation: m.Invitation})
		}})
	}
	var rows []client.ImportedMember
	var counts []string
	for _, action := range []string{"unchanged", "invited", "moved", "changed", "missing", "removed", "failed"} { // what matters stays on the screen
		some := slices.DeleteFunc(slices.Clone(result.Items), func(m client.ImportedMember) bool { return m.Action != action })
		if len(some) > 0 {
			rows, counts = append(rows, some...), append(counts, fmt.Sprint(len(some), " ", action))
		}
	}
	if err := cli.WriteTable(s.Out, columns, rows); err != nil {
		return err
	}
	printList := func(title string, items []string) {
		if len(items) > 0 {
			fmt.Fprintf(s.Out, "%s: %s\n", title, cli.Visible(strings.Join(items, ", ")))
		}
	}
	printList("New teams", result.NewTeams)
	printList("Cost centers", result.CostCenters)
	printList("Columns", result.Columns)
	printList("Ignored columns", result.IgnoredColumns)
	printList("Note", result.Notes)
	printList("Account-wide roles", result.AccountRoles)
	summary := "Imported: %s.\n"
	if c.DryRun {
		summary = "Dry run: %s. Nothing was written.\n"
	}
	_, err := fmt.Fprintf(s.Out, summary, strings.Join(counts, ", "))
	return err
}
