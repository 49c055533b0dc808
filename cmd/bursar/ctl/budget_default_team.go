package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type defaultTeamCmd struct {
	defaultArgs
	Team   string   `arg:"" help:"ID of the team. A project's ID covers all teams in that project."`
	Limits []string `arg:"" optional:"" sep:"none" help:"The limit that each member of the team gets in place of the default budget's limit, such as usd=50/day."`
	Remove bool     `env:"-" help:"Remove the team's own limits, so that its members get the default budget's limits again."`
	cli.AdminFlags
}

// Help is shown below the flags' summary.
func (*defaultTeamCmd) Help() string {
	return `This gives each member of the team ml $50 a day instead of the limit in the default budget "everybody". Their usage
so far is kept, and a limit that was set for an individual member still takes precedence:

  bursar default team acme everybody ml usd=50/day
`
}

func (c *defaultTeamCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Remove == (len(c.Limits) > 0) {
		return cli.UsageError{Err: message.New("Give either the team's limit, such as usd=50/day, or --remove.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		stored, err := s.Default(ctx, c.Account, c.ID)
		if err != nil {
			return err
		}
		w, err := c.edit(ctx, s, stored)
		if err != nil {
			return err
		}
		s.WarnOf(ctx, w)
		response, err := s.Edit(ctx, w)
		if err != nil {
			return err
		}
		var changed client.Default
		err = json.Unmarshal(response, &changed)
		return cli.Table(s, defaultColumns(ctx, s)).One(changed, err)
	})
}

// edit returns the write that changes the team's limits, and no others.
func (c *defaultTeamCmd) edit(ctx context.Context, s *cli.Conn, stored client.Default) (client.Write, error) {
	w := client.Write{Method: http.MethodPut, Path: cli.AccountPath(c.Account, "defaults", c.ID)}
	limits := []client.TeamLimit{}
	for _, text := range c.Limits {
		b, err := s.ParseBudget(ctx, text, text)
		if err != nil {
			return w, err
		}
		if len(apply.CadencesLike(b, stored.Budgets)) == 0 {
			kinds := cli.Mapped(stored.Budgets, func(b client.Budget) string { return change.BudgetOf(change.ObjectOf(b)).Kind() })
			return w, cli.UsageError{Err: message.New("%s matches none of the limits in default budget %s. Use the metric and period of one of these: %s.",
				text, c.ID, change.Some(kinds))}
		}
		limits = append(limits, client.TeamLimit{Entity: c.Team, Capability: b.Capability, Limit: b.Limit, Cadence: b.Cadence, Models: b.Models})
	}
	w.Body = change.Encode(change.Object{"team_limits": limits})
	if !c.Remove {
		w.Only = []string{"team_limits"}
		return w, nil
	}
	own := slices.DeleteFunc(stored.TeamLimits, func(l client.TeamLimit) bool { return l.Entity != c.Team })
	if len(own) == 0 {
		fmt.Fprintf(s.Warnings, "warning: default budget %s has no separate limit for team %s\n", c.ID, cli.Visible(c.Team))
	}
	w.From = change.Encode(change.Object{"team_limits": own})
	return w, nil
}
