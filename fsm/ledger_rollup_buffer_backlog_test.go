package fsm

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// backlog returns events of the account acme, each dated as many hours ago as hoursAgo says.
func backlog(r *rig, dice *rand.Rand, n int, hoursAgo func() int) []schema.Event {
	events := customerEvents(r, dice, n, 40)
	for i := range events {
		e := &events[i]
		e.Account, e.Chain[len(e.Chain)-1], e.At = "acme", "acme", r.now-int64(hoursAgo())*schema.HourMS
	}
	return events
}

// recordHour commits events of one hour, and returns how many stored sums that has read.
func recordHour(r *rig, dice *rand.Rand, hoursAgo int) (rowsRead int64) {
	events := backlog(r, dice, 10, func() int { return hoursAgo })
	r.must(settle(1, events...))
	before := r.m.RowsRead()
	committed(r.t, r.m)
	return r.m.RowsRead() - before - int64(len(events)) // the look-ups of their ids are counted now
}

// bufferedHours lets time pass, and returns how many hours ago each remaining buffer's hour was.
func bufferedHours(r *rig, waitMS int64) (hours []int) {
	r.now += waitMS
	r.must(Tick{})
	committed(r.t, r.m)
	for _, b := range r.m.s.rollups.buffers.Heads() {
		hours = append(hours, int((r.now-b.Starts[0])/schema.HourMS))
	}
	return hours
}

func rigAtTheHour(t *testing.T) (*rig, *rand.Rand) {
	r := newRig(t)
	r.now += schema.HourMS - r.now%schema.HourMS
	return r, rand.New(rand.NewPCG(1, 1))
}

func TestABacklogsSumsWaitOnlyWhileMoreOfTheirHourComes(t *testing.T) {
	r, dice := rigAtTheHour(t)
	for _, hoursAgo := range []int{1, 0, 2, 30, 3} {
		if n := recordHour(r, dice, hoursAgo); n != 0 {
			t.Errorf("events of %d hours ago have read %d rows", hoursAgo, n)
		}
	}
	r.now += ledger.BufferIdleMS / 2
	recordHour(r, dice, 30)
	before := dump(t, r.m)
	if got := bufferedHours(r, ledger.BufferIdleMS/2); !slices.Equal(got, []int{0, 30}) {
		t.Errorf("hours %v are buffered, want the present and the busy one", got)
	}
	r.reopen()
	if got := bufferedHours(r, ledger.BufferIdleMS); !slices.Equal(got, []int{0}) {
		t.Errorf("hours %v are buffered after a restart, want the present one", got)
	}
	after := dump(t, r.m)
	delete(before, string(schema.KeyApplied))
	delete(after, string(schema.KeyApplied))
	if !maps.Equal(before, after) {
		t.Errorf("folding has changed the sums\n%.1000s", cmp.Diff(before, after))
	}
}

func TestAnImportOfManyHoursFindsBuffersAndTheirNumberIsBounded(t *testing.T) {
	r, dice := rigAtTheHour(t)
	for hoursAgo := 2 * ledger.MaxAccountBuffers; hoursAgo > 0; hoursAgo-- {
		recordHour(r, dice, hoursAgo)
		if got := bufferedHours(r, 200); !slices.Contains(got, hoursAgo) {
			t.Fatalf("hour %d found no buffer beside %v", hoursAgo, got)
		}
	}
	for hoursAgo := range 2 * ledger.MaxAccountBuffers { // all at once, and the present hour last
		recordHour(r, dice, 2*ledger.MaxAccountBuffers-1-hoursAgo)
	}
	if got := bufferedHours(r, 0); len(got) != ledger.MaxAccountBuffers+1 || !slices.Contains(got, 0) {
		t.Errorf("hours %v are buffered, want %d and the present one", got, ledger.MaxAccountBuffers)
	}
}

// One replica buffers a backlog and loses power now and then. The other folds at once, as an older release does.
func TestReplicasAgreeOnABacklogWhetherOrNotTheyBufferIt(t *testing.T) {
	for seed := range *bufferSeeds {
		direct, dice := newRig(t), rand.New(rand.NewPCG(seed, 2))
		direct.m.writeBuffer.maxBufferBytes = 0
		fs := vfs.NewCrashableMem()
		buffering := emptyRig(t, fs)
		catchUp := func(step int) {
			applied, _ := buffering.m.Applied()
			if rest := direct.log[applied:]; len(rest) > 0 {
				if _, err := buffering.m.Apply(rest); err != nil {
					t.Fatal(err)
				}
			}
			_, want := direct.m.Checksum()
			if _, got := buffering.m.Checksum(); got != want {
				t.Fatalf("seed %d, step %d: checksum %x, want %x", seed, step, got, want)
			}
			if a, b := dump(t, direct.m), dump(t, buffering.m); !maps.Equal(a, b) {
				t.Fatalf("seed %d, step %d: replicas differ\n%.1000s", seed, step, cmp.Diff(a, b))
			}
		}
		for step := range 8 {
			hours := []int{2, 5, 2 * ledger.MaxAccountBuffers}[dice.IntN(3)]
			direct.must(settle(1, backlog(direct, dice, 1+dice.IntN(150), func() int { return dice.IntN(hours) })...))
			direct.now += []int64{0, ledger.CrowdedIdleMS, ledger.BufferIdleMS / 2, ledger.BufferIdleMS, schema.HourMS}[dice.IntN(5)]
			if dice.IntN(6) == 0 {
				sealHours(direct)
			}
			catchUp(step)
			if dice.IntN(2) == 0 {
				if err := buffering.m.Flush(); err != nil {
					t.Fatal(err)
				}
			}
			if dice.IntN(3) == 0 {
				fs = fs.CrashClone(vfs.CrashCloneCfg{})
				buffering.fs = fs
				buffering.reopen()
				catchUp(step)
			}
		}
		if out := verifyWith(t, direct.m, "acme", 0); !out.Sound() { // the other lacks the sealed files
			t.Fatalf("seed %d: %.1000s", seed, faultText(out))
		}
		direct.m.Close()
		buffering.m.Close()
	}
}
