package enforcer

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestParkedEventsAreKeptAndHoldUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		st := openShipTest(t, fs)
		var parked []*shipment
		for i := range maxParked + 1 {
			sh, _ := st.s.claim(&schema.Event{Account: "acme", ID: fmt.Sprint("old-", i), ReceivedAt: 1}, admitBatch(t, st.s, 1))
			if got, want := st.s.tryPark(sh), i < maxParked; got != want {
				t.Fatalf("event %d is parked: %t, want %t", i, got, want)
			} else if got {
				parked = append(parked, sh)
			} else {
				st.s.unclaim(sh, 0)
			}
		}
		mustDo(t, st.s.store(parked))
		select {
		case <-st.s.watch(parked):
		default:
			t.Error("a request waits for parked events")
		}
		wantHarmless := func(when string) {
			t.Helper()
			_, before := st.sent()
			time.Sleep(2 * parkedResend)
			if _, after := st.sent(); after-before < maxParked || after-before > 3*maxParked {
				t.Errorf("%s: %d parked events were sent %d times in two turns", when, maxParked, after-before)
			}
			if b := st.s.depth(); b.events != maxParked || b.age != 0 {
				t.Errorf("%s: the backlog is %+v", when, b)
			}
			admitted, err := st.s.admit(1, sharePlain)
			mustDo(t, err)
			st.s.leave(admitted)
		}
		st.run(func() {
			wantHarmless("after ingest")
			if b := st.s.depth(); b.allowance != intakeFloor {
				t.Errorf("%d new events may wait, want %d", b.allowance, intakeFloor)
			}
		})
		mustDo(t, st.s.close())

		st = openShipTest(t, fs)
		st.run(func() {
			time.Sleep(2 * parkAfterPasses * resendAfter)
			wantHarmless("after a restart")
			for _, sh := range parked {
				if !st.see(sh.ev.ID, schema.Settled) {
					t.Fatalf("%s is gone", sh.ev.ID)
				}
			}
		})
		if st.s.parking.count != 0 {
			t.Errorf("%d events are still parked", st.s.parking.count)
		}
		mustDo(t, st.s.drained(t.Context()), st.s.close())
	})
}

func TestARemovedNodeHandsItsParkedEventsOverToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		st := openShipTest(t, vfs.NewMem())
		defer func() { mustDo(t, st.s.close()) }()
		var all []*shipment
		for _, id := range []string{"new", "old"} {
			sh, _ := st.s.claim(&schema.Event{Account: "acme", ID: id, ReceivedAt: 1}, admitBatch(t, st.s, 1))
			all = append(all, sh)
		}
		if !st.s.tryPark(all[1]) {
			t.Fatal("it is not parked")
		}
		mustDo(t, st.s.store(all))
		if got := st.s.unsettled(); !slices.Equal(got, all) {
			t.Fatalf("%d of 2 events would be handed over", len(got))
		}
		mustDo(t, st.s.forget(all))
		if left := len(st.s.unsettled()); left != 0 || st.s.parking.count != 0 {
			t.Errorf("%d are left, and %d parked", left, st.s.parking.count)
		}
	})
}
