package period

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/test/suite"
)

func randomCadence(r *rand.Rand, zone string, near int64) Cadence {
	lengths := []Every{EveryMinute, EveryHour, EveryDay, EveryWeek, EveryMonth, EveryQuarter, EveryYear}
	c := Cadence{Every: lengths[r.IntN(len(lengths))], Timezone: zone, Count: r.Int32N(2) * r.Int32N(10)}
	if r.IntN(2) == 0 {
		c.Anchored, c.Anchor = true, near+(r.Int64N(800*24)-400*24)*HourMS
	}
	if c.Anchored && r.IntN(2) == 0 {
		c.Anchor, _ = Zone{Name: zone}.Day(c.Anchor)
	}
	return c
}

func TestAnAdoptionMovesNoPeriodThatHasBegun(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	latest := Newest().Release()
	for _, file := range releases()[latest].File {
		for range suite.Size(2, 100) {
			rules, at := Newest().Previous(), instant("2026-08-01T00:00:00Z")+r.Int64N(900*DayMS)
			for _, release := range []string{latest, firstRelease, latest} { // back and forth, as further releases may
				next := rules.Adopt(release, at)
				for range 10 {
					checkAdoption(t, randomCadence(r, file.Name, at), rules, next, at)
				}
				checkBuckets(t, next.Zone(file.Name), at)
				rules, at = next, at+r.Int64N(40*DayMS)
			}
		}
	}
}

func checkAdoption(t *testing.T, c Cadence, before, after Rules, at int64) {
	for range 5 { // back to some periods before
		start, end := before.Period(c, at)
		for _, within := range []int64{start, end - 1} {
			if s, e := after.Period(c, within); s != start || e != end {
				t.Fatalf("%+v, %s: [%s, %s) has become [%s, %s)", c, after, rfc(start), rfc(end), rfc(s), rfc(e))
			}
		}
		at = start - 1
	}
	usualStart, usualEnd := before.Period(Cadence{Every: c.Every, Count: c.Count}, at)
	_, next := after.Period(c, at)
	for range 50 {
		start, end := after.Period(c, next)
		again, _ := after.Period(c, end-1)
		isSliver := usualEnd-usualStart >= DayMS && end-start < (usualEnd-usualStart)*3/4 // it would give a further budget
		if start != next || again != start || isSliver {
			t.Fatalf("%+v, %s: after %s comes [%s, %s)", c, after, rfc(next), rfc(start), rfc(end))
		}
		next = end
	}
}

// checkBuckets fails unless hours add up to days, and days to months, each with its own date.
func checkBuckets(t *testing.T, z Zone, adopted int64) {
	for at := adopted - 40*DayMS; at < adopted+70*DayMS; {
		start, end := z.Day(at)
		hour, _ := z.Period(EveryHour, start)
		month, monthEnd := z.Period(EveryMonth, start)
		date := func(at int64) int { return time.UnixMilli(at).In(z.Location()).Day() }
		nests := hour == start && end <= monthEnd && (month == start) == (date(start) == 1)
		if !nests || date(end-1) != date(start) || date(end) == date(start) {
			t.Fatalf("%+v: the day [%s, %s) does not fit its hours, its month or its date", z, rfc(start), rfc(end))
		}
		at = end
	}
}

func TestAfterAnAdoptionPeriodsFollowTheNewRules(t *testing.T) {
	at := instant("2027-01-10T20:00:00Z")
	rules := Rules("").Adopt("2026f", at)
	monthlyFrom := func(anchor string) Cadence {
		return Cadence{Every: EveryMonth, Anchored: true, Anchor: instant(anchor)}
	}
	for _, c := range []struct {
		cadence  Cadence
		day, end string
	}{
		{Cadence{Every: EveryDay}, "2027-01-10", "2027-01-11T08"},
		{Cadence{Every: EveryDay}, "2027-01-11", "2027-01-12T07"},
		{Cadence{Every: EveryDay}, "2027-01-31", "2027-02-01T08"},
		{Cadence{Every: EveryDay}, "2027-02-01", "2027-02-02T07"},
		{Cadence{Every: EveryYear}, "2027-06-01", "2028-01-01T08"},
		{Cadence{Every: EveryYear}, "2028-06-01", "2029-01-01T07"},
		{monthlyFrom("2026-12-01T08:00:00Z"), "2027-07-10", "2027-08-01T07"}, // a date, by the old rules
		{monthlyFrom("2026-12-01T07:00:00Z"), "2027-07-10", "2027-08-01T07"}, // the real midnight
		{monthlyFrom("2027-12-01T08:00:00Z"), "2027-07-10", "2027-08-01T07"}, // a date ahead
		{monthlyFrom("2029-12-01T08:00:00Z"), "2027-07-10", "2027-08-01T08"}, // 01:00
	} {
		c.cadence.Timezone = "America/Vancouver"
		if _, end := rules.Period(c.cadence, instant(c.day+"T20:00:00Z")); end != instant(c.end+":00:00Z") {
			t.Errorf("%+v on %s ends at %s, want %s", c.cadence, c.day, rfc(end), c.end)
		}
	}
	for _, file := range releases()["2026f"].File {
		for later := at + 40*DayMS; later < at+2*listedMS; later += 37 * DayMS {
			_, got := rules.Zone(file.Name).Day(later)
			if _, want := Rules("").Adopt("2026f", 0).Zone(file.Name).Day(later); got != want {
				t.Fatalf("%s: a day ends at %s, want %s", file.Name, rfc(got), rfc(want))
			}
		}
	}
	day := Cadence{Every: EveryDay, Timezone: "America/Vancouver"}
	if n := testing.AllocsPerRun(10, func() { rules.Period(day, at+90*DayMS) }); n != 0 {
		t.Errorf("a period takes %v allocations", n)
	}
}
