package client

import (
	"context"
	"encoding/json"
	"io"
	"net/url"
	"strconv"
)

// CreditRevenue is a month's credits in money, with the cost of their calls.
type CreditRevenue struct {
	Month    string       `json:"month" doc:"such as 2026-12, in the account's time zone"`
	By       string       `json:"by"`
	Currency string       `json:"currency" doc:"the account's invoice currency"`
	Items    []RevenueRow `json:"items" nullable:"false" doc:"those that lose most money first: by total_margin, and features by margin"`
	Next     *string      `json:"next"`
	Rows     int          `json:"rows" doc:"how many all pages have"`
	Total    RevenueRow   `json:"total" doc:"of all pages"`
	Warnings []string     `json:"warnings,omitempty"`
	Notes    []string     `json:"notes,omitempty" doc:"how to read the figures"`
}

// RevenueRow is one customer, plan, grant or feature: Opening + Sold − Earned − Lapsed − TakenBack = Deferred.
// Money has up to six decimals, and is absent where it is unknown. A feature has only Earned, Cost and Margin.
type RevenueRow struct {
	ID       string `json:"id" doc:"empty: what belongs to no plan, no grant or no feature"`
	Customer string `json:"customer,omitempty" doc:"of a grant"`
	Name     string `json:"name,omitempty" doc:"of the customer or the plan"`
	Reason   string `json:"reason,omitempty" doc:"of a grant"`
	Prices   string `json:"prices" enum:"known,partly_unknown,unknown" doc:"partly_unknown: the money leaves out credits without a price"`

	Opening   json.Number `json:"opening,omitempty" doc:"deferred at the end of the month before"`
	Sold      json.Number `json:"sold,omitempty"`
	Earned    json.Number `json:"earned,omitempty" doc:"the worth of the credits that were used, less refunds"`
	Lapsed    json.Number `json:"lapsed,omitempty" doc:"of those that expired"`
	TakenBack json.Number `json:"taken_back,omitempty" doc:"of those that were voided or debited"`
	Deferred  json.Number `json:"deferred,omitempty" doc:"of those that remain, paused ones included"`
	Cost      json.Number `json:"cost,omitempty" doc:"of the month's calls. Absent if the currency is not USD and has no exchange_rate"`
	Margin    json.Number `json:"margin,omitempty" doc:"earned - cost"`

	OpenOverage json.Number `json:"open_overage,omitempty" doc:"the month's change in the overage of open periods, at its price. Negative when that of an earlier month is sold"`
	Revenue     json.Number `json:"revenue,omitempty" doc:"earned + lapsed + open_overage"`
	TotalMargin json.Number `json:"total_margin,omitempty" doc:"earned + lapsed + open_overage - cost"`

	Credits *RevenueCredits `json:"credits,omitempty" doc:"absent if the row has several capabilities"`
}

// RevenueCredits are the credits of a RevenueRow, in the capability's smallest unit.
type RevenueCredits struct {
	Capability   string `json:"capability"`
	Opening      int64  `json:"opening"`
	Granted      int64  `json:"granted"`
	Used         int64  `json:"used"`
	UsedFree     int64  `json:"used_free" doc:"the part of used whose price is 0"`
	UsedUnpriced int64  `json:"used_unpriced" doc:"the part whose price is unknown"`
	Expired      int64  `json:"expired"`
	TakenBack    int64  `json:"taken_back" doc:"voided, debited or withheld by a pause"`
	Closing      int64  `json:"closing"`
}

// RevenueQuery selects a report. Empty fields have the server's defaults: the present month, by customer.
type RevenueQuery struct {
	Month      string // such as 2026-12
	By         string // customer, plan, grant, feature, model, subject:NAME or metadata:KEY
	Entity     string // only this one, with all below it
	Capability string
	Limit      int
	After      string // the Next of the page before
}

func (q RevenueQuery) query() url.Values {
	query := AssignmentFilter{Entity: q.Entity, Capability: q.Capability}.query()
	for name, value := range map[string]string{"month": q.Month, "by": q.By, "after": q.After} {
		if value != "" {
			query.Set(name, value)
		}
	}
	if q.Limit != 0 {
		query.Set("limit", strconv.Itoa(q.Limit))
	}
	return query
}

// CreditRevenue returns one page of a month's revenue and margin, with the total of all.
func (a *Admin) CreditRevenue(ctx context.Context, account string, q RevenueQuery) (CreditRevenue, error) {
	return find[CreditRevenue](ctx, a, accountPath(account)+"/credit-revenue", q.query())
}

// ExportCreditRevenue writes all rows of CreditRevenue as CSV. The last row is the total.
func (a *Admin) ExportCreditRevenue(ctx context.Context, account string, q RevenueQuery, w io.Writer) error {
	q.Limit, q.After = 0, ""
	return a.copy(ctx, accountPath(account)+"/credit-revenue/export"+a.query(q.query()), CSV, w)
}
