package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/big"
	"strings"

	"github.com/bursar-dev/bursar/admin/revenue"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
	"github.com/bursar-dev/bursar/fsm/ledger"
)

// writeRevenue prints a month's credits in money.
func writeRevenue(ctx context.Context, s *cli.Conn, account string, q client.RevenueQuery) error {
	if s.Format == cli.OutputCSV {
		return s.ExportCreditRevenue(ctx, account, q, s.Out)
	}
	q.Limit = ledger.MaxPage
	report, err := s.CreditRevenue(ctx, account, q)
	if err != nil {
		return err
	}
	s.PrintWarnings(report.Warnings...)
	if report.Next != nil {
		s.PrintWarnings(fmt.Sprintf("only %d of %d rows are shown, but the total includes all rows; add -o csv to get every row", len(report.Items),
			report.Rows))
	}
	if s.Format == cli.OutputJSON {
		return cli.WriteJSON(s.Out, report)
	}
	err = cli.WriteTable(s.Out, revenueColumns(&report), append(report.Items, report.Total))
	for _, note := range report.Notes {
		fmt.Fprintf(s.Out, "\n%s\n", cli.Visible(note))
	}
	return err
}

func revenueColumns(report *client.CreditRevenue) []cli.Column[client.RevenueRow] {
	type row = client.RevenueRow
	money := func(title string, of func(row) json.Number) cli.Column[row] {
		return cli.Column[row]{Title: title, Number: true, Cell: func(r row) string {
			exact, isKnown := new(big.Rat).SetString(string(of(r)))
			if !isKnown {
				return "unknown"
			}
			return exact.FloatString(2)
		}}
	}
	group := func(r row) string {
		if report.By == revenue.ByPlan && r.ID == revenue.Revalued { // it is no plan
			return r.Name
		}
		return cmp.Or(r.ID, r.Name)
	}
	earned := money("EARNED", func(r row) json.Number { return r.Earned })
	columns := []cli.Column[row]{
		{Title: "CUSTOMER", Optional: true, Cell: func(r row) string { return r.Customer }},
		{Title: strings.ToUpper(report.By), Cell: group},
	}
	if revenue.OfGrants(report.By) {
		columns = append(columns,
			money("OPENING", func(r row) json.Number { return r.Opening }),
			money("SOLD", func(r row) json.Number { return r.Sold }),
			earned,
			money("LAPSED", func(r row) json.Number { return r.Lapsed }),
			money("TAKEN BACK", func(r row) json.Number { return r.TakenBack }),
			money("DEFERRED", func(r row) json.Number { return r.Deferred }))
	} else {
		columns = append(columns, earned)
	}
	columns = append(columns,
		money("COST", func(r row) json.Number { return r.Cost }),
		money("MARGIN", func(r row) json.Number { return r.Margin }))
	if revenue.OfGrants(report.By) {
		columns = append(columns,
			money("OPEN OVERAGE", func(r row) json.Number { return r.OpenOverage }),
			money("TOTAL MARGIN", func(r row) json.Number { return r.TotalMargin }))
	}
	return append(columns,
		cli.Column[row]{Title: "CURRENCY", Cell: func(row) string { return report.Currency }},
		cli.Column[row]{Title: "PRICES", Cell: func(r row) string { return strings.ReplaceAll(r.Prices, "_", " ") }})
}
