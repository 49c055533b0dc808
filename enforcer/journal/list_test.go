package journal

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"
)

func (jt *rig) reservation(n int) *Reservation {
	return &Reservation{ID: testID(n), Account: "acme", Expires: jt.now.Load() + 60_000, Holds: testHolds(2)}
}

func TestAListIsOneWriteAndKeepsItsPlaceAmongOtherRecords(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	var list List
	before := j.Writes.Load()
	mustDo(t, j.Add(&list, jt.reservation(1)), j.Add(&list, jt.reservation(2)), j.Commit(&list), j.Commit(&list))
	if writes := j.Writes.Load() - before; writes != 1 {
		t.Errorf("a list of two took %d writes", writes)
	}
	mustDo(t, j.Add(&list, jt.reservation(3)), j.End(testID(3)), j.Add(&list, jt.reservation(4)), j.Commit(&list))
	j.Crash()
	_, s := jt.open()
	if d := cmp.Diff([]int{1, 2, 4}, ids(s.Reservations)); d != "" {
		t.Error(d)
	}
}

func TestAListFailsIfAnotherCallersWriteHasLostItsRecords(t *testing.T) {
	fs := &failingFS{FS: vfs.Default}
	jt := newRig(t, fs)
	j, _ := jt.open()
	var list List
	mustDo(t, j.Add(&list, jt.reservation(1)))
	fs.broken.Store(true)
	if err := j.Reserve(jt.reservation(2)); !errors.Is(err, errNoSpace) {
		t.Fatal(err)
	}
	fs.broken.Store(false)
	mustDo(t, j.Add(&list, jt.reservation(3)))
	if err := j.Commit(&list); !errors.Is(err, errNoSpace) {
		t.Errorf("a list whose first record is lost was committed: %v", err)
	}
	mustDo(t, j.Add(&list, jt.reservation(4)), j.Commit(&list))
}
