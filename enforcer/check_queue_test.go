package enforcer

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// 64 callers come at once and go on until nothing is left. Each of them is decided, and soon: whoever waits is
// woken when the last room is taken, and not by the end of its patience.
func TestEveryCallerIsDecidedSoon(t *testing.T) {
	const soon = 50 * time.Millisecond // a dozen times what an entry takes here
	for _, c := range []struct {
		limit  int64
		nodes  int // that are called
		levels int
	}{{10, 1, 1}, {10, 3, 1}, {10, 1, 2}, {10, 3, 2}, {100, 3, 1}, {100, 3, 2}, {1000, 3, 2}} {
		t.Run(fmt.Sprintf("%d on %d nodes, %d levels", c.limit, c.nodes, c.levels), func(t *testing.T) {
			for seed := range uint64(5) {
				inSim(t, func(t *testing.T) {
					s := newSim(t, 3, seed)
					defer s.close()
					s.assign("alice", c.limit, schema.EveryNever)
					if c.levels > 1 {
						s.assign("team", 2*c.limit, schema.EveryNever)
					}
					d := &crowd{s: s, nodes: c.nodes}
					d.spend(64)
					if d.admitted != c.limit || d.undecided != 0 || d.longest > soon {
						t.Errorf("seed %d: %d admitted, %d undecided, the longest wait %v", seed, d.admitted, d.undecided, d.longest)
					}
				})
			}
		})
	}
}

// crowd is many callers of one entity.
type crowd struct {
	s     *sim
	nodes int

	mu        sync.Mutex
	admitted  int64
	undecided int
	longest   time.Duration
}

// spend returns when each of the callers has been refused.
func (c *crowd) spend(callers int) {
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for c.call(c.s.node(lease.NodeNum(i%c.nodes + 1))) {
				time.Sleep(time.Millisecond)
			}
		})
	}
	all.Wait()
}

// call makes one check and reports whether there may be more to have.
func (c *crowd) call(nd *simNode) bool {
	began := time.Now()
	d, err := nd.check(1, 60_000)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.longest = max(c.longest, time.Since(began))
	switch {
	case err != nil:
		c.undecided++
	case d.Allowed:
		c.admitted++
	}
	return err != nil || d.Allowed
}

// There is room for one of those who wait. The others are told that it is taken, and not by the end of their patience.
func TestTheLastRoomIsTakenBeforeAllWhoWait(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n, check, decide := waiting(t)
		var all sync.WaitGroup
		var allowed, refused atomic.Int64
		for range 8 {
			all.Go(func() {
				d, err := check(callFor([]string{"alice"}, 60_000, schema.Quantity{Capability: schema.CapTokens, Amount: 600}))
				switch {
				case err != nil:
					t.Error(err)
				case d.Allowed:
					allowed.Add(1)
				default:
					refused.Add(1)
				}
			})
		}
		for n.e.waiting.Load() < 8 {
			time.Sleep(time.Millisecond)
		}
		time.Sleep(10 * time.Millisecond) // from being counted into the queue
		decide()
		all.Wait()
		if allowed.Load() != 1 || refused.Load() != 7 {
			t.Errorf("%d allowed and %d refused, want 1 and 7", allowed.Load(), refused.Load())
		}
	})
}

// The oldest is told of the room, and is refused for another reason. Nothing else happens to the budget.
func TestRoomThatTheOldestLeavesIsOfferedToTheNext(t *testing.T) {
	inSim(t, func(t *testing.T) {
		n, check, decide := waiting(t)
		var all sync.WaitGroup
		for _, c := range []struct {
			entity string
			code   Code
		}{{"alice", CodeEntityArchived}, {"team", CodeOK}} {
			all.Go(func() {
				if d, err := check(callFor([]string{c.entity}, 60_000, toks(600))); err != nil || d.Code != c.code {
					t.Errorf("%s: %s, %v, want %s", c.entity, d.Code, err, c.code)
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		n.commit(fsm.ArchiveEntity{Account: "acme", ID: "alice", Archived: true})
		decide()
		all.Wait()
	})
}
