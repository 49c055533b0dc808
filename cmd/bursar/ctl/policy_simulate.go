package ctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/input"
)

type policySimulateCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	File    string     `arg:"" help:"JSON file with the budgets and policies to try, in the API's format. Put budgets in the field 'assignments', and policies in the field 'policies'. Give - to read standard input."`
	From    cli.Moment `help:"Only calls from this time on. Default: the last 30 days." placeholder:"TIME"`
	To      cli.Moment `help:"Only calls before this time." placeholder:"TIME"`
	cli.AdminFlags
}

// maxProposalBytes is what the control plane takes.
const maxProposalBytes = 1 << 20

func (c *policySimulateCmd) Run(ctx context.Context, k *kong.Context) error {
	var proposal client.Simulation
	text, err := cli.ReadInput(c.File, maxProposalBytes)
	if err == nil {
		err = input.JSON(text, &proposal)
	}
	if err != nil {
		return cli.InFile(c.File, err)
	}
	for given, to := range map[*cli.Moment]**time.Time{&c.From: &proposal.From, &c.To: &proposal.To} {
		if t := given.OrNil(); t != nil {
			*to = t
		}
	}
	return c.With(k, func(s *cli.Conn) error {
		out, err := s.Simulate(ctx, c.Account, proposal)
		if err != nil {
			return err
		}
		if s.Format == cli.OutputJSON {
			return cli.WriteJSON(s.Out, out)
		}
		for _, w := range out.Warnings {
			fmt.Fprintln(k.Stderr, "warning:", w)
		}
		fmt.Fprintf(s.Out, "%d of %d calls would have been refused.\n", out.Refused, out.Calls)
		if len(out.Items) == 0 {
			return nil
		}
		return cli.WriteTableInZone(s, simulatedColumns, out.Items)
	})
}

var simulatedColumns = []cli.Column[client.SimulatedRefusal]{
	{Title: "ENTITY", Cell: func(r client.SimulatedRefusal) string { return r.Entity }},
	{Title: "REFUSED", Number: true, Cell: func(r client.SimulatedRefusal) string { return fmt.Sprint(r.Refused) }},
	{Title: "BY", Cell: func(r client.SimulatedRefusal) string {
		if r.By.Policy == "" {
			return fmt.Sprintf("the %s budget of %s", r.By.Capability, r.By.Entity)
		}
		return strings.TrimSpace(fmt.Sprintf("policy %s at %s %s", r.By.Policy, r.By.BoundTo, r.By.Capability))
	}},
	{Title: "FIRST", Cell: func(r client.SimulatedRefusal) string { return cli.FormatTime(&r.FirstAt) }},
	{Title: "USD", Number: true, Cell: func(r client.SimulatedRefusal) string { return cli.FormatAmount(r.USD, 9) }},
}

type tokenExplainCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Token   string `arg:"" help:"ID of the token (tok_…), not its secret."`
	Action  string `arg:"" help:"A permission, such as key:write or ledger:read."`
	Entity  string `arg:"" help:"Entity to check the permission on."`
	cli.AdminFlags
}

var explanationColumns = []cli.Column[client.Explanation]{
	{Title: "ALLOWED", Cell: func(e client.Explanation) string { return map[bool]string{true: "yes", false: "no"}[e.Allowed] }},
	{Title: "DECIDED BY", Cell: func(e client.Explanation) string { return e.DecidedBy }},
	{Title: "PLACE", Cell: func(e client.Explanation) string { return strings.Join(e.Place.Path, " > ") }},
	{Title: "HOLDS", Cell: func(e client.Explanation) string { return heldText(e.Role.Held) }},
	{Title: "NEEDS", Cell: func(e client.Explanation) string { return e.Role.Needs + " at " + e.Role.At }},
	{Title: "GIVEN BY", Cell: func(e client.Explanation) string { return strings.Join(e.Role.GivenBy, ", ") }},
}

func (c *tokenExplainCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		return cli.Table(s, explanationColumns).One(s.Explain(ctx, c.Account, client.Question{Token: c.Token, Action: c.Action, Entity: c.Entity}))
	})
}
