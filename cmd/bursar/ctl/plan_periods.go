package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/internal/message"
)

type entityPeriodsCmd struct {
	Account string     `arg:"" help:"ID of the account."`
	Entity  string     `arg:"" optional:"" help:"ID of the customer. If omitted, lists all customers' periods in the order they closed."`
	Since   cli.Moment `help:"When listing all customers: only periods that closed at or after this time." placeholder:"TIME"`
	cli.AdminFlags
}

func (c *entityPeriodsCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Entity != "" && !c.Since.IsZero() {
		return cli.UsageError{Err: message.New("--since works only for the list of all customers. Leave out either --since or the customer.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		if c.Entity != "" {
			return cli.Table(s, periodColumns(ctx, s)).All(s.PlanPeriods(ctx, c.Account, c.Entity))
		}
		type row = client.ClosedPeriod
		columns := []cli.Column[row]{{Title: "ENTITY", Cell: func(p row) string { return p.Entity }}}
		for _, own := range periodColumns(ctx, s) {
			cell := func(p row) string { return own.Cell(p.PlanPeriod) }
			columns = append(columns, cli.Column[row]{Title: own.Title, Number: own.Number, Optional: own.Optional, Cell: cell})
		}
		return cli.Table(s, columns).All(s.ClosedPeriods(ctx, c.Account, c.Since.Time))
	})
}

func periodColumns(ctx context.Context, s *cli.Conn) []cli.Column[client.PlanPeriod] {
	type row = client.PlanPeriod
	amount := func(title string, of func(row) int64) cli.Column[row] {
		return cli.Column[row]{Title: title, Number: true, Cell: func(p row) string { return cellAmount(ctx, s, p.Capability, of(p)) }}
	}
	return []cli.Column[row]{
		{Title: "PERIOD STARTED", Cell: func(p row) string { return cli.FormatTime(&p.Start) }},
		{Title: "PERIOD ENDED", Cell: func(p row) string { return cli.FormatTime(&p.End) }},
		{Title: "PLAN", Cell: func(p row) string { return withSeats(p.Plan, p.Quantity) }},
		amount("GRANTED", func(p row) int64 { return p.Granted }),
		amount("USED", func(p row) int64 { return p.Used }),
		amount("ROLLED OVER", func(p row) int64 { return p.RolledOver }),
		amount("EXPIRED", func(p row) int64 { return p.Expired }),
		amount("OVERAGE", func(p row) int64 { return p.Overage }),
		{Title: "CHARGE", Number: true, Optional: true, Cell: func(p row) string { return string(p.OverageCharge) }},
		{Title: "ID", Cell: func(p row) string { return p.ID }},
	}
}

type entityPaidCmd struct {
	Account      string        `arg:"" help:"ID of the account."`
	Entity       string        `arg:"" help:"ID of the customer."`
	Total        cli.PriceFlag `help:"Total paid for the period, after discounts and refunds, excluding tax and overage." placeholder:"PRICE"`
	OverageTotal cli.PriceFlag `help:"Amount that the customer paid for usage beyond the plan (overage) in a billing period that has closed. Give 0 to waive the overage." placeholder:"PRICE"`
	At           cli.Moment    `help:"Any time within the billing period that the payment is for. Default: now." placeholder:"TIME"`
	cli.AdminFlags
}

func (c *entityPaidCmd) Run(ctx context.Context, k *kong.Context) error {
	onlyLists := c.Total == "" && c.OverageTotal == ""
	if onlyLists && !c.At.IsZero() {
		return cli.UsageError{Err: message.New("You gave --at without a payment amount. To record a payment, add --total or --overage-total. To list payments, remove --at.")}
	}
	return c.With(k, func(s *cli.Conn) error {
		if onlyLists {
			return cli.Table(s, totalColumns()).All(s.PeriodTotals(ctx, c.Account, c.Entity))
		}
		paid := client.PeriodPayment{
			At:           cmp.Or(c.At.Time, time.Now()),
			Total:        json.Number(c.Total),
			OverageTotal: json.Number(c.OverageTotal),
		}
		return cli.Table(s, totalColumns()).One(s.PutPeriodTotal(ctx, c.Account, c.Entity, paid))
	})
}

func totalColumns() []cli.Column[client.PeriodTotal] {
	type row = client.PeriodTotal
	return []cli.Column[row]{
		{Title: "PERIOD STARTS", Cell: func(p row) string { return cli.FormatTime(&p.Start) }},
		{Title: "PERIOD ENDS", Cell: func(p row) string { return cli.FormatTime(&p.End) }},
		{Title: "PLAN", Cell: func(p row) string { return p.Plan }},
		{Title: "TOTAL", Number: true, Cell: func(p row) string { return cmp.Or(string(p.Total), "unknown") }},
		{Title: "SOURCE", Cell: func(p row) string {
			if p.Stated {
				return "stated"
			}
			return "list price"
		}},
		{Title: "OVERAGE TOTAL", Number: true, Optional: true, Cell: func(p row) string { return string(p.OverageTotal) }},
	}
}
