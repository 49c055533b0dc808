package admintest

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
	"github.com/bursar-dev/bursar/fsm/schema"
)

// FakeCluster is a cluster of one node without raft: a command is encoded,
// becomes the next log entry and is applied.
type FakeCluster struct {
	NotBefore int64 // the earliest time of the next entries, in Unix milliseconds

	machine *fsm.Machine

	Mu       sync.Mutex
	Index    uint64
	fail     error  // what Propose and Barrier answer, if set
	barrier  func() // if set, called by Barrier
	propose  func() // if set, called by Propose
	barriers int
	Removed  []string
	Leader   string // asked for by TransferLeadership
	guesses  guess.Counter
}

func (c *FakeCluster) Propose(ctx context.Context, actor schema.Actor, body fsm.Body) (uint64, error) {
	c.Mu.Lock()
	propose := c.propose
	c.Mu.Unlock()
	if propose != nil {
		propose()
	}
	body, err := c.machine.WithHistory(ctx, body)
	if err != nil {
		return 0, err
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	if c.fail != nil {
		return 0, c.fail
	}
	return c.applyAs(cluster.CommandID(ctx), actor, body)
}

// Apply commits a command without the hooks and the lock.
func (c *FakeCluster) Apply(actor schema.Actor, body fsm.Body) (uint64, error) {
	return c.applyAs(ulid.Make().String(), actor, body)
}

func (c *FakeCluster) applyAs(id string, actor schema.Actor, body fsm.Body) (uint64, error) {
	if _, hot := body.(fsm.Reconcile); hot {
		id = ""
	}
	data, err := fsm.Encode(&fsm.Command{ID: id, At: max(time.Now().UnixMilli(), c.NotBefore), Leader: 1, Actor: actor, Body: body})
	if err != nil {
		return 0, err
	}
	c.Index++
	out, err := c.machine.Apply([]fsm.Entry{{Index: c.Index, Term: 1, Data: data}})
	if err != nil {
		return 0, err
	}
	if out[0].Err != nil {
		return c.Index, out[0].Err
	}
	return c.Index, nil
}

func (c *FakeCluster) Barrier(ctx context.Context) (uint64, error) {
	c.Mu.Lock()
	c.barriers++
	barrier := c.barrier
	c.Mu.Unlock()
	if barrier != nil {
		barrier()
	}
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return c.Index, c.fail
}

// SetBarrier has each barrier call f first.
func (c *FakeCluster) SetBarrier(f func()) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.barrier = f
}

// SetPropose has each proposal call f first.
func (c *FakeCluster) SetPropose(f func()) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.propose = f
}

// SetFail has the cluster answer with an error, or with nil work again.
func (c *FakeCluster) SetFail(err error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.fail = err
}

func (c *FakeCluster) Guess(_ context.Context, r guess.Request) (guess.Answer, error) {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return c.guesses.Do(0, r), c.fail // its clock stands still, so no lock ends while a slow machine guesses
}

func (c *FakeCluster) Status() cluster.Status {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return cluster.Status{
		ClusterID: "test", Name: "n1", Num: 1, Leader: "n1", State: "leader", Term: 1, Commit: c.Index, Applied: c.Index,
		Nodes: []cluster.NodeStatus{
			{Name: "n1", Num: 1, Addr: "127.0.0.1:1", Voter: true, Leader: true, Boot: 1, Applied: c.Index, LastHeard: time.Now()},
			{Name: "n2", Num: 2, Addr: "127.0.0.1:2", Voter: true, Boot: 1},
		},
	}
}

func (c *FakeCluster) Remove(ctx context.Context, actor schema.Actor, name string) error {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Removed = append(c.Removed, name)
	return c.fail
}

func (c *FakeCluster) RemoveAcceptingLoss(ctx context.Context, actor schema.Actor, name string) error {
	return c.Remove(ctx, actor, name+" with its segments")
}

func (c *FakeCluster) TransferLeadership(ctx context.Context, to string) error {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.Leader = to
	return c.fail
}

// OpenMachine returns an empty state machine with all modules.
func OpenMachine(t testing.TB) *fsm.Machine {
	t.Helper()
	m, err := fsm.Open(t.TempDir(), fsm.Options{Logger: slog.New(slog.DiscardHandler), Modules: modules.All()})
	if err != nil {
		t.Fatal(err)
	}
	CleanUp(t, func() { m.Close() })
	return m
}
