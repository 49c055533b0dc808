package logtail

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

var seeds = flag.Int("seeds", 0, "how many histories the power is cut in; 0: a few")

const testBytes = 24 * pageBytes

// model is a log by index.
type model map[uint64]*raft.Log

func (m model) bounds() (first, last uint64) {
	if len(m) == 0 {
		return 0, 0
	}
	all := slices.Sorted(maps.Keys(m))
	return all[0], all[len(all)-1]
}

func (m model) store(entries []*raft.Log) {
	for _, e := range entries {
		m[e.Index] = e
	}
}

func (m model) delete(lo, hi uint64) {
	maps.DeleteFunc(m, func(i uint64, _ *raft.Log) bool { return lo <= i && i <= hi })
}

func sameEntry(a, b *raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && a.AppendedAt.Equal(b.AppendedAt) &&
		bytes.Equal(a.Data, b.Data) && bytes.Equal(a.Extensions, b.Extensions)
}

// machine is a disk with the file and a store whose transactions are atomic. It calls step around each write.
type machine struct {
	vfs.FS
	raft.StableStore
	mem      *vfs.MemFS
	logs     model
	named    []byte   // the value of SaltKey
	older    *machine // the store before its newest transaction
	step     func()
	unsynced [2]int // the bytes of the file that are on their way
	syncs    int
	fails    error
}

func newMachine(mem *vfs.MemFS, logs model) *machine {
	return &machine{FS: mem, mem: mem, logs: logs, step: func() {}}
}

func emptyMachine() *machine {
	mem := vfs.NewCrashableMem()
	return newMachine(mem, model{})
}

func (m *machine) open() (*Store, error) { return open(place{m, "/", testBytes}, m) }

func (m *machine) around(write func() error) error {
	m.step()
	defer m.step()
	return write()
}

// transaction changes the store.
func (m *machine) transaction(change func()) error {
	return m.around(func() error {
		m.older = &machine{logs: maps.Clone(m.logs), named: m.named}
		m.syncs += 2
		change()
		return nil
	})
}

func (m *machine) FirstIndex() (uint64, error) { first, _ := m.logs.bounds(); return first, nil }
func (m *machine) LastIndex() (uint64, error)  { _, last := m.logs.bounds(); return last, nil }
func (m *machine) StoreLog(e *raft.Log) error  { return m.StoreLogs([]*raft.Log{e}) }
func (m *machine) Close() error                { return nil }

func (m *machine) Get([]byte) ([]byte, error) { return m.named, nil }

func (m *machine) Set(_, value []byte) error {
	return m.transaction(func() { m.named = bytes.Clone(value) })
}

func (m *machine) GetLog(index uint64, e *raft.Log) error {
	if m.logs[index] == nil {
		return raft.ErrLogNotFound
	}
	*e = *m.logs[index]
	return nil
}

func (m *machine) StoreLogs(entries []*raft.Log) error {
	return m.transaction(func() { m.logs.store(entries) })
}

func (m *machine) DeleteRange(lo, hi uint64) error {
	return m.transaction(func() { m.logs.delete(lo, hi) })
}

func (m *machine) Rename(from, to string) error {
	return m.around(func() error { return m.FS.Rename(from, to) })
}

func (m *machine) Remove(name string) error {
	return m.around(func() error { return m.FS.Remove(name) })
}

func (m *machine) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	f, err := m.FS.OpenReadWrite(name, c, o...)
	return watchedFile{f, m}, err
}

type watchedFile struct {
	vfs.File
	m *machine
}

func (f watchedFile) WriteAt(p []byte, at int64) (n int, err error) {
	err = f.m.around(func() error {
		f.m.unsynced = [2]int{int(at), int(at) + len(p)}
		n, err = f.File.WriteAt(p, at)
		return err
	})
	return n, err
}

func (f watchedFile) SyncData() error {
	if f.m.fails != nil {
		return f.m.fails
	}
	return f.m.around(func() error {
		f.m.unsynced, f.m.syncs = [2]int{}, f.m.syncs+1
		return f.File.SyncData()
	})
}

// afterPowerCut returns the machine as it starts again. Each page and name that was not synced is there or not, and sectors
// that were being written may be torn.
func (m *machine) afterPowerCut(t testing.TB, dice *rand.Rand) *machine {
	next := newMachine(m.mem.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50 * dice.IntN(3), RNG: dice}), maps.Clone(m.logs))
	next.named = m.named
	if from, to := m.unsynced[0], m.unsynced[1]; to > from && dice.IntN(2) == 0 {
		next.change(t, func(file []byte) []byte {
			for at := from; at < to; at += 512 {
				if dice.IntN(2) == 0 {
					copy(file[at:], bytes.Repeat([]byte{byte(dice.IntN(2) * 0xA5)}, 512))
				}
			}
			return file
		})
	}
	return next
}

// change rewrites the file, durably.
func (m *machine) change(t testing.TB, edit func([]byte) []byte) {
	f, err := m.mem.Open("/" + FileName)
	must(t, err)
	content, err := io.ReadAll(f)
	must(t, err, f.Close())
	f, err = m.mem.OpenReadWrite("/"+FileName, vfs.WriteCategoryUnspecified)
	must(t, err)
	_, err = f.WriteAt(edit(content), 0)
	must(t, err, f.Sync(), f.Close())
}

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// has reports whether a store reads as a model.
func has(s *Store, want model) bool {
	first, last := want.bounds()
	gotFirst, _ := s.FirstIndex()
	gotLast, _ := s.LastIndex()
	for i := first; i <= last+1; i++ {
		var e raft.Log
		if err := s.GetLog(i, &e); (err == nil) != (want[i] != nil) || err == nil && !sameEntry(&e, want[i]) {
			return false
		}
	}
	return gotFirst == first && gotLast == last
}

func drawEntries(dice *rand.Rand, from, term uint64) (entries []*raft.Log) {
	for i := range 1 + dice.Uint64N(3) {
		data := bytes.Repeat([]byte{byte(dice.Uint32())}, []int{0, 40, 40, 40, 3000, 9000}[dice.IntN(6)])
		entries = append(entries, &raft.Log{
			Index: from + i, Term: term, Type: raft.LogType(dice.IntN(5)), Data: data, Extensions: data[:min(6, len(data))], AppendedAt: time.Unix(0, dice.Int64N(1<<60)+1),
		})
	}
	return entries
}

// drawChange makes one of raft's changes in a model, and returns it for a store.
func drawChange(dice *rand.Rand, m model, term uint64) (name string, change func(*Store) error) {
	first, last := m.bounds()
	deletes := func(lo, hi uint64) func(*Store) error {
		m.delete(lo, hi)
		return func(s *Store) error { return s.DeleteRange(lo, hi) }
	}
	from := last + 1
	switch kind := dice.IntN(30); {
	case kind == 0:
		return "scrub", (*Store).Scrub
	case kind <= 2 && last > 0:
		return "a new leader's truncation", deletes(last-dice.Uint64N(min(4, last-first+1)), last)
	case kind == 3 && last > 0:
		return "compaction", deletes(first, first+dice.Uint64N(last-first+1))
	case kind == 4:
		from += 3
	case kind == 5 && last > 0:
		from = last
	}
	entries := drawEntries(dice, from, term)
	m.store(entries)
	return fmt.Sprint("append at ", from), func(s *Store) error { return s.StoreLogs(entries) }
}

func TestAPowerCutAtAnyWriteLosesNoEntryAndBringsNoneBack(t *testing.T) {
	for seed := range uint64(max(*seeds, suite.Size(1, 60))) {
		dice := rand.New(rand.NewPCG(seed, 0))
		m, before, after, doing := emptyMachine(), model{}, model{}, "open"
		var cutPower func(m *machine, again bool)
		cutPower = func(m *machine, again bool) {
			next := m.afterPowerCut(t, dice)
			if again {
				next.step = func() { cutPower(next, false) } // during the recovery
			}
			s, err := next.open()
			if err != nil || !has(s, before) && !has(s, after) {
				t.Fatalf("seed %d, %s: %v; the log has %v, and had %v", seed, doing, err, slices.Sorted(maps.Keys(next.logs)), slices.Sorted(maps.Keys(before)))
			}
		}
		cutOften := func() { cutPower(m, dice.IntN(8) == 0) }
		m.step = cutOften
		s, err := m.open()
		must(t, err)
		for term := range uint64(120) {
			var change func(*Store) error
			doing, change = drawChange(dice, after, term)
			must(t, change(s))
			if before = maps.Clone(after); !has(s, after) {
				t.Fatalf("seed %d: after %s, the log is not as written", seed, doing)
			}
			cutOften()
			if dice.IntN(40) == 0 { // the history goes on after a cut
				doing, m = "recovery", m.afterPowerCut(t, dice)
				m.step = cutOften
				s, err = m.open()
				must(t, err)
			}
		}
		doing = "close"
		must(t, s.Close())
		if names, _ := m.List("/"); len(names) > 0 || !maps.EqualFunc(m.logs, after, sameEntry) {
			t.Fatalf("seed %d: a stop leaves %v, or not all entries in the store", seed, names)
		}
	}
}

func TestAStoreThatFallsBackLosesAtMostTheLastChange(t *testing.T) {
	for seed := range uint64(max(*seeds, suite.Size(6, 60))) {
		dice := rand.New(rand.NewPCG(seed, 2))
		m, after := emptyMachine(), model{}
		s, err := m.open()
		must(t, err)
		for term := range uint64(120) {
			before := maps.Clone(after)
			doing, change := drawChange(dice, after, term)
			must(t, change(s))
			if doing == "scrub" || m.older == nil { // a scrub changes no entry, so the change before is still the last
				continue
			}
			next := m.afterPowerCut(t, dice)
			next.logs, next.named = maps.Clone(m.older.logs), m.older.named
			if fallen, err := next.open(); err != nil || !has(fallen, before) && !has(fallen, after) {
				t.Fatalf("seed %d, after %s: %v; the log has %v, and had %v", seed, doing, err, slices.Sorted(maps.Keys(next.logs)), slices.Sorted(maps.Keys(after)))
			}
		}
		must(t, s.Close())
	}
}

func TestAReaderGetsEveryWholeRecordOfADamagedFile(t *testing.T) {
	m, dice := emptyMachine(), rand.New(rand.NewPCG(1, 1))
	s, err := Open(m, "/", m)
	must(t, err)
	appendSmall(t, s, 5)
	flip := func(at int) func(*machine) {
		return func(m *machine) { m.change(t, func(file []byte) []byte { file[at] ^= 1; return file }) }
	}
	for name, c := range map[string]struct {
		damage func(*machine)
		want   []uint64
	}{
		"the header's salt": {flip(len(magic)), []uint64{1, 2, 3, 4, 5}},
		"the second record": {flip(firstRecordAt + pageBytes + recordHead), []uint64{1, 3, 4, 5}},
		"the store's salt":  {func(m *machine) { m.named = []byte("another!") }, []uint64{1, 2, 3, 4, 5}},
	} {
		next := m.afterPowerCut(t, dice)
		c.damage(next)
		reader, err := OpenReadOnly(next, "/", next)
		var got []uint64
		for index := range uint64(7) {
			var e raft.Log
			if reader.GetLog(index, &e) == nil {
				got = append(got, e.Index)
			}
		}
		if !errors.Is(err, ErrDamaged) || !slices.Equal(got, c.want) {
			t.Errorf("%s: entries %v, want %v; %v", name, got, c.want, err)
		}
	}
}

// appendSmall appends so many entries, one at a time.
func appendSmall(t testing.TB, s *Store, n int) {
	for range n {
		last, _ := s.LastIndex()
		must(t, s.StoreLog(&raft.Log{Index: last + 1, Term: 1, Data: []byte("secret")}))
	}
}

func TestAnAppendTakesOneSync(t *testing.T) {
	m := emptyMachine()
	s, err := Open(m, "/", m)
	must(t, err)
	if appendSmall(t, s, 520); m.syncs > 530 { // the salt takes two transactions, and so does the move
		t.Errorf("520 appends have taken %d syncs", m.syncs)
	}
}

func TestDamageIsRefusedOrHarmless(t *testing.T) {
	m := emptyMachine()
	s, err := m.open()
	must(t, err)
	appendSmall(t, s, 8)
	must(t, s.DeleteRange(7, 8))
	dice := rand.New(rand.NewPCG(1, 1))
	for _, records := range []int{0, 4} {
		appendSmall(t, s, records)
		must(t, s.file.f.SyncData()) // as the kernel does in time
		for page := range testBytes / pageBytes {
			next := m.afterPowerCut(t, dice)
			next.change(t, func(file []byte) []byte { file[page*pageBytes+dice.IntN(headerBytes)] ^= 1; return file })
			_, err := next.open()
			record := page - firstRecordAt/pageBytes + 1
			isNeeded := page == 0 || 0 < record && record <= records
			if _, last := next.logs.bounds(); errors.Is(err, ErrDamaged) != isNeeded || err == nil && last != uint64(6+records) {
				t.Errorf("%d records, page %d: %v, and the log ends at %d", records, page, err, last)
			}
		}
	}
	missing := m.afterPowerCut(t, dice)
	must(t, missing.Remove("/"+FileName))
	if _, err := missing.open(); !errors.Is(err, ErrDamaged) {
		t.Errorf("without the file: %v", err)
	}
	unnamed := m.afterPowerCut(t, dice)
	unnamed.named = nil
	if _, err := unnamed.open(); !errors.Is(err, ErrDamaged) {
		t.Errorf("without the salt: %v", err)
	}
	lacking := m.afterPowerCut(t, dice)
	lacking.logs.delete(6, 6)
	if _, err := lacking.open(); !errors.Is(err, ErrDamaged) {
		t.Errorf("with a gap before the file: %v", err)
	}
}

func TestNothingIsWrittenAfterAFailedSync(t *testing.T) {
	m := emptyMachine()
	s, err := m.open()
	must(t, err)
	appendSmall(t, s, 2)
	m.fails = errors.New("input/output error")
	first := s.StoreLog(&raft.Log{Index: 3})
	m.fails = nil
	if second := s.StoreLog(&raft.Log{Index: 3}); first == nil || second == nil {
		t.Errorf("the appends return %v and %v", first, second)
	}
	must(t, s.Close())
	if _, err := m.open(); err != nil || m.logs[2] == nil {
		t.Errorf("%v, and the log has %d entries", err, len(m.logs))
	}
}

func TestAScrubLeavesNoFile(t *testing.T) {
	m := emptyMachine()
	s, err := m.open()
	must(t, err)
	appendSmall(t, s, 3)
	must(t, s.DeleteRange(1, 2), s.Scrub())
	if names, _ := m.List("/"); len(names) > 0 {
		t.Errorf("left: %v", names)
	}
}

func FuzzParse(f *testing.F) {
	dice := rand.New(rand.NewPCG(1, 1))
	file := append(appendHeader(nil, salt{1}), make([]byte, markerCopies*pageBytes)...)
	record := appendRecord(nil, salt{1}, 0, drawEntries(dice, 5, 1)[:1])
	f.Add(slices.Concat(file, record), record[recordHead:recordHead+entryHead])
	f.Fuzz(func(t *testing.T, file, inRecord []byte) {
		if _, err := parseHeader(file); err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, schema.ErrFormat) {
			t.Fatal(err)
		}
		if _, err := parse(file, salt{1}); err != nil && !errors.Is(err, ErrDamaged) {
			t.Fatal(err)
		}
		entries, err := appendParsed(nil, inRecord) // which no random bytes reach through a checksum
		if again := appendRecord(nil, salt{}, 0, entries); err == nil && !bytes.Equal(again[recordHead:recordHead+len(inRecord)], inRecord) {
			t.Fatal("the entries are written otherwise than they were read")
		}
	})
}

func TestAFileThatIsPutBackIsIgnored(t *testing.T) {
	m, dice := emptyMachine(), rand.New(rand.NewPCG(1, 1))
	s, err := m.open()
	must(t, err)
	appendSmall(t, s, 3)
	m = m.afterPowerCut(t, dice)
	old := m.mem.CrashClone(vfs.CrashCloneCfg{})
	s, err = m.open()
	must(t, err, s.DeleteRange(2, 3), s.Close())
	m.logs.store([]*raft.Log{{Index: 2, Term: 2}, {Index: 3, Term: 2}})
	m.FS, m.mem = old, old
	if _, err := m.open(); err != nil || m.logs[2].Term != 2 || m.logs[3].Term != 2 {
		t.Errorf("%v, and the log has %+v and %+v", err, m.logs[2], m.logs[3])
	}
}

func TestAReaderSeesTheFileAndChangesNothing(t *testing.T) {
	m := emptyMachine()
	s, err := Open(m, "/", m)
	must(t, err)
	appendSmall(t, s, 3)
	m = m.afterPowerCut(t, rand.New(rand.NewPCG(1, 1)))
	m.step = func() { t.Error("the reader writes") }
	s, err = OpenReadOnly(m, "/", m)
	must(t, err, s.GetLog(3, new(raft.Log)), s.Close())
}
