package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm"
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
			if err := <-done; !errors.Is(err, fsm.ErrConflict) {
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
