package period

import (
	"archive/zip"
	"bytes"
	_ "embed"
	"fmt"
	"io"
	"sync"
	"time"
)

// Time zones must mean the same on every replica and on every machine, because
// periods are part of the replicated state. time.LoadLocation does not promise that: it
// reads $ZONEINFO and the operating system's files before it falls back on what
// time/tzdata embeds, and what that embeds depends on the version of Go. So the
// IANA database is pinned here, and nothing else is ever consulted.
//
// zoneinfo.zip is version 2025c of the database (public domain), as compiled and
// shipped in lib/time of Go 1.26. Replacing it can move the boundaries of periods: do it
// in a version of its own, and upgrade all nodes within the same period.
//
//go:embed zoneinfo.zip
var zoneinfo []byte

// zone is a time zone. It is immutable and safe for concurrent use.
type zone struct {
	loc *time.Location // nil: UTC, without a look-up
}

var utc = &zone{}

// zones caches the results of loadZone. It has only names in the database, which are some 600.
var zones sync.Map // string → *zone

// zoneFiles indexes the database by name.
var zoneFiles = sync.OnceValue(func() map[string]*zip.File {
	r, err := zip.NewReader(bytes.NewReader(zoneinfo), int64(len(zoneinfo)))
	if err != nil {
		panic("the embedded time zone database is damaged: " + err.Error())
	}
	files := make(map[string]*zip.File, len(r.File))
	for _, f := range r.File {
		if !f.FileInfo().IsDir() {
			files[f.Name] = f
		}
	}
	return files
})

// zoneOf returns the zone with the name, or UTC if there is none.
func zoneOf(name string) *zone {
	if z, err := loadZone(name); err == nil {
		return z
	}
	return utc
}

// loadZone returns the zone with the IANA name. Names are case-sensitive; empty
// is UTC, and so is "UTC".
func loadZone(name string) (*zone, error) {
	if name == "" || name == "UTC" {
		return utc, nil
	}
	if z, ok := zones.Load(name); ok {
		return z.(*zone), nil
	}
	f := zoneFiles()[name]
	if f == nil {
		return nil, fmt.Errorf("no time zone is called %q", name)
	}
	r, err := f.Open()
	if err != nil {
		return nil, fmt.Errorf("time zone %q: %w", name, err)
	}
	data, err := io.ReadAll(r)
	if err != nil {
		return nil, fmt.Errorf("time zone %q: %w", name, err)
	}
	loc, err := time.LoadLocationFromTZData(name, data)
	if err != nil {
		return nil, fmt.Errorf("time zone %q: %w", name, err)
	}
	z, _ := zones.LoadOrStore(name, &zone{loc: loc})
	return z.(*zone), nil
}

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

// Location returns the time zone with an IANA name from this package's database, for writing times
// as an account sees them. Empty is UTC.
func Location(name string) (*time.Location, error) {
	z, err := loadZone(name)
	if err != nil {
		return nil, err
	}
	if z.loc == nil {
		return time.UTC, nil
	}
	return z.loc, nil
}
