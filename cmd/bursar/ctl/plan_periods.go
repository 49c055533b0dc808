package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/message"
)

type entityPeriodsCmd struct {
	Account string `arg:"" help:"ID of the account."`
	Entity  string `arg:"" optional:"" help:"ID of the customer. If omitted, lists all customers' periods in the order they closed."`
	Since   moment `help:"When listing all customers: only periods that closed at or after this time." placeholder:"TIME"`
	AdminFlags
}

func (c *entityPeriodsCmd) Run(ctx context.Context, k *kong.Context) error {
	if c.Entity != "" && !c.Since.IsZero() {
		return UsageError{message.New("--since works only for the list of all customers. Leave out either --since or the customer.")}
	}
	return c.With(k, func(s *Conn) error {
		if c.Entity != "" {
			return table(s, s.periodColumns(ctx)).all(s.PlanPeriods(ctx, c.Account, c.Entity))
		}
		type row = client.ClosedPeriod
		columns := []column[row]{{title: "ENTITY", cell: func(p row) string { return p.Entity }}}
		for _, own := range s.periodColumns(ctx) {
			cell := func(p row) string { return own.cell(p.PlanPeriod) }
			columns = append(columns, column[row]{title: own.title, number: own.number, optional: own.optional, cell: cell})
		}
		return table(s, columns).all(s.ClosedPeriods(ctx, c.Account, c.Since.Time))
	})
}

func (s *Conn) periodColumns(ctx context.Context) []column[client.PlanPeriod] {
	type row = client.PlanPeriod
	amount := func(title string, of func(row) int64) column[row] {
		return column[row]{title: title, number: true, cell: func(p row) string { return s.cellAmount(ctx, p.Capability, of(p)) }}
	}
	return []column[row]{
		{title: "PERIOD STARTED", cell: func(p row) string { return at(&p.Start) }},
		{title: "PERIOD ENDED", cell: func(p row) string { return at(&p.End) }},
		{title: "PLAN", cell: func(p row) string { return withSeats(p.Plan, p.Quantity) }},
		amount("GRANTED", func(p row) int64 { return p.Granted }),
		amount("USED", func(p row) int64 { return p.Used }),
		amount("ROLLED OVER", func(p row) int64 { return p.RolledOver }),
		amount("EXPIRED", func(p row) int64 { return p.Expired }),
		amount("OVERAGE", func(p row) int64 { return p.Overage }),
		{title: "CHARGE", number: true, optional: true, cell: func(p row) string { return string(p.OverageCharge) }},
		{title: "ID", cell: func(p row) string { return p.ID }},
	}
}

type entityPaidCmd struct {
	Account      string    `arg:"" help:"ID of the account."`
	Entity       string    `arg:"" help:"ID of the customer."`
	Total        priceFlag `help:"Total paid for the period, after discounts and refunds, excluding tax and overage." placeholder:"PRICE"`
	OverageTotal priceFlag `help:"Amount that the customer paid for usage beyond the plan (overage) in a billing period that has closed." placeholder:"PRICE"`
	At           moment    `help:"Any time within the billing period that the payment is for. Default: now." placeholder:"TIME"`
	AdminFlags
}

func (c *entityPaidCmd) Run(ctx context.Context, k *kong.Context) error {
	onlyLists := c.Total == "" && c.OverageTotal == ""
	if onlyLists && !c.At.IsZero() {
		return UsageError{message.New("You gave --at without a payment amount. To record a payment, add --total or --overage-total. To list payments, remove --at.")}
	}
	return c.With(k, func(s *Conn) error {
		if onlyLists {
			return table(s, totalColumns()).all(s.PeriodTotals(ctx, c.Account, c.Entity))
		}
		paid := client.PeriodPayment{
			At:           cmp.Or(c.At.Time, time.Now()),
			Total:        json.Number(c.Total),
			OverageTotal: json.Number(c.OverageTotal),
		}
		return table(s, totalColumns()).one(s.PutPeriodTotal(ctx, c.Account, c.Entity, paid))
	})
}

func totalColumns() []column[client.PeriodTotal] {
	type row = client.PeriodTotal
	return []column[row]{
		{title: "PERIOD STARTS", cell: func(p row) string { return at(&p.Start) }},
		{title: "PERIOD ENDS", cell: func(p row) string { return at(&p.End) }},
		{title: "PLAN", cell: func(p row) string { return p.Plan }},
		{title: "TOTAL", number: true, cell: func(p row) string { return cmp.Or(string(p.Total), "unknown") }},
		{title: "SOURCE", cell: func(p row) string {
			if p.Stated {
				return "stated"
			}
			return "list price"
		}},
		{title: "OVERAGE TOTAL", number: true, optional: true, cell: func(p row) string { return string(p.OverageTotal) }},
	}
}
