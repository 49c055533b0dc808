package ledger

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/bill"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/costreport"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A vendor's days that are not imported yet are not days without spend. So its usage goes on at the mean of its known days
// in the latest month that has some. Fees count once: files with mapped columns, and manual entries.

// maxEntriesOfForecast bounds the manual entries that are told apart from their vendor's usage.
const maxEntriesOfForecast = 1_000

// minDaysOfPastMonth keeps a stray row of last month from passing for a daily rate.
const minDaysOfPastMonth = 7

// knownDays is the time [from, to) within one month for which a report has been imported.
type knownDays struct{ from, to int64 }

// NewForecaster finds the reports to extend. One that is not known beyond the month before last has probably ended.
func (s *Sums) NewForecaster(m *fsm.Machine, account string, zone period.Zone, now int64) (*Forecaster, error) {
	f := &Forecaster{sums: s, account: account, zone: zone, now: now, bills: map[string]knownDays{}}
	thisMonth, _ := schema.BucketMonth.Period(zone, now)
	lastMonth, _ := schema.BucketMonth.Period(zone, thisMonth-1)
	m.View(func(v *fsm.View) {
		for _, b := range costreport.Of(v).Bills(account) {
			first, last := b.Known.Noons(zone)
			if !bill.IsVendor(b.Vendor) || b.Mapped || last < lastMonth {
				continue
			}
			month, _ := schema.BucketMonth.Period(zone, last)
			from, _ := zone.Day(first)
			_, to := zone.Day(last)
			f.bills[b.Name.ID] = knownDays{max(from, month), to}
		}
	})
	if len(f.bills) == 0 {
		return f, nil
	}
	return f, f.readEntries(m, lastMonth)
}

// readEntries reads the manual entries that were made since a time, with their reversals.
func (f *Forecaster) readEntries(m *fsm.Machine, since int64) error {
	ids, _, err := costreport.EntryIDs(m, f.account, "", maxEntriesOfForecast)
	for _, id := range ids {
		for _, isReversal := range []bool{false, true} {
			lines, err := costreport.EntryLines(m, costreport.Name{Account: f.account, ID: id}, isReversal)
			if err != nil {
				return err
			}
			for _, l := range lines {
				if l.Settled < since { // the newest come first
					return nil
				}
				f.entries = append(f.entries, l.Booking())
			}
		}
	}
	return err
}

// extendBills adds what vendors will probably bill for the days of this month that are not known.
func (f *Forecaster) extendBills(ctx context.Context, q ledger.UsageQuery, t *Trend) error {
	if q.Capability != schema.CapUSD && q.Capability != schema.CapBookedUSD {
		return nil
	}
	monthStart, monthEnd := schema.BucketMonth.Period(f.zone, f.now)
	q.GroupBy = []schema.Dimension{ledger.ByProvider}
	q.Capability = schema.CapBookedUSD
	for id, known := range f.bills {
		q.Provider = id
		groups, err := f.sums.GroupsWithin(ctx, f.account, nil, report.Spans(known.from, known.to, f.zone), q)
		if err != nil {
			return err
		}
		usage := -f.manualSum(q, known)
		for _, row := range groups[0] {
			usage = saturate.Add(usage, api.AmountsOf(row.Usage)[schema.CapBookedUSD])
		}
		days := max(1, daysBetween(known.from, known.to))
		if known.to <= monthStart {
			days = max(days, minDaysOfPastMonth)
		}
		daily := max(0, usage) / days
		t.billedDaily = saturate.Add(t.billedDaily, daily)
		t.stillToBill = saturate.Add(t.stillToBill, saturate.Mul(daily, daysBetween(max(known.to, monthStart), monthEnd)))
	}
	return nil
}

// daysBetween rounds away the hour by which clocks change.
func daysBetween(from, to int64) int64 { return max(0, to-from+api.DayMS/2) / api.DayMS }

// manualSum returns the part of a query's sum that is from manual entries.
func (f *Forecaster) manualSum(q ledger.UsageQuery, known knownDays) (usd int64) {
	for _, b := range f.entries {
		isAtPlace := q.Entity == "" || slices.Contains(b.Chain, q.Entity)
		isInTime := known.from <= b.At && b.At < known.to
		if b.Provider == q.Provider && q.Model == "" && isAtPlace && isInTime {
			usd = saturate.Add(usd, b.USD)
		}
	}
	return usd
}
