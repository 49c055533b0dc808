package producttest

import (
	"archive/zip"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// This calendar shares only the zones' files with the product. It computes no boundary: it reads the wall clock, and
// numbers the period that it shows.

var allZones = sync.OnceValue(func() map[string]*time.Location {
	zones := map[string]*time.Location{}
	for _, release := range must(filepath.Glob("../../../fsm/period/zoneinfo/*.zip")) {
		files := must(zip.OpenReader(release))
		for _, f := range files.File {
			zones[f.Name] = must(time.LoadLocationFromTZData(f.Name, must(fs.ReadFile(files, f.Name))))
		}
		files.Close()
	}
	return zones
})

func offsetOf(at time.Time, zone *time.Location) int64 {
	_, seconds := at.In(zone).Zone()
	return int64(seconds)
}

// randomZone prefers those that change their clocks.
func randomZone(r *rand.Rand) (zone *time.Location) {
	names, winter := slices.Sorted(maps.Keys(allZones())), time.Date(2030, 1, 15, 0, 0, 0, 0, time.UTC)
	for range 3 {
		if zone = allZones()[names[r.IntN(len(names))]]; offsetOf(winter, zone) != offsetOf(winter.AddDate(0, 6, 0), zone) {
			break
		}
	}
	return zone
}

type schedule struct {
	every  string
	count  int64
	zone   *time.Location
	anchor time.Time // zero: none
}

var everyLength = []string{"minute", "hour", "day", "week", "month", "quarter", "year", "never"}

// anchoredSchedule has a count, and begins near a month's end, at a time of day at which no clock changes.
func anchoredSchedule(r *rand.Rand, every string, zone *time.Location) schedule {
	anchor := time.Date(time.Now().Year()-2+r.IntN(5), time.Month(1+r.IntN(12)), 1-r.IntN(3), 9, 30, 0, 0, zone)
	return schedule{every: every, count: 1 + r.Int64N(2)*r.Int64N(5), zone: zone, anchor: anchor}
}

func (s schedule) cadence() object {
	c := object{"every": s.every, "count": s.count, "timezone": s.zone.String()}
	if !s.anchor.IsZero() {
		c["anchor"] = s.anchor
	}
	return c
}

// number is equal for two times exactly if they are in one period.
func (s schedule) number(at time.Time) int64 {
	floor := func(a, b int64) int64 { return (a - (a%b+b)%b) / b }
	wall := func(t time.Time) time.Time { return time.Unix(t.Unix()+offsetOf(t, s.zone), 0).UTC() }
	seconds := s.count * map[string]int64{"minute": 60, "hour": 3600, "day": 86400, "week": 7 * 86400}[s.every]
	now, origin := wall(at), time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC) // a Monday
	if !s.anchor.IsZero() {
		origin = wall(s.anchor)
	}
	switch s.every {
	case "never":
		return 0
	case "minute", "hour":
		if s.anchor.IsZero() {
			return floor(now.Unix(), seconds)*1e6 + offsetOf(at, s.zone) // an hour that is shown twice is two
		}
		return floor(at.Unix()-s.anchor.Unix(), seconds)
	case "day", "week":
		return floor(now.Unix()-origin.Unix(), seconds)
	}
	months := int64((now.Year()-origin.Year())*12 + int(now.Month()-origin.Month()))
	lastDay := time.Date(now.Year(), now.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
	if now.Before(time.Date(now.Year(), now.Month(), min(origin.Day(), lastDay), origin.Hour(), origin.Minute(), 0, 0, time.UTC)) {
		months--
	}
	return floor(months, s.count*map[string]int64{"month": 1, "quarter": 3, "year": 12}[s.every])
}

// endsAt reports whether the period of a time ends exactly at end.
func (s schedule) endsAt(at, end time.Time) bool {
	return s.number(end.Add(-time.Millisecond)) == s.number(at) && s.number(end) != s.number(at)
}

// firstChange returns the first minute after from, and by to, at which something differs. It is to if nothing does.
func firstChange(from, to time.Time, of func(time.Time) int64) time.Time {
	from, to = from.Truncate(time.Minute), to.Truncate(time.Minute)
	for was := of(from); to.Sub(from) > time.Minute; {
		if middle := from.Add(to.Sub(from) / 2).Truncate(time.Minute); of(middle) == was {
			from = middle
		} else {
			to = middle
		}
	}
	return to
}
