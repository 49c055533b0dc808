package ledger

import (
	"cmp"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// The hazard: an import replaces all of its days. If they are the wrong ones, or the file has only a part of them, it
// erases what was billed.

const (
	oldestShortDate = 5 * 366 // days back in which a year of two digits is looked for
	maxEmptiedDays  = 6       // booked days that a file may lack between its first and its last
)

// readRange takes the days that the request states. An end that it leaves out stays empty.
func (x *billImport) readRange() error {
	in := x.in
	if in.From != "" || in.Clear {
		if err := checkDate("from", in.From); err != nil {
			return err
		}
		x.days.First = in.From
	}
	if in.To != "" || in.Clear {
		if err := checkDate("to", in.To); err != nil {
			return err
		}
		x.days.Last = addDays(in.To, -1)
	}
	return x.checkRange()
}

func (x *billImport) checkRange() error {
	switch {
	case x.days.Last != "" && x.days.Last < x.days.First:
		return api.InvalidField("to", "The date range ends before its first day, %s. Choose a later end.", x.days.First)
	case x.days.First > x.today:
		return api.InvalidField("from", "The first day cannot be after today, %s. Enter the first day that the file covers.", x.today)
	}
	return nil
}

// expectedDates returns the stated range, and then the recent past.
func (x *billImport) expectedDates() []bill.Span {
	midnight := func(date string) int64 {
		t, _ := time.Parse(time.DateOnly, date) // it has been checked
		return t.UnixMilli()
	}
	earliest, latest := addDays(x.today, -oldestShortDate), addDays(x.today, 1)
	return []bill.Span{
		{First: midnight(cmp.Or(x.days.First, earliest)), Last: midnight(cmp.Or(x.days.Last, latest))},
		{First: midnight(earliest), Last: midnight(latest)},
	}
}

// vendorsDate is the date in UTC, so that a vendor's month is ours in any zone.
func vendorsDate(at int64) string { return time.UnixMilli(at).UTC().Format(time.DateOnly) }

// settleDays completes the range by the dates of the file's rows, or else by its name.
func (x *billImport) settleDays(rows bill.Span, isLump bool) error {
	var own schema.Days
	own.First, own.Last = bill.DaysInName(x.in.FileName)
	if rows.First != 0 {
		own = schema.Days{First: vendorsDate(rows.First), Last: vendorsDate(rows.Last)}
	}
	x.days = schema.Days{First: cmp.Or(x.days.First, own.First), Last: cmp.Or(x.days.Last, own.Last)}
	const month = len("2026-01")
	switch {
	case x.days.First == "" || x.days.Last == "":
		return api.InvalidField("from", "No dates were found in the file's rows or in its name. Enter the date range that the file covers.")
	case x.in.From == "" && own.First > x.today:
		return api.InvalidField("file", "The file begins on %s, which is in the future. Check its dates and the date format.", own.First)
	case isLump && own.First != "" && !x.days.Contains(own):
		const other = "The file's name says %s to %s, but you chose %s to %s. Leave the dates empty, or rename the file if its name is wrong."
		return api.InvalidField("file", other, own.First, own.Last, x.days.First, x.days.Last)
	case isLump && x.days.First[:month] != x.days.Last[:month]:
		const long = "The range %s to %s spans more than one month, and the file's rows have no dates. Export and import one calendar month at a time."
		return api.InvalidField("to", long, x.days.First, x.days.Last)
	}
	x.isPartial = isLump && own.First != "" && own != x.days
	x.out.FirstDay = x.days.First
	x.out.LastDay = x.days.Last
	x.known = schema.Days{First: x.days.First, Last: min(x.days.Last, x.today)}
	endsWithFile := isLump || x.days.Last > x.today // a range of past days may end with quiet ones
	if endsWithFile && own.Last >= x.known.First {
		x.known.Last = min(x.known.Last, own.Last)
	}
	if err := x.checkRange(); err != nil {
		return err
	}
	_, err := x.handlers.View(func(v *fsm.View) error {
		if err := v.CheckBookable(x.account, x.days); err != nil {
			return err
		}
		return nil
	})
	return err
}

// checkErasesNothing refuses a file that would take back what its importer cannot have meant to, and warns of the rest.
func (x *billImport) checkErasesNothing(billed map[billRow]int64, booked map[billRow][]*bookedRow) error {
	if x.in.Clear || len(booked) == 0 {
		return nil
	}
	if len(billed) == 0 {
		const empty = "The file has no billed rows, so it would remove the %s booked for these days. If you want that, clear these days instead of importing a file. %s"
		return api.InvalidField("file", empty, dollarText(x.out.Before), strings.Join(x.out.Warnings, " "))
	}
	infersDays := x.in.From == "" || x.in.To == ""
	if doubt := x.mayBeOtherBill(billed, booked); doubt != "" {
		if infersDays {
			return api.InvalidField("file", "The file would replace the %s already booked for the same days. %s To import the file anyway, enter its start and end dates.", dollarText(x.out.Before), doubt)
		}
		x.say("%s", doubt)
	}
	was, is := dayTotals{}, dayTotals{}
	for row, lines := range booked {
		was[row.days] += sumOfRows(lines)
	}
	for row, usd := range billed {
		is[row.days] += usd
	}
	for i, day := range []string{x.days.First, x.days.Last} {
		isInferred := []string{x.in.From, x.in.To}[i] == ""
		before, after := was.on(day), is.on(day)
		switch {
		case isInferred && after > before && len(x.logins) == 0 && lacksSomebody(billed, booked, schema.Days{First: day, Last: day}):
			const lacks = "Some people with spend already booked for %s are missing from the file, so it may cover only part of that day. Export whole days, or enter the date range to replace the booked spend anyway."
			return api.InvalidField("file", lacks, day)
		case after >= before || before == 0:
		case isInferred:
			const shrinks = "The file has %s for %s, but %s is already booked, so the file may cover only part of that day. Export whole days, or enter the date range to replace the booked spend anyway."
			return api.InvalidField("file", shrinks, dollarText(after), day, dollarText(before))
		case i == 0 && x.isPartial:
			x.say("The dates in the file's name cover only part of the date range, but the import replaces the spend booked for the whole range. The total falls from %s to %s.", dollarText(before), dollarText(after))
		case i == 0 && was[schema.Days{First: day, Last: day}] != 0:
			x.say("The total of the first day, %s, falls from %s to %s. If the export starts partway through that day, export the whole day.", day, dollarText(before), dollarText(after))
		}
	}
	if emptied := was.missingIn(is); emptied > maxEmptiedDays && infersDays {
		const gap = "The file runs from %s to %s, but has nothing for %d days in between that are already booked. Check its dates, or enter the date range to replace them anyway."
		return api.InvalidField("file", gap, x.days.First, x.days.Last, emptied)
	}
	if len(x.in.Where) > 0 && lacksSomebody(billed, booked, x.days) {
		x.say("The filter leaves out people who already have spend booked for these days, so that spend is removed.")
	}
	return nil
}

// dayTotals are nano-dollars by single days, or by those of a file without dates.
type dayTotals map[schema.Days]int64

// on returns the sum of all that has a day.
func (t dayTotals) on(day string) (usd int64) {
	for days, amount := range t {
		if days.Contains(schema.Days{First: day, Last: day}) {
			usd += amount
		}
	}
	return usd
}

// missingIn counts the single days of which another total has nothing.
func (t dayTotals) missingIn(other dayTotals) (n int) {
	for days := range t {
		if days.First == days.Last && other[days] == 0 {
			n++
		}
	}
	return n
}

// countPeople counts the members who are booked on some days, and those of them whom the file lacks there.
func countPeople(billed map[billRow]int64, booked map[billRow][]*bookedRow, days schema.Days) (had, lacks int) {
	members := map[string]bool{}
	for row := range booked {
		if row.member != "" && row.days.Overlaps(days) {
			members[row.member] = true
		}
	}
	had = len(members)
	for row := range billed {
		if row.days.Overlaps(days) {
			delete(members, row.member)
		}
	}
	return had, len(members)
}

func lacksSomebody(billed map[billRow]int64, booked map[billRow][]*bookedRow, days schema.Days) bool {
	_, lacks := countPeople(billed, booked, days)
	return lacks > 0
}

// mayBeOtherBill says why a file does not look like a newer export of its report, or returns "".
func (x *billImport) mayBeOtherBill(billed map[billRow]int64, booked map[billRow][]*bookedRow) string {
	had, lacks := countPeople(billed, booked, x.days)
	changesKind := bill.IsVendor(x.bill.Vendor) && x.finished().Mapped != x.bill.Mapped
	switch {
	case 2*lacks > had && len(x.logins) == 0:
		return "This file lacks most of the people that the report " + x.bill.Name.ID + " has for these days. If the file is for a second workspace, give it another report name."
	case changesKind:
		return "This file may be a different kind of bill from the previous file, because only one of them has its columns mapped by hand. If one has fees and the other has usage, import them under two report names."
	}
	return ""
}
