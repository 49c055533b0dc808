package ctl

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/apply"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type balanceCmd struct {
	List balanceListCmd `cmd:"" default:"withargs" help:"List an account's budgets with their used and remaining amounts."`
}

// balanceRow is a balance, with the capability that says how to write its amounts.
type balanceRow struct {
	client.Balance
	capability client.Capability
}

func (r balanceRow) amount(n int64) string { return cli.FormatAmount(n, r.capability.Decimals) }

func (r balanceRow) leased() string {
	parts := make([]string, 0, len(r.Leased))
	for _, node := range sorting.Keys(r.Leased) {
		parts = append(parts, node+"="+r.amount(r.Leased[node]))
	}
	return strings.Join(parts, " ")
}

var balanceColumns = []cli.Column[balanceRow]{
	{Title: "ENTITY", Cell: func(r balanceRow) string { return withSubject(r.Entity, r.Subject) }},
	{Title: "METRIC", Cell: func(r balanceRow) string { return apply.WithModels(r.Capability, r.Models) }},
	{Title: "SCOPE", Cell: func(r balanceRow) string { return strings.Join(r.Scope, ",") }},
	{Title: "EVERY", Cell: func(r balanceRow) string { return describeCadence(r.Cadence) }},
	{Title: "ENFORCEMENT", Cell: func(r balanceRow) string { return r.Enforcement }},
	{Title: "LIMIT", Number: true, Cell: func(r balanceRow) string { return cli.FormatLimit(r.Limit, r.capability.Decimals) }},
	{Title: "USED", Number: true, Cell: func(r balanceRow) string { return r.amount(r.Used) }},
	{Title: "RESERVED", Number: true, Cell: func(r balanceRow) string { return r.amount(r.Reserved) }},
	{Title: "IN DOUBT", Number: true, Cell: func(r balanceRow) string { return r.amount(r.InDoubt) }},
	{Title: "AVAILABLE", Number: true, Cell: func(r balanceRow) string { return cli.FormatLimit(r.Available, r.capability.Decimals) }},
	{Title: "UNIT", Cell: func(r balanceRow) string { return r.capability.Unit }},
	{Title: "RESETS", Cell: func(r balanceRow) string { return outlook(r.ResetsAt, r.CreditBalance, r.capability) }},
}

var leasedColumn = cli.Column[balanceRow]{Title: "LEASED", Cell: balanceRow.leased}

func resets(t *time.Time) string {
	if t == nil {
		return "never"
	}
	return cli.FormatTime(t)
}

type balanceListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Leases  bool   `help:"Also show how much of each budget is set aside for each node to spend."`
	assignmentFilterFlags
	cli.AdminFlags
}

func (c *balanceListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		if s.Format == cli.OutputJSON {
			return c.export(ctx, s)
		}
		columns := balanceColumns
		if c.Leases {
			columns = append(slices.Clip(columns), leasedColumn)
		}
		row := func(b client.Balance) balanceRow {
			return balanceRow{Balance: b, capability: s.Decimals(ctx, b.Capability)}
		}
		return cli.TableOf(s, columns, row).All(s.Balances(ctx, c.Account, c.filter()))
	})
}

// export prints the balances with what resume-periods compares after a restore.
func (c *balanceListCmd) export(ctx context.Context, s *cli.Conn) error {
	items, err := client.Collect(s.Balances(ctx, c.Account, c.filter()))
	if err != nil {
		return err
	}
	list := client.List[client.Balance]{Items: append([]client.Balance{}, items...)}
	credits, err := client.Collect(s.CreditPositions(ctx, c.Account, c.filter()))
	if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden) { // the caller may not read credits, as in an embedded view
		return cli.WriteJSON(s.Out, list)
	}
	if err != nil {
		return err
	}
	file := balanceFile{Account: c.Account, AsOf: time.Now().UTC().Truncate(time.Millisecond), Credits: append([]client.CreditPosition{}, credits...)}
	if len(credits) > 0 {
		file.AsOf = credits[0].At
	}
	return cli.WriteJSON(s.Out, struct {
		client.List[client.Balance]
		balanceFile
	}{list, file})
}

type overspendCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"ID of the budget."`
	cli.AdminFlags
}

func (c *overspendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *cli.Conn) error {
		o, err := s.Overspend(ctx, c.Account, c.Assignment)
		if err != nil {
			return err
		}
		capability, err := s.CapabilityByID(ctx, o.Capability)
		if err != nil {
			return err
		}
		type row = client.OverspendCause
		return cli.Table(s, []cli.Column[row]{
			{Title: "CAUSE", Cell: func(r row) string { return r.Cause }},
			{Title: "CALLS", Number: true, Cell: func(r row) string { return strconv.FormatInt(r.Calls, 10) }},
			{Title: "OVER RESERVATIONS", Number: true, Cell: func(r row) string { return cli.FormatAmount(r.Overrun, capability.Decimals) }},
			{Title: "OVER LIMIT", Number: true, Cell: func(r row) string { return cli.FormatAmount(r.Passed, capability.Decimals) }},
			{Title: "UNIT", Cell: func(row) string { return capability.Unit }},
		}).List(o.Causes, nil)
	})
}
