package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (r *rig) mustRemove(p *machine) {
	r.t.Helper()
	if err := r.leader().node.Remove(r.within(30*time.Second), tester, p.name); err != nil {
		r.t.Fatalf("remove %s: %v", p.name, err)
	}
}

// isVoter reports whether p's configuration gives a name a vote.
func (p *machine) isVoter(name string) bool {
	for _, s := range p.node.configuration().Servers {
		if string(s.ID) == name {
			return s.Suffrage == raft.Voter
		}
	}
	return false
}

// One node of five misses two removals. In its configuration, the two new nodes and itself are a majority.
func TestNewNodesWithOldNamesElectNoNodeThatMissedTheRemovals(t *testing.T) {
	inBubble(t, 5, func(r *rig) {
		r.startAll()
		leader, followers := r.leader(), r.followers()
		other, stale, replaced := followers[0], followers[1], followers[2:]
		r.isolate(stale)
		for _, p := range replaced {
			r.mustRemove(p)
			p.close()
			p.wipe()
		}
		for _, p := range replaced { // each is accepted, and cut off before it gets the log
			r.net.Delay(leader.name, p.name, 50*time.Millisecond)
			p.start()
			r.eventually(20*time.Second, p.name+" is accepted", p.node.join.isAccepted)
			r.net.Isolate(p.name, leader.name, other.name)
			if !p.node.fresh() {
				t.Fatalf("%s has got the log already", p.name)
			}
		}
		for _, p := range replaced {
			r.net.Heal(stale.name, p.name)
		}
		for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
			if stale.node.raft.State() == raft.Leader {
				t.Fatalf("%s leads beside %s\n%s", stale.name, leader.name, r.describe())
			}
		}

		for _, p := range replaced {
			r.net.Delay(leader.name, p.name, 0)
			r.net.Heal(p.name, leader.name)
			r.net.Heal(p.name, other.name)
		}
		time.Sleep(20 * time.Second)
		for _, p := range replaced {
			if p.node.fresh() || leader.isVoter(p.name) {
				t.Errorf("while voter %s is away, %s must get the log and no vote\n%s", stale.name, p.name, r.describe())
			}
		}
		r.net.HealAll()
		r.settle(5)
		r.sameState()
	})
}

func TestARemovedNodeThatStillRunsIsNotTakenForItsSuccessor(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, old := r.leader(), r.followers()[0]
		oldAt := peer.Target{Name: old.name, Addr: old.addr}
		earlier, _, err := leader.node.port.Dial(r.within(time.Second), peer.ForRaft, oldAt)
		if err != nil {
			t.Fatal(err)
		}
		successor := r.add("successor", 3, old.config.Join)
		successor.config.Name = old.name
		old.stopHeart() // or the first answer would tell it
		r.isolate(old)
		r.mustRemove(old)
		successor.start()
		r.settle(3)
		if _, err := earlier.Write([]byte{0}); err == nil {
			t.Error("a raft connection to the removed node is still open")
		}

		r.net.HealAll()
		time.Sleep(10 * time.Second) // it asks for votes, and so introduces itself
		for _, p := range r.peers {
			if p == old || p == successor {
				continue
			}
			if addr := p.node.dir.addr(old.name); addr != successor.addr {
				t.Errorf("%s dials %s at %s, want %s", p.name, old.name, addr, successor.addr)
			}
			if _, _, err := p.node.port.Dial(r.within(time.Second), peer.ForRaft, oldAt); err == nil {
				t.Errorf("%s would count the removed node's votes and entries", p.name)
			}
		}

		old.close()
		r.net.Block(old.name, successor.name) // the leader must know it without meeting both
		r.net.Block(leader.name, successor.name)
		old.start()
		r.eventually(20*time.Second, "the removed node ends", func() bool { return old.node.Err() != nil })
		if err := old.node.Err(); !strings.Contains(err.Error(), "was removed") {
			t.Errorf("the removed node ended with %v", err)
		}
		old.close()
		r.net.HealAll()
		r.settle(3)
	})
}

func TestANewNodeReadsOfTheRemovalOfItsNameAndGoesOn(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, p := r.leader(), r.followers()[0]
		write := func() { // so that one batch of the log ends before the removal, and one after it
			for i := range raftMaxAppend {
				if _, err := leader.node.ProposeQuick(r.within(time.Second), tester, fsm.PutAccount{ID: "acme", Name: fmt.Sprint(i)}); err != nil {
					t.Fatal(err)
				}
			}
		}
		write()
		r.mustRemove(p)
		p.close()
		p.wipe()
		write()
		r.net.Delay(leader.name, p.name, 10*time.Millisecond)
		p.start()
		if num, err := p.node.Admitted(r.within(20 * time.Second)); num != 4 || err != nil {
			t.Fatalf("the new node takes itself for node %d (%v), want 4", num, err)
		}
		r.settle(3)

		joined := p.node.raft.joined.get()
		p.crash()
		p.start()
		if got := p.node.raft.joined.get(); got != joined || got.Index == 0 {
			t.Errorf("the join point is %+v after a crash, and was %+v", got, joined)
		}
		r.settle(3)
	})
}

func TestNothingFromBeforeTheJoinPointPasses(t *testing.T) {
	joined := new(joinPoint)
	joined.set(logPosition{Term: 3, Index: 100})
	for _, c := range []struct {
		request any
		stale   bool
	}{
		{&raft.RequestVoteRequest{Term: 9, LastLogTerm: 3, LastLogIndex: 99}, true},
		{&raft.RequestVoteRequest{Term: 9, LastLogTerm: 2, LastLogIndex: 500}, true},
		{&raft.RequestVoteRequest{Term: 9, LastLogTerm: 3, LastLogIndex: 100}, false},
		{&raft.RequestPreVoteRequest{Term: 9, LastLogTerm: 3, LastLogIndex: 99}, true},
		{&raft.RequestPreVoteRequest{Term: 9, LastLogTerm: 4, LastLogIndex: 101}, false},
		{&raft.AppendEntriesRequest{Term: 2}, true},
		{&raft.AppendEntriesRequest{Term: 3}, false},
		{&raft.InstallSnapshotRequest{Term: 2}, true},
		{&raft.InstallSnapshotRequest{Term: 3}, false},
	} {
		if err := joined.check(c.request); (err != nil) != c.stale {
			t.Errorf("%T%+v: %v, want a refusal: %v", c.request, c.request, err, c.stale)
		}
	}
	transport := &heartbeatTransport{joined: joined}
	if err := transport.RequestVote("n1", "", &raft.RequestVoteRequest{Term: 4, LastLogTerm: 1, LastLogIndex: 7}, nil); !errors.Is(err, errBeforeJoin) {
		t.Errorf("asking for a vote with a part of the log: %v", err)
	}
	log := joinedLog{raft.NewInmemStore(), joined}
	if err := log.StoreLog(&raft.Log{Term: 4, Index: 8}); !errors.Is(err, errBeforeJoin) {
		t.Errorf("the first entry of a node that has elected itself with a part of the log: %v", err)
	}
	if err := log.StoreLogs([]*raft.Log{{Term: 3, Index: 100}, {Term: 4, Index: 101}}); err != nil {
		t.Errorf("entries of the cluster's log: %v", err)
	}
}

// A power cut can take a replacement's replica back to before its admission.
func TestAReplacementNeverStartsWithTheNumberOfTheReplacedNode(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		p := r.followers()[0]
		own := p.node.Number()
		if num, err := NumberOnDisk(p.fs, "/data", p.name, p.node.machine); num != own || err != nil {
			t.Fatalf("node %d starts as %d, %v", own, num, err)
		}
		if err := p.node.identity.update(func(v *identityFields) { v.Number = 4 }); err != nil {
			t.Fatal(err)
		}
		if num, err := NumberOnDisk(p.fs, "/data", p.name, p.node.machine); num != 0 || err != nil {
			t.Errorf("node 4 starts as %d, %v", num, err)
		}
	})
}

func TestAReplicaThatIsBehindDoesNotTellASuccessorThatItWasRemoved(t *testing.T) {
	behind := &nodeTable{nodes: []schema.Node{{Num: 1, Name: "n1"}, {Num: 2, Name: "n2", RemovedAt: 1}}}
	for number, want := range map[lease.NodeNum]error{0: peer.ErrRemoved, 2: peer.ErrRemoved, 4: peer.ErrUnknownNode} {
		if _, err := behind.caller(peer.Caller{Name: "n2", Number: number}); !errors.Is(err, want) {
			t.Errorf("n2 with the number %d gets %v, want %v", number, err, want)
		}
	}
}
