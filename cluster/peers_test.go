package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/cluster/peer"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

type echoed struct {
	Method enforcer.Method
	From   int64
}

// echo answers a ReleaseRequest with what was asked, and by whom.
type echo struct{ delay time.Duration }

func (e echo) Handle(ctx context.Context, from lease.NodeNum, m enforcer.Method, body []byte) ([]byte, error) {
	var req enforcer.ReleaseRequest
	if err := msgpack.Unmarshal(body, &req); err != nil {
		return nil, err
	}
	time.Sleep(e.delay)
	return msgpack.Marshal(echoed{Method: m, From: int64(from)})
}

func TestCallReachesTheEnforcerOfTheNodeAndTellsWhoAsks(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		a, b := r.peers["n1"], r.peers["n2"]
		numA, numB := a.node.Status().Num, b.node.Status().Num
		var reply echoed
		ctx := r.within(time.Second)
		done := make(chan error, 1)
		go func() { done <- a.node.Call(ctx, numB, enforcer.MethodHolds, enforcer.ReleaseRequest{}, &reply) }()
		time.Sleep(100 * time.Millisecond)
		b.node.Serve(echo{}) // what came before waits
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if reply.From != int64(numA) || reply.Method != enforcer.MethodHolds {
			t.Errorf("the handler saw node %d and method %d, want %d and %d", reply.From, reply.Method, numA, enforcer.MethodHolds)
		}
		b.node.Serve(echo{time.Hour}) // only the first counts
		if err := b.node.Call(r.within(time.Second), numB, enforcer.MethodRelease, enforcer.ReleaseRequest{}, &reply); err != nil || reply.From != int64(numB) {
			t.Errorf("a call to itself: node %d, %v", reply.From, err)
		}
		if err := a.node.Call(r.within(time.Second), 99, enforcer.MethodRelease, enforcer.ReleaseRequest{}, &reply); !errors.Is(err, enforcer.ErrUnreachable) {
			t.Errorf("a call to no node: %v", err)
		}
		b.crash()
		if err := a.node.Call(r.within(time.Second), numB, enforcer.MethodRelease, enforcer.ReleaseRequest{}, &reply); !errors.Is(err, enforcer.ErrUnreachable) && !errors.Is(err, enforcer.ErrUnknownOutcome) {
			t.Errorf("a call to a crashed node: %v", err)
		}
	})
}

// leased makes an account with a hard budget and returns the budget's key.
func (r *rig) leased(limit int64) lease.BudgetKey {
	r.t.Helper()
	l := r.leader()
	l.mustPut("acme", "Acme")
	put := fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: schema.Assignment{
		ID: "asg_00000000000000000000000001", Account: "acme", Entity: "acme", Capability: schema.CapRequests,
		Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "UTC"}, Limit: limit, Enforcement: schema.Hard, Mode: schema.Cap,
	}}}}
	if _, err := l.node.Propose(r.within(30*time.Second), tester, put); err != nil {
		r.t.Fatal(err)
	}
	a, err := l.machine.Assignment("acme", "asg_00000000000000000000000001")
	if err != nil {
		r.t.Fatal(err)
	}
	return lease.BudgetKey{Assignment: a.Num}
}

func (p *machine) boot() (lease.NodeNum, uint64) {
	s := p.node.Status()
	return s.Num, p.node.nodes.Load().node(s.Num).Boot
}

func TestReconcileCommitsAndAnswersWithGrantsFromAnyNode(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		key := r.leased(1_000_000)
		// Virtual time passes only when every goroutine waits. So all parts have arrived before this disk is done with the first.
		r.leader().stores.hook.Store(func(int) { time.Sleep(time.Millisecond) })
		var wg sync.WaitGroup
		var mu sync.Mutex
		entries := map[uint64]int{} // parts by index
		for _, name := range r.names() {
			p := r.peers[name]
			num, boot := p.boot()
			for range 10 {
				wg.Go(func() {
					reply, err := p.node.Reconcile(r.within(5*time.Second), &schema.Part{
						Node: num, Boot: boot, Asks: []schema.Ask{{Budget: key, NeedMin: 5, NeedSum: 5}},
					})
					if err != nil {
						t.Errorf("%s: %v", name, err)
						return
					}
					if len(reply.Grants) != 1 || reply.Grants[0].Amount < 5 || reply.Grants[0].Budget != key {
						t.Errorf("%s: grants %+v, want one of at least 5", name, reply.Grants)
					}
					if reply.Index == 0 || reply.Commit < reply.Index {
						t.Errorf("%s: applied at %d, and the leader has applied %d", name, reply.Index, reply.Commit)
					}
					if reply.Leader != r.leader().node.Status().Num {
						t.Errorf("%s: leader %d", name, reply.Leader)
					}
					mu.Lock()
					defer mu.Unlock()
					entries[reply.Index]++
				})
			}
		}
		wg.Wait()
		if len(entries) > maxBatches+1 {
			t.Errorf("30 parts at once made the entries %v, want those that may be under way at once, and one for the rest", entries)
		}
	})
}

// A follower may apply an entry, and answer callers by it, before the leader has applied it. Who asks
// the leader what is committed has to learn of that entry.
func TestTheLeaderNamesWhatIsCommittedNotWhatItHasApplied(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader, follower := r.leader(), r.followers()[0]
		stuck := make(chan struct{})
		leader.stuck.Store(&stuck)
		var puts sync.WaitGroup
		for _, account := range []string{"first", "second"} { // the leader stands still after the first
			puts.Go(func() { _, _ = leader.put(r.within(5*time.Second), account, "x") })
			time.Sleep(200 * time.Millisecond)
		}
		answered, _ := follower.machine.Applied()
		if applied, _ := leader.machine.Applied(); applied >= answered {
			t.Fatalf("the leader has applied %d, a follower %d", applied, answered)
		}
		num, boot := follower.boot()
		reply, err := follower.node.Reconcile(r.within(time.Second), &schema.Part{Node: num, Boot: boot})
		if err != nil || reply.Commit < answered {
			t.Errorf("a heartbeat: %+v, %v, want a commit index of %d", reply, err, answered)
		}
		if index, err := follower.node.Committed(r.within(time.Second)); err != nil || index < answered {
			t.Errorf("asked: %d, %v, want %d", index, err, answered)
		}
		leader.stuck.Store(nil)
		close(stuck)
		puts.Wait()
	})
}

func TestTheLeaderSaysHowOldItsProofIs(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		leader := r.leader()
		if _, err := leader.node.Committed(r.within(time.Second)); err != nil {
			t.Fatal(err)
		}
		r.isolate(leader)
		alone := leader.node.cfg.leaderLease() / 4
		time.Sleep(alone)
		num, boot := leader.boot()
		if reply, err := leader.node.Reconcile(r.within(time.Second), &schema.Part{Node: num, Boot: boot}); err != nil || reply.Age < alone {
			t.Errorf("alone for %v: %+v, %v", alone, reply, err)
		}
		r.net.HealAll()
	})
}

func TestHeartbeatIsNotLoggedAndTellsOfTheOthers(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		time.Sleep(time.Second)
		before := r.leader().node.Status().Commit
		time.Sleep(5 * time.Second)
		if after := r.leader().node.Status().Commit; after != before {
			t.Errorf("150 heartbeats made %d entries", after-before)
		}
		for _, p := range r.peers {
			if ago := time.Since(p.node.HeardLeader()); ago > 200*time.Millisecond {
				t.Errorf("%s heard its leader %v ago", p.name, ago)
			}
			for _, m := range p.node.Status().Nodes {
				if ago := time.Since(m.LastHeard); ago > 400*time.Millisecond || m.Applied != before {
					t.Errorf("%s says %s was heard %v ago with %d applied, want just now with %d", p.name, m.Name, ago, m.Applied, before)
				}
			}
		}
	})
}

func TestPartInAnotherNodesNameIsRefused(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		for _, p := range r.peers {
			num, _ := p.boot()
			_, err := p.node.Reconcile(r.within(time.Second), &schema.Part{Node: num%3 + 1, Boot: 1})
			if !errors.Is(err, enforcer.ErrNoLeader) {
				t.Errorf("%s spoke for another node: %v", p.name, err)
			}
		}
	})
}

func TestStrangerIsRefusedEverythingButToJoin(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		r.startAll()
		n := r.leader().node
		for m := methodPropose; m <= methodVerdict; m++ {
			if _, err := n.handle(t.Context(), peer.Caller{Name: "stranger", Run: "x"}, m, []byte{0x80}); !errors.Is(err, peer.ErrUnknownNode) {
				t.Errorf("method %d from a stranger: %v", m, err)
			}
		}
		if _, err := n.handle(t.Context(), peer.Caller{Name: "stranger"}, methodEnforcer+1, nil); !errors.Is(err, peer.ErrUnknownNode) {
			t.Errorf("a request from a stranger: %v", err)
		}
		if _, err := n.handle(r.within(time.Second), n.introduce().Caller(), 100, nil); err == nil {
			t.Error("an unknown method was answered")
		}
		if _, err := n.handle(r.within(time.Second), n.introduce().Caller(), methodPropose, []byte{0xc1}); err == nil {
			t.Error("a damaged request was answered")
		}
	})
}

func TestStalledDiskOfTheLeaderEndsItAndTheOthersGoOn(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		for _, p := range r.peers {
			p.config.Tuning.DiskStall = 2 * time.Second
		}
		r.startAll()
		old := r.leader()
		release := make(chan struct{})
		var stalled atomic.Bool
		old.stores.hook.Store(func(int) {
			stalled.Store(true)
			<-release
		})
		survivor := r.followers()[0]
		done := make(chan error, 1)
		go func() {
			_, err := survivor.node.ProposeQuick(r.within(30*time.Second), tester, fsm.PutAccount{ID: "acme", Name: "x"})
			done <- err
		}()
		began := time.Now()
		select {
		case <-old.node.Failed():
		case <-time.After(10 * time.Second):
			t.Fatal("the leader with a hung disk goes on")
		}
		if err := old.node.Err(); !errors.Is(err, ErrDiskStalled) {
			t.Errorf("it failed with %v", err)
		}
		if !stalled.Load() {
			t.Error("the disk was not what stalled")
		}
		// The process exits: its connections go, whatever its disk does.
		r.isolate(old)
		r.net.Crash(old.name)
		if err := <-done; err != nil {
			t.Fatalf("the write through the others: %v", err)
		}
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("writes were back after %v", took)
		}
		old.stores.hook.Store(func(int) {})
		close(release)
		old.stopHeart()
		synctest.Wait()
	})
}

func TestFailedAppendEndsTheNode(t *testing.T) {
	full := errors.New("no space left on device")
	var got error
	w := newWatchdog(&failingStores{InmemStore: raft.NewInmemStore(), err: full}, time.Second, func(err error) { got = err })
	if err := w.StoreLogs(nil); !errors.Is(err, full) {
		t.Errorf("append: %v", err)
	}
	if !errors.Is(got, full) {
		t.Errorf("the node was told %v", got)
	}
	if err := w.SetUint64(nil, 1); !errors.Is(err, full) {
		t.Errorf("a vote after the failure: %v, want it refused", err)
	}
}

type failingStores struct {
	memStores
	err error
}

func (f *failingStores) StoreLogs([]*raft.Log) error { return f.err }

func TestDamagedReplicaTakesItselfOutOfService(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		for _, p := range r.peers {
			p.config.Tuning.ChecksumEvery = 2 * time.Second
		}
		r.startAll()
		r.leader().mustPut("acme", "x")
		damaged := r.followers()[0]
		damaged.close()
		// It comes back having applied something that nobody committed.
		m, err := fsm.Open("/data/state", fsm.Options{FS: damaged.fs, Logger: testLogger()})
		if err != nil {
			t.Fatal(err)
		}
		index, term := m.Applied()
		rogue, err := fsm.Encode(&fsm.Command{ID: newCommandID(), At: time.Now().UnixMilli(), Actor: tester, Body: fsm.PutAccount{ID: "evil", Name: "x"}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Apply([]fsm.Entry{{Index: index + 1, Term: term, Data: rogue}}); err != nil {
			t.Fatal(err)
		}
		m.Close()
		damaged.start()
		for i := range 3 {
			if _, err := r.leader().node.ProposeQuick(r.within(5*time.Second), tester, fsm.PutAccount{ID: "acme", Name: fmt.Sprint(i)}); err != nil {
				t.Fatal(err)
			}
		}
		r.failsWith(damaged, "differs from the others")
		for _, p := range r.peers {
			if p.node != nil && p.node.Err() != nil {
				t.Errorf("%s failed too: %v", p.name, p.node.Err())
			}
		}
	})
}

func TestAnIdentityWithoutAChecksumGetsOne(t *testing.T) {
	fs := vfs.NewMem()
	fs.MkdirAll("/data", 0o700)
	f, _ := fs.Create("/data/"+identityFile, vfs.WriteCategoryUnspecified)
	f.Write([]byte(`{"node":"n1","cluster":"c"}`))
	f.Close()
	id, err := openIdentity(fs, "/data", "n1")
	if err != nil || id.seal() != nil {
		t.Fatal(err)
	}
	if again, err := openIdentity(fs, "/data", "n1"); err != nil || !again.isSealed || again.get().Cluster != "c" {
		t.Errorf("read again: %+v, %v", again, err)
	}
}

func TestIdentityIsKeptAndDamageIsNoticed(t *testing.T) {
	fs := vfs.NewMem()
	id, err := openIdentity(fs, "/data", "n1")
	if err != nil {
		t.Fatal(err)
	}
	if err := id.update(func(v *identityFields) { v.Promised = "n2" }); err != nil {
		t.Fatal(err)
	}
	again, err := openIdentity(fs, "/data", "n1")
	if err != nil || again.get().Promised != "n2" {
		t.Errorf("read again: %+v, %v", again.get(), err)
	}
	f, _ := fs.Create("/data/"+identityFile, vfs.WriteCategoryUnspecified)
	f.Write([]byte("{"))
	f.Close()
	if _, err := openIdentity(fs, "/data", "n1"); err == nil {
		t.Error("a damaged identity was accepted")
	}
}
