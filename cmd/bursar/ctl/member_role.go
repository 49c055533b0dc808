package ctl

import (
	"context"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

type roleCmd struct {
	List   roleListCmd   `cmd:"" help:"List an account's roles, built-in ones included."`
	Set    roleSetCmd    `cmd:"" help:"Create or change a custom role."`
	Delete roleDeleteCmd `cmd:"" help:"Delete a role that no member has."`
}

var roleColumns = []cli.Column[client.Role]{
	{Title: "ROLE", Cell: func(r client.Role) string { return r.ID }},
	{Title: "NAME", Cell: func(r client.Role) string { return r.Name }},
	{Title: "HELD AT", Cell: func(r client.Role) string { return r.Tier }, AtTerminal: heldAt},
	{Title: "BUILT IN", Cell: func(r client.Role) string { return cli.YesNo(r.Builtin) }},
	{Title: "ALLOWS", Cell: func(r client.Role) string { return allows(r.Permissions) }},
}

// allows writes permissions by resource, so that a line has room for an owner's.
func allows(permissions []string) string {
	var order []string
	actions := map[string][]string{}
	for _, p := range permissions {
		resource, action, _ := strings.Cut(p, ":")
		if actions[resource] == nil {
			order = append(order, resource)
		}
		actions[resource] = append(actions[resource], action)
	}
	for i, resource := range order {
		order[i] = resource + ":" + strings.Join(actions[resource], "+")
	}
	return strings.Join(order, " ")
}

type roleListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	cli.AdminFlags
}

func (c *roleListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return cli.Table(s, roleColumns).All(s.Roles(ctx, c.Account)) })
}

type roleSetCmd struct {
	Account string   `arg:"" help:"ID of the account."`
	ID      string   `arg:"" name:"role" help:"ID of the role, of your choice."`
	Name    string   `help:"Display name." placeholder:"NAME"`
	Tier    string   `needed:"" help:"The level at which the role can be granted: account, org, project or another entity type." placeholder:"TYPE"`
	Allow   []string `names:"permissions" needed:"" help:"Permissions, such as key:read,key:write." placeholder:"PERMISSION"`
	cli.AdminFlags
	cli.ChangeFlags[client.Role]
}

func (c *roleSetCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, roleColumns).One(s.PutRole(ctx, c.Account, client.Role{ID: c.ID, Name: c.Name, Tier: c.Tier, Permissions: c.Allow}))
	})
}

type roleDeleteCmd struct {
	Account string `arg:"" help:"ID of the account."`
	ID      string `arg:"" name:"role" help:"ID of the role."`
	cli.AdminFlags
}

func (c *roleDeleteCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error { return s.DeleteRole(ctx, c.Account, c.ID) })
}

// heldAt names every entity type at which a role can be held.
func heldAt(r client.Role) string {
	role := people.Role{ID: r.ID}
	if r.Builtin && role.HeldAt(schema.LatestVersion, people.TypeTeam) {
		return r.Tier + " or " + people.TypeTeam
	}
	return r.Tier
}
