package ledger

import (
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxListedRows bounds each list in a booking's response.
const maxListedRows = 100

// A booking reaches every budget up to the account's own, so it needs its permission for the whole account.
func (h *Handlers) bookingRoutes() {
	route := func(method, path, id string, needs people.Permission, summary string) api.Route {
		path = "/v1/accounts/{account}" + path
		return api.Route{Method: method, Path: path, ID: id, Tag: "ledger", Summary: summary, Reach: api.OfAccount, Needs: needs}
	}
	imports := route(http.MethodPost, "/bill-imports", "import-bill", people.LedgerBook,
		"Book a vendor's bill by person and team, or preview that; if a row is wrong, nothing is written")
	imports.MaxBody = maxBillBytes
	api.Handle(h.API, imports, h.importBill)
	api.Handle(h.API, route(http.MethodGet, "/bills", "list-bills", api.AnyMember,
		"List the vendors whose bills are booked, and the day up to which each is known"), h.listBills)
	api.Handle(h.API, route(http.MethodPost, "/manual-entries", "create-manual-entry", people.LedgerBook,
		"Book a fee or a refund, or move spend between teams or people"), h.createEntry)
	api.Handle(h.API, route(http.MethodGet, "/manual-entries", "list-manual-entries", "ledger:read",
		"List manual entries, newest first"), h.listEntries)
	api.Handle(h.API, route(http.MethodPost, "/manual-entries/{id}/reverse", "reverse-manual-entry", people.LedgerBook,
		"Take a manual entry back; the same request again changes nothing"), h.reverseEntry)
}

func (h *Handlers) listBills(ctx context.Context, in *api.AccountInput) (out *api.Response[client.List[client.BookedBill]], err error) {
	out = &api.Response[client.List[client.BookedBill]]{}
	out.Index, err = h.View(func(v *fsm.View) error {
		if !api.Caller(ctx).IsView() { // a vendor's own suppliers are not its customers' business
			out.Body.Items = BookedBills(v, in.Account)
		}
		return api.MustHaveAccount(v, in.Account)
	})
	out.Body.Items = api.OrNone(out.Body.Items)
	return out, err
}

// BookedBills returns the reports whose files an account books.
func BookedBills(v *fsm.View, account string) (all []client.BookedBill) {
	for _, b := range costreport.Of(v).Bills(account) {
		x := client.BookedBill{ID: b.Name.ID, Vendor: b.Vendor, KnownThrough: b.Known.Last, ImportedAt: api.Moment(b.ImportedAt)}
		x.Exempt = b.Exempt
		if b.Unfinished.First != "" {
			x.Unfinished = b.Unfinished.First + " to " + b.Unfinished.Last
		}
		all = append(all, x)
	}
	return all
}

func checkDate(field, text string) error {
	if day, err := time.Parse(time.DateOnly, text); err != nil || day.Year() < 2000 || day.Year() > 2200 {
		return api.InvalidField(field, "%q is not a valid date. Enter a date in the years 2000 to 2200, such as 2026-01-31.", api.Shown(text))
	}
	return nil
}

// addDays counts from a date that is valid.
func addDays(date string, days int) string {
	day, _ := time.Parse(time.DateOnly, date)
	return day.AddDate(0, 0, days).Format(time.DateOnly)
}

func todayIn(zone period.Zone) string { return time.Now().In(zone.Location()).Format(time.DateOnly) }

func dollarText(nano int64) string { return client.FormatAmount(schema.CapUSD, nano, 0) }

// chainOf returns an entity and its ancestors, or the account if there is no such entity.
func chainOf(v *fsm.View, account, entity string) (chain []string) {
	for e := v.Entity(account, entity); e != nil && e.ID != account; e = v.Entity(account, e.Parent) {
		chain = append(chain, e.ID)
	}
	return append(chain, account)
}

// teamOn returns where a member was when a day ended, or "" for nil.
func teamOn(zone period.Zone, m *people.Member, date string) string {
	if m == nil {
		return ""
	}
	noon, _ := schema.Days{First: date, Last: date}.Noons(zone)
	_, end := zone.Day(noon)
	return m.PlaceAt(end - 1)
}

// closedWarnings says so if days have a finalized statement.
func (h *Handlers) closedWarnings(ctx context.Context, account string, days schema.Days) (warnings []string, err error) {
	err = h.Machine().ReadLedger(ctx, account, func(l *ledger.Reader) error {
		first, _ := days.Noons(l.Zone())
		_, latest, err := l.Billing()
		if latest != nil && first < latest.To {
			warnings = append(warnings, days.First+" is in a closed month. That month's statement does not change, and the next statement shows this amount as an adjustment.")
		}
		return err
	})
	return warnings, err
}
