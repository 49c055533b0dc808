package ledger

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
)

type importBillInput struct {
	Account string `path:"account"`
	Body    client.BillImport
}

// billImport is the work of one request. Package costreport has its invariant.
type billImport struct {
	*Handlers
	in      *client.BillImport
	account string
	zone    period.Zone
	days    fsm.Days
	today   string
	bill    costreport.Bill   // as it was before its lines were read
	logins  map[string]string // that the request changes, with their members' ids
	persons map[string]person // by their names in the file and in the ledger
	digest  uint64
	out     client.ImportedBill
}

func (h *Handlers) importBill(ctx context.Context, in *importBillInput) (*api.Response[client.ImportedBill], error) {
	release, err := h.BeginReading("imports")
	if err != nil {
		return nil, err
	}
	defer release()
	x := &billImport{Handlers: h, in: &in.Body, account: in.Account, logins: map[string]string{}, persons: map[string]person{}}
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
	lines := x.differences(billed, booked)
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
	if err := cmp.Or(api.MustHaveAccount(v, x.account), checkDate("from", in.From), checkDate("to", in.To)); err != nil {
		return err
	}
	x.zone, x.days = v.Zone(x.account), fsm.Days{First: in.From, Last: addDays(in.To, -1)}
	x.today = todayIn(x.zone)
	switch {
	case in.To <= in.From:
		return api.InvalidField("to", "is not after from; give the day after the file's last")
	case in.From > x.today:
		return api.InvalidField("from", "is after today, %s; give the file's first day", x.today)
	case in.Clear == (in.File != ""):
		return api.InvalidField("file", "or clear is required, and only one of them")
	}
	// In lower case, or Claude and claude would be two reports of one bill.
	vendor, report := strings.ToLower(in.Vendor), strings.ToLower(cmp.Or(in.Report, in.Vendor))
	x.bill = costreport.Of(v).Bill(costreport.Name{Account: x.account, ID: report})
	x.bill.Vendor = vendor
	x.out = client.ImportedBill{Report: report, FirstDay: x.days.First, LastDay: x.days.Last}
	if in.Clear && x.bill.Step == "" {
		return api.NotFound("no report %q is booked", api.Shown(report))
	}
	if err := cmp.Or(x.checkUnmetered(v), x.checkLogins(v)); err != nil {
		return err
	}
	if err := cmp.Or(costreport.Of(v).CheckImport(v, &x.bill, x.logins), v.CheckBookable(x.account, x.days)); err != nil {
		return err
	}
	return nil
}

// checkUnmetered refuses the bill of a provider whose calls the ledger has.
func (x *billImport) checkUnmetered(v *fsm.View) error {
	const metered = "the gateway meters provider %s, so its bill would count twice: compare it with bursar reconcile. " +
		"If this file is for other spend, such as seats, give it a vendor and a report of its own"
	for _, p := range api.ProvidersOf(v, x.account) {
		isMetered := strings.EqualFold(p.ID, x.bill.Name.ID) || p.Preset == x.bill.Vendor
		if isMetered && !x.in.Clear {
			return api.Conflict(metered, x.bill.Name.ID)
		}
	}
	return nil
}

func (x *billImport) checkLogins(v *fsm.View) error {
	for _, typed := range slices.Sorted(maps.Keys(x.in.Logins)) {
		login, email := strings.ToLower(strings.TrimSpace(typed)), strings.TrimSpace(x.in.Logins[typed])
		if err := fsm.CheckSubjectValue([]byte(login)); err != nil {
			return api.InvalidField("logins", "has %q; a login %v", api.Shown(typed), err)
		}
		var id string
		if m := people.Of(v).MemberByAnyAddress(x.account, email); m != nil {
			id = m.ID
		} else if email != "" {
			return api.InvalidField("logins", "gives %q to %q, who is no member; invite them first", api.Shown(typed), api.Shown(email))
		}
		if id != costreport.Of(v).MemberOfLogin(x.account, login) {
			x.logins[login] = id
		}
	}
	return nil
}

// warn adds what to check about an import that changes the ledger.
func (x *billImport) warn(ctx context.Context) error {
	say := func(format string, args ...any) {
		x.out.Warnings = append(x.out.Warnings, fmt.Sprintf(format, args...))
	}
	x.Machine().View(func(v *fsm.View) {
		for _, b := range costreport.Of(v).Bills(x.account) {
			if x.digest != 0 && b.Digest == x.digest && x.out.Before == 0 {
				say("The last file of report %s had the same rows. If this is the same bill, it counts twice.", b.Name.ID)
			}
		}
	})
	ofMembers := slices.ContainsFunc(x.out.Vanished.Items, func(row client.BillRow) bool { return row.Member != "" })
	if ofMembers && !x.in.Clear && x.out.Vanished.Count > x.out.Changed+x.out.Unchanged {
		say("This file lacks most rows that %s had for these days. A second workspace needs a report of its own.", x.bill.Name.ID)
	}
	closed, err := x.closedWarnings(ctx, x.account, x.days)
	x.out.Warnings = append(x.out.Warnings, closed...)
	return err
}

// write books the lines in steps.
func (x *billImport) write(ctx context.Context, lines []fsm.Booking) error {
	running, done := x.bill, x.finished()
	if len(lines) == 0 && len(x.logins) == 0 && done == x.bill {
		return nil
	}
	running.Unfinished = joinDays(running.Unfinished, x.days)
	step := &costreport.ImportStep{After: x.bill.Step, Logins: x.logins, Audit: &costreport.ImportDocument{
		Vendor: x.bill.Vendor, First: x.days.First, Last: x.days.Last, Total: dollarText(x.out.Total), Before: dollarText(x.out.Before),
		Clear: x.in.Clear, Logins: len(x.logins),
	}}
	for {
		n := min(len(lines), fsm.MaxBookings)
		step.Bill, step.Lines, lines = running, lines[:n], lines[n:]
		if len(lines) == 0 {
			step.Bill = done
		}
		step.Bill.Step = ulid.Make().String()
		if err := x.Propose(ctx, costreport.Command{Import: step}.Body()); err != nil || len(lines) == 0 {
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
		b.Known = joinDays(b.Known, fsm.Days{First: x.days.First, Last: min(x.days.Last, x.today)})
	}
	return b
}

// joinDays returns the days from the first to the last of both. a may be zero.
func joinDays(a, b fsm.Days) fsm.Days {
	return fsm.Days{First: min(cmp.Or(a.First, b.First), b.First), Last: max(a.Last, b.Last)}
}

// withoutDays shortens some days by others that cover one of their ends.
func withoutDays(d, gone fsm.Days) fsm.Days {
	switch {
	case gone.Holds(d):
		return fsm.Days{}
	case !gone.Overlaps(d):
	case gone.First <= d.First:
		d.First = addDays(gone.Last, 1)
	case gone.Last >= d.Last:
		d.Last = addDays(gone.First, -1)
	}
	return d
}
