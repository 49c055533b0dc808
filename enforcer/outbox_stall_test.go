package enforcer

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestANodeIsStalledOnlyWhileEventsWaitAndNoneIsRecorded(t *testing.T) {
	for _, refusal := range []error{ErrNoLeader, ErrUnknownOutcome} {
		synctest.Test(t, func(t *testing.T) {
			st := openShipTest(t, vfs.NewMem())
			defer st.s.close()
			st.answer = func(int) (uint64, error) { return 0, refusal }
			expect := func(after time.Duration, stalled bool, when string) {
				time.Sleep(after)
				if err := st.s.stalled(); (err != nil) != stalled {
					t.Errorf("%s: %v", when, err)
				}
			}
			st.run(func() {
				expect(time.Minute, false, "idle")
				st.put(t, "a", "b0", "b1", "b2")
				expect(stalledAfter-time.Second, false, "during an election")
				expect(3*time.Second, true, "while events are refused")
				for i := range 3 {
					st.see(fmt.Sprint("b", i), schema.Settled)
					expect(stalledAfter/2, false, "while a backlog is recorded")
				}
				st.see("a", schema.Settled)
				expect(time.Minute, false, "afterwards")
			})
		})
	}
}

func TestANodeThatRecordsNothingIsNotHealthyAndStillDecides(t *testing.T) {
	n := newSoloNode(t)
	n.stopRun() // which would clear it
	n.e.ship.stallErr.Store(&ErrUnavailable)
	if ready, health := n.e.Ready(), n.e.Health(); ready != nil || health == nil {
		t.Errorf("ready: %v, healthy: %v", ready, health)
	}
}
