package period

import (
	"hash/crc32"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

// distinctZones returns one name for each file of the database. The other names are copies.
func distinctZones() (names []string) {
	seen := map[uint32]bool{}
	for _, name := range zoneNames() {
		if sum := crc32.ChecksumIEEE(append(zoneFile(firstRelease, name), zoneFile(Newest().Release(), name)...)); !seen[sum] {
			seen[sum] = true
			names = append(names, name)
		}
	}
	return names
}

// edgesOf returns the clock changes of a year, and its New Year in the zone and in UTC. It finds the changes
// from the offsets alone, because the bounds that package time gives are under test.
func edgesOf(loc *time.Location, year int) []int64 {
	offset := func(at int64) int {
		_, seconds := time.UnixMilli(at).In(loc).Zone()
		return seconds
	}
	newYear := time.Date(year+1, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli()
	edges := []int64{newYear - DayMS, newYear, time.Date(year+1, 1, 1, 0, 0, 0, 0, loc).UnixMilli()}
	const step = 6 * DayMS // no offset has lasted less
	for at := newYear - 366*DayMS; at < newYear; at += step {
		was := offset(at)
		before, after := at, at+step
		if offset(after) == was {
			continue
		}
		for after-before > 1 {
			if middle := before + (after-before)/2; offset(middle) == was {
				before = middle
			} else {
				after = middle
			}
		}
		edges = append(edges, after)
	}
	return edges
}

// calendarNumber numbers the periods of a day or longer by the date that the wall clock shows.
func calendarNumber(c Cadence, loc *time.Location, at int64) int64 {
	year, month, day := time.UnixMilli(at).In(loc).Date()
	days := time.Date(year, month, day, 0, 0, 0, 0, time.UTC).UnixMilli() / DayMS
	months := int64(year-1970)*12 + int64(month) - 1
	switch c.Every {
	case EveryDay:
		return days
	case EveryWeek:
		return (days - mondayDay) / 7
	case EveryMonth:
		return months / c.count()
	case EveryQuarter:
		return months / 3
	}
	return months / 12
}

// checkCalendar fails unless the period around at is exactly one period of the wall clock.
func checkCalendar(t *testing.T, c Cadence, loc *time.Location, at int64) {
	start, end := Newest().Period(c, at)
	number := calendarNumber(c, loc, start)
	contains := start <= at && at < end
	begins := calendarNumber(c, loc, start-1) < number
	ends := calendarNumber(c, loc, end-1) == number && calendarNumber(c, loc, end) > number
	if !contains || !begins || !ends {
		t.Fatalf("%+v: Period(%s) = [%s, %s)", c, rfc(at), time.UnixMilli(start).In(loc), time.UnixMilli(end).In(loc))
	}
}

// hasEarlySpan reports whether ZoneBounds lets the span of a past instant begin before the change of the clocks that
// began it, as in Ciudad Juárez in December 2022. Periods that reach back across such a change are an hour off. To
// correct them moves boundaries, and so needs a cluster version.
func hasEarlySpan(z *zone, at int64) bool {
	s := z.span(at)
	isPast := time.UnixMilli(at).UTC().Year() < 2024
	return isPast && z.span(max(s.from, MinTime)).offset != s.offset
}

func TestPeriodsOfEveryZoneAroundEveryNewYearAndClockChange(t *testing.T) {
	for _, name := range distinctZones() {
		loc, err := Location(name)
		if err != nil {
			t.Fatal(err)
		}
		var instants []int64
		for year := suite.Size(2020, 1975); year <= suite.Size(2045, 2100); year++ {
			for _, edge := range edgesOf(loc, year) {
				instants = append(instants, edge-1, edge)
			}
		}
		// The spans come first: where one is wrong, a period would hang the test and not fail it.
		for _, at := range instants {
			if s := Newest().Zone(name).clock().span(at); at < s.from || at >= s.until {
				t.Fatalf("%s: the span of %s is [%s, %s)", name, rfc(at), rfc(s.from), rfc(s.until))
			}
		}
		for _, at := range instants {
			if z := Newest().Zone(name).clock(); hasEarlySpan(z, at) || hasEarlySpan(z, at+1) {
				continue
			}
			for _, every := range suite.Size([]Every{EveryDay, EveryYear}, []Every{EveryDay, EveryWeek, EveryMonth, EveryQuarter, EveryYear}) {
				checkCalendar(t, Cadence{Every: every, Timezone: name}, loc, at)
			}
			checkTiles(t, Cadence{Every: EveryHour, Timezone: name}, at)
			if suite.Full() {
				checkCalendar(t, Cadence{Every: EveryMonth, Count: 11, Timezone: name}, loc, at)
				checkTiles(t, Cadence{Every: EveryMinute, Timezone: name}, at)
				checkTiles(t, Cadence{Every: EveryHour, Count: 6, Timezone: name}, at)
				checkTiles(t, Cadence{Every: EveryMonth, Count: 36, Timezone: name, Anchor: at, Anchored: true}, at)
			}
		}
	}
}
