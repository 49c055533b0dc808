package period

import (
	"testing"

	"pgregory.net/rapid"
)

func TestPeriodsWithACount(t *testing.T) {
	for _, c := range []struct {
		every                        Every
		count                        int32
		zone, anchor, at, start, end string
	}{
		{EveryMinute, 15, "Asia/Kathmandu", "", "2026-03-01T10:20:00Z", "2026-03-01T10:15:00Z", "2026-03-01T10:30:00Z"},
		{EveryMinute, 90, "UTC", "", "2026-03-01T02:00:00Z", "2026-03-01T01:30:00Z", "2026-03-01T03:00:00Z"},
		{EveryHour, 5, "UTC", "", "1970-01-02T00:30:00Z", "1970-01-01T20:00:00Z", "1970-01-02T01:00:00Z"},
		{EveryHour, 5, "Europe/Berlin", "2026-03-28T20:00:00Z", "2026-03-29T02:00:00Z", "2026-03-29T01:00:00Z", "2026-03-29T06:00:00Z"},
		{EveryHour, 6, "Europe/Berlin", "", "2026-03-29T02:00:00Z", "2026-03-28T23:00:00Z", "2026-03-29T04:00:00Z"}, // 5 hours
		{EveryHour, 6, "Europe/Berlin", "", "2026-10-25T02:00:00Z", "2026-10-24T22:00:00Z", "2026-10-25T05:00:00Z"}, // 7 hours
		{EveryDay, 3, "Europe/Berlin", "2026-03-27T23:00:00Z", "2026-03-29T12:00:00Z", "2026-03-27T23:00:00Z", "2026-03-30T22:00:00Z"},
		{EveryWeek, 2, "UTC", "", "1970-01-13T00:00:00Z", "1970-01-12T00:00:00Z", "1970-01-26T00:00:00Z"},
		{EveryMonth, 6, "UTC", "", "2026-08-10T00:00:00Z", "2026-07-01T00:00:00Z", "2027-01-01T00:00:00Z"},
		{EveryMonth, 2, "UTC", "2025-12-31T00:00:00Z", "2026-03-01T00:00:00Z", "2026-02-28T00:00:00Z", "2026-04-30T00:00:00Z"},
	} {
		cadence := Cadence{Every: c.every, Timezone: c.zone}
		if c.anchor != "" {
			cadence = anchored(c.every, c.zone, c.anchor)
		}
		cadence.Count = c.count
		if start, end := Newest().Period(cadence, instant(c.at)); rfc(start) != c.start || rfc(end) != c.end {
			t.Errorf("%+v: [%s, %s)", c, rfc(start), rfc(end))
		}
	}
}

func TestPeriodsWithACountTileTime(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCadence(t)
		c.Count = rapid.Int32Range(1, c.Every.MaxCount()).Draw(t, "count")
		at := drawTime(t, c.Timezone, "at")
		if valid(c) {
			checkTiles(t, c, at)
		}
	})
}
