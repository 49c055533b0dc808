package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

// positionsAtOnce keeps a request below the size of a body, whatever its customers' grants.
const positionsAtOnce = 100

type clusterResumePeriodsCmd struct {
	Balances []string `env:"-" sep:"none" help:"File with an account's balances from before the restore, as saved by bursar balance list ACCOUNT -o json. Customers get back any credits that the restore lost. Repeat the flag for each account." placeholder:"FILE"`
	DryRun   bool     `env:"-" help:"Only compare balances: grant no credits and close no periods."`
	cli.AdminFlags
}

func (c *clusterResumePeriodsCmd) Run(ctx context.Context, k *kong.Context) error {
	var files []*balanceFile
	for _, name := range c.Balances {
		f, err := readBalanceFile(name)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(files, func(o *balanceFile) bool { return o.Account == f.Account }) {
			return cli.UsageError{Err: message.New("You gave more than one --balances file for account %[2]s, including %[1]s. Give only the most recent file for that account.", name, cli.Visible(f.Account))}
		}
		files = append(files, f)
	}
	return c.With(k, func(s *cli.Conn) error {
		if len(files) == 0 {
			s.PrintWarnings("customers may have lost credits in the restore; to check and give those credits back, run this command with --balances and a file of their earlier balances")
		} else if err := c.compare(ctx, s, files); err != nil {
			return err
		}
		if c.DryRun {
			return nil
		}
		return s.ResumePeriods(ctx)
	})
}

func (c *clusterResumePeriodsCmd) compare(ctx context.Context, s *cli.Conn, files []*balanceFile) error {
	for _, f := range files { // so that a wrong file is refused before another has changed anything
		if len(f.Credits) == 0 {
			continue
		}
		if _, err := s.CompareBalances(ctx, client.BalanceComparison{Positions: f.Credits[:1], DryRun: true}); err != nil {
			return fmt.Errorf("--balances %s: %w", f.name, err)
		}
	}
	var all []client.BalanceDifference
	compared := 0
	for _, f := range files {
		for part := range slices.Chunk(f.Credits, positionsAtOnce) {
			differences, err := s.CompareBalances(ctx, client.BalanceComparison{Positions: part, DryRun: c.DryRun})
			if err != nil {
				return message.New("--balances %s: %w\nBalances compared so far: %d. It is safe to run this command again.", f.name, err, compared)
			}
			all, compared = append(all, differences...), compared+len(part)
		}
	}
	if len(all) > 0 || s.Format == cli.OutputJSON {
		if err := cli.Table(s, differenceColumns(ctx, s)).List(all, nil); err != nil {
			return err
		}
	}
	if s.Format != cli.OutputJSON {
		fmt.Fprintln(s.Out, c.summary(compared, all))
	}
	return nil
}

func differenceColumns(ctx context.Context, s *cli.Conn) []cli.Column[client.BalanceDifference] {
	type row = client.BalanceDifference
	amount := func(r row, n int64) string {
		if n == 0 {
			return ""
		}
		return cli.FormatAmount(n, s.Decimals(ctx, r.Capability).Decimals)
	}
	return []cli.Column[row]{
		{Title: "ACCOUNT", Cell: func(r row) string { return r.Account }},
		{Title: "CUSTOMER", Cell: func(r row) string { return withSubject(r.Entity, r.Subject) }},
		{Title: "METRIC", Cell: func(r row) string { return r.Capability }},
		{Title: "GIVEN BACK", Number: true, Cell: func(r row) string { return amount(r, r.Returned) }},
		{Title: "GAINED", Number: true, Cell: func(r row) string { return amount(r, r.Gained) }},
		{Title: "MISSING", Number: true, Cell: func(r row) string { return amount(r, r.Missing) }},
		{Title: "TO DO", Cell: func(r row) string { return r.Detail }},
	}
}

func (c *clusterResumePeriodsCmd) summary(compared int, all []client.BalanceDifference) string {
	var short, gained, open int64
	for _, d := range all {
		short, gained = short+min(d.Returned, 1), gained+min(d.Gained, 1)
		if d.Problem != "" {
			open++
		}
	}
	text := fmt.Sprintf("Balances compared: %d. Balances whose lost credits were given back: %d. Balances higher than before the restore: %d. Balances that need your attention: %d.", compared, short, gained, open)
	if c.DryRun {
		text += " This was a dry run, so no credits were actually given back, and billing periods were not resumed."
	}
	return text
}

// balanceFile is what bursar balance list prints as JSON, beside its items.
type balanceFile struct {
	Account string                  `json:"account"`
	AsOf    time.Time               `json:"as_of"`
	Credits []client.CreditPosition `json:"credits"`

	name string
}

func readBalanceFile(name string) (*balanceFile, error) {
	in, err := cli.OpenInput(name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	f, err := decodeBalanceFile(in)
	if err != nil {
		return nil, cli.UsageError{Err: message.New("--balances %s: %w\nUse a file with the complete output of `bursar balance list ACCOUNT -o json` for one account.", name, err)}
	}
	f.name = name
	return f, nil
}

func decodeBalanceFile(in io.Reader) (*balanceFile, error) {
	f, d := new(balanceFile), json.NewDecoder(in)
	if err := d.Decode(f); err != nil {
		return nil, message.New("The file cannot be read: %w", err)
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, message.New("The file has more than one JSON object.")
	}
	if f.Account == "" || f.Credits == nil {
		return nil, message.New("The file is missing the account ID or the list of credits. It may have been saved by Bursar 0.9 or earlier.")
	}
	return f, nil
}
