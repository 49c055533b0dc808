package enforcer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/enforcer/hold"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestANodeThatLeavesHasNoLeaseWhileItsCallsGoOn(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		running, _ := nd.reserveFor(10, time.Minute)
		if err := nd.e.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		nd.mustGrow(running, 1, 5)
		late, _ := nd.reserveFor(7, time.Minute)
		if err := nd.ingest("unreserved", 3, ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if b := s.budget(num); b.LeaseOf(2) != 0 || b.Held != 22 || b.Used != 3 || s.row(late) == nil {
			t.Fatalf("after leaving:\n%s", s.state(num))
		}
		nd.down() // the machine is taken away
		if b := s.budget(num); b.Free()+b.LeaseOf(1)+b.LeaseOf(3) != 1_000-25 {
			t.Errorf("something is in doubt:\n%s", s.state(num))
		}
	})
}

// The entry that gives the leases back is on its way while calls arrive.
func TestNothingIsTakenFromALeaseThatIsBeingGivenBack(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		nd.mustReserve(1)
		s.far.Store(int64(40 * time.Millisecond))
		left := make(chan error)
		go func() { left <- nd.e.Leave(t.Context()) }()
		held := int64(1)
		for done := false; !done; held++ {
			time.Sleep(time.Millisecond)
			select {
			case <-left:
				done = true
			default:
			}
			nd.mustReserve(1)
		}
		time.Sleep(time.Second)
		if b := s.budget(num); b.Held+b.LeaseOf(2) != held {
			t.Errorf("callers hold %d:\n%s", held, s.state(num))
		}
	})
}

func TestANodeThatHasLeftAndStartsAgainGetsLeases(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		if err := nd.e.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		nd.kill()
		nd.start()
		nd.awaitReady()
		nd.mustReserve(5)
		time.Sleep(time.Second)
		if b := s.budget(num); b.LeaseOf(2) == 0 {
			t.Errorf("it has no lease:\n%s", s.state(num))
		}
	})
}

func TestALongCallIsChargedThoughItsMachineIsLost(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		long := nd.abandonedFor("long", 7, time.Minute)
		time.Sleep(10 * time.Second)
		if nd.mustExtend(long, time.Minute); s.row(long) != nil {
			t.Fatal("a short call has needed the leader")
		}
		time.Sleep(10 * time.Second)
		nd.mustExtend(long, time.Minute)
		nd.down()
		time.Sleep(2 * time.Minute)
		if b := s.budget(num); b.Used != 7 || b.Held != 0 {
			t.Errorf("want 7 used:\n%s", s.state(num))
		}
	})
}

func TestALongCallStaysOnItsLeaseWhileThereIsNoLeader(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		long := nd.abandonedFor("long", 7, time.Minute)
		time.Sleep(20 * time.Second)
		s.elect(0)
		time.Sleep(time.Second)
		nd.mustGrow(long, 1, 1)
		s.elect(1)
	})
}

// FreeLeases counts on it.
func TestAStaleNodeExtendsNothingOnItsLease(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		id, _ := nd.reserveFor(5, time.Minute)
		nd.set(&nd.cut, true)
		time.Sleep(schema.DefaultMaxStaleness + time.Second)
		reply, err := nd.e.Extend(t.Context(), id, &ExtendRequest{Account: simAccount, TTLMS: 60_000})
		if err == nil || UnavailableReason(err) != "stale" {
			t.Errorf("%+v, %v", reply, err)
		}
	})
}

func TestACheckWaitsThroughAnElectionIfItsCallerAllows(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		s.elect(0)
		time.Sleep(time.Second)
		time.AfterFunc(3*time.Second, func() { s.elect(3) })
		d, err := s.node(2).checkAs(func(c *Call) { c.ReserveTTL, c.Wait = 600_000, 5_000 })
		if err != nil || !d.Allowed {
			t.Errorf("%+v, %v", d, err)
		}
	})
}

func TestASlowLeaderIsNotTakenForAnAbsentOne(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		const commit = 2 * time.Second
		nd := s.node(2)
		s.slowCommit.Store(int64(commit))
		nd.sendThrough(func(ctx context.Context, part *schema.Part) (*ReconcileReply, error) {
			if len(part.Holds)+len(part.Asks)+len(part.Releases) > 0 {
				time.Sleep(commit)
			}
			return nd.deliver(ctx, part)
		})
		for len(nd.e.agent.sends) < cap(nd.e.agent.sends) { // as on a busy node, whose parts all wait for their commit
			nd.e.agent.sends <- struct{}{}
			time.AfterFunc(commit, func() { <-nd.e.agent.sends })
		}
		answers := make(chan error)
		for range 30 {
			go func() {
				_, err := nd.checkAs(func(c *Call) { c.ReserveTTL, c.Wait = 600_000, 10_000 })
				answers <- err
			}()
			if time.Sleep(tick); !nd.e.hasLeaderContact() {
				t.Error("the leader counts as absent")
			}
		}
		for range 30 {
			if err := <-answers; err != nil {
				t.Error(err)
			}
		}
	})
}

func TestTheEventsOfAReplacedNodeCountOnce(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, num uint64) {
		nd := s.node(2)
		var ids []hold.ID
		for range 3 {
			id, _ := nd.reserveFor(10, time.Minute)
			ids = append(ids, id)
		}
		nd.set(&nd.cut, true)
		for i, id := range ids {
			if err := nd.ingest(fmt.Sprint("e", i), 10, id.String()); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(15 * time.Second)
		s.commit(fsm.DeadNode{Node: 2})
		s.commit(fsm.RemoveNode{Name: "n2", ReplacedBy: "n2"})
		if err := s.node(3).ingest("e0", 10, ids[0].String()); err != nil { // its caller has sent it again
			t.Fatal(err)
		}
		nd.sendThrough(func(context.Context, *schema.Part) (*ReconcileReply, error) { return nil, ErrNoLeader })

		toFirst := func(ctx context.Context, m Method, req, reply any) error { return nd.Call(ctx, 1, m, req, reply) }
		cutOff, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if n, err := nd.e.HandOverOutbox(cutOff, toFirst); n != 0 || !errors.Is(err, ErrUnreachable) || nd.outboxRecords() == 0 {
			t.Fatalf("without a member to take them: %d, %v", n, err)
		}
		nd.set(&nd.cut, false)
		if n, err := nd.e.HandOverOutbox(t.Context(), toFirst); n != 3 || err != nil {
			t.Fatalf("%d events, %v", n, err)
		}
		time.Sleep(time.Second)
		if b := s.budget(num); b.Used != 30 || b.LeaseOf(2) != 70 || nd.outboxRecords() != 0 {
			t.Errorf("want 30 used of its lease of 100, and an empty outbox:\n%s", s.state(num))
		}
	})
}

func TestOtherNodesKnowOfAStopBeforeTheirEventsAreTurnedAway(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		nd.mustReserve(1)
		s.elect(0)
		time.Sleep(time.Second)
		mustDo(t, nd.e.Leave(t.Context())) // which finds no leader
		s.elect(1)
		time.Sleep(time.Second)
		drained := make(chan error)
		go func() { drained <- nd.e.Drain(t.Context()) }()
		<-nd.e.stopping
		time.Sleep(tick)
		if stopping := s.node(3).e.roster.Load().stopping; !slices.Contains(stopping, nd.num) {
			t.Errorf("the stopping nodes are %v, so a settlement would not wait for its permit", stopping)
		}
		mustDo(t, <-drained)
	})
}

// If the first entry arrived late, the node would release what a second entry, which kept less, gives back as well.
func TestANodeThatLeavesAgainProposesTheSameEntry(t *testing.T) {
	onSim(t, 1_000, func(t *testing.T, s *sim, _ uint64) {
		nd := s.node(2)
		nd.mustReserve(1)
		nd.set(&nd.shut, true)
		mustDo(t, nd.ingest("waiting", 3, "")) // which the lease has to keep
		var proposed []fsm.DrainNode
		var lost proposer = func(_ context.Context, body fsm.Body) error {
			if c, ok := body.(fsm.DrainNode); ok {
				proposed = append(proposed, c)
			}
			return ErrUnknownOutcome
		}
		nd.e.propose.Store(&lost)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if nd.e.Leave(ctx) == nil {
				t.Fatal("the node has left without an entry")
			}
			cancel()
			nd.set(&nd.shut, false)
			time.Sleep(2 * time.Second)
		}
		first, last := proposed[0], proposed[len(proposed)-1]
		if len(first.Keep) == 0 || !slices.Equal(first.Keep, last.Keep) {
			t.Errorf("the first entry keeps %v, and the last %v", first.Keep, last.Keep)
		}
	})
}
