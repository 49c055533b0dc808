package ledger

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/revenue"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) revenueRoutes() {
	const path = "/v1/accounts/{account}/credit-revenue"
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: path, ID: "get-credit-revenue", Tag: "ledger",
		Summary: "A month's credits in money: sold, earned, lapsed and deferred, with model cost and margin; losses come first",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity"}, h.getRevenue)

	rt := api.Route{Method: http.MethodGet, Path: path + "/export", ID: "get-credit-revenue-csv", Tag: "ledger",
		Summary: "CSV with every row of a month's credit revenue; the last is the total",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity"}
	op := h.Operation(&rt)
	op.Responses["200"] = &huma.Response{
		Description: http.StatusText(http.StatusOK),
		Content:     map[string]*huma.MediaType{api.TypeCSV: {Schema: &huma.Schema{Type: huma.TypeString}}},
	}
	api.Register(h.API, &rt, op, h.exportRevenue)
}

// RevenueInput selects a report. It is exported so that it can be embedded in another input.
type RevenueInput struct {
	Account    string `path:"account"`
	Month      string `query:"month" doc:"such as 2026-12, in the account's time zone; default: the present month"`
	By         string `query:"by" default:"customer" doc:"customer, plan or grant. Or, from the month's ledger lines: feature, which is the subject or the metadata of that name, or else the priced feature; model; subject:NAME; metadata:KEY"`
	Entity     string `query:"entity" doc:"only this entity, with all below it"`
	Capability string `query:"capability" doc:"only credits of this capability"`
}

type revenuePageInput struct {
	RevenueInput
	Limit int    `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After string `query:"after" doc:"the next cursor of the previous page"`
}

// revenueReport is a whole report, whose rows are still to be converted.
type revenueReport struct {
	client.CreditRevenue
	account string
	index   uint64
	rows    []*revenue.Row
	hasCost bool
}

func (h *Handlers) revenue(ctx context.Context, in *RevenueInput) (*revenueReport, error) {
	if api.Caller(ctx).Actor().Type == fsm.ActorEmbed {
		return nil, api.Forbidden("Revenue and margin cannot be read from an embedded view. Call this from your backend.")
	}
	books, index, err := h.newRevenueBooks(ctx, in)
	if err != nil {
		return nil, err
	}
	currency, dollar, err := h.currencyOfMonth(in.Account, books.month)
	if err != nil {
		return nil, err
	}
	release, err := takePlace(h.drafts)
	defer release()
	if err != nil {
		return nil, err
	}
	r := &revenueReport{account: in.Account, index: index}
	r.Month = books.month
	r.By = in.By
	r.Currency = currency
	r.hasCost = dollar != 0
	if !r.hasCost {
		const noRate = "The margin cannot be shown, because costs are in USD and prices are in %s. Add an exchange rate in the invoice settings."
		r.Warnings = []string{fmt.Sprintf(noRate, r.Currency)}
	}
	customers, err := books.read(ctx, dollar)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(customers, (*revenue.Customer).HasPlan) {
		r.Notes = []string{"A plan's period counts at its list price, unless you have recorded what was paid. A prepaid year counts as sold one period at a time."}
	}
	var total *revenue.Row
	r.rows, total = revenue.Group(customers, in.By)
	r.Rows, r.Total = len(r.rows), total.Wire(in.By, r.hasCost)
	r.Total.Name = "Total"
	return r, nil
}

// namesOfRest name the row that has no id.
var namesOfRest = map[string]string{
	revenue.ByCustomer: "Deleted budgets",
	revenue.ByPlan:     "Packs and other credits",
	revenue.ByGrant:    "Overdraft and older grants",
}

// page returns some rows with their names.
func (r *revenueReport) page(m *fsm.Machine, from, limit int) []client.RevenueRow {
	items := []client.RevenueRow{}
	m.View(func(v *fsm.View) {
		for _, row := range r.rows[from:min(from+limit, len(r.rows))] {
			x := row.Wire(r.By, r.hasCost)
			switch {
			case x.ID == "":
				x.Name = cmp.Or(namesOfRest[r.By], noGroup)
			case r.By == revenue.ByPlan && x.ID == revenue.Revalued:
				x.Name = "Earlier months' usage, at a new price"
			case r.By == revenue.ByPlan:
				x.Name = cmp.Or(access.Of(v).Policy(r.account, x.ID), &access.Policy{}).Name
			case revenue.OfGrants(r.By):
				x.Name = cmp.Or(v.Entity(r.account, cmp.Or(x.Customer, x.ID)), &schema.Entity{}).Name
			}
			items = append(items, x)
		}
	})
	return items
}

func (h *Handlers) getRevenue(ctx context.Context, in *revenuePageInput) (*api.Response[client.CreditRevenue], error) {
	after, err := api.SeqAfter(in.After)
	if err != nil {
		return nil, err
	}
	var r *revenueReport
	rank := func(int) (rows []placeInReport, isWhole bool, err error) {
		if r, err = h.revenue(ctx, &in.RevenueInput); err != nil {
			return nil, false, err
		}
		for i := int(min(after, uint64(r.Rows))); i < r.Rows; i++ {
			rows = append(rows, placeInReport{r, i})
		}
		return rows, true, nil
	}
	cursorAfter := func(last *placeInReport) string { return api.SeqCursor(uint64(last.row + 1)) }
	ranking := api.Ranking[placeInReport]{After: in.After, Limit: in.Limit, Rank: rank, CursorAfter: cursorAfter}
	rows, next, err := api.RankedPage(ctx, h.API, ranking)
	if err != nil {
		return nil, err
	}
	from := 0
	if len(rows) > 0 {
		r, from = rows[0].report, rows[0].row
	}
	page := r.CreditRevenue
	page.Items = r.page(h.Machine(), from, len(rows))
	for i := range page.Items {
		if page.Items[i].Reason, err = h.grantReason(r.account, r.rows[from+i]); err != nil {
			return nil, err
		}
	}
	page.Next = api.OrNull(next)
	return &api.Response[client.CreditRevenue]{Index: r.index, Body: page}, nil
}

// grantReason returns the reason of a row's grant. A row of several grants, of overage or of a deleted budget has none.
func (h *Handlers) grantReason(account string, row *revenue.Row) (string, error) {
	if row.Assignment == "" || row.ID == "" {
		return "", nil
	}
	grant, err := h.Machine().CreditGrant(account, row.Assignment, row.ID, api.Now())
	if refusal, ok := errors.AsType[*schema.Error](err); ok && refusal.Code == schema.CodeNotFound {
		return "", nil
	}
	return grant.Reason, err
}

type placeInReport struct {
	report *revenueReport
	row    int
}

func (h *Handlers) exportRevenue(ctx context.Context, in *RevenueInput) (*api.Stream, error) {
	r, err := h.revenue(ctx, in)
	if err != nil {
		return nil, err
	}
	decimals := h.ScopeOf(in.Account).Decimals
	return h.StreamPages("revenue", api.TypeCSV, r.index, func(w io.Writer) func() (bool, error) {
		sheet, written := csv.NewWriter(w), 0
		lines := [][]string{revenue.Header(r.By)}
		return func() (more bool, err error) {
			items := r.page(h.Machine(), written, api.StreamPage)
			written += len(items)
			if more = written < r.Rows; !more {
				items = append(items, r.Total)
			}
			for i := range items {
				lines = append(lines, revenue.Cells(&r.CreditRevenue, &items[i], decimals))
			}
			err, lines = sheet.WriteAll(lines), nil
			return more, err
		}
	})
}
