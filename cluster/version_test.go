package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// newForm is a command that needs the latest cluster version.
var newForm = fsm.ModuleCommand{Since: schema.LatestVersion}

// startOld forms the cluster with the oldest programs from which a rolling upgrade is possible.
func (r *rig) startOld() { r.startAt(schema.OldestServingVersion) }

// upgrade restarts the node with the latest program.
func (p *machine) upgrade() {
	p.close()
	p.config.Tuning.Version = 0
	p.start()
}

// staysAt checks that the running nodes are at a cluster version once they have had time to raise it.
func (r *rig) staysAt(want schema.Version, names ...string) {
	r.t.Helper()
	time.Sleep(15 * time.Second)
	for _, name := range names {
		if got := r.peers[name].machine.Version(); got != want {
			r.t.Fatalf("%s is at cluster version %d, want %d", name, got, want)
		}
	}
}

func TestANewClusterBeginsAtTheVersionOfItsOldestProgram(t *testing.T) {
	for _, oldest := range []schema.Version{schema.OldestServingVersion, schema.LatestVersion} {
		inBubble(t, 3, func(r *rig) {
			r.peers["n3"].config.Tuning.Version = oldest
			r.startAll()
			r.staysAt(oldest, r.names()...)
			if raised, _, err := r.leader().machine.ListAudit(fsm.AuditFilter{Action: "cluster.upgrade"}, 0, 10); err != nil || len(raised) > 0 {
				t.Errorf("a new cluster was upgraded: %v, %v", raised, err)
			}
		})
	}
}

func TestTheVersionRisesOnlyWhenEveryNodeHasIt(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startOld()
		r.peers["n1"].upgrade()
		r.settle(3)
		r.peers["n2"].upgrade()
		r.staysAt(schema.OldestServingVersion, r.names()...)
		if _, err := r.peers["n1"].node.Propose(r.within(5*time.Second), tester, newForm); !errors.Is(err, schema.ErrConflict) {
			t.Errorf("a command of the new version: %v, want a conflict", err)
		}
		r.peers["n3"].close() // a node that is away may come back with its old program
		for _, name := range []string{"n1", "n2"} {
			r.peers[name].upgrade() // they forget what it has said
		}
		r.staysAt(schema.OldestServingVersion, "n1", "n2")
		r.peers["n3"].config.Tuning.Version = 0
		r.peers["n3"].start()
		r.staysAt(schema.LatestVersion, r.names()...)
		r.sameState()
	})
}

func TestTheVersionRisesUnderALeaderThatMissedAnUpgrade(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startOld()
		r.peers["n1"].upgrade()
		r.settle(3)
		r.isolate(r.peers["n1"])
		r.peers["n2"].upgrade()
		time.Sleep(15 * time.Second)
		r.net.HealAll()
		r.settle(3)
		r.eventually(2*time.Minute, "n1 leads", func() bool { // raft backs off from a node that was away
			l := r.leader()
			if l != nil && l.name != "n1" {
				_ = l.node.TransferLeadership(r.within(10*time.Second), "n1")
			}
			return l != nil && l.name == "n1"
		})
		r.settle(3)
		r.peers["n3"].upgrade()
		r.staysAt(schema.LatestVersion, r.names()...)
	})
}

func TestRemovingTheLastOldNodeRaisesTheVersion(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startOld()
		for _, name := range []string{"n1", "n2"} {
			r.peers[name].upgrade()
			r.settle(3)
		}
		r.peers["n3"].close()
		r.settle(2)
		if err := r.peers["n1"].node.Remove(r.within(30*time.Second), tester, "n3"); err != nil {
			t.Fatal(err)
		}
		r.staysAt(schema.LatestVersion, "n1", "n2")
	})
}

func TestAProgramOlderThanTheClusterCannotJoin(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		p := r.add("n4", 3, []string{"n1:7000"})
		p.config.Tuning.Version = schema.OldestServingVersion
		p.start()
		r.eventually(10*time.Second, "the old program is refused", func() bool { return p.node.Err() != nil })
		if err := p.node.Err(); !strings.Contains(err.Error(), "start the version of Bursar that the other nodes run") {
			t.Errorf("refused with %v", err)
		}
		if nodes := r.leader().node.Status().Nodes; len(nodes) != 3 {
			t.Errorf("%d nodes, want 3", len(nodes))
		}
	})
}

func TestANodeOfTheFirstReleaseIsNotTalkedTo(t *testing.T) {
	inBubble(t, 1, func(r *rig) {
		r.startAll()
		port := r.leader().node.port
		if err := port.Compatible("old", legacyPeerProtocol); err == nil || !strings.Contains(err.Error(), "stop all nodes") {
			t.Errorf("the first release: %v", err)
		}
		if err := port.Compatible("released", peerProtocol); err != nil {
			t.Error(err)
		}
	})
}

// startAt starts all nodes with programs of a cluster version.
func (r *rig) startAt(version schema.Version) {
	for _, p := range r.peers {
		p.config.Tuning.Version = version
	}
	r.startAll()
}

func TestARollingUpgradeFromATooOldReleaseIsRefusedAndAStopOfAllNodesWorks(t *testing.T) {
	for _, old := range []schema.Version{schema.Version1, schema.OldestServingVersion - 1} {
		inBubble(t, 3, func(r *rig) {
			r.startAt(old)
			p := r.peers["n1"]
			p.upgrade()
			r.eventually(10*time.Second, "the upgraded node stops", func() bool { return p.node.Err() != nil })
			if err := p.node.Err(); !errors.Is(err, ErrPeerTooOld) || !strings.Contains(err.Error(), "stop all nodes") {
				t.Errorf("version %d: it stops with %v", old, err)
			}
			r.staysAt(old, "n2", "n3")
			for _, p := range r.peers {
				p.close()
			}
			r.startAt(schema.LatestVersion)
			r.staysAt(schema.LatestVersion, r.names()...)
			r.sameState()
		})
	}
}

func TestANodeAsksItsPeersBeforeItMarksItsDirectory(t *testing.T) {
	for version, wantRefusal := range map[schema.Version]bool{schema.Version1: true, schema.OldestServingVersion - 1: true, schema.OldestServingVersion: false} {
		inBubble(t, 3, func(r *rig) {
			r.startAt(version)
			p := r.peers["n1"]
			upgraded := p.config
			upgraded.Tuning.Version = schema.LatestVersion
			check := func() error { return CheckPeers(r.within(10*time.Second), upgraded, p.machine) }
			stop := func(p *machine) { _ = p.node.Close(r.within(time.Minute)) } // its state stays open

			stop(p)
			if err := check(); (err != nil) != wantRefusal || wantRefusal && !strings.Contains(err.Error(), "with its old binary") {
				t.Errorf("beside nodes of version %d: %v", version, err)
			}
			p.close()
			p.start()
			r.settle(3)
			r.staysAt(version, r.names()...)

			for _, p := range r.peers {
				stop(p)
			}
			if err := check(); err != nil {
				t.Errorf("version %d, once all nodes have stopped: %v", version, err)
			}
		})
	}
}

func TestAClusterBelowTheFloorOnlyChangesItsMembership(t *testing.T) {
	const old = schema.OldestServingVersion - 1
	inBubble(t, 3, func(r *rig) {
		r.startAt(old)
		for _, p := range r.peers {
			p.close()
		}
		for _, name := range []string{"n1", "n2"} {
			r.peers[name].config.Tuning.Version = schema.LatestVersion
			r.peers[name].start()
		}
		r.staysAt(old, "n1", "n2")
		write := func(name string) error {
			_, err := r.peers[name].node.Propose(r.within(30*time.Second), tester, fsm.PutAccount{ID: "acme", Name: "Acme"})
			return err
		}
		for _, name := range []string{"n1", "n2"} {
			if err := write(name); !errors.Is(err, schema.ErrConflict) || !strings.Contains(err.Error(), "bursar cluster remove") {
				t.Errorf("a write at %s: %v, want a conflict with the way forward", name, err)
			}
		}
		if err := r.peers["n1"].node.Remove(r.within(30*time.Second), tester, "n3"); err != nil {
			t.Fatal(err)
		}
		r.staysAt(schema.LatestVersion, "n1", "n2")
		if err := write("n2"); err != nil {
			t.Errorf("a write after the upgrade: %v", err)
		}
	})
}
