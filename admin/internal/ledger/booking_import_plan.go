package ledger

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// bookedRow is a row as the ledger has it: a line with its corrections, whose sum is not zero.
type bookedRow struct {
	lines []*schema.Line
	usd   int64
}

// readLedger returns what the report has booked for the import's days. A row has several entries if it is the
// account's, and people have been erased.
func (x *billImport) readLedger(ctx context.Context) (map[billRow][]*bookedRow, error) {
	first, last := x.days.Noons(x.zone)
	month, _ := schema.BucketMonth.Period(x.zone, first) // a lump has the time of its first day
	const margin = 2 * api.DayMS                         // the account's zone may have changed
	filter := ledger.Filter{Capability: schema.CapBookedUSD, From: month - margin, To: last + margin}
	open := map[uint64]*bookedRow{}
	err := eachLine(ctx, x.handlers.Machine(), x.account, filter, func(l *schema.Line) error {
		b := l.Booking()
		if b.Kind != schema.KindBill || b.Provider != x.bill.Name.ID || !b.Days.Overlaps(x.days) {
			return nil
		}
		row := cmp.Or(open[b.Corrects], &bookedRow{})
		row.lines, row.usd = append(row.lines, l), row.usd+b.USD
		if open[b.Corrects] = row; row.usd == 0 {
			delete(open, b.Corrects)
		}
		if len(open) > 2*maxImportedRows {
			return api.InvalidField("to", "More than %d rows are already booked in this date range. Import fewer days at a time.", 2*maxImportedRows)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	names, booked := x.handlers.Machine().Names(x.account), map[billRow][]*bookedRow{}
	for _, seq := range slices.Sorted(maps.Keys(open)) {
		b := open[seq].lines[0].Booking()
		if !x.days.Contains(b.Days) {
			const split = "The report %q has one total for %s to %s, from a file without dates, so those days can only be replaced together. Choose a date range that includes all of them."
			return nil, api.Conflict(split, b.Provider, b.Days.First, b.Days.Last)
		}
		name := names.Name(schema.SubjectMember, b.Member)
		key := billRow{x.personOf(name).email, b.Model, b.Days} // the file cannot find an erased person either
		booked[key] = append(booked[key], open[seq])
		x.out.Before += open[seq].usd
	}
	return booked, names.Err()
}

// differences returns the lines after which the ledger has what is billed. A row stays in the team that it was first
// booked to, so a person's move changes nothing.
func (x *billImport) differences(billed map[billRow]int64, booked map[billRow][]*bookedRow) ([]schema.Booking, budgetEffects) {
	var lines []schema.Booking
	var effects budgetEffects
	rows := slices.AppendSeq(slices.Collect(maps.Keys(billed)), maps.Keys(booked))
	sorting.By(rows, compareBillRows)
	rows = slices.Compact(rows)
	chains := x.bookedChains(rows, booked)
	members := map[string]*people.Member{}
	for _, p := range x.persons {
		members[p.email] = p.member
	}
	for some := range slices.Chunk(rows, fsm.MaxBookings) { // a view holds up the log
		x.handlers.Machine().View(func(v *fsm.View) {
			for _, row := range some {
				chain := chains[billRow{member: row.member, days: schema.Days{First: row.days.First}}]
				if chain == nil {
					chain = chainOf(v, x.account, teamOn(x.zone, members[row.member], row.days.First))
				}
				for _, b := range x.linesFor(v, row, chain, billed[row], booked[row]) {
					effects.add(v, x.account, &b, row.member)
					lines = append(lines, b)
				}
			}
		})
	}
	if effects.skipped != "" {
		const skipped = "A budget of %s does not count this bill, because the budget resets during the days that the bill covers. Import the days before and after the reset separately."
		x.say(skipped, effects.skipped)
	}
	stops := effects.stops()
	x.out.Stopped, x.out.Stops = len(stops), api.OrNone(stops[:min(len(stops), maxListedRows)])
	x.count(rows, billed, booked)
	return lines, effects
}

// bookedChains returns where each member's rows are booked, by their first days.
func (x *billImport) bookedChains(rows []billRow, booked map[billRow][]*bookedRow) map[billRow][]string {
	chains := map[billRow][]string{}
	for _, row := range rows {
		if len(booked[row]) > 0 && row.member != "" {
			chains[billRow{member: row.member, days: schema.Days{First: row.days.First}}] = booked[row][0].lines[0].Event.Chain
		}
	}
	return chains
}

// compareBillRows puts single days first and in order, as calls come. A lump is just before the longer one that replaces it.
func compareBillRows(a, b billRow) int {
	dayOf := func(row billRow) string {
		if row.days.First != row.days.Last {
			return "lump"
		}
		return row.days.First
	}
	return cmp.Or(strings.Compare(dayOf(a), dayOf(b)), strings.Compare(a.member, b.member), strings.Compare(a.model, b.model),
		strings.Compare(a.days.Last, b.days.Last), strings.Compare(b.days.First, a.days.First))
}

// linesFor returns the lines that bring one row to an amount.
func (x *billImport) linesFor(v *fsm.View, row billRow, chain []string, usd int64, booked []*bookedRow) (lines []schema.Booking) {
	countsOtherwise := func(b *bookedRow) bool { return b.lines[0].Booking().Exempt != x.out.Exempt }
	if usd == sumOfRows(booked) && usd != 0 && !slices.ContainsFunc(booked, countsOtherwise) {
		return nil
	}
	for _, b := range booked {
		var keeps int64
		if isOfErased := row.member == "" && b.lines[0].Event.Member != ""; !isOfErased && !countsOtherwise(b) {
			keeps, usd = usd, 0
		}
		if keeps != b.usd {
			lines = append(lines, v.Rebook(b.lines, row.member, keeps-b.usd))
		}
	}
	if usd == 0 {
		return lines
	}
	return append(lines, schema.Booking{
		Kind: schema.KindBill, Provider: x.bill.Name.ID, Chain: chain, Exempt: x.out.Exempt,
		Member: row.member, Model: row.model, Days: row.days, USD: usd,
	})
}

func sumOfRows(rows []*bookedRow) (usd int64) {
	for _, row := range rows {
		usd += row.usd
	}
	return usd
}

// count says what becomes of the rows. A lump that a longer one replaces has changed, not vanished.
func (x *billImport) count(rows []billRow, billed map[billRow]int64, booked map[billRow][]*bookedRow) {
	var vanished []client.BillRow
	replacing := map[billRow]bool{}
	for _, row := range rows {
		was, is := sumOfRows(booked[row]), billed[row]
		lump := billRow{row.member, row.model, x.days}
		switch {
		case was == 0 && is == 0:
		case was == is:
			x.out.Unchanged++
		case is == 0 && billed[lump] != 0:
			replacing[lump] = true
		case is == 0:
			vanished = append(vanished, client.BillRow{Member: row.member, Day: row.days.First, Model: row.model, USD: was})
		case was == 0 && !replacing[row]:
			x.out.Added++
		default:
			x.out.Changed++
		}
	}
	x.out.Vanished = largestRows(vanished)
}

func largestRows(all []client.BillRow) client.BillRows {
	sorting.StablyBy(all, func(a, b client.BillRow) int {
		return cmp.Or(cmp.Compare(b.USD, a.USD), cmp.Compare(a.Member, b.Member))
	})
	rows := client.BillRows{Count: len(all), Items: api.OrNone(all[:min(len(all), maxListedRows)])}
	for _, row := range all {
		rows.USD += row.USD
	}
	return rows
}
