package admin

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/cluster/guess"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/modules"
)

// fakeCluster is a cluster of one node without raft: a command is encoded,
// becomes the next log entry and is applied.
type fakeCluster struct {
	machine *fsm.Machine

	mu       sync.Mutex
	index    uint64
	fail     error  // what Propose and Barrier answer, if set
	barrier  func() // if set, called by Barrier
	propose  func() // if set, called by Propose
	barriers int
	removed  []string
	leader   string // asked for by TransferLeadership
	guesses  guess.Counter
}

func (c *fakeCluster) Propose(ctx context.Context, actor fsm.Actor, body fsm.Body) (uint64, error) {
	c.mu.Lock()
	propose := c.propose
	c.mu.Unlock()
	if propose != nil {
		propose()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.fail != nil {
		return 0, c.fail
	}
	return c.apply(actor, body)
}

func (c *fakeCluster) apply(actor fsm.Actor, body fsm.Body) (uint64, error) {
	id := ulid.Make().String()
	if _, hot := body.(fsm.Reconcile); hot {
		id = ""
	}
	data, err := fsm.Encode(&fsm.Command{ID: id, At: time.Now().UnixMilli(), Leader: 1, Actor: actor, Body: body})
	if err != nil {
		return 0, err
	}
	c.index++
	out, err := c.machine.Apply([]fsm.Entry{{Index: c.index, Term: 1, Data: data}})
	if err != nil {
		return 0, err
	}
	if out[0].Err != nil {
		return c.index, out[0].Err
	}
	return c.index, nil
}

func (c *fakeCluster) Barrier(ctx context.Context) (uint64, error) {
	c.mu.Lock()
	c.barriers++
	barrier := c.barrier
	c.mu.Unlock()
	if barrier != nil {
		barrier()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index, c.fail
}

func (c *fakeCluster) setBarrier(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.barrier = f
}

func (c *fakeCluster) setPropose(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.propose = f
}

func (c *fakeCluster) setFail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fail = err
}

func (c *fakeCluster) Guess(_ context.Context, r guess.Request) (guess.Answer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.guesses.Do(0, r), c.fail // its clock stands still, so no lock ends while a slow machine guesses
}

func (c *fakeCluster) Status() cluster.Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return cluster.Status{
		ClusterID: "test", Name: "n1", Num: 1, Leader: "n1", State: "leader", Term: 1, Commit: c.index, Applied: c.index,
		Nodes: []cluster.NodeStatus{
			{Name: "n1", Num: 1, Addr: "127.0.0.1:1", Voter: true, Leader: true, Boot: 1, Applied: c.index, LastHeard: time.Now()},
			{Name: "n2", Num: 2, Addr: "127.0.0.1:2", Voter: true, Boot: 1},
		},
	}
}

func (c *fakeCluster) Remove(ctx context.Context, actor fsm.Actor, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removed = append(c.removed, name)
	return c.fail
}

func (c *fakeCluster) RemoveAcceptingLoss(ctx context.Context, actor fsm.Actor, name string) error {
	return c.Remove(ctx, actor, name+" with its segments")
}

func (c *fakeCluster) TransferLeadership(ctx context.Context, to string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.leader = to
	return c.fail
}

func openMachine(t testing.TB) *fsm.Machine {
	t.Helper()
	m, err := fsm.Open(t.TempDir(), fsm.Options{Logger: slog.New(slog.DiscardHandler), Modules: modules.All()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}
