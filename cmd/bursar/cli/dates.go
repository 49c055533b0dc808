package cli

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

func IsDate(t time.Time) bool { return t.Location() == zoneToCome }

// ParseTime reads RFC 3339, or a date.
func ParseTime(text string) (time.Time, error) {
	if t, err := time.ParseInLocation(time.DateOnly, text, zoneToCome); err == nil {
		return t, nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	return time.Time{}, message.New("%q is not a date or a time. Write it as 2026-01-31 or 2026-01-31T12:00:00Z.", text)
}

// InLocation returns when a date begins in a zone, as budgets and sums count it, even if its midnight is skipped. It
// returns any other time as it is.
func InLocation(t time.Time, zone period.Zone) time.Time {
	if !IsDate(t) {
		return t
	}
	noon := time.Date(t.Year(), t.Month(), t.Day(), 12, 0, 0, 0, zone.Location())
	if noon.UnixMilli() <= period.MinTime || noon.UnixMilli() >= period.MaxTime {
		return t.UTC()
	}
	start, _ := zone.Day(noon.UnixMilli())
	return time.UnixMilli(start).UTC()
}

// Moment is a time flag. Conn.readDates gives a date its zone.
type Moment struct {
	time.Time
	date time.Time // as it was typed; zero: it was a time
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Moment) UnmarshalText(b []byte) (err error) {
	if m.Time, err = ParseTime(string(b)); IsDate(m.Time) {
		m.date = m.Time
	}
	if err == nil && m.IsZero() {
		m.Time = m.Add(time.Nanosecond) // Go's zero time would count as no flag, and so as no expiry
	}
	return err
}

// UnmarshalJSON takes the place of that of time.Time, which takes no date.
func (m *Moment) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return err
	}
	return m.UnmarshalText([]byte(text))
}

// OrNil returns nil for a flag that was not given. The result follows later readings of the flag.
func (m *Moment) OrNil() *time.Time {
	if m.IsZero() {
		return nil
	}
	return &m.Time
}

func (m *Moment) IsDate() bool { return !m.date.IsZero() }

// ReadIn reads a date in a zone. A time stays as it is.
func (m *Moment) ReadIn(zone period.Zone) {
	if m.IsDate() {
		m.Time = InLocation(m.date, zone)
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

// IsHidden reports whether a read failed because there is nothing, or nothing for the caller. The write that follows
// says what is wrong, if anything is.
func IsHidden(err error) bool {
	return errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrForbidden)
}

// ZoneOf returns an account's time zone. It is UTC without an account, and with an error.
func (s *Conn) ZoneOf(ctx context.Context, account string) (period.Zone, error) {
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
	s.zones[account] = AccountZone(a)
	return s.zones[account], nil
}

func AccountZone(a client.Account) period.Zone { return period.Rules(a.TimezoneRules).Zone(a.Timezone) }

// ReadAnchor returns when an anchor's date begins in a zone. If a stored cadence has that date by the rules that the zone
// had before, it returns that anchor: any other would make a new budget.
func (s *Conn) ReadAnchor(
	ctx context.Context, account string, anchor time.Time, zone string, stored []client.Cadence,
) time.Time {
	if !IsDate(anchor) {
		return anchor
	}
	own, _ := s.ZoneOf(ctx, account) // the write says what is wrong, if anything is
	for _, earlier := range earlierRules(own.Rules.Zone(zone)) {
		start := InLocation(anchor, earlier)
		isStored := func(c client.Cadence) bool { return c.Timezone == zone && c.Anchor != nil && c.Anchor.Equal(start) }
		if slices.ContainsFunc(stored, isStored) {
			return start
		}
	}
	return InLocation(anchor, own.Rules.Zone(zone))
}

// earlierRules returns a zone as it was before each update of its rules.
func earlierRules(zone period.Zone) (earlier []period.Zone) {
	for zone.Rules != "" {
		zone.Rules = zone.Rules.Previous()
		earlier = append(earlier, zone)
	}
	return earlier
}

// EarlierReadings returns the zones in which a command that is repeated may first have read its date: by earlier rules, or
// in UTC as release 0.5.0 did.
func EarlierReadings(zone period.Zone) []period.Zone {
	return append(earlierRules(zone), period.Zone{})
}

// readDates reads the command's dates in its account's zone. An anchor has the zone of its budget or grant instead.
func (s *Conn) readDates(ctx context.Context, k *kong.Context) error {
	for _, f := range k.Selected().Flags {
		m, ok := f.Target.Addr().Interface().(*Moment)
		if !ok || !m.IsDate() || f.Name == "anchor" {
			continue
		}
		zone, err := s.ZoneOf(ctx, s.NamedAccount)
		if errors.Is(err, client.ErrForbidden) {
			fmt.Fprintf(s.Warnings,
				"warning: --%s is read in UTC, because this token cannot read the account's time zone\n", f.Name)
		} else if err != nil && !IsHidden(err) {
			return err
		}
		m.ReadIn(zone)
	}
	return nil
}

// timeColumns are the titles of the columns that hold a time.
var timeColumns = []string{"PERIOD STARTED", "PERIOD STARTS", "PERIOD ENDED", "PERIOD ENDS", "LAST SIGN-IN", "OLD SECRET USED",
	"DELETED", "FINISHED", "IMPORTED", "LAST HEARD", "REFRESHED", "SINCE",
	"AT", "FROM", "UNTIL", "EXPIRES", "RESETS", "RENEWS", "CREATED", "FINALIZED", "LAST CALL", "LAST USED", "LAST RUN", "NEXT", "FIRST", "PURGE AT"}

// InZone returns columns that show their times in the zone of the command's account.
func InZone[R any](s *Conn, columns []Column[R]) []Column[R] {
	if s.NamedAccount == "" || !slices.ContainsFunc(columns,
		func(c Column[R]) bool { return slices.Contains(timeColumns, c.Title) }) {
		return columns
	}
	zone, _ := s.ZoneOf(context.Background(), s.NamedAccount) // a time says its offset, so UTC is right, too
	return Mapped(columns, func(c Column[R]) Column[R] {
		if inUTC := c.Cell; slices.Contains(timeColumns, c.Title) {
			c.Cell = func(row R) string {
				if t, err := time.Parse(time.RFC3339, inUTC(row)); err == nil && t.UnixMilli() < period.MaxTime { // later, its local year may be 10000
					return t.In(zone.Location()).Format(time.RFC3339)
				}
				return inUTC(row)
			}
		}
		return c
	})
}
