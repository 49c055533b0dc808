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
	"github.com/bursar-dev/bursar/fsm/ledger"
)

// writeRevenue prints a month's credits in money.
func (s *Conn) writeRevenue(ctx context.Context, account string, q client.RevenueQuery) error {
	if s.Format == outputCSV {
		return s.ExportCreditRevenue(ctx, account, q, s.Out)
	}
	q.Limit = ledger.MaxPage
	report, err := s.CreditRevenue(ctx, account, q)
	if err != nil {
		return err
	}
	s.printWarnings(report.Warnings...)
	if report.Next != nil {
		s.printWarnings(fmt.Sprintf("only %d of %d rows are shown, but the total includes all rows; add -o csv to get every row", len(report.Items), report.Rows))
	}
	if s.Format == OutputJSON {
		return WriteJSON(s.Out, report)
	}
	err = writeTable(s.Out, revenueColumns(&report), append(report.Items, report.Total))
	for _, note := range report.Notes {
		fmt.Fprintf(s.Out, "\n%s\n", visible(note))
	}
	return err
}

func revenueColumns(report *client.CreditRevenue) []column[client.RevenueRow] {
	type row = client.RevenueRow
	money := func(title string, of func(row) json.Number) column[row] {
		return column[row]{title: title, number: true, cell: func(r row) string {
			exact, isKnown := new(big.Rat).SetString(string(of(r)))
			if !isKnown {
				return "unknown"
			}
			return exact.FloatString(2)
		}}
	}
	earned := money("EARNED", func(r row) json.Number { return r.Earned })
	columns := []column[row]{
		{title: "CUSTOMER", optional: true, cell: func(r row) string { return r.Customer }},
		{title: strings.ToUpper(report.By), cell: func(r row) string { return cmp.Or(r.ID, r.Name) }},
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
		column[row]{title: "CURRENCY", cell: func(row) string { return report.Currency }},
		column[row]{title: "PRICES", cell: func(r row) string { return strings.ReplaceAll(r.Prices, "_", " ") }})
}
