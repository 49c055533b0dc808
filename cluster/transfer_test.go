package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestATransferToANodeThatIsAwayHoldsUpNoWrite(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, away := r.leader(), r.followers()[0]
		away.crash()
		time.Sleep(30 * time.Second) // raft's pauses between its tries grow
		for range 2 {
			done := make(chan error, 1)
			go func() { done <- leader.node.TransferLeadership(r.within(5*time.Second), away.name) }()
			time.Sleep(100 * time.Millisecond)
			if _, _, err := leader.node.apply(r.within(time.Second), nil); err != nil {
				t.Errorf("a write meanwhile: %v", err)
			}
			if err := <-done; !errors.Is(err, schema.ErrConflict) {
				t.Errorf("the transfer: %v, want a conflict", err)
			}
		}
		if err := leader.node.TransferLeadership(r.within(5*time.Second), ""); err != nil {
			t.Errorf("a transfer to any node: %v", err)
		}
	})
}

// The refusal is made up: a raft that is really stuck leaves goroutines behind, which a bubble forbids.
func TestALeaderThatIsStuckInATransferEnds(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		p := r.leader()
		go p.node.lead.Load().insist(func() error { return raftError(raft.ErrLeadershipTransferInProgress) })
		time.Sleep(stuckTransfer - time.Second)
		if err := p.node.Err(); err != nil {
			t.Errorf("ended too soon: %v", err)
		}
		r.failsWith(p, "transfer of leadership")
	})
}

// Its successor has stopped reporting to it, so it would refuse a call for a permit that is free.
func TestALeaderThatHandsOverAnswersNoReportOfRates(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, next := r.leader(), r.followers()[0]
		report := func() error {
			_, err := leader.node.Rates(r.within(time.Second), &rate.Report{Node: leader.node.number()})
			return err
		}
		if err := report(); err != nil {
			t.Fatalf("before the transfer: %v", err)
		}
		for _, other := range r.followers() {
			r.net.Delay(leader.name, other.name, 50*time.Millisecond)
		}
		done := make(chan error, 1)
		go func() { done <- leader.node.handOver(r.within(5*time.Second), next.name) }()
		time.Sleep(10 * time.Millisecond)
		if err := report(); leader.node.lead.Load() == nil || !errors.Is(err, enforcer.ErrNoLeader) {
			t.Errorf("while it still leads: %v, want no leader", err)
		}
		if err := <-done; err != nil {
			t.Errorf("the transfer: %v", err)
		}
	})
}

// A raft that has shut down queues every other transfer, and answers none of those.
func TestTheWaitForATransferEndsWithTheNode(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		node := r.leader().node
		if err := node.Close(r.within(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		for range 40 {
			if err := node.handOver(r.within(time.Second), ""); err == nil || errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("got %v, want a refusal at once", err)
			}
		}
	})
}

func TestOnlyAVoterThatStaysMissesALeader(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader := r.leader()
		for _, other := range r.followers() {
			if !leader.node.anotherVoterStays() {
				t.Errorf("%s is taken to be stopping", other.name)
			}
			table := readNodes(leader.node.machine)
			for _, m := range leader.node.nodes.Load().nodes {
				table.node(m.Num).Drained = m.Drained || m.Name == other.name
			}
			leader.node.nodes.Store(table)
		}
		if leader.node.anotherVoterStays() {
			t.Error("all others have stopped, and one is taken to stay")
		}
	})
}

func TestANodeThatStopsTakesNoCallerForACopy(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, stopped := r.leader().node, r.followers()[0]
		node := stopped.node
		stopped.close()
		for range 20 { // a select picks at random
			if err := node.recognize(node.ctx, leader.introduce().Caller()); !errors.Is(err, ErrStopped) {
				t.Fatalf("the leader is answered with %v", err)
			}
		}
	})
}
