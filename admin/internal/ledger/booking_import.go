package ledger

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

type importBillInput struct {
	Account string `path:"account"`
	Body    client.BillImport
}

// billImport is the work of one request. Package costreport has its invariant.
type billImport struct {
	handlers *Handlers
	in       *client.BillImport
	account  string
	zone     period.Zone
	days     schema.Days // that it replaces
	known    schema.Days // those of them that the file has
	today    string
	bill     costreport.Bill   // as it was before its lines were read
	logins   map[string]string // that the request changes, with their members' ids
	persons  map[string]person // by their names in the file and in the ledger
	digest   uint64
	out      client.ImportedBill

	isPartial bool // the file has no dates, and is named for fewer days than it replaces
}

func (h *Handlers) importBill(ctx context.Context, in *importBillInput) (*api.Response[client.ImportedBill], error) {
	release, err := h.BeginReading("imports")
	if err != nil {
		return nil, err
	}
	defer release()
	x := &billImport{handlers: h, in: &in.Body, account: in.Account, logins: map[string]string{}, persons: map[string]person{}}
	if err := x.findVendor(); err != nil {
		return nil, err
	}
	if _, err := h.View(x.check); err != nil {
		return nil, err
	}
	billed, err := x.readFile(ctx)
	if err != nil {
		return nil, err
	}
	booked, err := x.readLedger(ctx)
	if err != nil {
		return nil, err
	}
	if err := x.checkErasesNothing(billed, booked); err != nil {
		return nil, err
	}
	lines, effects := x.differences(billed, booked)
	if err := h.checkNoOwnRelief(ctx, in.Account, &effects); err != nil {
		return nil, err
	}
	if len(lines) > 0 {
		err = x.warn(ctx)
	}
	if err == nil && !x.in.DryRun {
		err = x.write(ctx, lines)
	}
	return &api.Response[client.ImportedBill]{Index: h.Applied(), Body: x.out}, err
}

// check reads everything of the request but its file.
func (x *billImport) check(v *fsm.View) error {
	in := x.in
	if err := api.MustHaveAccount(v, x.account); err != nil {
		return err
	}
	x.zone = v.Zone(x.account)
	x.today = todayIn(x.zone)
	if in.Clear == (in.File != "") {
		return api.InvalidField("file", "Choose either to import a file or to clear an earlier import, but not both.")
	}
	if err := x.readRange(); err != nil {
		return err
	}
	// In lower case, or Claude and claude would be two reports of one bill.
	vendor, report := strings.ToLower(in.Vendor), strings.ToLower(cmp.Or(in.Report, in.Vendor))
	x.bill = costreport.Of(v).Bill(costreport.Name{Account: x.account, ID: report})
	x.bill.Vendor = vendor
	x.out = client.ImportedBill{Report: report, Exempt: *cmp.Or(in.Exempt, &x.bill.Exempt)}
	if in.Clear && x.bill.Step == "" {
		return api.NotFound("No bills have been imported under the name %q, so there is nothing to clear. Check the name of the vendor or report.", api.Shown(report))
	}
	if err := cmp.Or(x.checkUnmetered(v), x.checkLogins(v)); err != nil {
		return err
	}
	if err := costreport.Of(v).CheckImport(v, &x.bill, x.logins); err != nil {
		return err
	}
	return nil
}

// checkUnmetered refuses the bill of a provider whose calls the ledger has.
func (x *billImport) checkUnmetered(v *fsm.View) error {
	const metered = "Calls to %q already go through the gateway, so importing its bill would count them twice. Compare the bill with the ledger instead. " +
		"If this file is for other spend, such as seats, give it a vendor and a report name of its own."
	for _, p := range api.ProvidersOf(v, x.account) {
		isMetered := strings.EqualFold(p.ID, x.bill.Name.ID) || p.Preset == x.bill.Vendor
		if isMetered && !x.in.Clear {
			return api.Conflict(metered, x.bill.Name.ID)
		}
	}
	return nil
}

func (x *billImport) checkLogins(v *fsm.View) error {
	var strangers []string
	for _, typed := range sorting.Keys(x.in.Logins) {
		login, email := strings.ToLower(strings.TrimSpace(typed)), strings.TrimSpace(x.in.Logins[typed])
		if schema.CheckSubjectValue([]byte(login)) != nil {
			return api.InvalidField("logins", "The login %q cannot be used. A login must be 1 to %d bytes of text, without control characters.",
				api.Shown(typed), schema.MaxSubjectValueBytes)
		}
		var id string
		if m := people.Of(v).MemberByAnyAddress(x.account, email); m != nil {
			id = m.ID
		} else if email != "" {
			strangers = append(strangers, api.Shown(typed+" ("+email+")"))
			continue // a typo must not take a known login from its member
		}
		if id != costreport.Of(v).MemberOfLogin(x.account, login) {
			x.logins[login] = id
		}
	}
	if len(strangers) > 0 {
		x.say("These logins are mapped to people who are not members, so their spend stays unattributed, or stays with the member that they were mapped to before: %s.", change.Some(strangers))
	}
	return nil
}

func (x *billImport) say(format string, args ...any) {
	x.out.Warnings = append(x.out.Warnings, fmt.Sprintf(format, args...))
}

// warn adds what to check about an import that changes the ledger.
func (x *billImport) warn(ctx context.Context) error {
	x.handlers.Machine().View(func(v *fsm.View) {
		for _, b := range costreport.Of(v).Bills(x.account) {
			if x.digest != 0 && b.Digest == x.digest && x.out.Before == 0 {
				x.say("The last file imported into the report %q had the same rows. If this is the same bill, it counts twice.", b.Name.ID)
			}
		}
	})
	closed, err := x.handlers.closedWarnings(ctx, x.account, x.days)
	x.out.Warnings = append(x.out.Warnings, closed...)
	return err
}

// write books the lines in steps.
func (x *billImport) write(ctx context.Context, lines []schema.Booking) error {
	running, done := x.bill, x.finished()
	if len(lines) == 0 && len(x.logins) == 0 && done == x.bill {
		return nil
	}
	running.Exempt = done.Exempt
	running.Unfinished = joinDays(running.Unfinished, x.days)
	step := &costreport.ImportStep{After: x.bill.Step, Logins: x.logins, Audit: &costreport.ImportDocument{
		Vendor: x.bill.Vendor, First: x.days.First, Last: x.days.Last, Total: dollarText(x.out.Total), Before: dollarText(x.out.Before),
		Clear: x.in.Clear, Logins: len(x.logins), Exempt: done.Exempt,
	}}
	for {
		n := min(len(lines), fsm.MaxBookings)
		step.Bill, step.Lines, lines = running, lines[:n], lines[n:]
		if len(lines) == 0 {
			step.Bill = done
		}
		step.Bill.Step = ulid.Make().String()
		if err := x.handlers.Propose(ctx, costreport.Command{Import: step}.Body()); err != nil || len(lines) == 0 {
			return err
		}
		step = &costreport.ImportStep{After: step.Bill.Step}
	}
}

// finished returns the bill as it is after the import.
func (x *billImport) finished() costreport.Bill {
	b := x.bill
	b.Digest = x.digest
	b.Unfinished = withoutDays(b.Unfinished, x.days)
	if x.in.Clear {
		b.Known = withoutDays(b.Known, x.days)
	} else {
		b.Known = joinDays(b.Known, x.known)
		b.Exempt = x.out.Exempt
		b.Mapped = len(x.in.Map) > 0
	}
	return b
}

// joinDays returns the days from the first to the last of both. a may be zero.
func joinDays(a, b schema.Days) schema.Days {
	return schema.Days{First: min(cmp.Or(a.First, b.First), b.First), Last: max(a.Last, b.Last)}
}

// withoutDays shortens some days by others that cover one of their ends.
func withoutDays(d, gone schema.Days) schema.Days {
	switch {
	case gone.Contains(d):
		return schema.Days{}
	case !gone.Overlaps(d):
	case gone.First <= d.First:
		d.First = addDays(gone.Last, 1)
	case gone.Last >= d.Last:
		d.Last = addDays(gone.First, -1)
	}
	return d
}
