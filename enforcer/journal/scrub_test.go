package journal

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/test/filesearch"
)

func TestAScrubDropsWhatHasEndedAndKeepsWhatStands(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	exp := jt.now.Load() + 60_000
	mustDo(t, j.Scrub(), holdIn(j, testID(1), "purged-account", exp, testHolds(1)), holdIn(j, testID(2), "acme", exp, testHolds(1)), j.End(testID(1)))
	if found, _ := filesearch.Find(jt.fs, jt.dir, "purged-account"); len(found) == 0 {
		t.Fatal("a reservation that has ended has left the journal by itself")
	}
	mustDo(t, j.Scrub(), j.Scrub(), holdIn(j, testID(3), "acme", exp, testHolds(1)))
	if found, err := filesearch.Find(jt.fs, jt.dir, "purged-account"); len(found) > 0 || err != nil {
		t.Errorf("left in %q, error %v", found, err)
	}
	j.Crash()
	if _, s := jt.open(); !slices.Equal(ids(s.Reservations), []int{2, 3}) || s.Rebooted {
		t.Errorf("after a crash the journal has %+v, want reservations 2 and 3", s)
	}
}
