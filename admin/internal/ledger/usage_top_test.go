package ledger

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
)

func TestSpansCoverATimeWithTheLongestBuckets(t *testing.T) {
	at := func(text string) int64 {
		moment, err := time.Parse("2006-01-02T15", text)
		if err != nil {
			t.Fatal(err)
		}
		return moment.UnixMilli()
	}
	for _, c := range []struct {
		from, to, zone string
		want           []UsageSpan
	}{
		{"2026-12-03T09", "2026-12-03T17", "UTC", []UsageSpan{{Bucket: "hour", From: at("2026-12-03T09"), To: at("2026-12-03T17")}}},
		{"2026-12-03T00", "2026-12-05T00", "UTC", []UsageSpan{{Bucket: "day", From: at("2026-12-03T00"), To: at("2026-12-05T00")}}},
		{"2026-12-01T00", "2027-01-01T00", "UTC", []UsageSpan{{Bucket: "month", From: at("2026-12-01T00"), To: at("2027-01-01T00")}}},
		{"2026-10-30T22", "2027-01-02T03", "UTC", []UsageSpan{
			{Bucket: "hour", From: at("2026-10-30T22"), To: at("2026-10-31T00")}, {Bucket: "day", From: at("2026-10-31T00"), To: at("2026-11-01T00")},
			{Bucket: "month", From: at("2026-11-01T00"), To: at("2027-01-01T00")}, {Bucket: "day", From: at("2027-01-01T00"), To: at("2027-01-02T00")},
			{Bucket: "hour", From: at("2027-01-02T00"), To: at("2027-01-02T03")}}},
		{"2026-11-30T23", "2026-12-31T23", "Europe/Berlin", []UsageSpan{{Bucket: "month", From: at("2026-11-30T23"), To: at("2026-12-31T23")}}},
	} {
		if diff := cmp.Diff(c.want, report.Spans(at(c.from), at(c.to), period.Newest().Zone(c.zone))); diff != "" {
			t.Errorf("%s to %s in %s (-want +got)\n%s", c.from, c.to, c.zone, diff)
		}
	}
}
