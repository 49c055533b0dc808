package journal

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestJournalKnowsWhichReservationsAreRows(t *testing.T) {
	jt := newRig(t, vfs.NewMem())
	j, _ := jt.open()
	exp := jt.now.Load() + 1000
	want := []Reservation{
		{ID: testID(1), Account: "acme", Expires: exp, Holds: testHolds(MaxHolds)},
		{ID: testID(2), Account: "acme", Expires: exp, Holds: testHolds(MaxHolds), Logged: true},
		{ID: testID(3), Account: "acme", Expires: exp, Holds: testHolds(0), Logged: true},
		{ID: testID(4), Account: "acme", Expires: exp, Holds: testHolds(2), Logged: true, Step: 3, Caller: []byte("who")},
	}
	mustDo(t, j.Reserve(&want[0]), j.Reserve(&want[1]), j.Reserve(&want[2]), holdIn(j, testID(4), "acme", exp, testHolds(1)), j.Grow(&want[3]))
	for range 2 { // from the segment, and then from the base
		j.Crash()
		var s State
		j, s = jt.open()
		if diff := cmp.Diff(want, s.Reservations); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestARowDoesNotMoveTheWatermark(t *testing.T) {
	jt := newRig(t, vfs.NewMem())
	j, _ := jt.open()
	leased := jt.now.Load() + 60_000
	row := Reservation{ID: testID(2), Account: "acme", Expires: jt.now.Load() + schema.MaxReserveTTL.Milliseconds(), Logged: true}
	mustDo(t, holdIn(j, testID(1), "acme", leased, nil), j.Reserve(&row), j.Grow(&row))
	j.Crash()
	jt.kernel = KernelBoot{2}
	if _, s := jt.open(); !s.Rebooted || s.Watermark < leased || s.Watermark > leased+MarkAhead.Milliseconds() {
		t.Errorf("%+v, want a watermark just after %d", s, leased)
	}
}

func TestRowsMayBeMissingUntilTheyAreRemembered(t *testing.T) {
	jt := newRig(t, vfs.NewMem())
	var j *Journal
	start := func(when string, forgot bool) {
		t.Helper()
		var s State
		if j, s = jt.open(); s.Forgot != forgot {
			t.Errorf("%s: forgot %v, want %v", when, s.Forgot, forgot)
		}
	}
	start("in an empty directory", true)
	j.Crash()
	start("again, before they were remembered", true)
	mustDo(t, j.Remembered())
	j.Crash()
	start("after a crash of the process", false)
	j.Crash()
	jt.kernel = KernelBoot{2}
	start("after a crash of the machine", true)
	mustDo(t, j.Close())
	jt.now.Add(schema.MaxLeasedTTL.Milliseconds())
	start("after the watermark and an orderly stop", true)
	mustDo(t, j.Remembered(), j.Remembered())
	j.Crash()
	start("once remembered", false)
}
