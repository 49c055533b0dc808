package period

import (
	"fmt"
	"iter"
	"time"
)

// zone is a time zone. It is immutable and safe for concurrent use.
type zone struct {
	loc    *time.Location // nil: UTC, without a look-up
	update *update        // nil: the rules have always been the same
}

var utc = &zone{}

// span is a span of time, [from, until) in Unix milliseconds, in which a zone keeps one offset, in
// milliseconds east of UTC. The next span may have the same offset.
type span struct {
	from, until int64
	offset      int64
}

// maxOffset exceeds every offset from UTC that a zone ever had. Alaska's 15:13:42 before 1867 is
// the largest.
const maxOffset = 16 * HourMS

// span returns the span that contains at. The loops that go from span to span end only because from ≤ at < until.
func (z *zone) span(at int64) span {
	s := span{from: -1 << 63, until: Forever}
	if z.loc == nil {
		return s
	}
	t := time.UnixMilli(at).In(z.loc)
	_, offset := t.Zone()
	s.offset = int64(offset) * 1000
	from, until := t.ZoneBounds()
	if !from.IsZero() {
		s.from = from.UnixMilli()
	}
	if !until.IsZero() {
		s.until = until.UnixMilli()
	}
	// Where a zone follows a yearly rule, ZoneBounds ends every year after 365 days, also when it is asked
	// about a leap year's 366th: https://go.dev/issue/81583.
	if s.until <= at {
		s.until += DayMS
	}
	if at < s.from || at >= s.until {
		panic(fmt.Sprintf("time does not advance: in %s, the offset at %d is said to last from %d until %d", z.loc, at, s.from, s.until))
	}
	return s
}

// first returns the first instant at which the wall clock shows local or later. It never decreases
// with local. hint is any span of the zone, and becomes the one in which the instant lies.
func (z *zone) first(local int64, hint *span) int64 {
	for range 2 {
		at := local - hint.offset
		if hint.from <= at-2*maxOffset && at < hint.until || z.loc == nil {
			return at // before hint.from every clock showed less than local
		}
		*hint = z.span(at)
	}
	// Near a change of the clocks. No clock can show local before local − maxOffset, so begin there
	// and go span by span.
	for s := z.span(local - maxOffset); ; s = z.span(s.until) {
		if at := max(s.from, local-s.offset); at < s.until {
			*hint = s
			return at
		}
	}
}

// unchangedSince returns the latest instant, not before start, at which the offset became that of
// s. It returns start or an earlier instant if the offset has not changed since.
func (z *zone) unchangedSince(s span, start int64) int64 {
	offset := s.offset
	for s.from > start {
		before := z.span(s.from - 1)
		if before.offset != offset {
			break
		}
		s = before
	}
	return s.from
}

// unchangedUntil reverses unchangedSince: it returns the first instant at which the offset differs,
// if that is before end.
func (z *zone) unchangedUntil(s span, end int64) int64 {
	offset := s.offset
	for s.until < end {
		after := z.span(s.until)
		if after.offset != offset {
			break
		}
		s = after
	}
	return s.until
}

// offsets implements Zone.Offsets.
func (z *zone) offsets(from, to int64) iter.Seq2[int64, int64] {
	return func(yield func(int64, int64) bool) {
		for at := from; at < to; {
			s := z.span(at)
			if !yield(at, s.offset) {
				return
			}
			at = z.unchangedUntil(s, to)
		}
	}
}
