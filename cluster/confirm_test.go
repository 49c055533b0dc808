package cluster

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestAnAnswerFromBeforeAReadConfirmsNoLeader(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, followers := r.leader(), r.followers()
		for _, f := range followers {
			r.net.BlockOneWay(f.name, leader.name)
		}
		time.Sleep(leader.node.cfg.HeartbeatTimeout / 4) // each has answered a heartbeat
		for _, f := range followers {
			r.net.BlockOneWay(leader.name, f.name)
			time.AfterFunc(time.Millisecond, func() { r.net.HealOneWay(f.name, leader.name) })
		}
		if index, err := leader.node.Committed(r.within(3 * time.Second)); err == nil {
			r.t.Errorf("index %d is given for the latest, and nobody has heard the leader since the question", index)
		}
		r.net.HealAll()
	})
}

func TestOnlyVotersOfTheTermConfirmALeader(t *testing.T) {
	servers := []raft.Server{{ID: "leader"}, {ID: "a"}, {ID: "b"}, {ID: "joining", Suffrage: raft.Nonvoter}}
	const term, asked = 5, 10
	for _, tc := range []struct {
		name         string
		leader, from raft.ServerID
		term, number uint64
		want         bool
	}{
		{"a voter", "leader", "a", term, asked + 1, true},
		{"before the question", "leader", "a", term, asked, false},
		{"in an earlier term", "leader", "a", term - 1, asked + 1, false},
		{"a node without a vote", "leader", "joining", term, asked + 1, false},
		{"a removed node", "leader", "removed", term, asked + 1, false},
		{"a leader that is being removed", "removed", "a", term, asked + 1, false},
	} {
		var c confirmations
		c.note(tc.from, tc.term, tc.number)
		if got, _ := c.majority(servers, tc.leader, term, asked); got != tc.want {
			t.Errorf("%s: confirmed %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestTheAnswerOfAPipelineConfirmsALeader(t *testing.T) {
	withLoneVoter(t, func(t *testing.T, v loneVoter) {
		leader := newNoticeTransport(v.leader)
		p, err := leader.AppendEntriesPipeline("voter", "voter:1")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		before := leader.confirmed.sent.Load()
		p.AppendEntries(&raft.AppendEntriesRequest{RPCHeader: fromLeader, Term: 2}, new(raft.AppendEntriesResponse))
		after := leader.confirmed.sent.Load()
		<-p.Consumer()
		servers := v.GetConfiguration().Configuration().Servers
		if ok, _ := leader.confirmed.majority(servers, "leader", 2, before); !ok {
			t.Error("a question from before the request is not answered")
		}
		if ok, _ := leader.confirmed.majority(servers, "leader", 2, after); ok {
			t.Error("a question from after the request is answered")
		}
	})
}

func TestAReadOutlivesTheRemovalOfTheVoterThatItWaitsFor(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		r.startAll()
		leader, other := r.leader(), r.followers()[0]
		r.isolate(other)
		time.AfterFunc(10*time.Millisecond, func() { leader.node.raft.RemoveServer(raft.ServerID(other.name), 0, 0) })
		if _, err := leader.node.Committed(r.within(3 * time.Second)); err != nil {
			r.t.Errorf("the only voter cannot read: %v", err)
		}
	})
}
