package revenue

import (
	"encoding/json"

	"github.com/bursar-dev/bursar/admin/statement"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/amount"
)

// Wire returns a row without its name. hasCost is false if dollars cannot be converted.
func (r *Row) Wire(by string, hasCost bool) client.RevenueRow {
	money := func(millionths int64) json.Number { return json.Number(amount.Decimal(millionths, plan.PriceDecimals)) }
	x := client.RevenueRow{ID: r.ID, Customer: r.Customer, Prices: "known"}
	if !r.isMixed && r.capability != "" {
		x.Credits = &client.RevenueCredits{Capability: r.capability, Used: r.Credits.Used, UsedFree: r.usedFree, UsedUnpriced: r.usedUnpriced}
	}
	if c := x.Credits; c != nil && OfGrants(by) {
		c.Opening, c.Granted, c.Expired = r.OpeningCredits, r.Credits.Granted, r.Credits.Expired
		c.TakenBack, c.Closing = r.Credits.Voided+r.Credits.Debited, r.OpeningCredits+r.Credits.Sum()
	}
	if hasCost {
		x.Cost = money(r.Cost)
	}
	if r.isUnknown() {
		x.Prices = "unknown"
		return x
	}
	if r.hasUnpriced {
		x.Prices = "partly_unknown"
	}
	x.Earned = money(r.Money.Earned)
	if hasCost {
		x.Margin = money(r.margin())
	}
	if OfGrants(by) {
		x.Opening, x.Sold, x.Lapsed = money(r.OpeningMoney), money(r.Money.Sold), money(r.Money.Lapsed)
		x.TakenBack, x.Deferred = money(r.Money.TakenBack), money(r.OpeningMoney+r.Money.Sum())
		x.OpenOverage = money(r.OpenOverage)
		x.Revenue = money(r.revenue())
	}
	if OfGrants(by) && hasCost {
		x.TotalMargin = money(r.totalMargin())
	}
	return x
}

// Header returns the titles of Cells.
func Header(by string) []string {
	titles := []string{"month", statement.Inert(by), "name"}
	if by == ByGrant {
		titles = []string{"month", by, "customer", "name"}
	}
	return append(titles,
		"currency", "opening", "sold", "earned", "lapsed", "taken_back", "deferred", "cost", "margin", "prices",
		"metric", "credits_opening", "credits_granted", "credits_used", "credits_used_free", "credits_used_unpriced",
		"credits_expired", "credits_taken_back", "credits_closing", "open_overage", "total_margin")
}

// Cells returns a row for a spreadsheet, in which users' texts stay texts. What is unknown is empty.
func Cells(report *client.CreditRevenue, x *client.RevenueRow, decimals func(capability string) int) []string {
	cells := []string{report.Month, statement.Inert(x.ID)}
	if report.By == ByGrant {
		cells = append(cells, statement.Inert(x.Customer))
	}
	cells = append(cells, statement.Inert(x.Name), report.Currency)
	for _, money := range []json.Number{x.Opening, x.Sold, x.Earned, x.Lapsed, x.TakenBack, x.Deferred, x.Cost, x.Margin} {
		cells = append(cells, string(money))
	}
	cells = append(cells, x.Prices)
	cells = append(cells, creditCells(x.Credits, decimals)...)
	return append(cells, string(x.OpenOverage), string(x.TotalMargin)) // last, so that released columns keep their places
}

// creditColumns counts the metric and its amounts.
const creditColumns = 9

func creditCells(c *client.RevenueCredits, decimals func(capability string) int) []string {
	if c == nil {
		return make([]string, creditColumns)
	}
	cells := []string{statement.Inert(c.Capability)}
	places := decimals(c.Capability)
	for _, n := range []int64{c.Opening, c.Granted, c.Used, c.UsedFree, c.UsedUnpriced, c.Expired, c.TakenBack, c.Closing} {
		cells = append(cells, amount.Decimal(n, places))
	}
	return cells
}
