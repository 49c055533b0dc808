package cluster

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm"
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
		for _, name := range []string{"first", "second"} {
			written := p.mustPut("acme", name)
			time.Sleep(flushEvery + commitEvery)
			if index := onDisk(); index < written {
				r.t.Errorf("the state on disk is at index %d, and entry %d is older than a flush", index, written)
			}
		}
		written := p.mustPut("acme", "unflushed")
		if index := onDisk(); index >= written {
			r.t.Fatalf("entry %d is on disk already, so the crash shows nothing", written)
		}
		p.crash()
		p.start()
		r.eventually(time.Minute, "the log gives the entry back", func() bool { return p.accountName("acme") == "unflushed" })
	})
}
