package whatif

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// Bounds of a History.
const (
	MaxPeriods = 1_000
	MaxSums    = 500_000 // of one spender in one period; about 50 MB
)

// The errors of a History beyond its bounds.
var (
	ErrTooManyPeriods = errors.New("too many periods")
	ErrTooManySums    = errors.New("too many sums")
)

// History is what each spender of a default has used in each period of a budget. Sums are enough to judge a limit:
// a spender is stopped in exactly those periods in which they used more than it.
type History struct {
	edges []int64 // ascending; period i is [edges[i], edges[i+1])
	used  map[spenderPeriod]int64
}

type spenderPeriod struct {
	spender string
	period  int
}

// NewHistory returns an empty history of the whole periods that overlap [from, to). A budget that never resets has one
// period, of whole days.
func NewHistory(zones period.Rules, c schema.Cadence, from, to int64) (*History, error) {
	h := &History{used: map[spenderPeriod]int64{}}
	if c.Every == schema.EveryNever {
		start, _ := zones.Zone(c.Timezone).Day(from)
		_, end := zones.Zone(c.Timezone).Day(to - 1)
		h.edges = []int64{start, end}
		return h, nil
	}
	start, end := zones.Period(c, from)
	for h.edges = []int64{start, end}; end < to; h.edges = append(h.edges, end) {
		if len(h.edges) > MaxPeriods {
			return nil, ErrTooManyPeriods
		}
		_, end = zones.Period(c, end)
	}
	return h, nil
}

// Span returns the start of the first period and the end of the last.
func (h *History) Span() (from, to int64) { return h.edges[0], h.edges[len(h.edges)-1] }

// Bucket returns the longest of a zone's buckets of which every period is made. If there is none, it returns hours,
// and exact is false.
func (h *History) Bucket(zone period.Zone) (bucket schema.Bucket, exact bool) {
	for _, bucket = range []schema.Bucket{schema.BucketMonth, schema.BucketDay, schema.BucketHour} {
		splitsBucket := func(edge int64) bool {
			start, _ := bucket.Period(zone, edge)
			return start != edge
		}
		if !slices.ContainsFunc(h.edges, splitsBucket) {
			return bucket, true
		}
	}
	return schema.BucketHour, false
}

// periodAt returns the index of the period that has a time.
func (h *History) periodAt(at int64) int {
	next, _ := slices.BinarySearch(h.edges, at+1)
	return next - 1
}

// Add counts what a spender used in a bucket that begins within the span.
func (h *History) Add(spender string, bucketStart, amount int64) error {
	k := spenderPeriod{spender, h.periodAt(bucketStart)}
	h.used[k] = saturate.Add(h.used[k], amount)
	if len(h.used) > MaxSums {
		return ErrTooManySums
	}
	return nil
}

// Distribution describes what one spender uses in one period. Periods without usage are left out.
type Distribution struct {
	Spenders         int
	Median, P95, Max int64 // by nearest rank, so each is an amount that somebody has used
}

// Distribution leaves the period that has now out of the percentiles, because it would lower them, unless there is no other.
func (h *History) Distribution(now int64) (d Distribution) {
	var finished, running []int64
	present, spenders := h.periodAt(now), map[string]bool{}
	for k, amount := range h.used {
		switch {
		case amount <= 0: // its calls were voided
			continue
		case k.period < present:
			finished = append(finished, amount)
		default:
			running = append(running, amount)
		}
		spenders[k.spender], d.Max = true, max(d.Max, amount)
	}
	if len(finished) == 0 {
		finished = running
	}
	if d.Spenders = len(spenders); d.Spenders > 0 {
		slices.Sort(finished)
		d.Median, d.P95 = percentile(finished, 50), percentile(finished, 95)
	}
	return d
}

func percentile(sorted []int64, percent int) int64 { return sorted[(len(sorted)*percent+99)/100-1] }

// Stopped is a spender who used more than a limit.
type Stopped struct {
	Spender string
	Periods int   // in which they did
	Max     int64 // that they used in one
	Excess  int64 // over the limit, in all of them
}

// Stopped returns whom a limit would have stopped, most often first.
func (h *History) Stopped(limit int64) []Stopped {
	bySpender := map[string]Stopped{}
	for k, amount := range h.used {
		if amount > limit {
			s := bySpender[k.spender]
			bySpender[k.spender] = Stopped{Spender: k.spender, Periods: s.Periods + 1, Max: max(s.Max, amount), Excess: saturate.Add(s.Excess, amount-limit)}
		}
	}
	return sorting.CollectBy(maps.Values(bySpender), func(a, b Stopped) int {
		return cmp.Or(cmp.Compare(b.Periods, a.Periods), cmp.Compare(b.Excess, a.Excess), cmp.Compare(a.Spender, b.Spender))
	})
}
