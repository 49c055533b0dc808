package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/alecthomas/kong"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/message"
)

// A date without a zone is read in the zone of its object, or else of its account. Neither is known while flags and
// files are parsed, so until then a date is midnight in zoneToCome.
var zoneToCome = time.FixedZone("date", 0)

func isDate(t time.Time) bool { return t.Location() == zoneToCome }

// parseTime reads RFC 3339, or a date.
func parseTime(text string) (time.Time, error) {
	if t, err := time.ParseInLocation(time.DateOnly, text, zoneToCome); err == nil {
		return t, nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	return time.Time{}, message.New("%q is not a date or a time. Write it as 2026-01-31 or 2026-01-31T12:00:00Z.", text)
}

// inLocation returns when a date begins in a zone, as budgets and sums count it, even if its midnight is skipped. It
// returns any other time as it is.
func inLocation(t time.Time, zone period.Zone) time.Time {
	if !isDate(t) {
		return t
	}
	noon := time.Date(t.Year(), t.Month(), t.Day(), 12, 0, 0, 0, zone.Location())
	if noon.UnixMilli() <= period.MinTime || noon.UnixMilli() >= period.MaxTime {
		return t.UTC()
	}
	start, _ := zone.Day(noon.UnixMilli())
	return time.UnixMilli(start).UTC()
}

// moment is a time flag. Conn.readDates gives a date its zone.
type moment struct {
	time.Time
	date time.Time // as it was typed; zero: it was a time
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *moment) UnmarshalText(b []byte) (err error) {
	if m.Time, err = parseTime(string(b)); isDate(m.Time) {
		m.date = m.Time
	}
	if err == nil && m.IsZero() {
		m.Time = m.Add(time.Nanosecond) // Go's zero time would count as no flag, and so as no expiry
	}
	return err
}

// UnmarshalJSON takes the place of that of time.Time, which takes no date.
func (m *moment) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return err
	}
	return m.UnmarshalText([]byte(text))
}

// orNil returns nil for a flag that was not given. The result follows later readings of the flag.
func (m *moment) orNil() *time.Time {
	if m.IsZero() {
		return nil
	}
	return &m.Time
}

func (m *moment) isDate() bool { return !m.date.IsZero() }

// readIn reads a date in a zone. A time stays as it is.
func (m *moment) readIn(zone period.Zone) {
	if m.isDate() {
		m.Time = inLocation(m.date, zone)
	}
}

// accountOf returns the account that a command names, or "".
func accountOf(k *kong.Context) string {
	values := slices.Clone(k.Selected().Positional)
	for _, f := range k.Selected().Flags {
		values = append(values, f.Value)
	}
	for _, v := range values {
		if account, ok := v.Target.Interface().(string); ok && v.Name == "account" {
			return account
		}
	}
	return ""
}

// isHidden reports whether a read failed because there is nothing, or nothing for the caller. The write that follows
// says what is wrong, if anything is.
func isHidden(err error) bool {
	return errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden)
}

// zoneOf returns an account's time zone. It is UTC without an account, and with an error.
func (s *Conn) zoneOf(ctx context.Context, account string) (period.Zone, error) {
	if zone, known := s.zones[account]; known {
		return zone, nil
	}
	utc := period.Newest().Zone("")
	if account == "" {
		return utc, nil
	}
	a, err := s.Account(ctx, account)
	if err != nil {
		return utc, message.New("The account's time zone could not be read: %w", err)
	}
	if s.zones == nil {
		s.zones = map[string]period.Zone{}
	}
	s.zones[account] = accountZone(a)
	return s.zones[account], nil
}

func accountZone(a client.Account) period.Zone { return period.Rules(a.TimezoneRules).Zone(a.Timezone) }

// readAnchor returns when an anchor's date begins in a zone. If a stored cadence has that date by the rules that the zone
// had before, it returns that anchor: any other would make a new budget.
func (s *Conn) readAnchor(ctx context.Context, account string, anchor time.Time, zone string, stored []client.Cadence) time.Time {
	if !isDate(anchor) {
		return anchor
	}
	own, _ := s.zoneOf(ctx, account) // the write says what is wrong, if anything is
	for _, earlier := range earlierRules(own.Rules.Zone(zone)) {
		start := inLocation(anchor, earlier)
		isStored := func(c client.Cadence) bool { return c.Timezone == zone && c.Anchor != nil && c.Anchor.Equal(start) }
		if slices.ContainsFunc(stored, isStored) {
			return start
		}
	}
	return inLocation(anchor, own.Rules.Zone(zone))
}

// earlierRules returns a zone as it was before each update of its rules.
func earlierRules(zone period.Zone) (earlier []period.Zone) {
	for zone.Rules != "" {
		zone.Rules = zone.Rules.Previous()
		earlier = append(earlier, zone)
	}
	return earlier
}

// earlierReadings returns the zones in which a command that is repeated may first have read its date: by earlier rules, or
// in UTC as release 0.5.0 did.
func earlierReadings(zone period.Zone) []period.Zone {
	return append(earlierRules(zone), period.Zone{})
}

// readDates reads the command's dates in its account's zone. An anchor has the zone of its budget or grant instead.
func (s *Conn) readDates(ctx context.Context, k *kong.Context) error {
	for _, f := range k.Selected().Flags {
		m, ok := f.Target.Addr().Interface().(*moment)
		if !ok || !m.isDate() || f.Name == "anchor" {
			continue
		}
		zone, err := s.zoneOf(ctx, s.account)
		if errors.Is(err, client.ErrForbidden) {
			fmt.Fprintf(s.warnings, "warning: --%s is read in UTC, because this token cannot read the account's time zone\n", f.Name)
		} else if err != nil && !isHidden(err) {
			return err
		}
		m.readIn(zone)
	}
	return nil
}

// timeColumns are the titles of the columns that hold a time.
var timeColumns = []string{"PERIOD STARTED", "PERIOD STARTS", "PERIOD ENDED", "PERIOD ENDS", "LAST SIGN-IN", "OLD SECRET USED",
	"DELETED", "FINISHED", "IMPORTED", "LAST HEARD", "REFRESHED", "SINCE",
	"AT", "FROM", "UNTIL", "EXPIRES", "RESETS", "RENEWS", "CREATED", "FINALIZED", "LAST CALL", "LAST USED", "LAST RUN", "NEXT", "FIRST", "PURGE AT"}

// inZone returns columns that show their times in the zone of the command's account.
func inZone[R any](s *Conn, columns []column[R]) []column[R] {
	if s.account == "" || !slices.ContainsFunc(columns, func(c column[R]) bool { return slices.Contains(timeColumns, c.title) }) {
		return columns
	}
	zone, _ := s.zoneOf(context.Background(), s.account) // a time says its offset, so UTC is right, too
	return mapped(columns, func(c column[R]) column[R] {
		if inUTC := c.cell; slices.Contains(timeColumns, c.title) {
			c.cell = func(row R) string {
				if t, err := time.Parse(time.RFC3339, inUTC(row)); err == nil && t.UnixMilli() < period.MaxTime { // later, its local year may be 10000
					return t.In(zone.Location()).Format(time.RFC3339)
				}
				return inUTC(row)
			}
		}
		return c
	})
}
