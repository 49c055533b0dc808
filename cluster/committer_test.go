package cluster

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

func TestACrashTakesTheStateBackOnlyToItsLastTimedFlush(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		p := r.leader()
		onDisk := func() uint64 {
			index, err := fsm.CheckDir("/data/state", fsm.Options{FS: p.fs.CrashClone(vfs.CrashCloneCfg{}), Logger: testLogger()})
			if err != nil {
				r.t.Fatal(err)
			}
			return index
		}
		beforePause := p.mustPut("acme", "before a pause")
		time.Sleep(flushAfterPause + commitEvery + time.Second)
		if index := onDisk(); index < beforePause {
			r.t.Errorf("the state on disk is at index %d, and a pause has followed entry %d", index, beforePause)
		}
		for _, name := range []string{"first", "second"} {
			written := p.mustPut("acme", name)
			for began := time.Now(); time.Since(began) < flushEvery+commitEvery; {
				p.mustPut("acme", time.Since(began).String())
				time.Sleep(flushAfterPause * 3 / 4)
			}
			if index := onDisk(); index < written {
				r.t.Errorf("the state on disk is at index %d, and entry %d is older than a flush", index, written)
			}
		}
		<-pause.Tick(commitEvery)
		time.Sleep(commitEvery / 2) // so that no tick comes before the crash
		written := p.mustPut("acme", "unflushed")
		if index := onDisk(); index >= written {
			r.t.Fatalf("entry %d is on disk already, so the crash shows nothing", written)
		}
		p.crash()
		p.start()
		r.eventually(time.Minute, "the log gives the entry back", func() bool { return p.accountName("acme") == "unflushed" })
	})
}

func TestFlushesAreNeitherLateNorFrequent(t *testing.T) {
	const ticks = 1000
	const mostFlushes = int(ticks*commitEvery/flushEvery) + maxSavedFlushes + 1
	for seed := range uint64(40) {
		dice := rand.New(rand.NewPCG(seed, 0))
		busyShare := dice.Float64()
		pauseShare := dice.Float64()
		var schedule flushSchedule
		var applied, onDisk uint64
		var unflushedFor time.Duration
		flushes := 0
		for tick := range ticks {
			silence := flushAfterPause
			if dice.Float64() < busyShare {
				applied++
			}
			if dice.Float64() >= pauseShare {
				silence = 0
			}
			if applied > onDisk {
				unflushedFor += commitEvery
			}
			if schedule.isDue(applied, silence) {
				onDisk = applied
				unflushedFor = 0
				flushes++
			}
			if unflushedFor >= flushEvery {
				t.Fatalf("seed %d, tick %d: an entry has waited %v for its flush", seed, tick, unflushedFor)
			}
		}
		if flushes > mostFlushes {
			t.Errorf("seed %d: %d flushes in %d ticks, want at most %d", seed, flushes, ticks, mostFlushes)
		}
	}
}
