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

// zoneToCome is a placeholder time zone for a date that was typed without a time of day. The real zone is that of the
// date's resource or account, which is not yet known while flags and files are parsed.
var zoneToCome = time.FixedZone("date", 0)

// IsDate reports whether a result of ParseTime is a plain date, whose time zone is still to be resolved.
func IsDate(t time.Time) bool { return t.Location() == zoneToCome }

// ParseTime parses an RFC 3339 time, or a date such as 2026-01-31. InLocation gives the date its time zone later.
func ParseTime(text string) (time.Time, error) {
	if t, err := time.ParseInLocation(time.DateOnly, text, zoneToCome); err == nil {
		return t, nil
	}
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	return time.Time{}, message.New("%q is not a date or a time. Write it as 2026-01-31 or 2026-01-31T12:00:00Z.", text)
}

// InLocation returns the instant at which a date from ParseTime begins in a time zone. Days begin as they do for
// budgets, even if a clock change skips midnight. A time that is not a plain date is returned unchanged.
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

// Moment is a flag that takes a time or a date. WithAdmin resolves a date in the account's time zone.
type Moment struct {
	time.Time
	date time.Time // date is the date that the user typed, or zero if the user typed a full time.
}

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *Moment) UnmarshalText(b []byte) (err error) {
	if m.Time, err = ParseTime(string(b)); IsDate(m.Time) {
		m.date = m.Time
	}
	if err == nil && m.IsZero() {
		m.Time = m.Add(time.Nanosecond) // Go's zero time means an omitted flag, so shift it slightly.
	}
	return err
}

// UnmarshalJSON overrides the method of the embedded time.Time, which does not accept a plain date.
func (m *Moment) UnmarshalJSON(b []byte) error {
	var text string
	if err := json.Unmarshal(b, &text); err != nil {
		return err
	}
	return m.UnmarshalText([]byte(text))
}

// OrNil returns a pointer to the flag's time, or nil if the flag was not given. The result is not a copy, so it changes
// when ReadIn later resolves a date in a time zone.
func (m *Moment) OrNil() *time.Time {
	if m.IsZero() {
		return nil
	}
	return &m.Time
}

// IsDate reports whether the user typed a date without a time of day.
func (m *Moment) IsDate() bool { return !m.date.IsZero() }

// ReadIn sets a flag that holds a date to the start of that day in the time zone. A full time is left unchanged.
func (m *Moment) ReadIn(zone period.Zone) {
	if m.IsDate() {
		m.Time = InLocation(m.date, zone)
	}
}

// readDates sets each flag that holds a date to the start of that day in the account's time zone. It skips --anchor,
// whose date is read in the time zone of the budget or credit grant.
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

// accountOf returns the value of the command's account argument or flag, or "" if the command has neither.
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

// ZoneOf returns an account's time zone. It returns UTC if the account ID is empty or the lookup fails.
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

// AccountZone returns an account's time zone, under the version of the time zone rules that the account uses.
func AccountZone(a client.Account) period.Zone { return period.Rules(a.TimezoneRules).Zone(a.Timezone) }

// ReadAnchor returns the instant at which an anchor date (the date that a budget's periods are aligned to) begins in a
// time zone. If a stored budget has the same anchor date under older time zone rules, ReadAnchor returns that budget's
// instant, because a different instant would create a new budget.
func (s *Conn) ReadAnchor(
	ctx context.Context, account string, anchor time.Time, zone string, stored []client.Cadence,
) time.Time {
	if !IsDate(anchor) {
		return anchor
	}
	own, _ := s.ZoneOf(ctx, account) // If the lookup fails, the budget's write reports any real problem.
	for _, earlier := range earlierRules(own.Rules.Zone(zone)) {
		start := InLocation(anchor, earlier)
		isStored := func(c client.Cadence) bool { return c.Timezone == zone && c.Anchor != nil && c.Anchor.Equal(start) }
		if slices.ContainsFunc(stored, isStored) {
			return start
		}
	}
	return InLocation(anchor, own.Rules.Zone(zone))
}

// earlierRules returns the time zone under each older version of the time zone rules, newest first.
func earlierRules(zone period.Zone) (earlier []period.Zone) {
	for zone.Rules != "" {
		zone.Rules = zone.Rules.Previous()
		earlier = append(earlier, zone)
	}
	return earlier
}

// EarlierReadings returns the time zones in which an earlier run of the same command may have resolved a date. These
// are the given zone under each older version of the time zone rules, and UTC, which release 0.5.0 used.
func EarlierReadings(zone period.Zone) []period.Zone {
	return append(earlierRules(zone), period.Zone{})
}

// timeColumns lists the titles of the table columns that hold a time.
var timeColumns = []string{"PERIOD STARTED", "PERIOD STARTS", "PERIOD ENDED", "PERIOD ENDS", "LAST SIGN-IN", "OLD SECRET USED",
	"DELETED", "FINISHED", "IMPORTED", "LAST HEARD", "REFRESHED", "SINCE",
	"AT", "FROM", "UNTIL", "EXPIRES", "RESETS", "RENEWS", "CREATED", "FINALIZED", "LAST CALL", "LAST USED", "LAST RUN", "NEXT", "FIRST", "PURGE AT"}

// inZone returns the table columns, changed to show times in the time zone of the command's account.
func inZone(s *Conn, columns []filledColumn) []filledColumn {
	holdsTimes := func(c filledColumn) bool { return slices.Contains(timeColumns, c.title) }
	if s.NamedAccount == "" || !slices.ContainsFunc(columns, holdsTimes) {
		return columns
	}
	// If the lookup fails, times are shown in UTC. They remain correct, because each is printed with its UTC offset.
	zone, _ := s.ZoneOf(context.Background(), s.NamedAccount)
	for _, c := range columns {
		if !holdsTimes(c) {
			continue
		}
		for i, inUTC := range c.cells {
			// A time at or after period.MaxTime stays in UTC, because RFC 3339 cannot show a local year of 10000.
			if t, err := time.Parse(time.RFC3339, inUTC); err == nil && t.UnixMilli() < period.MaxTime {
				c.cells[i] = t.In(zone.Location()).Format(time.RFC3339)
			}
		}
	}
	return columns
}
