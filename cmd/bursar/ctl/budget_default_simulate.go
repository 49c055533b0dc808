package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

type defaultSimulateCmd struct {
	Account  string     `arg:"" help:"ID of the account."`
	Type     string     `xor:"each" help:"Apply to each entity of this type, such as team. Use key for each API key."`
	Subject  string     `xor:"each" help:"Who gets a separate budget in the simulation: member (the default), end_user or session. You can also name a tag, to give each value of that tag its own budget." placeholder:"NAME"`
	Under    string     `help:"Apply only below this entity, such as a team." placeholder:"ENTITY"`
	Budget   string     `env:"-" default:"usd=unlimited/day" help:"The budget to try, such as usd=15/day or usd=5/day@claude-opus-*." placeholder:"METRIC=LIMIT/PERIOD"`
	Timezone string     `help:"Time zone of the budget's periods. Default: the time zone of a matching default budget, or else the account's." placeholder:"ZONE"`
	From     cli.Moment `help:"Simulate only the budget periods from this time on. Default: the last 30 days." placeholder:"TIME"`
	To       cli.Moment `help:"Simulate only the budget periods before this time." placeholder:"TIME"`
	cli.AdminFlags
}

func (c *defaultSimulateCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		budgets, err := s.ParseBudgets(ctx, []string{c.Budget})
		if err != nil {
			return err
		}
		x := client.DefaultSimulation{Under: c.Under, Type: c.Type, Subject: c.Subject, Budget: budgets[0], From: c.From.OrNil(), To: c.To.OrNil()}
		x.Budget.Cadence.Timezone = c.Timezone
		if x.Type == "" {
			x.Subject = cmp.Or(x.Subject, schema.SubjectMember)
		}
		out, err := s.SimulateDefault(ctx, c.Account, x)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, out)
		}
		return printSimulatedDefault(ctx, s, &x, &out)
	})
}

func printSimulatedDefault(ctx context.Context, s *cli.Conn, x *client.DefaultSimulation, out *client.SimulatedDefault) error {
	for _, w := range out.Warnings {
		fmt.Fprintln(s.Warnings, "warning:", w)
	}
	decimals := s.Decimals(ctx, x.Budget.Capability).Decimals
	amount := func(n int64) string { return cli.FormatAmount(roundedForReading(n, decimals), decimals) }
	zone := change.Location(out.Cadence.Timezone)
	fmt.Fprintf(s.Out, "Since %s (%s), the median usage per %s was %s %s/%s. The 95th percentile was %s, and the highest was %s.\n",
		out.From.In(zone).Format(time.DateOnly), zone, x.Type+x.Subject, amount(out.Median), x.Budget.Capability, out.Cadence.Period(), amount(out.P95), amount(out.Max))
	if x.Budget.Limit == nil {
		return nil
	}
	fmt.Fprintf(s.Out, "A limit of %s would have stopped %d of the %d who made calls.\n", cli.FormatAmount(*x.Budget.Limit, decimals), out.Stopped,
		out.Spenders)
	if out.Exempt > 0 {
		fmt.Fprintf(s.Out, "Another %d exceeded this limit but would be exempt, for example because they have a limit of their own.\n", out.Exempt)
	}
	if len(out.Items) == 0 {
		return nil
	}
	return cli.WriteTable(s.Out, []cli.Column[client.StoppedSpender]{
		{Title: "STOPPED", Cell: func(r client.StoppedSpender) string { return strings.TrimSpace(r.Spender + " " + r.Name) }},
		{Title: "PERIODS", Number: true, Cell: func(r client.StoppedSpender) string { return strconv.Itoa(r.Periods) }},
		{Title: "HIGHEST", Number: true, Cell: func(r client.StoppedSpender) string { return amount(r.Max) }},
		{Title: "OVER THE LIMIT", Number: true, Cell: func(r client.StoppedSpender) string { return amount(r.Excess) }},
	}, out.Items)
}

// roundedForReading rounds an amount to two decimals, unless that would leave it a single digit.
func roundedForReading(n int64, decimals int) int64 {
	step := int64(1)
	for range decimals - 2 {
		step *= 10
	}
	if n < 10*step {
		return n
	}
	return saturate.Add(n, step/2) / step * step
}
