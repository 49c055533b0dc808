package enforcer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/invariants"
)

// nextMinute sleeps until some time after the present minute has ended.
func nextMinute(after time.Duration) {
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + after)))
}

// A node derives a period that no entry has touched from the present limit. After a cut that is less
// than what calls of the period that has ended still hold, and that is no fault in its books.
func TestALimitCutLeavesHoldsOfAPeriodThatHasEnded(t *testing.T) {
	inSim(t, func(t *testing.T) {
		s := newSim(t, 3, 41)
		defer s.close()
		num := s.assign("team", 1000, fsm.EveryMinute)
		nextMinute(time.Second)
		nd := s.node(2)
		res := nd.mustReserve(5)
		nextMinute(10 * time.Second)
		s.assign("team", 10, fsm.EveryMinute)
		if nd.e.broken.Load() {
			t.Fatalf("the node has taken itself out of service\n%s", s.state(num))
		}
		if err := nd.ingest("evt", 5, res); err != nil {
			t.Fatal(err)
		}
		s.settle()
		nd.mustReserve(1)
	})
}

// After a restart the log is applied again. On the way, a lease may be smaller than what this node held already.
func TestALeaseMayBeTooSmallUntilTheLogHasBeenAppliedAgain(t *testing.T) {
	for _, caughtUp := range []bool{false, true} {
		if caughtUp && invariants.Enabled {
			continue // that build panics where the node would take itself out of service
		}
		inSim(t, func(t *testing.T) {
			n := newSoloNode(t)
			if a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":600},"reserve_ttl_ms":60000}`); a.json["allowed"] != true {
				t.Fatal(a.text)
			}
			time.Sleep(tick)
			synctest.Wait() // the node has heard the leader, and reads nothing of what is changed here
			if !caughtUp {
				n.e.opened = n.e.now() + time.Hour.Milliseconds() // nothing that was committed since is applied yet
			}
			n.e.book.each(func(s *slot) {
				if s.limit.Load() != 1000 {
					return
				}
				s.mu.Lock()
				defer s.mu.Unlock()
				b := s.b
				b.Leases = []fsm.Lease{{Node: n.e.c.Node, Amount: 100}}
				s.setBudget(b, s.index+1, n.e.roster.Load())
				s.rebase(0)
				n.e.changed(s)
				if avail := s.avail.Load(); avail > 0 {
					t.Errorf("%d are given out beside what is held", avail)
				}
			})
			if broken := n.e.broken.Load(); broken != caughtUp {
				t.Errorf("caught up: %v, out of service: %v", caughtUp, broken)
			}
		})
	}
}
