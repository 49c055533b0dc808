package journal

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/durable"
)

func TestAFileOfALaterVersionIsRefusedAlsoAfterACrashOfTheMachine(t *testing.T) {
	header := func() []byte { return appendSegmentHeader(nil, segmentHeader{seq: 1}) }
	later := header()
	later[len(segmentMagic)-1] = '9'
	for name, data := range map[string][]byte{"header": later, "record": appendEnd(header(), lastRecord+1, hold.ID{})} {
		fs := vfs.NewMem()
		if err := errors.Join(fs.MkdirAll("j", 0o700), durable.WriteFile(fs, "j/"+file{seq: 1}.name(), data)); err != nil {
			t.Fatal(err)
		}
		if err := CheckDir(fs, "j"); !errors.Is(err, fsm.ErrFormat) {
			t.Errorf("%s: CheckDir: %v", name, err)
		}
		if _, _, err := Open(fs, "j", slog.New(slog.DiscardHandler), KernelBoot{1}, func() int64 { return 1 }); !errors.Is(err, fsm.ErrFormat) {
			t.Errorf("%s: Open: %v", name, err)
		}
	}
}

func TestReservationsAndDrawsOfTheFirstReleaseAreRead(t *testing.T) {
	le := binary.LittleEndian
	id, budget := hold.ID{Node: 1, Boot: 2, Seq: 3, Rnd: 4}, fsm.BudgetKey{Assignment: 5, Start: 6}
	b, start := beginRecord(nil, recordReserve)
	b = append(le.AppendUint64(appendID(b, id), 99), 1, 'a')
	b = endRecord(le.AppendUint16(appendHold(le.AppendUint16(b, 1), budget, 7), 1), start)
	b, start = beginRecord(b, recordDraw)
	b = le.AppendUint64(le.AppendUint16(appendID(b, id), 2), 8)
	b = endRecord(appendHold(le.AppendUint16(b, 1), budget, 9), start)

	live := newLiveRecords()
	if n, err := readRecords(b, live); err != nil || n != len(b) {
		t.Fatalf("read %d of %d bytes: %v", n, len(b), err)
	}
	reservations, draws := live.sorted()
	diff := cmp.Diff([]Reservation{{ID: id, Account: "a", Expires: 99, Holds: []hold.Placed{{Budget: budget, Amount: 7, On: 1}}}}, reservations) +
		cmp.Diff([]Draw{{ID: id, Origin: 2, Boot: 8, Holds: []hold.Hold{{Budget: budget, Amount: 9}}}}, draws)
	if diff != "" {
		t.Error(diff)
	}
}
