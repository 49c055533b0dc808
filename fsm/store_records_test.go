package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// nodesID returns the ID that node 1 gives to its nth reservation.
func nodesID(n int) string {
	return fmt.Sprintf("rsv_%04x%08x%016x%08x", 1, 1, n, uint32(n*2654435761))
}

// recordsOf counts the records that Pebble has in a table.
func recordsOf(t *testing.T, m *Machine, table byte) (records int) {
	lower, upper := schema.TableRange(table)
	err := store.Scan(committed(t, m).Records(), lower, upper, false, func(_, _ []byte) (bool, error) {
		records++
		return true, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return records
}

func TestLinesAndMarkersShareRecordsFromVersion14On(t *testing.T) {
	if kv.RunTable != schema.TableLedger || kv.RunRows != schema.BlockLines {
		t.Fatal("a run is not a block of the ledger")
	}
	const calls = 512
	for version, want := range map[schema.Version][2]int{schema.Version13: {calls, calls}, schema.Version14: {8, 2}} {
		r, k := oneBudgetAt(t, version)
		for n := range calls {
			r.must(settle(1, r.eventOf(nodesID(n), k, 1)))
		}
		for _, when := range []string{"at first", "after a scrub"} {
			got := [2]int{recordsOf(t, r.m, schema.TableLedger), recordsOf(t, r.m, schema.TableEndedReservation)}
			if got != want {
				t.Errorf("version %d, %s: lines and markers have %v records, want %v", version, when, got, want)
			}
			if err := r.m.RewriteStore(func() error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
		sound(t, r.m)
	}
}

// The first replica commits at random moments, and the second commits each entry. The third is often replaced by its own
// snapshot, so it has rows beside records.
func TestSharedRecordsChangeNoRowAndNoChecksum(t *testing.T) {
	for seed := range uint64(6) {
		dice := rand.New(rand.NewPCG(seed, 2))
		r, k := oneBudgetAt(t, schema.Version13)
		endedAt := map[string]int64{}
		markers := map[string]string{}
		anyID := func() string {
			id := nodesID(200 + dice.IntN(120))
			return []string{id, id, id, id, id[:35], id + "x", "short"}[dice.IntN(7)]
		}
		for step := range uint64(150) {
			r.now += 1 + dice.Int64N(1000)
			id := anyID()
			hour, isOld := hourOf(r.now), hourOf(r.now) >= hourOf(endedAt[id])+endedHours
			switch action := dice.IntN(20); {
			case step == 20:
				r.must(Upgrade{To: schema.Version14})
			case action == 0:
				r.now += dice.Int64N(5 * schema.HourMS)
			case action == 1:
				if got := r.ended(id); got == isOld {
					t.Fatalf("seed %d: %s has ended: %v", seed, id, got)
				}
			case action < 6 && !isOld:
				r.answers(HoldOver, 1, r.hold(id, schema.HoldAmount{Budget: k, Total: 1}))
			default:
				if action%2 == 0 {
					r.must(ends(1, step, id))
				} else {
					r.must(settle(1, r.eventOf(id, k, 1)))
				}
				endedAt[id] = r.now
				markers[string(schema.EndedReservationKey(hour, marker("acme", id)))] = string(schema.MarkerValue(r.now))
			}
		}
		want := dump(t, r.m)
		for key, value := range markers {
			isKept := key >= string(schema.EndedReservationKey(r.m.s.settledFrom, ""))
			if got, exists := want[key]; exists != isKept || isKept && got != value {
				t.Fatalf("seed %d: the marker %q is %q, want %q, kept=%v", seed, key, got, value, isKept)
			}
		}
		for _, installs := range []bool{false, true} {
			replica := emptyRig(t, vfs.NewMem())
			for _, entry := range r.log {
				if _, err := replica.m.Apply([]Entry{entry}); err != nil {
					t.Fatal(err)
				}
				committed(t, replica.m)
				if installs && dice.IntN(25) == 0 {
					reinstall(t, replica.m)
				}
			}
			if diff := cmp.Diff(want, dump(t, replica.m)); diff != "" || fmt.Sprint(r.m.Checksum()) != fmt.Sprint(replica.m.Checksum()) {
				t.Fatalf("seed %d, installs=%v: checksums or rows differ (-first +replica):\n%s", seed, installs, diff)
			}
		}
	}
}

func TestAMarkerHasTheTimeOfItsLatestEnd(t *testing.T) {
	r := newRig(t)
	key := schema.EndedReservationKey(hourOf(r.now), marker("acme", nodesID(1)))
	for seq := range uint64(3) {
		r.now++
		r.must(ends(1, seq, nodesID(1)))
		if got := dump(t, r.m)[string(key)]; got != string(schema.MarkerValue(r.now)) {
			t.Errorf("after end %d, the marker is %q, want the time %d", seq, got, r.now)
		}
		if seq == 0 {
			reinstall(t, r.m) // the marker now has a row of its own
		}
	}
}

func TestOldMarkersLeaveTheWriteBufferToo(t *testing.T) {
	r := newRig(t)
	r.must(ends(1, 1, nodesID(1)))
	r.now += endedHours * schema.HourMS
	r.must(ends(1, 2, nodesID(2)))
	if records := recordsOf(t, r.m, schema.TableEndedReservation); records != 1 {
		t.Errorf("%d records of markers are stored, want 1", records)
	}
}

// reinstall replaces a machine's store by its own snapshot.
func reinstall(t *testing.T, m *Machine) {
	var snapshot bytes.Buffer
	_, err := m.WriteSnapshot(&snapshot)
	if err = errors.Join(err, m.InstallSnapshot(&snapshot)); err != nil {
		t.Fatal(err)
	}
}

func TestAGroupedMarkerIsSummedAsItsRow(t *testing.T) {
	r := newRig(t)
	r.must(ends(1, 1, "first")) // which also deletes the markers of earlier hours
	sumOf := func(write func(*txn)) uint64 {
		entry := &txn{s: r.m.s, index: r.index + 1, writeBuffer: r.m.writeBuffer}
		entry.sum.begin(0, 0)
		write(entry)
		return entry.sum.h.Sum64()
	}
	key := schema.EndedReservationKey(hourOf(r.m.s.now), marker("acme", nodesID(1)))
	grouped := sumOf(func(entry *txn) { entry.markEnded("acme", nodesID(1)) })
	if row := sumOf(func(entry *txn) { entry.put(key, r.m.s.now) }); grouped != row {
		t.Errorf("the sum is %x, and that of the row is %x", grouped, row)
	}
}

// One command ends many reservations of one group.
func TestAMarkerIsFoundOnlyUnderItsOwnAccountAndID(t *testing.T) {
	r, k := oneBudget(t)
	for n := range 3 {
		r.answers(HoldDone, 3, r.hold(nodesID(n), schema.HoldAmount{Budget: k, Total: 1}))
	}
	r.must(RemoveNode{Name: "n3"})
	r.now += minute + orphanRest.Milliseconds()
	r.must(Tick{})
	for n := range 5 {
		other, err := r.m.ReservationEnded("acm", nodesID(n))
		if got := r.ended(nodesID(n)); got != (n < 3) || other || err != nil {
			t.Errorf("reservation %d has ended: %v, and in another account: %v, %v", n, got, other, err)
		}
	}
}

func FuzzMarkerRows(f *testing.F) {
	key := schema.AppendMarkerKey(nil, 1, "acme", nodesID(7))
	recordKey := schema.MarkerRecordKey(key, 1, 1)
	f.Add(schema.AppendMarker(nil, key, 5)[1:])
	f.Add([]byte("short"))
	f.Fuzz(func(t *testing.T, markers []byte) {
		record := append(schema.AppendMarker(nil, key, 1), markers...)
		var previous []byte
		rows := schema.MarkerRows{Visit: func(row, value []byte) error {
			holds, err := schema.HoldsMarker(recordKey, record, row)
			if bytes.Compare(previous, row) >= 0 || len(row) != len(key) || !holds {
				t.Fatalf("the row %q follows %q, and is in the record: %v", row, previous, holds)
			}
			previous = slices.Clone(row)
			return errors.Join(err, schema.DecodeValue(value, new(int64)))
		}}
		_, damage := schema.HoldsMarker(recordKey, record, key)
		if err := rows.Add(recordKey, record); (err == nil) != (damage == nil) {
			t.Fatalf("one reader says %v, and the other %v", err, damage)
		}
		if damage == nil && (rows.End() != nil || previous == nil) {
			t.Fatal("a sound record has no readable rows")
		}
	})
}

type quietPebble struct{ pebble.Logger }

func (quietPebble) Infof(string, ...any) {}

// leaveWAL writes a key to a closed store as an older release does, so that only Pebble's write-ahead log has the key.
func leaveWAL(t *testing.T, fs vfs.FS, key, value []byte) {
	db, err := pebble.Open("state/store-000001", &pebble.Options{FS: fs, Logger: quietPebble{pebble.DefaultLogger}})
	if err == nil {
		err = errors.Join(db.Set(key, value, pebble.Sync), db.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnOlderReleasesLogIsReplayedOnce(t *testing.T) {
	fs := vfs.NewCrashableMem()
	if err := emptyRig(t, fs).m.Close(); err != nil {
		t.Fatal(err)
	}
	leaveWAL(t, fs, schema.KeyFormat, store.FormatValue(schema.Version13))
	offline, err := OpenOffline("state", Options{FS: fs, Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	if format, err := offline.store.Format(); format != schema.Version13.StoreFormat() || errors.Join(err, offline.Close()) != nil {
		t.Fatalf("an offline reader finds format %d: %v", format, err)
	}
	// Each start ends in a crash. Only the second start claims the store.
	for start, want := range []schema.Version{schema.Version13, schema.Version13, schema.LatestVersion, schema.LatestVersion} {
		m, err := Open("state", Options{FS: fs, Logger: quiet(), KeepFormat: true})
		if err != nil {
			t.Fatal(err)
		}
		if format := storedFormat(t, m); format != want.StoreFormat() {
			t.Errorf("start %d finds format %d, want %d", start, format, want.StoreFormat())
		}
		if start == 1 {
			err = m.Claim()
		}
		fs = fs.CrashClone(vfs.CrashCloneCfg{})
		if err := errors.Join(err, m.Close()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestTheStateWritesNoLogAndKeepsNoOldOnes(t *testing.T) {
	r := newRig(t)
	for range 5 {
		r.must(Tick{})
		r.reopen()
	}
	r.must(PutAccount{ID: "acme", Name: "Another"})
	const dir = "state/store-000001"
	if err := r.m.Close(); err != nil { // which waits for the deletion of obsolete files
		t.Fatal(err)
	}
	names, err := r.fs.List(dir)
	logs := slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".log") })
	if err != nil || len(logs) > 2 {
		t.Errorf("the store has the logs %q: %v", logs, err)
	}
	for _, name := range logs {
		const endOfLogBytes = 32
		if info, err := r.fs.Stat(r.fs.PathJoin(dir, name)); err != nil || info.Size() > endOfLogBytes {
			t.Errorf("%s has writes: %v", name, err)
		}
	}
}

// indexAfterCrash returns the applied index that a crash at this moment would leave.
func indexAfterCrash(t *testing.T, fs *vfs.MemFS) uint64 {
	index, err := CheckDir("state", Options{FS: fs.CrashClone(vfs.CrashCloneCfg{}), Logger: quiet()})
	if err != nil {
		t.Fatal(err)
	}
	return index
}

func TestTheStateIsFlushedBeforeItsFilesGo(t *testing.T) {
	fs := vfs.NewCrashableMem()
	d := &desk{t: t, fs: fs, now: testNow}
	d.open()
	defer d.close()
	d.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: schema.LatestVersion})
	d.must(AdmitNode{Name: "n1", Addr: "n1:1"})
	d.must(PutEntityTypes{Items: []schema.EntityType{{ID: "user"}}})
	isDurable := func(what string, err error) {
		t.Helper()
		if index := indexAfterCrash(t, fs); index != d.index || err != nil {
			t.Errorf("after %s, a crash leaves index %d of %d: %v", what, index, d.index, err)
		}
	}
	d.fillAccount("gone", "first", 4)
	if _, err := d.m.BuildSegment(t.Context(), "gone"); err != nil { // it loses to the longer segment below
		t.Fatal(err)
	}
	var events []schema.Event
	for i := range 70 {
		events = append(events, schema.Event{Account: "gone", ID: nodesID(i), Reservation: nodesID(i), At: d.now, Chain: []string{"gone"}})
	}
	d.must(Reconcile{Parts: []schema.Part{{Node: 1, Events: events}}})
	longer, err := d.m.BuildSegment(t.Context(), "gone")
	if err != nil {
		t.Fatal(err)
	}
	d.must(SealLines{*longer})
	_, err = d.m.PruneSegments("gone")
	isDurable("pruning segments", err)

	d.schedulePurge("gone")
	for d.stageOf("gone") != schema.DeletionPurged {
		d.must(PurgeAccount{ID: "gone"})
	}
	if lines, markers := recordsOf(t, d.m, schema.TableLedger), recordsOf(t, d.m, schema.TableEndedReservation); lines+markers > 0 {
		t.Errorf("the purge leaves %d records of lines and %d of markers", lines, markers)
	}
	isDurable("deleting a purged account's segments", d.m.DeletePurgedSegments())

	flushes := func() int64 { return kv.Pebble(d.m.store.DB).Metrics().Flush.Count }
	before := flushes()
	if err := d.m.FlushChanges(); err != nil || flushes() != before {
		t.Errorf("a state without changes was flushed: %v", err)
	}
}

func TestARewrittenStoreIsFlushedBeforeTheSwitch(t *testing.T) {
	fs := vfs.NewCrashableMem()
	r := emptyRig(t, fs)
	r.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: schema.LatestVersion})
	err := r.m.RewriteStore(func() error {
		r.must(Reconcile{}) // it stays in the write buffer until the switch
		return nil
	})
	if index := indexAfterCrash(t, fs); index != r.index || err != nil {
		t.Errorf("a crash leaves index %d of %d: %v", index, r.index, err)
	}
}

// refusesPartialStore checks that a node does not start on a copy of the state as one of its early flushes has left it.
// Pebble opens such a flush if the manifest is damaged after it.
func refusesPartialStore(t *testing.T, fs vfs.FS, name string) {
	t.Helper()
	if err := store.WriteCurrent(fs, "state", name); err != nil {
		t.Fatal(err)
	}
	m, err := Open("state", Options{FS: fs, Logger: quiet()})
	if err == nil {
		index, _ := m.Applied()
		t.Fatalf("a part of a copy opens as the state at index %d (closing it: %v)", index, m.Close())
	}
	if !strings.Contains(err.Error(), name+" is damaged") {
		t.Errorf("the refusal does not name the damaged store: %v", err)
	}
}

func TestAFlushInTheMiddleOfAScrubIsRefused(t *testing.T) {
	fs := vfs.NewCrashableMem()
	r := emptyRig(t, fs)
	r.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: schema.LatestVersion})
	var halfway vfs.FS
	err := r.m.RewriteStore(func() error {
		err := kv.Pebble(r.m.writeBuffer.copy).Flush() // as when the copy's memtable is full
		halfway = fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: rand.New(rand.NewPCG(1, 1))})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	refusesPartialStore(t, halfway, "store-000002")
	if format := storedFormat(t, r.m); format != schema.LatestVersion.StoreFormat() {
		t.Errorf("the whole copy has format %d", format)
	}
}

func TestAFlushInTheMiddleOfASnapshotIsRefused(t *testing.T) {
	r := emptyRig(t, vfs.NewMem())
	r.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: schema.LatestVersion})
	const rows, rowBytes = 80, 64 << 10 // more than LoadSnapshot commits at once
	for n := range rows {
		if err := committed(t, r.m).Set(schema.EventKey("acme", nodesID(n)), make([]byte, rowBytes), pebble.NoSync); err != nil {
			t.Fatal(err)
		}
	}
	var snapshot bytes.Buffer
	if _, err := r.m.WriteSnapshot(&snapshot); err != nil {
		t.Fatal(err)
	}
	snapshot.Truncate(snapshot.Len() - 1) // so that the last batch is not committed

	fs := vfs.NewMem()
	partial, err := store.Open("state/store-000001", store.Options{FS: fs, Failure: store.NewFailure(quiet())})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := partial.LoadSnapshot(&snapshot); !errors.Is(err, store.ErrDamagedSnapshot) {
		t.Fatalf("a snapshot that is cut short was loaded: %v", err)
	}
	if err := errors.Join(partial.Flush(), partial.Close()); err != nil {
		t.Fatal(err)
	}
	refusesPartialStore(t, fs, "store-000001")
}
