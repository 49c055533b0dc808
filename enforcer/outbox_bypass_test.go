package enforcer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// withholdEvents keeps a node's parts with events from the leader, without a word. It returns a function that lets
// later parts through, and returns those that were kept.
func (nd *simNode) withholdEvents() (end func() []schema.Part) {
	var mu sync.Mutex
	var kept []schema.Part
	nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
		if len(part.Events) == 0 {
			return nd.deliver(ctx, part)
		}
		mu.Lock()
		defer mu.Unlock()
		kept = append(kept, *part)
		return nil, ErrUnknownOutcome
	})
	return func() []schema.Part {
		nd.sendThrough(nil)
		mu.Lock()
		defer mu.Unlock()
		return kept
	}
}

// ingestRequests records an event of alice, and reports whether a quorum has it.
func (nd *simNode) ingestRequests(id string, amount int64, quorum bool) (bool, error) {
	now := time.Now().UnixMilli()
	items := []IngestItem{{Event: &schema.Event{
		Account: simAccount, ID: id, Entities: []string{"alice"}, At: now, ReceivedAt: now,
		Usage: []schema.Quantity{{Capability: schema.CapRequests, Amount: amount}},
	}}}
	err := nd.now().Ingest(context.Background(), items, quorum)
	return items[0].Quorum, err
}

func (nd *simNode) outboxRecords() int {
	entries, err := nd.e.ship.outbox.load()
	mustDo(nd.s.t, err)
	return len(entries)
}

func TestOnlyAnEventThatAQuorumAcknowledgesSkipsTheOutbox(t *testing.T) {
	for _, c := range []struct {
		version schema.Version
		quorum  bool
		writes  uint64
	}{{schema.OldestServingVersion, true, 0}, {schema.OldestServingVersion, false, 1}} {
		inSim(t, func(t *testing.T) {
			s := newSimAt(t, 3, 1, c.version)
			defer s.close()
			num, nd := s.assign("team", 1_000, schema.EveryNever), s.node(2)
			settled, err := nd.ingestRequests("evt", 7, c.quorum)
			time.Sleep(time.Second)
			if writes, used := nd.e.ship.outbox.next.Load(), s.budget(num).Used; err != nil || settled != c.quorum || writes != c.writes || used != 7 {
				t.Errorf("%+v: settled %t, %v, %d writes, used %d", c, settled, err, writes, used)
			}
		})
	}
}

func TestAnUnwrittenEventIsWrittenBeforeANodeAloneAcknowledgesIt(t *testing.T) {
	for _, by := range []string{"its own request", "a copy that asks for no quorum"} {
		t.Run(by, func(t *testing.T) {
			onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
				nd := s.node(2)
				end := nd.withholdEvents()
				if by != "its own request" {
					go nd.ingestRequests("evt", 7, true)
					time.Sleep(tick)
				}
				if settled, err := nd.ingestRequests("evt", 7, by == "its own request"); settled || err != nil {
					t.Fatalf("settled %t, %v", settled, err)
				}
				nd.powerCut(0)
				end()
				nd.start()
				nd.awaitReadyFor(2 * time.Minute)
				time.Sleep(time.Second)
				if used := s.budget(num).Used; used != 7 {
					t.Errorf("used %d of an acknowledged event of 7", used)
				}
			})
		})
	}
}

func TestAnUnwrittenEventDoesNotDrawOnTheLeaseOfALaterBoot(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		end := nd.withholdEvents()
		answer := make(chan error, 1)
		go func() { _, err := nd.ingestRequests("evt", 100, true); answer <- err }()
		time.Sleep(tick)
		nd.kill()
		late := end()
		nd.start()
		nd.awaitReady()
		nd.mustReserve(100) // the whole lease, once more
		s.commit(fsm.Reconcile{Parts: late})
		s.settle()
		if used := s.budget(num).Used; len(late) == 0 || used != 0 {
			t.Errorf("%d parts of the boot before have used %d\n%s", len(late), used, s.state(num))
		}
		if err := <-answer; !errors.Is(err, ErrUnavailable) {
			t.Errorf("the node that has stopped answers %v", err)
		}
		mustDo(t, nd.ingest("evt", 100, "")) // the caller's retry
		s.wantRoom(num, 800)
	})
}

func TestEventsThatWereWrittenLateLeaveTheOutbox(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		end := nd.withholdEvents()
		var requests sync.WaitGroup
		for i := range 6 { // two of each, which time out together
			requests.Go(func() {
				if _, err := nd.ingestRequests(fmt.Sprint("evt", i/2), 1, true); err != nil {
					t.Error(err)
				}
			})
		}
		requests.Wait()
		if n := nd.outboxRecords(); n != 3 {
			t.Errorf("the outbox has %d of 3 acknowledged events", n)
		}
		end()
		time.Sleep(2 * time.Second)
		if n, used := nd.outboxRecords(), s.budget(num).Used; n != 0 || used != 3 {
			t.Errorf("used %d, and the outbox still has %d events", used, n)
		}
	})
}
