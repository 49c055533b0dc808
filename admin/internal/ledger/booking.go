package ledger

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// maxListedRows bounds each list in a booking's response.
const maxListedRows = 100

// A booking reaches every budget up to the account's own, so it needs its permission for the whole account.
func (h *Handlers) bookingRoutes() {
	route := func(method, path, id string, needs people.Permission, summary string) api.Route {
		path = "/v1/accounts/{account}" + path
		return api.Route{Method: method, Path: path, ID: id, Tag: "ledger", Summary: summary, Reach: api.OfAccount, Needs: needs}
	}
	imports := route(http.MethodPost, "/bill-imports", "import-bill", people.LedgerCorrect,
		"Book a vendor's bill by person and team, or preview that; if a row is wrong, nothing is written")
	imports.MaxBody = maxBillBytes
	api.Handle(h.API, imports, h.importBill)
	api.Handle(h.API, route(http.MethodGet, "/bills", "list-bills", api.AnyMember,
		"List the vendors whose bills are booked, and the day up to which each is known"), h.listBills)
	api.Handle(h.API, route(http.MethodPost, "/manual-entries", "create-manual-entry", people.LedgerCorrect,
		"Book a fee or a refund, or move spend between teams or people"), h.createEntry)
	api.Handle(h.API, route(http.MethodGet, "/manual-entries", "list-manual-entries", "ledger:read",
		"List manual entries, newest first"), h.listEntries)
	api.Handle(h.API, route(http.MethodPost, "/manual-entries/{id}/reverse", "reverse-manual-entry", people.LedgerCorrect,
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
		return api.InvalidField(field, "is %q; write a date from 2000 to 2200, such as 2026-01-31", api.Shown(text))
	}
	return nil
}

// addDays counts from a date that is valid.
func addDays(date string, days int) string {
	day, _ := time.Parse(time.DateOnly, date)
	return day.AddDate(0, 0, days).Format(time.DateOnly)
}

func todayIn(zone period.Zone) string { return time.Now().In(zone.Location()).Format(time.DateOnly) }

func dollarText(nano int64) string { return client.FormatAmount(fsm.CapUSD, nano, 0) }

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
	noon, _ := fsm.Days{First: date, Last: date}.Noons(zone)
	_, end := zone.Day(noon)
	return m.PlaceAt(end - 1)
}

// closedWarnings says so if days have a finalized statement.
func (h *Handlers) closedWarnings(ctx context.Context, account string, days fsm.Days) (warnings []string, err error) {
	err = h.Machine().ReadLedger(ctx, account, func(l *fsm.Ledger) error {
		first, _ := days.Noons(l.Zone())
		_, latest, err := l.Billing()
		if latest != nil && first < latest.To {
			warnings = append(warnings, days.First+" is in a closed month. Its statement stays, and the next one has this as an adjustment.")
		}
		return err
	})
	return warnings, err
}

// budgetEffects adds up what bookings do to the present periods of hard budgets.
type budgetEffects struct {
	of      map[budgetID]*budgetEffect
	skipped string // whose budget of a month or more does not hold a booking's days
}

// budgetID also tells budgets apart that a default has yet to give.
type budgetID struct {
	fsm.Spender
	num        uint64
	models     string
	start, end int64
}

type budgetEffect struct {
	client.StoppedBudget
	hadRoom    bool
	unrelieved int64
}

// add takes in a booking. member is its member's name.
func (all *budgetEffects) add(v *fsm.View, account string, b *fsm.Booking, member string) {
	now := api.Now()
	if all.of == nil {
		all.of = map[budgetID]*budgetEffect{}
	}
	for _, p := range v.BookedPeriods(account, b, member) {
		_, email, _ := strings.Cut(p.Subject, ":")
		if !p.Counts && !b.Undoes && fsm.HoldsAMonth(p.Start, p.End) {
			all.skipped = cmp.Or(email, p.Entity)
		}
		if !p.Counts || !p.Leased() || p.End <= now {
			continue
		}
		id := budgetID{p.Spender(), p.Num, strings.Join(p.Models, ","), p.Start, p.End}
		if all.of[id] == nil {
			budget := v.Budget(p.Assignment, p.Start)
			x := client.StoppedBudget{Entity: p.Entity, Member: email, Period: string(p.Cadence.Every)}
			x.Limit, x.Used = budget.Limit, budget.Used
			all.of[id] = &budgetEffect{x, x.Used < x.Limit, budget.Unrelieved}
		}
		all.of[id].Used = saturate.Add(all.of[id].Used, amountAt(b, p.Num))
	}
}

// amountAt returns what a booking asks of a budget that holds its days.
func amountAt(b *fsm.Booking, budget uint64) (amount int64) {
	if !b.Undoes {
		return b.USD
	}
	for _, c := range b.Charges {
		if c.Budget.Assignment == budget {
			amount += c.Amount
		}
	}
	return amount
}

// stops returns the budgets that are newly exhausted, those of teams first.
func (all *budgetEffects) stops() (stopped []client.StoppedBudget) {
	for x := range maps.Values(all.of) {
		x.Used -= x.unrelieved
		if x.hadRoom && x.Used >= x.Limit {
			stopped = append(stopped, x.StoppedBudget)
		}
	}
	slices.SortFunc(stopped, func(a, b client.StoppedBudget) int {
		return cmp.Or(cmp.Compare(a.Member, b.Member), cmp.Compare(a.Entity, b.Entity), cmp.Compare(a.Limit, b.Limit))
	})
	return stopped
}
