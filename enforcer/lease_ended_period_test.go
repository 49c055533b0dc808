package enforcer

import (
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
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
		num := s.assign("team", 1000, schema.EveryMinute)
		nextMinute(50 * time.Second)
		nd := s.node(2)
		res := nd.mustReserve(5)
		nextMinute(10 * time.Second)
		s.assign("team", 10, schema.EveryMinute)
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

// The replica has lost its state, so the node applies the log again. On the way, its lease is smaller than what it holds.
func TestALeaseMayBeTooSmallUntilTheLogHasBeenAppliedAgain(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		for range 80 { // more than is applied at once
			s.commit(fsm.Tick{})
		}
		nd.send(schema.Part{Asks: []schema.Ask{{Budget: s.budget(num).Key, NeedSum: 90}}})
		s.settle()
		nd.mustReserve(150)
		nd.kill()
		mustDo(t, nd.fs.RemoveAll("state"))
		nd.start()
		nd.awaitReady()
		s.wantRoom(num, 850)
	})
}

// A node whose lease has shrunk under its reservations cannot know what it may give.
func TestANodeWhoseBooksDoNotAddUpStopsAdmitting(t *testing.T) {
	t.Parallel()
	if invariants.Enabled {
		t.Skip("this build panics instead")
	}
	n := newSoloNode(t)
	if a := n.post("/v1/check", `{"account":"acme","entities":["alice"],"usage":{"tokens":60},"reserve_ttl_ms":60000}`); a.json["allowed"] != true {
		t.Fatal(a.text)
	}
	n.commit(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: n.e.boot.Load(), Releases: []schema.Release{{Seq: 99, Budget: n.tokens(), Amount: 1_000}}}}})
	if err := n.e.Ready(); !errors.Is(err, errBroken) {
		t.Errorf("%v, want %v", err, errBroken)
	}
}
