package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

func TestSilentNodeIsDeclaredDeadAndRecovers(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		silent := r.followers()[0]
		num := silent.node.Status().Num
		r.isolate(silent)
		cut := time.Now()
		dead := func() bool { return r.leader() != nil && r.leader().node.nodes.Load().node(num).Dead }
		r.eventually(3*time.Second, "the silent node is declared dead", dead)
		if took := time.Since(cut); took < defaultDeadAfter-200*time.Millisecond || took > 2*time.Second {
			t.Errorf("declared dead after %v, want about %v", took, defaultDeadAfter)
		}
		r.net.HealAll()
		r.eventually(5*time.Second, "the node recovers", func() bool { return !dead() })
		r.settle(3)
	})
}

func TestNodeJoinsARunningClusterAndGetsAVote(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		r.peers["n1"].mustPut("acme", "x")
		p := r.add("n4", 3, []string{"n1:7000", "n2:7000"})
		p.start()
		r.settle(4)
		if _, err := p.node.Barrier(r.within(5 * time.Second)); err != nil {
			t.Fatal(err)
		}
		if got := p.accountName("acme"); got != "x" {
			t.Errorf("the new node has %q, want %q", got, "x")
		}
		r.sameState()
		if s := p.node.Status(); s.Num != 4 || len(s.Nodes) != 4 {
			t.Errorf("the new node is %d of %d nodes, want 4 of 4", s.Num, len(s.Nodes))
		}
	})
}

func TestRemovedNodeStopsAndMayJoinAnewOnlyWithAnEmptyDirectory(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		gone := r.followers()[0]
		if err := r.followers()[1].node.Remove(r.within(10*time.Second), tester, gone.name); err != nil {
			t.Fatal(err)
		}
		select {
		case <-gone.node.Failed():
		case <-time.After(5 * time.Second):
			t.Fatal("the removed node goes on")
		}
		if !errors.Is(gone.node.Err(), peer.ErrRemoved) {
			t.Errorf("the removed node failed with %v", gone.node.Err())
		}
		if !gone.node.HeardLeader().IsZero() {
			t.Error("the removed node still counts as fresh")
		}
		gone.close()
		began := time.Now()
		r.leader().mustPut("acme", "x")
		if took := time.Since(began); took > time.Second {
			t.Errorf("a write after the removal of a node that knows of it took %v", took)
		}
		if err := r.leader().node.Remove(r.within(10*time.Second), tester, gone.name); err != nil {
			t.Errorf("removing it again: %v", err)
		}
		if err := r.leader().node.Remove(r.within(10*time.Second), tester, "nobody"); !errors.Is(err, schema.ErrNotFound) {
			t.Errorf("removing an unknown node: %v", err)
		}

		if err := gone.open(); err == nil {
			p := gone
			select {
			case <-p.node.Failed():
				if !strings.Contains(p.node.Err().Error(), "removed") {
					t.Errorf("restarting the removed node: %v", p.node.Err())
				}
			case <-time.After(10 * time.Second):
				t.Error("the removed node was let in again with its old directory")
			}
			p.close()
		} else if !errors.Is(err, peer.ErrRemoved) {
			t.Errorf("restarting the removed node: %v", err)
		}
		gone.wipe()
		gone.start()
		r.settle(3)
		if num := gone.node.Status().Num; num != 4 {
			t.Errorf("joined anew it is node %d, want a new number", num)
		}
	})
}

// wipe empties the peer's disk.
func (p *machine) wipe() {
	p.fs = vfs.NewCrashableMem()
	p.stores = &memStores{InmemStore: raft.NewInmemStore()}
}

func TestLeaderRemovesItselfAfterHandingOver(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		old := r.leader()
		if err := old.node.Remove(r.within(10*time.Second), tester, old.name); err != nil {
			t.Fatal(err)
		}
		r.eventually(5*time.Second, "the old leader stops", func() bool { return old.node.Err() != nil })
		old.close()
		r.settle(2)
	})
}

func TestRemovalThatWouldLoseTheMajorityIsRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		followers := r.followers()
		followers[0].crash()
		time.Sleep(2 * time.Second)
		err := r.leader().node.Remove(r.within(5*time.Second), tester, followers[1].name)
		if !errors.Is(err, schema.ErrConflict) {
			t.Errorf("removing one of two live voters of three: %v, want a conflict", err)
		}
		if err := r.leader().node.Remove(r.within(5*time.Second), tester, followers[0].name); err != nil {
			t.Errorf("removing the crashed node: %v", err)
		}
	})
}

func TestMemberWithAnEmptyDirectoryIsRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		p := r.followers()[0]
		p.crash()
		p.wipe()
		if err := p.open(); err != nil {
			t.Fatal(err)
		}
		r.failsWith(p, "data directory is empty")
	})
}

// failsWith waits until the peer's node has failed and checks what it says.
func (r *rig) failsWith(p *machine, part string) {
	r.t.Helper()
	select {
	case <-p.node.Failed():
	case <-time.After(20 * time.Second):
		r.t.Errorf("%s goes on, want it to fail with %q", p.name, part)
		p.close()
		return
	}
	if err := p.node.Err(); !strings.Contains(err.Error(), part) {
		r.t.Errorf("%s failed with %q, want %q in it", p.name, err, part)
	}
	p.close()
}

func TestSecondProcessUnderOneNameIsRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		twin := r.add("twin", 3, []string{"n1:7000", "n2:7000", "n3:7000"})
		twin.config.Name = "n2"
		if err := twin.open(); err != nil {
			t.Fatal(err)
		}
		r.failsWith(twin, `another node runs as "n2"`)
		r.settle(3)
	})
}

func TestNodeOfAnotherClusterIsRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		// A cluster of two, one of which then looks for its own in the wrong place.
		others := []string{"x1:7000", "x2:7000"}
		x1, x2 := r.add("x1", 2, others), r.add("x2", 2, others)
		r.isolate(x1)
		r.isolate(x2)
		r.net.Heal("x1", "x2")
		for _, p := range r.peers {
			p.start()
		}
		r.eventually(20*time.Second, "both clusters are formed", func() bool {
			return x1.node.Status().ClusterID != "" && r.peers["n1"].node.Status().ClusterID != ""
		})
		x1.close()
		x2.close()
		r.net.HealAll()
		x2.config.Join = []string{"n1:7000", "n2:7000"}
		if err := x2.open(); err != nil {
			t.Fatal(err)
		}
		r.failsWith(x2, "point --join at its own cluster")
		for _, name := range []string{"n1", "n2", "n3"} {
			if got := len(r.peers[name].node.Status().Nodes); got != 3 {
				t.Errorf("%s counts %d nodes, want 3", name, got)
			}
		}
	})
}

func TestDataDirectoryOfAnotherNodeIsRefused(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		p := r.peers["n1"]
		p.close()
		p.config.Name = "n9"
		if err := p.open(); err == nil || !strings.Contains(err.Error(), `belongs to node "n1"`) {
			t.Errorf("opening another node's directory: %v", err)
		}
		p.config.Name = "n1"
		p.start()
	})
}

func TestPortInUseIsSaidAtOpen(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		l, err := r.net.Host("n1").Listen("n1:7000")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		if err := r.peers["n1"].open(); err == nil || !strings.Contains(err.Error(), "--peer-addr") {
			t.Errorf("opening on a port in use: %v", err)
		}
	})
}

func TestMissingLogOrStateIsRefusedAtOpen(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		p := r.peers["n1"]
		p.config.Tuning.SnapshotThreshold, p.config.Tuning.SnapshotInterval, p.config.Tuning.TrailingLogs = 4, 50*time.Millisecond, 1
		r.startAll()
		for i := range 20 {
			p.mustPut("acme", fmt.Sprint(i))
		}
		time.Sleep(time.Second)
		p.close()

		stores := p.stores
		p.stores = &memStores{InmemStore: raft.NewInmemStore()}
		if err := p.fs.RemoveAll("/data/raft"); err != nil {
			t.Fatal(err)
		}
		if err := p.open(); err == nil || !strings.Contains(err.Error(), "log is empty") {
			t.Errorf("opening with a state and no log: %v", err)
		}
		_ = stores
		p.wipe()
		p.start()
		p.mustPut("acme", "anew")
	})
}

func TestNodeRestartsAtAnotherAddress(t *testing.T) {
	if raceEnabled {
		t.Skip("raft reads a peer's address without its lock where it logs a failure: hashicorp/raft issue 681")
	}
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		p := r.followers()[0]
		p.close()
		p.config.PeerAddr = p.name + ":7999"
		p.start()
		r.settle(3)
		r.eventually(5*time.Second, "the membership has the new address", func() bool {
			for _, s := range r.leader().node.configuration().Servers {
				if string(s.ID) == p.name {
					return string(s.Address) == p.config.PeerAddr && r.leader().node.nodes.Load().named(p.name).Addr == p.config.PeerAddr
				}
			}
			return false
		})
		r.sameState()
	})
}

func TestNodesRestartAtEachOthersAddresses(t *testing.T) {
	if raceEnabled {
		t.Skip("raft reads a peer's address without its lock where it logs a failure: hashicorp/raft issue 681")
	}
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		restartAt := func(addrs ...string) {
			for _, p := range r.peers {
				p.close()
			}
			for i, name := range r.names() {
				r.peers[name].config.PeerAddr = addrs[i]
			}
			r.startAll()
			r.eventually(5*time.Second, "every node is accepted at its address", func() bool {
				return !slices.ContainsFunc(r.names(), func(name string) bool {
					p := r.peers[name]
					return !p.node.join.isAccepted() || p.node.nodes.Load().named(name).Addr != p.config.PeerAddr
				})
			})
			r.eventually(5*time.Second, "raft's configuration has the present addresses", func() bool {
				l := r.leader()
				return l != nil && !slices.ContainsFunc(l.node.configuration().Servers, func(s raft.Server) bool {
					return string(s.Address) != r.peers[string(s.ID)].config.PeerAddr
				})
			})
			r.followers()[0].mustPut("acme", addrs[0])
			r.sameState()
		}
		restartAt("n2:7000", "n3:7000", "n1:7000") // no address is free to begin with
		restartAt("n3:7000", "n2:7000", "n1:7000")

		// n1 has the address of n2, which stays down, and a new node has the one that n1 had.
		r.peers["n1"].close()
		r.peers["n2"].close()
		r.peers["n1"].config.PeerAddr = "n2:7000"
		r.peers["n1"].start()
		r.settle(2)
		n4 := r.add("n4", 0, []string{"n1:7000", "n2:7000"})
		n4.config.PeerAddr = "n3:7000"
		n4.start()
		r.settle(3)
	})
}

func TestFoundingWaitsForEveryExpectedNode(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.peers["n1"].start()
		r.peers["n2"].start()
		time.Sleep(10 * time.Second)
		for _, name := range []string{"n1", "n2"} {
			if s := r.peers[name].node.Status(); s.Leader != "" || s.ClusterID != "" {
				t.Errorf("%s is in cluster %q led by %q with two of three nodes", name, s.ClusterID, s.Leader)
			}
		}
		r.peers["n3"].start()
		r.settle(3)
	})
}

func TestPartitionedFoundersFormNoCluster(t *testing.T) {
	inBubble(t, 4, func(r *rig) {
		// Four nodes that expect two each are cut in halves, each of which would do.
		for _, p := range r.peers {
			p.config.BootstrapExpect = 2
		}
		for _, a := range []string{"n1", "n2"} {
			for _, b := range []string{"n3", "n4"} {
				r.net.Block(a, b)
			}
		}
		for _, name := range r.names() {
			r.peers[name].start()
		}
		// Nothing can keep the halves from forming two clusters: --bootstrap-expect said
		// two were enough. But the clusters never mix.
		time.Sleep(10 * time.Second)
		r.net.HealAll()
		time.Sleep(10 * time.Second)
		ids := map[string][]string{}
		for _, p := range r.peers {
			s := p.node.Status()
			ids[s.ClusterID] = append(ids[s.ClusterID], p.name)
			if len(s.Nodes) != 2 {
				t.Errorf("%s counts %d nodes, want the two of its half", p.name, len(s.Nodes))
			}
		}
		if len(ids) != 2 {
			t.Errorf("clusters %v, want two of two", ids)
		}
	})
}

func TestFoundingMemberPromisesItselfOnceAndForGood(t *testing.T) {
	inBubble(t, 2, func(r *rig) {
		for _, p := range r.peers {
			p.config.BootstrapExpect = 3 // so that they wait
		}
		p := r.peers["n2"]
		r.peers["n1"].start()
		p.start()
		r.eventually(5*time.Second, "they see each other", func() bool { return len(p.node.join.seen()) == 2 })
		both := &formRequest{Servers: []founder{{"n1", "n1:7000"}, {"n2", "n2:7000"}}}
		if err := p.node.admits(peer.ForRaft, peer.Hello{Name: "n1"}); err == nil {
			t.Error("a fresh node takes raft traffic from anybody")
		}
		if err := p.node.promise(peer.Caller{Name: "n1"}, &formRequest{Servers: append(both.Servers, founder{"n3", "n3:7000"})}); err == nil {
			t.Error("a promise for a configuration with a node never seen")
		}
		for range 2 { // the founder may ask again
			if err := p.node.promise(peer.Caller{Name: "n1"}, both); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.node.admits(peer.ForRaft, peer.Hello{Name: "n1"}); err != nil {
			t.Errorf("raft traffic after the promise: %v", err)
		}
		p.crash()
		p.start()
		r.eventually(5*time.Second, "they see each other", func() bool { return len(p.node.join.seen()) == 2 })
		if err := p.node.promise(peer.Caller{Name: "n0"}, both); err == nil || !strings.Contains(err.Error(), "promised itself to") {
			t.Errorf("a second founder after a crash: %v", err)
		}
	})
}

// A removal is given up while nothing can be committed, and repeated. Both entries are committed then.
func TestARemovalThatIsRepeatedSucceedsThoughTheFirstDid(t *testing.T) {
	t.Run("running", func(t *testing.T) { repeatRemoval(t, false) })
	t.Run("dead", func(t *testing.T) { repeatRemoval(t, true) })
}

func repeatRemoval(t *testing.T, dead bool) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, gone := r.leader(), r.followers()[0]
		if dead {
			gone.crash()
			r.eventually(time.Minute, "the node is declared dead", func() bool { return leader.node.nodes.Load().named(gone.name).Dead })
		}
		l := leader.node.lead.Load()
		r.isolate(leader)
		if err := l.remove(r.within(100*time.Millisecond), &removeRequest{Actor: tester, Name: gone.name}); !errors.Is(err, enforcer.ErrUnknownOutcome) {
			t.Fatalf("without a majority: %v", err)
		}
		again := make(chan error, 1)
		go func() { again <- l.remove(r.within(5*time.Second), &removeRequest{Actor: tester, Name: gone.name}) }()
		time.Sleep(100 * time.Millisecond)
		r.net.HealAll()
		if err := <-again; err != nil {
			t.Errorf("again: %v", err)
		}
	})
}

// A founder's request to join may reach the leader after its first boot.
func TestNodesThatAreFarApartFormACluster(t *testing.T) {
	for range suite.Size(5, 100) {
		inBubble(t, 3, func(r *rig) {
			for from := range r.peers {
				for to := range r.peers {
					if from != to {
						r.net.Delay(from, to, enforcer.MaxRoundTrip/2)
					}
				}
			}
			r.startAll()
		})
	}
}
