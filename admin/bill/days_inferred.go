package bill

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Span is a time in Unix milliseconds, with both ends.
type Span struct{ First, Last int64 }

func (s *Span) add(at int64) {
	s.First = min(cmp.Or(s.First, at), at)
	s.Last = max(s.Last, at)
}

// namedDays matches the end of spend-report-ID-2026-12-01-to-2026-12-31.csv, as Claude names its export.
var namedDays = regexp.MustCompile(`(20\d\d-\d\d-\d\d)[ _-]*(?i:to|through|–|\.\.)?[ _-]*(20\d\d-\d\d-\d\d)`)

// DaysInName returns the first and the last day that a file's name states, or two empty texts.
func DaysInName(name string) (first, last string) {
	found := namedDays.FindStringSubmatch(name)
	if found == nil {
		return "", ""
	}
	from, errFrom := time.Parse(time.DateOnly, found[1])
	to, errTo := time.Parse(time.DateOnly, found[2])
	if errFrom != nil || errTo != nil || to.Before(from) {
		return "", ""
	}
	return found[1], found[2]
}

// shortDates finds out how a file means dates such as 10/1/25, which have three readings.
type shortDates struct {
	seen      map[string]bool
	separator string
	layout    string // empty: there is not exactly one reading
}

func (s *shortDates) learn(date string) {
	if isISO(date) {
		return
	}
	parts := yearLast.FindStringSubmatch(date)
	if parts == nil || len(parts[4]) != 2 {
		return
	}
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	s.seen[parts[0]] = true
	s.separator = parts[2]
}

// choose takes the only reading that has all dates within an expected time. If it has seen all, two that agree are one.
func (s *shortDates) choose(expected []Span, hasSeenAll bool) {
	dates := slices.Collect(maps.Keys(s.seen))
	for _, span := range expected {
		var chosen []int64
		for _, order := range []string{"1/2/06", "2/1/06", "06/1/2"} {
			layout := strings.ReplaceAll(order, "/", s.separator)
			switch reading := readWithin(dates, layout, span); {
			case reading == nil:
			case chosen == nil:
				chosen = reading
				s.layout = layout
			case !hasSeenAll || !slices.Equal(reading, chosen):
				s.layout = ""
				return
			}
		}
		if chosen != nil {
			return
		}
	}
}

// readWithin returns nil unless every date fits the layout and the span.
func readWithin(dates []string, layout string, span Span) (all []int64) {
	for _, date := range dates {
		t, err := time.Parse(layout, date)
		if err != nil || t.UnixMilli() < span.First || t.UnixMilli() > span.Last {
			return nil
		}
		all = append(all, t.UnixMilli())
	}
	return all
}
