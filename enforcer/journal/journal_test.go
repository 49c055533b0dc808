package journal

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
)

var quiet = slog.New(slog.DiscardHandler)

// rig is a journal on a directory that can be opened again.
type rig struct {
	t      *testing.T
	fs     vfs.FS
	dir    string
	kernel KernelBoot
	now    atomic.Int64
}

func newRig(t *testing.T, fs vfs.FS) *rig {
	jt := &rig{t: t, fs: fs, dir: t.TempDir(), kernel: KernelBoot{1}}
	jt.now.Store(time.Now().UnixMilli())
	return jt
}

func (jt *rig) tryOpen() (*Journal, State, error) {
	return Open(jt.fs, jt.dir, quiet, jt.kernel, jt.now.Load)
}

func (jt *rig) open() (*Journal, State) {
	jt.t.Helper()
	j, s, err := jt.tryOpen()
	if err != nil {
		jt.t.Fatal(err)
	}
	jt.t.Cleanup(func() { j.stop() })
	return j, s
}

func testID(n int) hold.ID { return hold.ID{Node: 3, Boot: 7, Seq: uint64(n), Rnd: 0xfeed} }

func testHolds(n int) []hold.Placed {
	h := make([]hold.Placed, n)
	for i := range h {
		h[i] = hold.Placed{Budget: lease.BudgetKey{Assignment: uint64(i + 1), Start: 1000}, Amount: int64(100 + i), On: 3}
	}
	return h
}

func mustDo(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func ids(rs []Reservation) (seqs []int) {
	for _, r := range rs {
		seqs = append(seqs, int(r.ID.Seq))
	}
	return seqs
}

func TestJournalRestoresWhatStands(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, s := jt.open()
	if len(s.Reservations) != 0 || s.Rebooted {
		t.Fatalf("a new journal holds %+v", s)
	}
	exp := jt.now.Load() + 60_000
	mustDo(t,
		holdIn(j, testID(1), "acme", exp, testHolds(2)),
		holdIn(j, testID(2), "acme", exp, testHolds(1)),
		holdIn(j, testID(3), "", exp, nil),
		j.Grow(&Reservation{ID: testID(2), Account: "acme", Expires: exp + 5000, Holds: testHolds(1)}),
		j.End(testID(1)),
		j.Grow(&Reservation{ID: testID(1), Account: "acme", Expires: exp}), // of one that has ended: nothing
		j.End(testID(99)),
		holdIn(j, testID(3), "acme", exp, testHolds(3)), // replaces
	)
	want := []Reservation{
		{ID: testID(2), Account: "acme", Expires: exp + 5000, Holds: testHolds(1)},
		{ID: testID(3), Account: "acme", Expires: exp, Holds: testHolds(3)},
	}
	// Thrice: what a restart compacts must read the same at the next one.
	for range 3 {
		j.Crash()
		if j, s = jt.open(); s.Rebooted {
			t.Fatal("a crash of the process was taken for one of the machine")
		}
		allow := cmp.AllowUnexported(hold.ID{}, hold.Tie{})
		if d := cmp.Diff(want, s.Reservations, allow); d != "" {
			t.Fatal(d)
		}
	}
}

func TestWhatIsOverStaysOver(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	live := Reservation{ID: testID(1), Account: "acme", Expires: jt.now.Load() + 60_000, Holds: testHolds(1), Caller: []byte("on expiry")}
	over := Reservation{ID: live.ID, Account: live.Account, Expires: Over, Holds: live.Holds}
	mustDo(t, j.Reserve(&live), j.Grow(&over), j.Grow(&live))
	j.mu.Lock()
	j.next.buf = appendExtend(j.next.buf, live.ID, live.Expires) // as an older program may have written it
	mustDo(t, j.commit(1))
	j.Crash()
	_, s := jt.open()
	if d := cmp.Diff([]Reservation{over}, s.Reservations); d != "" {
		t.Error(d)
	}
}

// onlySegment returns the path of the one segment in dir.
func onlySegment(t *testing.T, dir string) string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "*"+segmentSuffix))
	if err != nil || len(names) != 1 {
		t.Fatalf("segments %v, %v", names, err)
	}
	return names[0]
}

func TestJournalToleratesATornTailAtEveryByte(t *testing.T) {
	if testing.Short() {
		t.Skip("a file for each byte")
	}
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	var ends []int64
	for i := range 4 {
		mustDo(t, holdIn(j, testID(i), "acme", jt.now.Load()+1000, testHolds(i)))
		ends = append(ends, j.size)
	}
	j.Crash()
	segment := onlySegment(t, jt.dir)
	whole, err := os.ReadFile(segment)
	mustDo(t, err)
	base, err := os.ReadFile(j.basePath(0))
	mustDo(t, err)
	mark, err := os.ReadFile(filepath.Join(jt.dir, markName))
	mustDo(t, err)
	for n := range len(whole) + 1 {
		jt.dir = t.TempDir()
		mustDo(t,
			os.WriteFile(filepath.Join(jt.dir, filepath.Base(j.basePath(0))), base, 0o644),
			os.WriteFile(filepath.Join(jt.dir, markName), mark, 0o644),
			os.WriteFile(filepath.Join(jt.dir, filepath.Base(segment)), whole[:n], 0o644))
		want := 0
		for want < len(ends) && ends[want] <= int64(n) {
			want++
		}
		j, s := jt.open()
		if len(s.Reservations) != want {
			t.Fatalf("cut at byte %d of %d: %d reservations, want %d", n, len(whole), len(s.Reservations), want)
		}
		j.stop()
	}
}

func TestJournalRefusesDamageBeforeTheEnd(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	for i := range 3 {
		mustDo(t, holdIn(j, testID(i), "acme", jt.now.Load()+1000, testHolds(1)))
	}
	lastRecord := j.size - int64(len(appendReserve(nil, recordReserve, &Reservation{ID: testID(2), Account: "acme", Holds: testHolds(1)})))
	j.Crash()
	segment := onlySegment(t, jt.dir)
	whole, err := os.ReadFile(segment)
	mustDo(t, err)
	for at := range lastRecord {
		bad := slices.Clone(whole)
		bad[at] ^= 0x10
		mustDo(t, os.WriteFile(segment, bad, 0o644))
		j, _, err := jt.tryOpen()
		if err == nil {
			j.stop()
		}
		if !errors.Is(err, errDamaged) {
			t.Fatalf("byte %d of %d damaged: %v", at, len(whole), err)
		}
	}
	t.Run("after a crash of the machine it is a hole", func(t *testing.T) {
		bad := slices.Clone(whole)
		bad[segmentHeaderBytes+9] ^= 1
		mustDo(t, os.WriteFile(segment, bad, 0o644))
		jt.kernel = KernelBoot{2}
		if _, s := jt.open(); !s.Rebooted {
			t.Fatal("not reported")
		}
	})
}

func TestJournalRefusesADamagedWatermarkAndAStrangeName(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	j.Crash()
	strange := filepath.Join(jt.dir, "x.journal")
	mustDo(t, os.WriteFile(strange, nil, 0o644))
	if _, _, err := jt.tryOpen(); !errors.Is(err, errDamaged) || !strings.Contains(err.Error(), "x.journal") {
		t.Fatal(err)
	}
	mustDo(t, os.Remove(strange), os.WriteFile(filepath.Join(jt.dir, markName), make([]byte, 12), 0o644))
	if _, _, err := jt.tryOpen(); !errors.Is(err, errDamaged) || !strings.Contains(err.Error(), markName) {
		t.Fatal(err)
	}
}

func TestJournalRefusesAMissingSegment(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	for i := range 3 {
		mustDo(t, holdIn(j, testID(i), "acme", jt.now.Load()+1000, nil))
		mustDo(t, j.rotate())
	}
	j.Crash()
	mustDo(t, os.Remove(j.segmentPath(2)))
	if _, _, err := jt.tryOpen(); !errors.Is(err, errDamaged) || !strings.Contains(err.Error(), "segment 2 is missing") {
		t.Fatal(err)
	}
}

func TestJournalDoubtLastsUntilTheWatermark(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	exp := jt.now.Load() + 60_000
	mustDo(t, holdIn(j, testID(1), "acme", exp, nil))
	j.Crash()

	jt.kernel = KernelBoot{2}
	j, s := jt.open()
	if !s.Rebooted || s.Watermark < exp {
		t.Fatalf("after a crash of the machine: %+v, want a watermark of at least %d", s, exp)
	}
	first := s.Watermark
	j.Crash() // of the process, with the doubt still standing
	if j, s = jt.open(); !s.Rebooted || s.Watermark != first {
		t.Fatalf("a second start forgot the doubt: %+v", s)
	}
	mustDo(t, j.Close())
	if j, s = jt.open(); !s.Rebooted || s.Watermark != first {
		t.Fatalf("an orderly stop forgot the doubt: %+v", s)
	}
	j.Crash()
	jt.now.Store(first)
	if _, s = jt.open(); s.Rebooted {
		t.Fatalf("the doubt outlives the watermark: %+v", s)
	}
}

func TestJournalKnowsAnOrderlyStop(t *testing.T) {
	for _, tc := range []struct {
		name     string
		clean    bool
		unknown  bool // a system that does not tell its boot
		rebooted bool
	}{
		{"stopped, then rebooted", true, false, false},
		{"crashed, then rebooted", false, false, true},
		{"stopped, boot unknown", true, true, false},
		{"crashed, boot unknown", false, true, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			jt := newRig(t, vfs.Default)
			if tc.unknown {
				jt.kernel = KernelBoot{}
			}
			j, _ := jt.open()
			mustDo(t, holdIn(j, testID(1), "acme", jt.now.Load()+1000, nil))
			if tc.clean {
				mustDo(t, j.Close())
			} else {
				j.Crash()
			}
			if !tc.unknown {
				jt.kernel = KernelBoot{2}
			}
			_, s := jt.open()
			if s.Rebooted != tc.rebooted || len(s.Reservations) != 1 {
				t.Fatalf("%+v", s)
			}
		})
	}
}

func TestJournalWithoutItsWatermarkAssumesTheLongestLife(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	j.Crash()
	mustDo(t, os.Remove(filepath.Join(jt.dir, markName)))
	if _, s := jt.open(); !s.Rebooted || s.Watermark != jt.now.Load()+schema.MaxLeasedTTL.Milliseconds() {
		t.Fatalf("%+v", s)
	}
}

func TestWatermarkIsDurableBeforeAReservationIsAnswered(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	var wg sync.WaitGroup
	for c := range 4 {
		wg.Go(func() {
			for i := range 20 {
				exp := jt.now.Load() + int64(c+1)*int64(i)*3_000
				if err := holdIn(j, testID(c*100+i), "acme", exp, nil); err != nil {
					t.Error(err)
				}
				if mark, _, err := readWatermark(jt.fs, jt.dir); err != nil || mark < exp {
					t.Errorf("expiry %d given out, watermark on disk %d, %v", exp, mark, err)
				}
			}
		})
	}
	wg.Wait()
}

func TestJournalStaysBounded(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	holds := testHolds(schema.MaxCallAssignments) // 13 KB a record
	const n, keep = 12_000, 100                   // 160 MB, of which 1.3 MB stand
	for i := range n {
		mustDo(t, holdIn(j, testID(i), "acme", jt.now.Load()+1000, holds))
		if i >= keep {
			mustDo(t, j.End(testID(i-keep)))
		}
	}
	// Compacting runs beside the writing and has caught up soon after it.
	deadline := time.Now().Add(20 * time.Second)
	for dirBytes(t, jt.dir) > compactBytes+2*segmentBytes {
		if time.Now().After(deadline) {
			t.Fatalf("%d bytes, of which %d stand", dirBytes(t, jt.dir), keep*len(holds)*reserveHoldBytes)
		}
		time.Sleep(10 * time.Millisecond)
	}
	j.Crash()
	_, s := jt.open()
	if got := ids(s.Reservations); len(got) != keep || got[0] != n-keep || got[keep-1] != n-1 {
		t.Fatalf("%d stand, want the last %d", len(got), keep)
	}
	if size := dirBytes(t, jt.dir); size > 2<<20 {
		t.Fatalf("%d bytes after a restart", size)
	}
}

func TestJournalRefusesToGrowWithoutBound(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	mustDo(t, j.End(testID(1)))
	j.sealed.mu.Lock()
	j.sealed.bytes = maxSealedFactor * compactBytes
	j.sealed.mu.Unlock()
	mustDo(t, j.End(testID(1))) // the present segment has room
	j.size = segmentBytes
	if err := j.End(testID(1)); !errors.Is(err, errFull) {
		t.Fatal(err)
	}
}

func dirBytes(t *testing.T, dir string) (sum int64) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	mustDo(t, err)
	for _, e := range entries {
		if info, err := e.Info(); err == nil { // it may be compacted away meanwhile
			sum += info.Size()
		}
	}
	return sum
}

// failingFS fails writes to journal segments while broken is set, after letting
// through half of the bytes, as a full disk does.
type failingFS struct {
	vfs.FS
	broken atomic.Bool
	slow   func() // called before each write; nil: nothing
}

var errNoSpace = errors.New("no space left on device")

func (f *failingFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, c)
	if err != nil || !strings.HasSuffix(name, segmentSuffix) {
		return file, err
	}
	return &failingFile{File: file, fs: f}, nil
}

type failingFile struct {
	vfs.File
	fs *failingFS
}

func (f *failingFile) Write(b []byte) (int, error) {
	if f.fs.slow != nil {
		f.fs.slow()
	}
	if f.fs.broken.Load() {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, errNoSpace
	}
	return f.File.Write(b)
}

func TestJournalReturnsWriteErrorsAndHeals(t *testing.T) {
	fs := &failingFS{FS: vfs.Default}
	jt := newRig(t, fs)
	j, _ := jt.open()
	exp := jt.now.Load() + 1000
	mustDo(t, holdIn(j, testID(1), "acme", exp, testHolds(2)), j.Health())

	fs.broken.Store(true)
	for range 3 {
		if err := holdIn(j, testID(2), "acme", exp, testHolds(2)); !errors.Is(err, errNoSpace) {
			t.Fatalf("a reservation that is not in the journal was answered: %v", err)
		}
	}
	if err := j.Health(); !errors.Is(err, errNoSpace) {
		t.Fatal("not reported:", err)
	}
	fs.broken.Store(false)
	deadline := time.Now().Add(10 * time.Second)
	for j.Health() != nil { // by itself: nobody reserves on a node that is out of service
		if time.Now().After(deadline) {
			t.Fatal("does not heal:", j.Health())
		}
		time.Sleep(10 * time.Millisecond)
	}
	mustDo(t, holdIn(j, testID(3), "acme", exp, testHolds(2)))
	j.Crash()
	_, s := jt.open()
	if d := cmp.Diff([]int{1, 3}, ids(s.Reservations)); d != "" {
		t.Fatal(d)
	}
}

func TestJournalCallersShareWrites(t *testing.T) {
	fs := &failingFS{FS: vfs.Default}
	jt := newRig(t, fs)
	j, _ := jt.open()
	exp := jt.now.Load() + 1000
	mustDo(t, holdIn(j, testID(0), "acme", exp, nil))
	const callers = 64
	before, all := j.Writes.Load(), j.Records.Load()+callers
	fs.slow = func() { // the first write takes until everybody has come
		for j.Records.Load() < all {
			time.Sleep(time.Millisecond)
		}
	}
	var wg sync.WaitGroup
	for i := range callers {
		wg.Go(func() {
			if err := holdIn(j, testID(i+1), "acme", exp, testHolds(1)); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := j.Writes.Load() - before; n > 2 {
		t.Errorf("%d callers took %d writes, want one for the first and one for the rest", callers, n)
	}
	j.Crash()
	if _, s := jt.open(); len(s.Reservations) != callers+1 {
		t.Errorf("%d of %d reservations came back", len(s.Reservations), callers+1)
	}
}

func TestJournalRefusesAfterClosing(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	mustDo(t, j.Close(), j.Close())
	if err := j.End(testID(1)); !errors.Is(err, errClosed) {
		t.Fatal(err)
	}
}

func TestJournalReserveDoesNotAllocate(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	exp, holds, i := jt.now.Load()+1000, testHolds(4), 0
	if n := testing.AllocsPerRun(1000, func() {
		i++
		_ = holdIn(j, testID(i), "acme", exp, holds)
		_ = j.End(testID(i))
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestEndsShareWrites(t *testing.T) {
	jt := newRig(t, vfs.Default)
	j, _ := jt.open()
	var all []hold.ID
	for i := range 2*maxEnds + 1 {
		all = append(all, testID(i))
		mustDo(t, holdIn(j, testID(i), "acme", jt.now.Load()+60_000, testHolds(1)))
	}
	writes, records := j.Writes.Load(), j.Records.Load()
	mustDo(t, j.End(all[1:]...), j.End())
	if w, r := j.Writes.Load()-writes, j.Records.Load()-records; w != 2 || r != 2*maxEnds {
		t.Errorf("%d ends took %d writes and counted as %d records, want 2 writes", 2*maxEnds, w, r)
	}
	j.Crash()
	if _, s := jt.open(); len(s.Reservations) != 1 || s.Reservations[0].ID != all[0] {
		t.Errorf("%v are left", ids(s.Reservations))
	}
}

// BenchmarkJournal is what a reservation of ten budgets and its end cost in the journal, the
// kernel's part of write(2) included: one caller, and as many as there are processors.
func BenchmarkJournal(b *testing.B) {
	dir := b.TempDir()
	j, _, err := Open(vfs.Default, dir, quiet, KernelBoot{1}, unixMillis)
	mustDo(b, err)
	defer j.stop()
	exp, holds := unixMillis()+60_000, testHolds(10)
	var seq atomic.Uint64
	reserve := func() {
		id := testID(int(seq.Add(1)))
		if err := errors.Join(holdIn(j, id, "acme", exp, holds), j.End(id)); err != nil {
			b.Error(err)
		}
	}
	b.Run("callers=1", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			reserve()
		}
	})
	b.Run("callers=many", func(b *testing.B) {
		b.ReportAllocs()
		b.RunParallel(func(pb *testing.PB) {
			for pb.Next() {
				reserve()
			}
		})
	})
}

func unixMillis() int64 { return time.Now().UnixMilli() }

const journalChildDir = "BURSAR_TEST_JOURNAL_CHILD"

// TestJournalChild is the process that TestJournalSurvivesKill kills.
func TestJournalChild(t *testing.T) {
	dir := os.Getenv(journalChildDir)
	if dir == "" {
		t.Skip("started by TestJournalSurvivesKill")
	}
	j, _, err := Open(vfs.Default, dir, quiet, ThisKernelBoot(), unixMillis)
	mustDo(t, err)
	var wg sync.WaitGroup
	for c := range 4 {
		wg.Go(func() {
			for i := c; ; i += 4 {
				if err := holdIn(j, testID(i), "acme", time.Now().UnixMilli()+60_000, testHolds(3)); err != nil {
					fmt.Println("failed", err)
					return
				}
				fmt.Println(i) // one write: the line is out before the next reservation begins
			}
		})
	}
	wg.Wait()
}

func TestJournalSurvivesKill(t *testing.T) {
	dir := t.TempDir()
	answered := map[int]bool{}
	for range 3 {
		child := exec.Command(os.Args[0], "-test.run=^TestJournalChild$", "-test.v=false")
		child.Env = append(os.Environ(), journalChildDir+"="+dir)
		out, err := child.StdoutPipe()
		mustDo(t, err, child.Start())
		lines := bufio.NewScanner(out)
		for n := 0; n < 2000 && lines.Scan(); n++ {
			var id int
			if _, err := fmt.Sscan(lines.Text(), &id); err != nil {
				t.Fatal(lines.Text())
			}
			answered[id] = true
		}
		mustDo(t, child.Process.Kill())
		rest, _ := io.ReadAll(out)
		for line := range bytes.SplitSeq(rest, []byte("\n")) {
			var id int
			if n, _ := fmt.Sscan(string(line), &id); n == 1 {
				answered[id] = true
			}
		}
		_ = child.Wait()
	}
	j, s, err := Open(vfs.Default, dir, quiet, ThisKernelBoot(), unixMillis)
	mustDo(t, err)
	defer j.stop()
	if s.Rebooted {
		t.Error("a killed process was taken for a crash of the machine")
	}
	for _, r := range s.Reservations {
		delete(answered, int(r.ID.Seq))
	}
	if len(answered) > 0 {
		t.Errorf("%d reservations were answered and are gone", len(answered))
	}
}

func FuzzJournalRecords(f *testing.F) {
	var good []byte
	good = appendReserve(good, recordReserve, &Reservation{
		ID: testID(1), Account: "acme", Expires: 1000, Holds: testHolds(2), Step: 3, Caller: []byte("who it is for"),
		Ties: []hold.Tie{{Key: rate.KeyOf("a"), Amount: 7}, {Key: rate.KeyOf("b"), Amount: 1, Permit: true}},
	})
	good = appendReserve(good, recordGrow, &Reservation{ID: testID(1), Account: "acme", Expires: 1500, Holds: testHolds(3), Logged: true})
	good = appendDraw(good, testID(2), testHolds(1))
	good = appendExtend(good, testID(1), 2000)
	f.Add(good)
	f.Add(appendClean(appendBare(appendEnd(nil, testID(1)), recordEndDraw, testID(2))))
	f.Add(good[:len(good)-3])
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, data []byte) {
		live := newLiveRecords()
		n, err := readRecords(data, live)
		if n < 0 || n > len(data) {
			t.Fatalf("read %d of %d bytes", n, len(data))
		}
		if err == nil && n < len(data) {
			_ = recordFollows(data[n+1:])
		}
		// What was read, written and read again, is the same.
		var again []byte
		live.keepDraws(3000)
		rs := live.sorted()
		for i := range rs {
			again = appendReserve(again, recordReserve, &rs[i])
		}
		second := newLiveRecords()
		if m, err := readRecords(again, second); err != nil || m != len(again) {
			t.Fatalf("what was written cannot be read: %d of %d, %v", m, len(again), err)
		}
		allow := cmp.AllowUnexported(hold.ID{}, hold.Tie{})
		if d := cmp.Diff(rs, second.sorted(), allow); d != "" {
			t.Fatal(d)
		}
	})
}

// holdIn writes a reservation down.
func holdIn(j *Journal, id hold.ID, account string, expires int64, holds []hold.Placed) error {
	return j.Reserve(&Reservation{ID: id, Account: account, Expires: expires, Holds: holds})
}

// stuckFS is a disk on which bases of the journal hang while it is told to.
type stuckFS struct {
	vfs.FS
	gate    atomic.Pointer[chan struct{}] // nil: nothing hangs
	reached chan struct{}
}

func (fs *stuckFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if gate := fs.gate.Load(); gate != nil && strings.Contains(fs.PathBase(name), "base") {
		select {
		case fs.reached <- struct{}{}:
		default:
		}
		<-*gate
	}
	return fs.FS.Create(name, category)
}

// With a million live reservations compacting takes seconds. Reservations that need the watermark moved are made meanwhile.
func TestReservationsDoNotWaitForCompacting(t *testing.T) {
	fs := &stuckFS{FS: vfs.NewMem(), reached: make(chan struct{}, 1)}
	jt := newRig(t, fs)
	j, _ := jt.open()
	gate := make(chan struct{})
	defer close(gate) // before the journal is closed, which waits
	fs.gate.Store(&gate)
	expires, holds := jt.now.Load()+60_000, testHolds(schema.MaxCallAssignments)
	n := 0
	for compacting := false; !compacting; n++ {
		mustDo(t, holdIn(j, testID(n), "acme", expires, holds))
		select {
		case <-fs.reached:
			compacting = true
		default:
		}
	}
	for i := range 3 {
		later := j.mark.durable.Load() + time.Hour.Milliseconds()
		if err := holdIn(j, testID(n+i), "acme", later, holds); err != nil {
			t.Fatalf("while the journal is compacted: %v", err)
		}
	}
}

// The watermark is written while the journal is compacted, so its unfinished file is nobody else's to remove.
func TestCompactingLeavesTheWatermarkAlone(t *testing.T) {
	jt := newRig(t, vfs.NewMem())
	j, _ := jt.open()
	for _, name := range []string{markName + durable.TempSuffix, "0000000000000001" + baseSuffix + durable.TempSuffix} {
		f, err := jt.fs.Create(jt.fs.PathJoin(jt.dir, name), vfs.WriteCategoryUnspecified)
		mustDo(t, err, f.Close())
	}
	mustDo(t, j.removeVoid(0))
	names, err := jt.fs.List(jt.dir)
	mustDo(t, err)
	if all := strings.Join(names, " "); !strings.Contains(all, markName+durable.TempSuffix) || strings.Contains(all, baseSuffix+durable.TempSuffix) {
		t.Errorf("left are %s", all)
	}
}
