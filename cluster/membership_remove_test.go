package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The leader loses the other node after RemoveNode is committed, and before raft has let it go.
func TestTheLastOfTwoVotersLeadsThoughTheRemovalWasCutShort(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		r.startAll()
		leader, gone := r.leader(), r.followers()[0]
		gone.stopHeart()
		r.eventually(2*time.Second, "it is dead", func() bool { return leader.node.isDown(gone.name) })
		stuck := make(chan struct{})
		gone.stuck.Store(&stuck) // so the leader waits to tell it
		go leader.node.Remove(r.within(5*time.Second), tester, gone.name)
		r.eventually(time.Second, "the removal is committed", func() bool { return leader.node.nodes.Load().wasRemoved(gone.name) })
		r.isolate(gone)
		close(stuck)
		time.Sleep(2 * time.Second)
		gone.close()
		leader.crash()
		leader.start()
		r.settle(1)
		leader.mustPut("acme", "x")
	})
}

func TestANodeGetsItsVoteBackIfItsRemovalEndsAfterTheDemotion(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		r.startAll()
		leader, stays := r.leader(), r.followers()[0]
		if err := leader.node.raft.DemoteVoter(raft.ServerID(stays.name), 0, 0).Error(); err != nil {
			t.Fatal(err)
		}
		leader.crash()
		leader.start()
		r.settle(2)
	})
}
