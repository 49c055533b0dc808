package fsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/fsm/verify"
)

// sealedDays returns twins with a segment of each size, two days apart. forget removes their IDs from the state.
func sealedDays(t *testing.T, seed uint64, forget bool, sizes ...int) (*twins, []schema.Segment) {
	w := newTwins(t, seed)
	for _, n := range sizes {
		w.record(n, 0)
		w.sealAll()
		w.wait(2 * schema.DayMS)
	}
	if w.evictAll(); forget {
		w.forgetAll()
	}
	list, _, err := w.sealed.m.ListSegments("acme", 0, ledger.MaxPage)
	if err != nil || len(list) != len(sizes) {
		t.Fatalf("%d segments: %v", len(list), err)
	}
	return w, list
}

// lose deletes a segment with its index, and restarts, so that nothing of it is in memory.
func (d *desk) lose(s *schema.Segment) {
	for _, f := range []*segment.File{&s.File, s.File.Index()} {
		_ = d.fs.Remove("state/segments/" + f.Name())
	}
	d.close()
	d.open()
}

// finalizeAll finalizes every month that has ended, and returns the statements.
func (d *desk) finalizeAll(t *testing.T) (all []*schema.Statement) {
	for {
		s, err := DraftStatement(t.Context(), d.m, "acme", StatementQuery{FinalizeAt: d.now})
		if errors.Is(err, schema.ErrConflict) && len(all) > 0 {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		d.must(FinalizeStatement{Head: s.StatementHead, Rows: s.StatementRows})
		all = append(all, s)
	}
}

func (d *desk) dropAll(t *testing.T) {
	for {
		due, err := d.m.NextDrop("acme", d.now)
		if err != nil {
			t.Fatal(err)
		}
		if due == nil {
			return
		}
		d.must(*due)
	}
}

func TestABackupGoesOnWithoutALostSegmentButNotThroughAnOutage(t *testing.T) {
	w, list := sealedDays(t, 1, true, 70, 70, 70)
	d := w.sealed
	d.lose(&list[1])
	var backup bytes.Buffer
	if _, err := d.m.WriteBackup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	if info, err := store.CheckBackup(bytes.NewReader(backup.Bytes())); err != nil || !slices.Equal(info.Lost, []segment.File{list[1].File}) {
		t.Errorf("the backup lacks %v: %v", info.Lost, err)
	}
	restored := newAcme(t)
	defer restored.close()
	if err := restored.m.InstallBackup(&backup); err != nil || !restored.m.segments.Has(&list[2].File) {
		t.Errorf("the segment after the lost one is not restored: %v", err)
	}
	d.m.segments.SetSource(segment.FirstOf(func(context.Context, *segment.File, func(io.Reader) error) error { return errors.New("no answer") }))
	if _, err := d.m.WriteBackup(t.Context(), io.Discard); err == nil {
		t.Error("a backup leaves out a segment that the archive may have")
	}
	if err := d.m.ConfirmLost(t.Context(), &list[1].File); err == nil {
		t.Error("a segment that the archive may have counts as lost")
	}
}

func TestALostSegmentHoldsUpOnlyItsOwnOldEvents(t *testing.T) {
	w, list := sealedDays(t, 1, true, 70, 70, 70)
	w.sealed.lose(&list[1])
	fresh := schema.Event{Account: "acme", ID: "new", At: list[0].FirstAt}
	found, unknown := w.sealed.m.Recall(t.Context(), "acme", []schema.Event{w.sent[5], w.sent[75], fresh})
	if found.Items[0].Seq != 6 || unknown[0] != nil || !errors.Is(unknown[1], segment.ErrLost) || found.Items[2].Seq != 0 || unknown[2] != nil {
		t.Errorf("the search finds %+v, and cannot tell %v", found.Items, unknown)
	}
}

// Whichever segment is lost, and whether or not its IDs had left the state: no event counts twice, every total that
// lacks its lines says so, and the rest of the ledger works.
func TestAWriteOffIsStatedAndChargesNothingTwice(t *testing.T) {
	for seed := range uint64(6) {
		dice := rand.New(rand.NewPCG(seed, 1))
		w, list := sealedDays(t, seed, seed%2 == 0, 65+dice.IntN(40), 65+dice.IntN(40), 65+dice.IntN(40))
		d, lost := w.sealed, &list[seed%3]
		if err := d.m.ConfirmLost(t.Context(), &lost.File); !errors.Is(err, schema.ErrConflict) {
			t.Errorf("a sound segment counts as lost: %v", err)
		}
		d.lose(lost)
		d.refuse(schema.CodeInvalid, WriteOffSegment{File: lost.File})
		d.must(WriteOffSegment{lost.File, "the disk burned"})
		d.idle(WriteOffSegment{lost.File, "again"})
		if trail := d.trail(AuditFilter{Account: "acme"}); !slices.ContainsFunc(trail,
			func(e schema.AuditEntry) bool { return bytes.Contains(e.To, []byte("the disk burned")) }) {
			t.Error("the audit trail lacks the write-off")
		}
		if listed, _ := d.m.PruneSegments("acme"); len(listed) != 2 {
			t.Errorf("%d segments need copies, want 2", len(listed))
		}
		if _, err := allPages(d.m, ledger.Filter{}, ledger.MaxPage); !errors.Is(err, schema.ErrConflict) ||
			!strings.Contains(err.Error(), "were permanently lost") {
			t.Errorf("a reader that does not state write-offs: %v", err)
		}
		if _, err := allPages(d.m, ledger.Filter{SkipWrittenOff: true}, 7); err != nil {
			t.Error(err)
		}

		w.forgetAll()
		last := w.extent().Last
		d.must(settle(1, w.sent...))
		due, err := d.m.NextRecalls(t.Context())
		for _, c := range due {
			d.must(c)
		}
		if d.must(settle(1, w.sent...)); err != nil || w.extent().Last != last || len(d.seen.Events) != len(w.sent) {
			t.Errorf("seed %d: of %d events sent again, %d count twice and %d have an outcome: %v", seed, len(w.sent), w.extent().Last-last, len(d.seen.Events), err)
		}

		d.now += 70 * schema.DayMS
		d.must(Tick{})
		var lines uint64
		var stated []schema.WriteOff
		for _, s := range d.finalizeAll(t) {
			lines, stated = lines+s.Lines.Count, append(stated, s.WrittenOff...)
		}
		if diff := cmp.Diff([]schema.WriteOff{schema.WriteOffOf(lost)}, slices.Compact(stated)); diff != "" || lines != last-lost.File.Lines() {
			t.Errorf("seed %d: the statements have %d of %d lines, and state (-want +got):\n%s", seed, lines, last, diff)
		}
		sound(t, d.m)
		d.must(SetRetention{"acme", schema.Retention{Days: 30}})
		if d.dropAll(t); w.extent().Dropped != last {
			t.Errorf("seed %d: retention has dropped %d of %d lines", seed, w.extent().Dropped, last)
		}
		sound(t, d.m)
	}
}

func TestRetentionDropsLostSegmentsAndTheTail(t *testing.T) {
	for lost := range 4 { // the last round loses none
		w, list := sealedDays(t, 1, lost%2 == 0, 100, 130, 45)
		d := w.sealed
		d.now += 70 * schema.DayMS
		d.must(SetRetention{"acme", schema.Retention{Days: 30}})
		d.finalizeAll(t)
		if lost < len(list) {
			d.lose(&list[lost])
		}
		d.dropAll(t)
		left, _ := d.m.PruneSegments("acme")
		for key := range d.dump() {
			if key[0] == schema.TableLedger || key[0] == schema.TableEvent {
				t.Fatalf("without segment %d, the state keeps %q", lost, key)
			}
		}
		if bytes := d.m.segments.Bytes("acme"); len(left) > 0 || bytes > 0 {
			t.Errorf("without segment %d, %d segments and %d bytes stay", lost, len(left), bytes)
		}
		// The chain goes on, in the middle of a block.
		w.plain.now = d.now
		for i := range 70 {
			d.must(settle(1, schema.Event{
				Account: "acme", ID: fmt.Sprint("later-", i), Node: 1, At: d.now, ReceivedAt: d.now, Chain: []string{"b", "p", "o", "acme"},
			}))
		}
		sound(t, d.m)
		if _, err := d.m.BuildSegment(t.Context(), "acme"); err != nil {
			t.Error(err)
		}
	}
}

// Lines from before version 5 have index rows, which the dropped and the remaining lines of a block share.
func TestADropWithinABlockKeepsTheRestOfItIndexed(t *testing.T) {
	for _, version := range []schema.Version{schema.Version4, schema.Version5} {
		d := &desk{t: t, fs: vfs.NewMem(), now: testNow}
		d.open()
		d.must(Init{ClusterID: "test", Shares: schema.DefaultShares, MaxStalenessMS: schema.DefaultMaxStaleness.Milliseconds(), Version: version})
		d.must(PutAccount{ID: "acme"})
		record := func(from, to int) {
			for i := from; i < to; i++ {
				d.must(settle(1, schema.Event{
					Account: "acme", ID: fmt.Sprint("evt-", i), Node: 1, At: d.now, ReceivedAt: d.now, Chain: []string{"acme"}, Model: fmt.Sprint("m", i/4),
				}))
			}
		}
		record(0, 20)
		d.now += 70 * schema.DayMS
		d.must(SetRetention{"acme", schema.Retention{Days: 30}})
		d.finalizeAll(t)
		drop := DropLines{Account: "acme", Through: 10}
		d.refuse(schema.CodeConflict, drop)
		d.must(Upgrade{To: schema.Version6})
		d.must(drop)
		for _, last := range []int{20, 80} { // while the block is open, and once it is complete
			record(20, last)
			if lines, _, err := d.m.ListLedger(context.Background(), "acme", ledger.Filter{Model: "m2"}, 0, 10); err != nil || len(lines) != 2 {
				t.Errorf("from version %d: %d lines of a model are left, want 2: %v", version, len(lines), err)
			}
			sound(t, d.m)
		}
		d.close()
	}
}

func TestAnIDThatWasUsedAgainIsNamedAndCorrectedByItsLine(t *testing.T) {
	w, _ := sealedDays(t, 1, true, 130)
	d := w.sealed
	first := slices.IndexFunc(w.sent, func(e schema.Event) bool { return !schema.KeepsID(&e) && e.Billing == nil })
	again := w.sent[first]
	again.At, again.ReceivedAt, again.Usage = d.now-1, d.now, []schema.Quantity{{Capability: schema.CapUSD, Amount: 7}}
	d.must(settle(1, again))
	correct := func(items ...Correction) *schema.Error {
		c, err := d.m.WithHistory(t.Context(), Correct{Account: "acme", Items: items})
		if err != nil {
			t.Fatal(err)
		}
		return d.do(c)
	}
	out, err := d.m.VerifyLedger(t.Context(), "acme", verify.Options{})
	if err != nil || out.FaultCount != 1 || out.Faults[0].Kind != verify.FaultDuplicateEvent || out.Faults[0].EventID != again.ID || out.Faults[0].Seq != 131 {
		t.Errorf("verification finds %+v, %v", out, err)
	}
	early := Correction{
		ID: "c1", Event: again.ID, Seq: uint64(first) + 1, Kind: schema.KindAdjust, Usage: []schema.Quantity{{Capability: schema.CapUSD, Amount: 1}},
	}
	late := Correction{ID: "c2", Event: again.ID, Seq: 131, Kind: schema.KindVoid}
	if err := correct(early, Correction{ID: "c2", Event: again.ID, Kind: schema.KindVoid}); err == nil {
		t.Error("one command may correct a line twice")
	}
	if err := correct(Correction{ID: "c3", Event: again.ID, Seq: early.Seq + 1, Kind: schema.KindVoid}); err == nil {
		t.Error("the line of another event is corrected")
	}
	if err := correct(early, late); err != nil {
		t.Fatal(err)
	}
	for _, c := range []Correction{early, late} {
		if l, err := d.m.Correction("acme", c.ID); err != nil || l.Corrects != c.Seq {
			t.Errorf("%s corrects line %d, want %d: %v", c.ID, l.Corrects, c.Seq, err)
		}
	}
	sound(t, d.m)
}

func TestASmallAccountGetsFewFiles(t *testing.T) {
	for perDay, want := range map[uint64]int64{1: 30, 10: 21, 100: 7, 1000: 3, 4096: 1, 100_000: 1} {
		days := int64(1)
		for days*schema.DayMS < ledger.SegmentSpan(perDay*uint64(days)) {
			days++
		}
		if days != want {
			t.Errorf("%d lines a day are sealed after %d days, want %d", perDay, days, want)
		}
	}
	w := newTwins(t, 1)
	for range 20 {
		w.record(5, 0)
		w.wait(schema.DayMS)
	}
	if s, err := w.sealed.m.BuildSegment(t.Context(), "acme"); err != nil || s.File.Lines() != 100 {
		t.Errorf("100 lines of 20 days give %+v, %v", s, err)
	}
}
