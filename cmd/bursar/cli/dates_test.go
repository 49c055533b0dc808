package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/period"
)

func FuzzADateIsTheStartOfItsDay(f *testing.F) {
	zones := []string{"UTC", "Europe/Berlin", "America/Santiago", "America/Havana", "Australia/Lord_Howe", "Pacific/Kiritimati"}
	for i := range zones {
		for _, text := range []string{"2026-03-29", "2026-09-06", "2026-11-01", "2026-11-01T00:30:00-04:00", "2026-02-30", "0000-01-01", "9999-12-31", "1.11.2026", ""} {
			f.Add(text, uint8(i))
		}
	}
	f.Fuzz(func(t *testing.T, text string, choice uint8) {
		parsed, err := ParseTime(text)
		if err != nil {
			return
		}
		zone := change.Location(zones[int(choice)%len(zones)])
		got := InLocation(parsed, period.Newest().Zone(zone.String()))
		if written, err := time.Parse(time.RFC3339, text); err == nil {
			if !got.Equal(written) {
				t.Fatalf("%s in %s has become %s", text, zone, got)
			}
			return
		}
		if IsDate(got) {
			t.Fatalf("%s has no zone after it was given %s", text, zone)
		}
		if parsed.Year() < 2000 || parsed.Year() > 2099 { // Kiritimati skipped a day in 1994
			return
		}
		if first, before := got.In(zone).Format(time.DateOnly), got.Add(-time.Millisecond).In(zone).Format(time.DateOnly); first != text || before >= text {
			t.Fatalf("%s in %s is read as %s, which is not its first moment", text, zone, got.In(zone))
		}
	})
}

func TestADateStillNamesItsBudgetAfterItsZoneHasChanged(t *testing.T) {
	const zone = "America/Vancouver"
	rules := period.Rules("").Adopt("2026f", time.Date(2027, 1, 10, 0, 0, 0, 0, time.UTC).UnixMilli())
	s := &Conn{zones: map[string]period.Zone{"acme": rules.Zone("UTC")}}
	stored := []client.Cadence{{Every: "month", Timezone: zone, Anchor: new(time.Date(2027, 12, 1, 8, 0, 0, 0, time.UTC))}}
	for text, hour := range map[string]int{"2026-12-01": 8, "2027-12-01": 8, "2027-12-02": 7} {
		date, _ := ParseTime(text)
		if got := s.ReadAnchor(t.Context(), "acme", date, zone, stored); got.Hour() != hour {
			t.Errorf("%s is read as %v, want %d:00 UTC", text, got, hour)
		}
	}
}

// Otherwise one row would have times of two zones.
func TestEveryColumnWithATimeIsShownInTheAccountsZone(t *testing.T) {
	withTime := regexp.MustCompile(`Title: "([^"]+)",.* return (?:cli\.)?FormatTime\(`)
	files, _ := filepath.Glob("../*/*.go") // the commands are in the packages beside this one
	found := 0
	for _, name := range files {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range withTime.FindAllStringSubmatch(string(source), -1) {
			found++
			if !slices.Contains(timeColumns, match[1]) {
				t.Errorf("%s: add %q to timeColumns", name, match[1])
			}
		}
	}
	if found == 0 {
		t.Error("no column was found")
	}
}
