package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// copyOf adds a machine with a copy of p's disk, at another address.
func (r *rig) copyOf(p *machine) *machine {
	c := r.add("copy", 3, p.config.Join)
	c.config.Name = p.name
	c.fs = p.fs.CrashClone(vfs.CrashCloneCfg{})
	first, _ := p.stores.FirstIndex()
	last, _ := p.stores.LastIndex()
	for i := first; i <= last; i++ {
		entry := new(raft.Log)
		if err := errors.Join(p.stores.GetLog(i, entry), c.stores.StoreLog(entry)); err != nil {
			r.t.Fatal(err)
		}
	}
	if err := (sealed{c.stores}).SetUint64(keyCurrentTerm, p.node.raft.CurrentTerm()); err != nil {
		r.t.Fatal(err)
	}
	return c
}

func TestACopyOfANodeThatIsCutOffIsAMoveAndTheOriginalStops(t *testing.T) {
	for _, role := range []string{"leader", "follower"} {
		for _, copyGoes := range []bool{false, true} {
			inBubble(t, 3, func(r *rig) {
				r.startAll()
				original := r.leader()
				if role == "follower" {
					original = r.followers()[0]
				}
				c := r.copyOf(original)
				r.isolate(original)
				c.start()
				r.eventually(20*time.Second, "the copy has a boot", func() bool { return c.node.boot.Load() == 2 })
				if copyGoes {
					c.crash()
				}
				r.net.HealAll()
				r.failsWith(original, "another node runs as")
				if copyGoes {
					original.start()
				}
				r.settle(3)
			})
		}
	}
}

func TestANodeThatCallsAndCannotBeDialedKeepsItsName(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, original := r.leader(), r.followers()[0]
		r.net.Delay(leader.name, original.name, 1200*time.Millisecond)
		copied := peer.Caller{Name: original.name, Run: "later", Addr: "copy:7000", Number: original.node.number()}
		if err := leader.node.recognize(r.within(time.Minute), copied); !errors.Is(err, peer.ErrRejoin) {
			t.Errorf("the copy is taken for the node: %v", err)
		}
	})
}

func TestTheLeaderCommitsNothingForAProcessThatHasNotJoined(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		gone := r.followers()[0]
		copied := peer.Caller{Name: gone.name, Run: "later", Addr: "copy:7000", Number: gone.node.number()}
		gone.crash()
		for range 2 { // the leader that has accepted the node, and one that has never heard it
			leader := r.leader()
			for _, m := range []peer.Method{methodPropose, methodProposeQuick, methodReconcile, methodRates} {
				if _, err := leader.node.handle(r.within(time.Minute), copied, m, []byte{0x80}); !errors.Is(err, peer.ErrRejoin) {
					t.Errorf("method %d: %v", m, err)
				}
			}
			if err := leader.node.TransferLeadership(r.within(time.Minute), r.followers()[0].name); err != nil {
				t.Fatal(err)
			}
			r.eventually(10*time.Second, "another node leads", func() bool { return r.leader() != nil && r.leader() != leader })
		}
	})
}

func TestANodeFromAClusterOfCopiesIsRefusedAndEndsNobody(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		originals, gone := []*machine{r.leader(), r.followers()[0]}, r.followers()[1]
		gone.crash()
		request := &joinRequest{Addr: "copy:7000", Version: schema.LatestVersion, Number: 1, Boots: []uint64{2, 2, 2}}
		_, err := originals[0].node.joinRequested(r.within(time.Minute), peer.Caller{Name: gone.name, Run: "later", Addr: request.Addr}, request)
		if !errors.Is(err, peer.ErrRefused) || !strings.Contains(err.Error(), "a copy of this cluster") {
			t.Errorf("its join: %v", err)
		}

		if err := gone.open(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		theirs := *gone.node.nodes.Load()
		theirs.nodes = slices.Clone(theirs.nodes)
		for i := range theirs.nodes {
			theirs.nodes[i].Boot++
		}
		gone.node.nodes.Store(&theirs)
		time.Sleep(5 * time.Second)
		for _, p := range originals {
			if err := p.node.Err(); err != nil {
				t.Errorf("%s believes it: %v", p.name, err)
			}
		}
	})
}

func TestRaftTakesNoConnectionFromACopy(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, follower := r.leader(), r.followers()[0]
		hello := leader.node.introduce()
		hello.Run, hello.Addr = "later", "copy:7000"
		if err := follower.node.admits(peer.ForRaft, hello); err == nil || follower.node.dir.addr(leader.name) != leader.addr {
			t.Errorf("%v, and the leader is dialed at %s", err, follower.node.dir.addr(leader.name))
		}
	})
}
