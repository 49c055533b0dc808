package producttest

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var longestJump = flag.Int("jump", 0, "the most days for which TestTenYears stops its node; 0: by the length of the suite")

const oneDay = 24 * time.Hour

// life is an install with a company and a vendor. It is stopped for days or months, and then visited for some minutes.
type life struct {
	*install
	rand    *rand.Rand
	company *companyLife
	vendor  *vendorLife
	serial  int
}

// eachSeed runs a test in virtual time for -seeds seeds from -first-seed on, or for the usual number.
func eachSeed(t *testing.T, usual int, test func(*testing.T, *rand.Rand)) {
	if testing.Short() {
		t.Skip("takes seconds, and has one caller")
	}
	for i := range uint64(cmp.Or(*seeds, usual)) {
		t.Run(fmt.Sprint("seed ", *firstSeed+i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, rand.New(rand.NewPCG(*firstSeed+i, 0))) })
		})
	}
}

// TestTenYears lives from a random date in random zones.
//
//	go test ./internal/test/producttest -run TestTenYears -seeds 20 -first-seed 1000 -jump 30
func TestTenYears(t *testing.T) {
	eachSeed(t, suite.Size(1, 3), func(t *testing.T, r *rand.Rand) {
		born := time.Date(2027, 1, 1+r.IntN(75*365), 0, r.IntN(24*60), 0, 0, time.UTC)
		l := &life{install: newInstall(t, born, 0), rand: r}
		zone := randomZone(r)
		var budgets, plans []schedule
		for _, every := range everyLength {
			if budgets = append(budgets, schedule{every: every, count: 1, zone: zone}); every != "never" {
				budgets = append(budgets, anchoredSchedule(r, every, randomZone(r)))
			}
		}
		for _, every := range []string{"day", "week", "month", "quarter", "year"} {
			plans = append(plans, anchoredSchedule(r, every, randomZone(r)))
		}
		l.company, l.vendor = newCompanyLife(l, zone, budgets), newVendorLife(l, randomZone(r), plans)
		t.Logf("born on %v, in %v and %v", born, zone, l.vendor.zone)

		l.visit()
		var sizes []map[string]int
		for year := 1; year <= 10; year++ {
			l.liveUntil(born.AddDate(year, 0, 0), time.Duration(cmp.Or(*longestJump, suite.Size(300, 80)))*oneDay)
			l.audit()
			sizes = append(sizes, l.stateSizes())
		}
		checkGrowth(t, sizes)
		if v := l.verify(l.company.id); v.DroppedThrough == 0 {
			t.Error("retention has dropped nothing")
		}
		if len(decoded[client.List[object]](l.vendor.do("GET /ledger/segments", nil)).Items) == 0 {
			t.Error("nothing is sealed")
		}
	})
}

// The judge's clock is the cluster's own here, which fsm/period tests. What counts is that all books follow it.
func TestNewTimeZonesLoseAndRepeatNothing(t *testing.T) {
	for _, name := range []string{"America/Vancouver", "Africa/Casablanca"} { // midnight comes earlier; later
		eachSeed(t, 1, func(t *testing.T, r *rand.Rand) {
			born := time.Date(2026, 12, 1+r.IntN(31), r.IntN(24), 0, 0, 0, time.UTC)
			l := &life{install: newInstall(t, born, schema.Version8), rand: r}
			zone := new(*period.Zone{Name: name}.Location())
			periods := []schedule{{every: "day", count: 1, zone: zone}, {every: "month", count: 1, zone: zone}}
			l.company, l.vendor = newCompanyLife(l, zone, periods), newVendorLife(l, zone, periods)
			l.visit()
			jump := suite.Size(40*oneDay, 8*oneDay)
			l.liveUntil(born.AddDate(0, 0, 10), jump)

			l.version = schema.Version9
			l.restartAt(time.Now(), true)
			l.visit() // running periods are as they were
			*zone = *period.Rules(decoded[client.Account](l.company.do("GET ", nil)).TimezoneRules).Zone(name).Location()
			l.liveUntil(time.Now().AddDate(0, 0, 45), jump)
			l.audit()
			l.restartAt(born.AddDate(1, 0, 0), true)
			l.visit()
			if got, want := offsetOf(time.Now(), zone), offsetOf(time.Now(), allZones()[name]); got != want {
				t.Errorf("next winter, %s is %d s from UTC, want %d", name, got, want)
			}
		})
	}
}

func (l *life) newID() string {
	l.serial++
	return fmt.Sprint("n", l.serial)
}

// liveUntil jumps ahead, mostly to the minute before something changes, and runs through that change.
func (l *life) liveUntil(end time.Time, longest time.Duration) {
	for time.Now().Before(end) && !l.t.Failed() {
		jump := time.Hour + time.Duration(l.rand.Int64N(int64(longest)))
		changes := []func(time.Time) int64{
			func(at time.Time) int64 { return offsetOf(at, l.company.zone) },
			l.company.calendar("year").number,
			l.company.calendar("month").number,
			l.company.budgets[l.rand.IntN(len(l.company.budgets))].number,
			l.vendor.customers[l.rand.IntN(len(l.vendor.customers))].plan.number,
		}
		change := firstChange(time.Now().Add(jump/2), time.Now().Add(jump), changes[l.rand.IntN(len(changes))])
		l.restartAt(change.Add(-15*time.Second), l.rand.IntN(2) == 0)
		l.visit()
		time.Sleep(time.Until(change))
		l.visit()
	}
}

// visit stays within one minute, so that the judge knows the period of each call.
func (l *life) visit() {
	if time.Now().Second() > 52 {
		time.Sleep(8 * time.Second)
	}
	l.company.visit()
	l.vendor.visit()
}

// audit lets sealing and retention catch up, and then reads all books.
func (l *life) audit() {
	time.Sleep(130 * time.Second)
	l.company.audit()
	l.vendor.audit()
}

// stateSizes returns the bytes of each table of fsm/schema/keys.go that must stop growing. A new table is one of them.
func (l *life) stateSizes() map[string]int {
	const (
		history     = "GmoC" // the list of segments, statements, and the books of credits
		rings       = "Aqz"  // alerts, outcomes and the times of blocks, whose fixed number of rows so few calls do not reach
		keptPeriods = 400 + 10*lateEvents
	)
	sizes, periods := map[string]int{}, map[string]int{}
	eachRow(l.snapshot(), func(key, value []byte) {
		table := string(key[:1])
		switch table {
		case "b":
			if periods[string(key[:9])]++; periods[string(key[:9])] == keptPeriods {
				l.t.Errorf("a budget has %d stored periods", keptPeriods)
			}
			return
		case "M":
			table = fmt.Sprintf("M%d%c", key[1], key[2])
		case "H":
			table = string(key[:2])
		case "w":
			_, series, _ := strings.Cut(string(key), "\x00")
			table += series[:1]
		}
		isHistory := strings.Contains(history+rings, table) || table == "Hf" || table == "wm" // files of rows; sums by month
		if !isHistory {
			sizes[table] += len(key) + len(value)
		}
	})
	return sizes
}

// checkGrowth compares the least of the last three years with the most of the first four. What grows steadily has doubled by then.
func checkGrowth(t *testing.T, years []map[string]int) {
	for table := range years[9] {
		var bytes []int
		for _, year := range years {
			bytes = append(bytes, year[table])
		}
		if *showLog {
			t.Logf("%q %v", table, bytes)
		}
		if early := slices.Max(bytes[:4]); slices.Min(bytes[7:]) > early*3/2+500 {
			t.Errorf("table %q keeps growing; its bytes by year: %v", table, bytes)
		}
	}
}
