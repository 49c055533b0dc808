package period

import (
	"cmp"
	"iter"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// Rules says which releases of the time zone database a cluster has adopted, and when: "2026f@1798761600000", in Unix
// milliseconds, with a space before each further one. The time 0 is from the beginning. Empty Rules are the first
// release alone. Rules are replicated state, so every replica changes them at the same entry.
type Rules string

// Newest returns the rules of a cluster that has begun with this program's newest release.
var Newest = sync.OnceValue(func() (r Rules) {
	for _, release := range sorting.Keys(published)[1:] {
		r = r.Adopt(release, 0)
	}
	return r
})

// Adopt returns the rules with a further release. Periods that have begun by the time at stay as they are.
func (r Rules) Adopt(release string, at int64) Rules {
	return Rules(strings.TrimSpace(string(r) + " " + release + "@" + strconv.FormatInt(at, 10)))
}

// Previous returns the rules before the latest adoption.
func (r Rules) Previous() Rules { return r[:max(0, strings.LastIndexByte(string(r), ' '))] }

// Release returns the latest release that was adopted, such as 2026f.
func (r Rules) Release() string {
	latest := firstRelease
	for latest = range r.adoptions() {
	}
	return latest
}

// Published returns the date of that release.
func (r Rules) Published() time.Time { return published[r.Release()] }

// adoptions yields each release with its time.
func (r Rules) adoptions() iter.Seq2[string, int64] {
	return func(yield func(string, int64) bool) {
		for adoption := range strings.FieldsSeq(string(r)) {
			release, digits, _ := strings.Cut(adoption, "@")
			at, _ := strconv.ParseInt(digits, 10, 64) // Adopt has written them
			if !yield(release, Clamp(at)) {
				return
			}
		}
	}
}

// Zone is a time zone as one cluster counts it. The zero Zone is UTC.
type Zone struct {
	Name  string
	Rules Rules
}

// Zone returns the zone with an IANA name. Empty is UTC.
func (r Rules) Zone(name string) Zone { return Zone{Name: cmp.Or(name, "UTC"), Rules: r} }

// Period returns the calendar's hour, day, week, month, quarter or year that contains at.
func (z Zone) Period(every Every, at int64) (start, end int64) {
	return z.Rules.Period(Cadence{Every: every, Timezone: z.Name}, at)
}

// Day returns the day that contains at.
func (z Zone) Day(at int64) (start, end int64) { return z.Period(EveryDay, at) }

// Location returns the clock by which the zone's days and months are cut, for reading and writing their dates.
func (z Zone) Location() *time.Location { return cmp.Or(z.clock().loc, time.UTC) }

// Offsets yields the zone's offset at from, and then each change before to: its time, and milliseconds east of UTC.
func (z Zone) Offsets(from, to int64) iter.Seq2[int64, int64] { return z.clock().offsets(from, to) }

// Location returns a time zone by the newest rules, for telling people a time of day. Empty is UTC.
func Location(name string) (*time.Location, error) {
	z, err := Newest().Zone(name).load()
	if err != nil {
		return nil, err
	}
	return cmp.Or(z.loc, time.UTC), nil
}
