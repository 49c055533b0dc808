package ledger

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
)

func TestThePeriodBeforeIsAsLongAndAtTheSamePlace(t *testing.T) {
	const layout = "2006-01-02 15"
	zone, _ := period.Location("Europe/Berlin")
	at := func(text string) int64 {
		parsed, _ := time.ParseInLocation(layout, "2026-"+text, zone)
		return parsed.UnixMilli()
	}
	for _, c := range []struct {
		soFar                      bool
		from, to, baseFrom, baseTo string
	}{
		{true, "03-01 00", "03-10 14", "02-01 00", "02-10 14"},
		{true, "03-01 00", "03-31 14", "02-01 00", "03-01 00"},
		{false, "02-01 00", "03-01 00", "01-01 00", "02-01 00"},
		{false, "04-01 00", "07-01 00", "01-01 00", "04-01 00"},
		{false, "06-01 00", "06-08 00", "05-25 00", "06-01 00"},
		{false, "03-30 00", "04-06 00", "03-23 00", "03-30 00"}, // the clocks changed
		{true, "06-09 00", "06-09 14", "06-08 00", "06-08 14"},
		{false, "06-09 09", "06-09 12", "06-09 06", "06-09 09"},
	} {
		if from, to := periodBefore(at(c.from), at(c.to), period.Newest().Zone(zone.String()), c.soFar); from != at(c.baseFrom) || to != at(c.baseTo) {
			t.Errorf("%+v: %v to %v", c, time.UnixMilli(from).In(zone), time.UnixMilli(to).In(zone))
		}
	}
}
