package period

import (
	"fmt"
	"time"
)

// Every is the length of a cadence's periods.
type Every string

// The cadences.
const (
	EveryMinute  Every = "minute"
	EveryHour    Every = "hour"
	EveryDay     Every = "day"
	EveryWeek    Every = "week" // starts on Monday (ISO 8601) unless anchored
	EveryMonth   Every = "month"
	EveryQuarter Every = "quarter"
	EveryYear    Every = "year"
	EveryNever   Every = "never" // one period that never ends
)

// Cadence says when a budget starts anew.
//
// Days and longer follow the wall clock of the time zone. They begin at local midnight, or at the
// anchor's local time of day. So a day has 23 or 25 hours when the clocks change. If the clocks
// skip that time, the period begins at the end of the gap; if they show it twice, at the first one.
// Without an anchor, weeks begin on Monday, and quarters in January, April, July and October. If a
// month lacks the anchor's day, its last day counts instead.
//
// Hours and minutes begin when the wall clock shows a full one. A change of the clocks ends the
// present one, so that none is too long. With an anchor, they are elapsed time from the anchor.
//
// With a Count, a period is so many of them, counted from the anchor, or else from 1970 on the wall
// clock. So 6 hours begin at 00:00, 06:00, 12:00 and 18:00, and 2 months in January, March and so
// on. Without an anchor, a period of more than an hour follows the wall clock as a day does, so
// that a change of the clocks brings no further budget.
type Cadence struct {
	Every    Every  `msgpack:"e"`
	Timezone string `msgpack:"z,omitempty"` // IANA name; empty is stored as "UTC"
	Anchor   int64  `msgpack:"n,omitempty"` // Unix milliseconds at which a period starts
	Anchored bool   `msgpack:"h,omitempty"`
	Count    int32  `msgpack:"k,omitempty"` // 2 or more; one is stored as 0
}

// count returns how many of Every a period has.
func (c Cadence) count() int64 { return max(1, int64(c.Count)) }

// Forever is the end of a period that never ends.
const Forever = int64(1<<63 - 1)

// The lengths of a day and less, in milliseconds.
const (
	MinuteMS = int64(60_000)
	HourMS   = 60 * MinuteMS
	DayMS    = 24 * HourMS
)

// MinTime and MaxTime bound the times that Period computes with: the years 2 to 9998 in UTC. So
// every boundary near them can be written as RFC 3339. A time outside counts as the nearest one
// inside.
var (
	MinTime = time.Date(2, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	MaxTime = time.Date(9998, 12, 31, 0, 0, 0, 0, time.UTC).UnixMilli()
)

// Clamp returns the nearest time from MinTime to MaxTime.
func Clamp(at int64) int64 { return min(max(at, MinTime), MaxTime) }

// Advance returns next, the following step of a loop through time, and panics unless it is after at. An entry that
// panics names itself at once, and one that loops holds up its node.
func Advance(at, next int64) int64 {
	if next <= at {
		panic(fmt.Sprintf("time does not advance: the step after %d is %d", at, next))
	}
	return next
}

// mondayDay is a Monday, 29 December 1969, in days since 1 January 1970.
const mondayDay = -3

// Period returns the period that contains at, as [start, end) in Unix milliseconds. Each period
// begins where the one before ends. EveryNever has one period, [0, Forever).
//
// The cadence must be valid. An unknown time zone counts as UTC; only a cadence that was never
// validated can have one.
//
//	month in UTC                          at 2026-02-10T12:00Z   [2026-02-01T00:00Z, 2026-03-01T00:00Z)
//	day in Europe/Berlin                  at 2026-03-29T12:00Z   [2026-03-28T23:00Z, 2026-03-29T22:00Z)  23 hours
//	month in UTC anchored 2026-01-31      at 2026-03-01T00:00Z   [2026-02-28T00:00Z, 2026-03-31T00:00Z)
func (r Rules) Period(c Cadence, at int64) (start, end int64) {
	if c.Every == EveryNever {
		return 0, Forever
	}
	return Zone{Name: c.Timezone, Rules: r}.clock().period(c, Clamp(at))
}

// plainPeriod returns the period by a zone's clock.
func (c Cadence) plainPeriod(z *zone, at int64) (start, end int64) {
	switch c.Every {
	case EveryMinute:
		return c.clockPeriod(z, at, c.count()*MinuteMS)
	case EveryHour:
		return c.clockPeriod(z, at, c.count()*HourMS)
	case EveryDay, EveryWeek, EveryMonth, EveryQuarter, EveryYear:
		return c.calendarPeriod(z, at)
	}
	return 0, Forever
}

// clockPeriod returns the period of a cadence of minutes or hours.
func (c Cadence) clockPeriod(z *zone, at, step int64) (start, end int64) {
	if c.Anchored {
		start = at - floorMod(at-c.Anchor, step)
		return start, start + step
	}
	if step > HourMS {
		return c.calendarPeriod(z, at)
	}
	s := z.span(at)
	start = at - floorMod(at+s.offset, step)
	end = start + step
	// Usually the clocks do not change within the period, and this needs no further look-up.
	return max(start, z.unchangedSince(s, start)), min(end, z.unchangedUntil(s, end))
}

// calendarPeriod returns the period of a cadence of more than an hour. Boundaries are numbered, and
// boundary(k) never decreases with k. The period is that of the k with boundary(k) ≤ at <
// boundary(k+1). So periods leave no gaps, whatever the clocks do, even if a zone has skipped a
// whole day.
func (c Cadence) calendarPeriod(z *zone, at int64) (start, end int64) {
	hint := z.span(at)
	cal := newCalendar(c, z)
	k := cal.guess(at + hint.offset)
	start = cal.boundary(k, &hint)
	for steps := 0; start > at && steps < maxSteps; steps++ {
		k--
		start = cal.boundary(k, &hint)
	}
	for steps := 0; start <= at && steps < maxSteps; steps++ {
		end = cal.boundary(k+1, &hint)
		if end > at {
			return start, end
		}
		k, start = k+1, end
	}
	panic(fmt.Sprintf("time does not advance: no period of %+v contains %d", c, at))
}

// maxSteps bounds the search for a boundary. A day that a zone has skipped or repeated has 24 of them at most.
const maxSteps = 100

// calendar is the sequence of a cadence's boundaries on the wall clock. Number 0 is the anchor, or
// a calendar boundary near 1970. A local time is written as the Unix milliseconds at which a clock
// in UTC shows it.
type calendar struct {
	zone     *zone
	months   int64 // step of month, quarter and year: 1, 3 or 12, times the count
	days     int64 // step of day and week: 1 or 7, times the count
	ms       int64 // step of minutes and hours, which have no anchor here
	first    int64 // month or day number of boundary 0, since January 1970
	monthDay int   // used with months: the wanted day, 1 to 31
	clock    int64 // time of day, in milliseconds
	anchored bool
	anchor   int64
}

func newCalendar(c Cadence, z *zone) calendar {
	cal := calendar{zone: z, monthDay: 1, anchored: c.Anchored, anchor: c.Anchor}
	var local int64
	if c.Anchored {
		local = z.localAnchor(c.Anchor)
		cal.clock = floorMod(local, DayMS)
	}
	switch c.Every {
	case EveryMinute:
		cal.ms = c.count() * MinuteMS
		return cal
	case EveryHour:
		cal.ms = c.count() * HourMS
		return cal
	case EveryDay, EveryWeek:
		cal.days, cal.first = c.count(), floorDiv(local, DayMS)
		if c.Every == EveryWeek {
			cal.days *= 7
			if !c.Anchored {
				cal.first = mondayDay
			}
		}
		return cal
	case EveryMonth:
		cal.months = 1
	case EveryQuarter:
		cal.months = 3
	default:
		cal.months = 12
	}
	cal.months *= c.count()
	if c.Anchored {
		cal.first, cal.monthDay = monthOf(local)
	}
	return cal
}

// guess returns the number of a boundary near the local time. It is wrong by one at most.
func (cal *calendar) guess(local int64) int64 {
	if cal.ms > 0 {
		return floorDiv(local, cal.ms)
	}
	if cal.days > 0 {
		return floorDiv(local-cal.clock-cal.first*DayMS, cal.days*DayMS)
	}
	month, _ := monthOf(local)
	return floorDiv(month-cal.first, cal.months)
}

// boundary returns the instant of boundary k. hint is any span of the zone, and becomes the one in
// which the boundary lies. A near one saves look-ups.
//
// Boundary 0 of an anchored cadence is the anchor itself, even if the wall clock has shown its time
// before, because the clocks were set back.
func (cal *calendar) boundary(k int64, hint *span) int64 {
	if cal.anchored && k == 0 {
		return cal.anchor
	}
	at := cal.zone.first(cal.local(k), hint)
	switch {
	case !cal.anchored:
		return at
	case k > 0:
		return max(at, cal.anchor)
	}
	return min(at, cal.anchor)
}

// local returns the local time of boundary k.
func (cal *calendar) local(k int64) int64 {
	if cal.ms > 0 {
		return k * cal.ms
	}
	if cal.days > 0 {
		return (cal.first+k*cal.days)*DayMS + cal.clock
	}
	month := cal.first + k*cal.months
	year, m := int(1970+floorDiv(month, 12)), time.Month(1+floorMod(month, 12))
	return time.Date(year, m, min(cal.monthDay, monthLength(year, m)), 0, 0, 0, 0, time.UTC).UnixMilli() + cal.clock
}

// monthOf returns the month of a local time, counted from January 1970, and the day in it.
func monthOf(local int64) (month int64, day int) {
	y, m, d := time.UnixMilli(local).UTC().Date()
	return int64(y-1970)*12 + int64(m) - 1, d
}

func monthLength(year int, m time.Month) int {
	switch m {
	case time.April, time.June, time.September, time.November:
		return 30
	case time.February:
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			return 29
		}
		return 28
	}
	return 31
}

// floorDiv and floorMod round down, so that they work for times before 1970. b > 0.
func floorDiv(a, b int64) int64 { return (a - floorMod(a, b)) / b }

func floorMod(a, b int64) int64 {
	if m := a % b; m < 0 {
		return m + b
	} else {
		return m
	}
}
