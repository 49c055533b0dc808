package journal

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/internal/durable"
)

// The crash keeps the header of the next segment, and takes the end of this one.
func TestWhatIsSyncedOutlivesTheEndOfItsSegment(t *testing.T) {
	disk := vfs.NewCrashableMem()
	jt := newRig(t, disk)
	j, _ := jt.open()
	reserve := func(n int) error {
		return j.Reserve(&Reservation{ID: testID(n), Account: "acme", Expires: jt.now.Load() + 1_000, Holds: testHolds(1)})
	}
	mustDo(t, reserve(1), j.Sync(), reserve(2), j.rotate(), j.syncSegment(j.seq), durable.SyncDir(disk, jt.dir))

	jt.fs, jt.kernel = disk.CrashClone(vfs.CrashCloneCfg{}), KernelBoot{2}
	if _, s := jt.open(); len(s.Reservations) != 1 || s.Reservations[0].ID != testID(1) {
		t.Errorf("want the reservation that was synced: %+v", s.Reservations)
	}
}
