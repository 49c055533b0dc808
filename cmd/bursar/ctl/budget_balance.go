package ctl

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
)

type balanceCmd struct {
	List balanceListCmd `cmd:"" default:"withargs" help:"List an account's budgets with their used and remaining amounts."`
}

// balanceRow is a balance, with the capability that says how to write its amounts.
type balanceRow struct {
	client.Balance
	capability client.Capability
}

func (r balanceRow) amount(n int64) string { return formatAmount(n, r.capability.Decimals) }

func (r balanceRow) leased() string {
	parts := make([]string, 0, len(r.Leased))
	for _, node := range slices.Sorted(maps.Keys(r.Leased)) {
		parts = append(parts, node+"="+r.amount(r.Leased[node]))
	}
	return strings.Join(parts, " ")
}

var balanceColumns = []column[balanceRow]{
	{title: "ENTITY", cell: func(r balanceRow) string { return withSubject(r.Entity, r.Subject) }},
	{title: "METRIC", cell: func(r balanceRow) string { return withModels(r.Capability, r.Models) }},
	{title: "SCOPE", cell: func(r balanceRow) string { return strings.Join(r.Scope, ",") }},
	{title: "EVERY", cell: func(r balanceRow) string { return describeCadence(r.Cadence) }},
	{title: "ENFORCEMENT", cell: func(r balanceRow) string { return r.Enforcement }},
	{title: "LIMIT", number: true, cell: func(r balanceRow) string { return formatLimit(r.Limit, r.capability.Decimals) }},
	{title: "USED", number: true, cell: func(r balanceRow) string { return r.amount(r.Used) }},
	{title: "RESERVED", number: true, cell: func(r balanceRow) string { return r.amount(r.Reserved) }},
	{title: "IN DOUBT", number: true, cell: func(r balanceRow) string { return r.amount(r.InDoubt) }},
	{title: "AVAILABLE", number: true, cell: func(r balanceRow) string { return formatLimit(r.Available, r.capability.Decimals) }},
	{title: "UNIT", cell: func(r balanceRow) string { return r.capability.Unit }},
	{title: "RESETS", cell: func(r balanceRow) string { return outlook(r.ResetsAt, r.CreditBalance, r.capability) }},
}

var leasedColumn = column[balanceRow]{title: "LEASED", cell: balanceRow.leased}

func resets(t *time.Time) string {
	if t == nil {
		return "never"
	}
	return at(t)
}

type balanceListCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Leases  bool   `help:"Also show how much of each budget is set aside for each node to spend."`
	assignmentFilterFlags
	AdminFlags
}

func (c *balanceListCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		if s.Format == OutputJSON {
			return c.export(ctx, s)
		}
		columns := balanceColumns
		if c.Leases {
			columns = append(slices.Clip(columns), leasedColumn)
		}
		row := func(b client.Balance) balanceRow {
			return balanceRow{Balance: b, capability: s.decimals(ctx, b.Capability)}
		}
		return tableOf(s, columns, row).all(s.Balances(ctx, c.Account, c.filter()))
	})
}

// export prints the balances with what resume-periods compares after a restore.
func (c *balanceListCmd) export(ctx context.Context, s *Conn) error {
	items, err := client.Collect(s.Balances(ctx, c.Account, c.filter()))
	if err != nil {
		return err
	}
	list := client.List[client.Balance]{Items: append([]client.Balance{}, items...)}
	credits, err := client.Collect(s.CreditPositions(ctx, c.Account, c.filter()))
	if errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden) { // the caller may not read credits, as in an embedded view
		return WriteJSON(s.Out, list)
	}
	if err != nil {
		return err
	}
	file := balanceFile{Account: c.Account, AsOf: time.Now().UTC().Truncate(time.Millisecond), Credits: append([]client.CreditPosition{}, credits...)}
	if len(credits) > 0 {
		file.AsOf = credits[0].At
	}
	return WriteJSON(s.Out, struct {
		client.List[client.Balance]
		balanceFile
	}{list, file})
}

type overspendCmd struct {
	Account    string `arg:"" help:"ID of the account."`
	Assignment string `arg:"" help:"ID of the budget."`
	AdminFlags
}

func (c *overspendCmd) Run(ctx context.Context, k *kong.Context) error {
	return c.With(k, func(s *Conn) error {
		o, err := s.Overspend(ctx, c.Account, c.Assignment)
		if err != nil {
			return err
		}
		capability, err := s.capability(ctx, o.Capability)
		if err != nil {
			return err
		}
		type row = client.OverspendCause
		return table(s, []column[row]{
			{title: "CAUSE", cell: func(r row) string { return r.Cause }},
			{title: "CALLS", number: true, cell: func(r row) string { return strconv.FormatInt(r.Calls, 10) }},
			{title: "OVER RESERVATIONS", number: true, cell: func(r row) string { return formatAmount(r.Overrun, capability.Decimals) }},
			{title: "OVER LIMIT", number: true, cell: func(r row) string { return formatAmount(r.Passed, capability.Decimals) }},
			{title: "UNIT", cell: func(row) string { return capability.Unit }},
		}).list(o.Causes, nil)
	})
}
