package journal

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/durable"
)

func TestAFileOfALaterVersionIsRefusedAlsoAfterACrashOfTheMachine(t *testing.T) {
	header := func() []byte { return appendSegmentHeader(nil, segmentHeader{seq: 1}) }
	later := header()
	later[len(segmentMagic)-1] = '9'
	for name, data := range map[string][]byte{"header": later, "record": appendBare(header(), lastRecord+1, hold.ID{})} {
		fs := vfs.NewMem()
		if err := errors.Join(fs.MkdirAll("j", 0o700), durable.WriteFile(fs, "j/"+file{seq: 1}.name(), data)); err != nil {
			t.Fatal(err)
		}
		if err := CheckDir(fs, "j"); !errors.Is(err, schema.ErrFormat) {
			t.Errorf("%s: CheckDir: %v", name, err)
		}
		if _, _, err := Open(fs, "j", slog.New(slog.DiscardHandler), KernelBoot{1}, func() int64 { return 1 }); !errors.Is(err, schema.ErrFormat) {
			t.Errorf("%s: Open: %v", name, err)
		}
	}
}

func TestReservationsAndDrawsOfTheFirstReleaseAreRead(t *testing.T) {
	le := binary.LittleEndian
	id, budget := hold.ID{Node: 1, Boot: 2, Seq: 3, Rnd: 4}, lease.BudgetKey{Assignment: 5, Start: 6}
	b, start := beginRecord(nil, recordReserve)
	b = append(le.AppendUint64(appendID(b, id), 99), 1, 'a')
	b = endRecord(le.AppendUint16(appendHold(le.AppendUint16(b, 1), budget, 7), 1), start)
	b, start = beginRecord(b, recordDraw)
	b = le.AppendUint64(le.AppendUint16(appendID(b, testID(1)), 2), 8)
	b = endRecord(appendHold(le.AppendUint16(b, 1), budget, 9), start)

	live := newLiveRecords()
	if n, err := readRecords(b, live); err != nil || n != len(b) {
		t.Fatalf("read %d of %d bytes: %v", n, len(b), err)
	}
	live.keepDraws(500)
	want := []Reservation{
		{ID: id, Account: "a", Expires: 99, Holds: []hold.Placed{{Budget: budget, Amount: 7, On: 1}}},
		{ID: testID(1), Expires: 500, Holds: []hold.Placed{{Budget: budget, Amount: 9}}},
	}
	if diff := cmp.Diff(want, live.sorted()); diff != "" {
		t.Error(diff)
	}
}

// appendBare, appendExtend and appendDraw write records as older programs did.
func appendBare(b []byte, kind recordKind, id hold.ID) []byte {
	b, start := beginRecord(b, kind)
	return endRecord(appendID(b, id), start)
}

func appendExtend(b []byte, id hold.ID, expires int64) []byte {
	b, start := beginRecord(b, recordExtend)
	return endRecord(binary.LittleEndian.AppendUint64(appendID(b, id), uint64(expires)), start)
}

func appendDraw(b []byte, id hold.ID, holds []hold.Placed) []byte {
	le := binary.LittleEndian
	b, start := beginRecord(b, recordDraw)
	b = le.AppendUint64(le.AppendUint64(le.AppendUint16(appendID(b, id), 2), 8), 9) // origin, boot, order
	b = le.AppendUint16(b, uint16(len(holds)))
	for _, h := range holds {
		b = appendHold(b, h.Budget, h.Amount)
	}
	return endRecord(b, start)
}

func TestAFileWithExtensionsAndDrawsOpensWhole(t *testing.T) {
	jt := newRig(t, vfs.NewMem())
	j, _ := jt.open()
	exp := jt.now.Load() + 60_000
	mustDo(t, j.mark.reach(exp+5000))
	j.Crash()
	mark := j.mark.durable.Load()

	b := appendSegmentHeader(nil, segmentHeader{seq: j.seq + 1, kernel: jt.kernel})
	copy(b, "bursarJ1")
	binary.LittleEndian.PutUint32(b[60:], crc32.Checksum(b[:60], castagnoli))
	own := func(n int, expires int64) Reservation {
		return Reservation{ID: testID(n), Account: "acme", Expires: expires, Holds: testHolds(2)}
	}
	for _, r := range []Reservation{own(1, exp), own(2, exp), own(3, Over), own(4, exp)} {
		b = appendReserve(b, recordReserve, &r)
	}
	b = appendExtend(b, testID(1), exp+5000)
	b = appendExtend(b, testID(2), exp-5000) // brings no end nearer
	b = appendExtend(b, testID(3), exp)      // what is over stays over
	b = appendExtend(appendEnd(b, testID(4)), testID(4), exp)
	b = appendDraw(appendDraw(b, testID(5), testHolds(1)), testID(5), testHolds(2)) // replaces
	b = appendBare(appendDraw(b, testID(6), testHolds(1)), recordEndDraw, testID(6))
	mustDo(t, durable.WriteFile(jt.fs, j.segmentPath(j.seq+1), b), CheckDir(jt.fs, jt.dir))

	drawn := Reservation{ID: testID(5), Expires: mark, Holds: testHolds(2)}
	drawn.Holds[0].On, drawn.Holds[1].On = 0, 0
	want := []Reservation{own(1, exp+5000), own(2, exp), own(3, Over), drawn}
	for range 3 { // the draw's end does not move with the watermark
		j, s := jt.open()
		if diff := cmp.Diff(want, s.Reservations); diff != "" || s.Rebooted {
			t.Fatalf("rebooted %v (-want +got):\n%s", s.Rebooted, diff)
		}
		mustDo(t, j.mark.reach(j.mark.durable.Load()+60_000))
		j.Crash()
	}
}
