package ctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

type scimCmd struct {
	Connect    scimConnectCmd    `cmd:"" help:"Connect a SCIM directory, and map its groups to roles."`
	Show       scimShowCmd       `cmd:"" help:"Show the directory's groups and their roles."`
	Rotate     scimRotateCmd     `cmd:"" help:"Rotate the directory's token."`
	Disconnect scimDisconnectCmd `cmd:"" help:"Disconnect the directory. Members are kept."`
	Leavers    scimLeaversCmd    `cmd:"" help:"List suspended or removed members whose API keys, alert channels or log exports still work."`
}

type scimConnectCmd struct {
	accountArg
	Group    []string `names:"roles" sep:"none" help:"Give a group a role, such as Engineers=project_admin@chatbot; repeatable. Without an entity, the role applies to the whole account." placeholder:"GROUP=ROLE@ENTITY" env:"-"`
	MoveKeys bool     `names:"-" help:"When your directory moves a member to another team or project, also move their personal keys and logins."`
	cli.ChangeFlags[client.Directory]
}

func (c *scimConnectCmd) Run(ctx context.Context, k *kong.Context) error {
	roles, err := parseGroupRoles(c.Group, c.Account, c.MoveKeys)
	if err != nil {
		return err
	}
	return c.With(k, func(s *cli.Conn) error {
		d, err := s.PutDirectory(ctx, c.Account, roles)
		return showDirectory(s, d, err)
	})
}

type scimShowCmd struct{ accountArg }

func (c *scimShowCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		d, err := s.Directory(ctx, c.Account)
		return showDirectory(s, d, err)
	})
}

type scimRotateCmd struct{ accountArg }

func (c *scimRotateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		d, err := s.RotateDirectory(ctx, c.Account)
		return showDirectory(s, d, err)
	})
}

type scimDisconnectCmd struct{ accountArg }

func (c *scimDisconnectCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteDirectory(ctx, c.Account) })
}

// groupRow is a group, or a role that a group gives.
type groupRow struct{ group, members, role, entity string }

var groupColumns = []cli.Column[groupRow]{
	{Title: "GROUP", Cell: func(r groupRow) string { return r.group }},
	{Title: "MEMBERS", Number: true, Cell: func(r groupRow) string { return r.members }},
	{Title: "GIVES", Cell: func(r groupRow) string { return r.role }},
	{Title: "AT", Cell: func(r groupRow) string { return r.entity }},
}

func showDirectory(s *cli.Conn, d client.Directory, err error) error {
	if err != nil || s.Format == cli.OutputJSON {
		return cli.Table(s, []cli.Column[client.Directory]{}).One(d, err)
	}
	fmt.Fprintf(s.Out, "SCIM base URL: %s\n", d.URL)
	if d.Token != "" {
		fmt.Fprintf(s.Out, "Bearer token:  %s (shown once)\n", d.Token)
	}
	var rows []groupRow
	for _, g := range d.Groups {
		row, given := groupRow{group: g.Name, members: fmt.Sprint(g.Members)}, false
		for _, r := range d.Roles {
			if r.Group == g.Name || r.Group == g.ID {
				row.role, row.entity, given = r.Role, r.Entity, true
				rows = append(rows, row)
			}
		}
		if !given {
			rows = append(rows, row)
		}
	}
	for _, r := range d.Roles {
		known := false
		for _, g := range d.Groups {
			known = known || r.Group == g.Name || r.Group == g.ID
		}
		if !known { // the directory has not sent it yet
			rows = append(rows, groupRow{group: r.Group, role: r.Role, entity: r.Entity})
		}
	}
	return cli.WriteTable(s.Out, groupColumns, rows)
}

type scimLeaversCmd struct{ accountArg }

var leaverColumns = []cli.Column[client.Leaver]{
	{Title: "MEMBER", Cell: func(l client.Leaver) string { return l.Member }},
	{Title: "EMAIL", Cell: func(l client.Leaver) string { return l.Email }},
	{Title: "LEFT", Cell: func(l client.Leaver) string { return l.LeftAt.Format(time.RFC3339) }},
	{Title: "KEYS THAT STILL WORK", Cell: func(l client.Leaver) string {
		var keys []string
		for _, k := range l.Keys {
			keys = append(keys, fmt.Sprintf("%s (%s, for %s)", k.ID, k.Name, k.Entity))
		}
		return strings.Join(keys, ", ")
	}},
	{Title: "CHANNELS", Optional: true, Cell: func(l client.Leaver) string { return strings.Join(l.Channels, ", ") }},
	{Title: "SINKS", Optional: true, Cell: func(l client.Leaver) string { return strings.Join(l.Sinks, ", ") }},
}

func (c *scimLeaversCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, leaverColumns).List(s.Leavers(ctx, c.Account)) })
}
