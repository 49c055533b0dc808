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
)

type memberMoveCmd struct {
	memberRef
	From   string `arg:"" help:"ID of the team or project that the member leaves."`
	To     string `arg:"" help:"ID of the team or project that the member joins."`
	DryRun bool   `env:"-" help:"Preview how the move would change the member's limits and allowed models, without moving the member."`
	AdminFlags
}

var moveColumns = []column[client.ChangeWords]{
	{title: "SETTING", cell: func(w client.ChangeWords) string { return w.Setting }},
	{title: "BEFORE", cell: func(w client.ChangeWords) string { return w.From }},
	{title: "AFTER", cell: func(w client.ChangeWords) string { return w.To }},
}

func (c *memberMoveCmd) Run(ctx context.Context, k *kong.Context) error {
	c.mayGiveRights = true
	return c.With(k, func(s *Conn) error {
		id, err := c.id(ctx, s)
		if err != nil {
			return err
		}
		move := client.MemberMove{From: c.From, To: c.To}
		preview, err := s.warnOf(ctx, client.Write{Method: http.MethodPost, Path: accountPath(c.Account, "members", id, "move"), Body: change.Encode(move)})
		switch {
		case !c.DryRun:
			return table(s, memberColumns).one(s.MoveMember(ctx, c.Account, id, move))
		case err != nil:
			return err
		case s.Format == OutputJSON:
			return WriteJSON(s.Out, preview)
		}
		return writeTable(s.Out, moveColumns, preview.Move)
	})
}

type memberTeamCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Team    string `arg:"" help:"ID of the team or project."`
	AdminFlags
}

var teamMemberColumns = []column[client.TeamMember]{
	{title: "EMAIL", cell: func(m client.TeamMember) string { return m.Member.Email }},
	{title: "STATUS", cell: func(m client.TeamMember) string { return m.Member.Status }},
	{title: "ROLES", cell: func(m client.TeamMember) string { return heldText(m.Member.Roles) }},
	{title: "KEYS OUTSIDE", cell: func(m client.TeamMember) string {
		var places []string
		for _, x := range m.Outside {
			places = append(places, fmt.Sprintf("%d in %s", x.Keys, cmp.Or(x.Entity, "other teams")))
		}
		return strings.Join(places, ", ")
	}},
	{title: "LIMITS OF", cell: func(m client.TeamMember) string { return m.Member.Team }},
}

func (c *memberTeamCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error { return table(s, teamMemberColumns).all(s.TeamMembers(ctx, c.Account, c.Team)) })
}
