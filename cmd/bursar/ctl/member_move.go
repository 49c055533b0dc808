package ctl

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

type memberMoveCmd struct {
	memberRef
	From   string `arg:"" help:"ID of the team or project that the member leaves."`
	To     string `arg:"" help:"ID of the team or project that the member joins."`
	DryRun bool   `env:"-" help:"Preview how the move would change the member's limits and allowed models, without moving the member."`
	cli.AdminFlags
}

var moveColumns = []cli.Column[client.ChangeWords]{
	{Title: "SETTING", Cell: func(w client.ChangeWords) string { return w.Setting }},
	{Title: "BEFORE", Cell: func(w client.ChangeWords) string { return w.From }},
	{Title: "AFTER", Cell: func(w client.ChangeWords) string { return w.To }},
}

func (c *memberMoveCmd) Run(ctx context.Context, k *kong.Context) error {
	c.mayGiveRights = true
	return c.With(k, func(s *cli.Conn) error {
		id, err := c.id(ctx, s)
		if err != nil {
			return err
		}
		move := client.MemberMove{From: c.From, To: c.To}
		preview, err := s.WarnOf(ctx, client.Write{Method: http.MethodPost, Path: cli.AccountPath(c.Account, "members", id, "move"), Body: change.Encode(move)})
		switch {
		case !c.DryRun:
			return cli.Table(s, memberColumns).One(s.MoveMember(ctx, c.Account, id, move))
		case err != nil:
			return err
		case s.Format == cli.OutputJSON:
			return cli.WriteJSON(s.Out, preview)
		}
		return cli.WriteTable(s.Out, moveColumns, preview.Move)
	})
}

type memberTeamCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Team    string `arg:"" help:"ID of the team or project."`
	cli.AdminFlags
}

var teamMemberColumns = []cli.Column[client.TeamMember]{
	{Title: "EMAIL", Cell: func(m client.TeamMember) string { return m.Member.Email }},
	{Title: "STATUS", Cell: func(m client.TeamMember) string { return m.Member.Status }},
	{Title: "ROLES", Cell: func(m client.TeamMember) string { return heldText(m.Member.Roles) }},
	{Title: "KEYS OUTSIDE", Cell: func(m client.TeamMember) string {
		var places []string
		for _, x := range m.Outside {
			places = append(places, fmt.Sprintf("%d in %s", x.Keys, cmp.Or(x.Entity, "other teams")))
		}
		return strings.Join(places, ", ")
	}},
	{Title: "LIMITS OF", Cell: func(m client.TeamMember) string { return m.Member.Team }},
}

func (c *memberTeamCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, teamMemberColumns).All(s.TeamMembers(ctx, c.Account, c.Team))
	})
}
