package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
)

// receivedFive returns a store that has received, and not installed, a snapshot that ends with entry
// 5 of term 2. The machine is there already, so the content is never read.
func receivedFive(t *testing.T, logs raft.LogStore) *snapshotStore {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fs := vfs.NewMem()
	m, err := fsm.Open("/state", fsm.Options{FS: fs, Logger: testLogger()})
	must(err)
	t.Cleanup(func() { m.Close() })
	_, err = m.Apply([]fsm.Entry{{Index: 5, Term: 2}})
	must(err)
	s, err := openSnapshots(fs, "/snapshots", m, logs, testLogger())
	must(err)
	sink, err := s.Create(1, 5, 2, raft.Configuration{}, 1, nil)
	must(err)
	_, err = sink.Write([]byte("state"))
	must(err)
	must(sink.Close())
	return s
}

func TestOnlyMatchingEntriesStayBelowAnInstalledSnapshot(t *testing.T) {
	for _, c := range []struct {
		name        string
		log         []*raft.Log
		first, last uint64
	}{
		{"an old tail below", entriesOf(1, 1, 4), 0, 0},
		{"an old tail across", entriesOf(1, 1, 8), 6, 8},
		{"a matching log", entriesOf(2, 1, 8), 1, 8},
		{"entries above", entriesOf(2, 6, 8), 6, 8},
	} {
		for _, crash := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, crash %v", c.name, crash), func(t *testing.T) {
				logs := raft.NewInmemStore()
				logs.StoreLogs(c.log)
				s := receivedFive(t, logs)
				var err error
				if crash {
					_, err = openSnapshots(s.fs, s.dir, s.machine, logs, s.log)
				} else {
					err = (&stateMachine{machine: s.machine, snapshots: s, changed: func() {}}).Restore(nil)
				}
				first, _ := logs.FirstIndex()
				last, _ := logs.LastIndex()
				if err != nil || first != c.first || last != c.last {
					t.Errorf("the log holds %d to %d, want %d to %d: %v", first, last, c.first, c.last, err)
				}
			})
		}
	}
}

func TestAnEmptyLogStaysEmptyWhenItIsCompacted(t *testing.T) {
	w := newWatchdog(&memStores{InmemStore: raft.NewInmemStore()}, time.Minute, func(error) {})
	err := w.DeleteRange(0, 3)
	if last, _ := w.LastIndex(); err != nil || last != 0 {
		t.Errorf("the log ends at %d: %v", last, err)
	}
}

func TestASlowLocalSnapshotDoesNotReplaceANewerOne(t *testing.T) {
	s := receivedFive(t, raft.NewInmemStore())
	for _, newer := range []string{"received", "installed"} {
		sink, _ := s.Create(1, 3, 1, raft.Configuration{}, 1, nil)
		if (flushSnapshot{s.machine}).Persist(sink) == nil {
			t.Errorf("snapshot 3 is taken after 5 was %s", newer)
		}
		if err := s.installed(); err != nil {
			t.Fatal(err)
		}
	}
	if meta, err := s.readMeta(localMetaFile); err != nil || meta.Index != 5 {
		t.Errorf("a start would find %+v, want snapshot 5: %v", meta, err)
	}
}

// The older one has waited for raft's loop while that installed the newer one.
func TestAReceivedSnapshotDoesNotReplaceANewerOne(t *testing.T) {
	s := receivedFive(t, raft.NewInmemStore())
	if err := s.installed(); err != nil {
		t.Fatal(err)
	}
	sink, _ := s.Create(1, 3, 1, raft.Configuration{}, 1, nil)
	sink.Write([]byte("state"))
	if err := sink.Close(); err == nil || s.received != nil {
		t.Errorf("snapshot 3 is taken after 5: %v", err)
	}
}

// The node could not install the snapshot, and has caught up by entries.
func TestASnapshotThatWasLeftOverDoesNotReplaceANewerOne(t *testing.T) {
	s := receivedFive(t, raft.NewInmemStore())
	if _, err := s.machine.Apply([]fsm.Entry{{Index: 9, Term: 2}}); err != nil {
		t.Fatal(err)
	}
	sink, _ := s.Create(1, 9, 2, raft.Configuration{}, 1, nil)
	if err := (flushSnapshot{s.machine}).Persist(sink); err != nil {
		t.Fatal(err)
	}
	restarted, err := openSnapshots(s.fs, s.dir, s.machine, s.logs, s.log)
	if err != nil {
		t.Fatal(err)
	}
	for when, s := range map[string]*snapshotStore{"before": s, "after": restarted} {
		if metas, _ := s.List(); metas[0].Index != 9 {
			t.Errorf("%s a restart the latest snapshot is %d, want 9", when, metas[0].Index)
		}
	}
}
