package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// requestScrub purges a new account, and returns the index of the request.
func (p *machine) requestScrub(account string) uint64 {
	before := p.node.readScrubs().Requested
	p.mustPut(account, account)
	p.purge(account)
	p.r.eventually(time.Minute, "a scrub is requested", func() bool { return p.node.readScrubs().Requested > before })
	return p.node.readScrubs().Requested
}

func TestNodesScrubOneAtATimeAndTheLeaderLast(t *testing.T) {
	for _, oneIsDown := range []bool{false, true} {
		inBubble(t, 3, func(r *rig) {
			var mu sync.Mutex
			var order []string
			var armed atomic.Bool
			for _, p := range r.peers {
				p.wrapFS = func(inner vfs.FS) vfs.FS {
					return errorfs.Wrap(inner, errorfs.InjectorFunc(func(op errorfs.Op) error {
						// A copy of the store begins by making its folder, while no lock that others need is held.
						if armed.Load() && op.Kind == errorfs.OpMkdirAll && !strings.Contains(op.Path, "segments") && p.node.scrubs.copying.Load() {
							mu.Lock()
							order = append(order, p.name)
							mu.Unlock()
							time.Sleep(time.Second)
							mu.Lock()
							order = append(order, p.name)
							mu.Unlock()
						}
						return nil
					}))
				}
			}
			r.startAll()
			leader, running := r.leader(), 3
			if oneIsDown {
				r.followers()[0].crash()
				running--
			}
			armed.Store(true)
			request := leader.requestScrub("acme")
			r.eventually(time.Minute, "the running nodes have scrubbed", func() bool {
				return len(leader.node.readScrubs().Finished) == running && leader.node.readScrubs().Of(leader.node.number()).Through == request
			})
			armed.Store(false)
			mu.Lock()
			defer mu.Unlock()
			if turns := slices.Compact(order); len(turns) != running || turns[running-1] != leader.name {
				t.Errorf("the nodes copied in the order %v, and %s leads", turns, leader.name)
			}
		})
	}
}

func TestAStuckScrubIsShownAndHoldsUpNeitherALaterOneNorAnotherNode(t *testing.T) {
	inBubble(t, 3, func(r *rig) {
		var stuck atomic.Pointer[machine]
		for _, p := range r.peers {
			p.config.ScrubSteps = []ScrubStep{{"the outbox", func(context.Context) error {
				if stuck.Load() == p {
					return errors.New("events wait to be settled")
				}
				return nil
			}}}
		}
		r.startAll()
		leader, p := r.leader(), r.followers()[0]
		stuck.Store(p)
		var first time.Time
		for i := range 2 {
			request := leader.requestScrub(fmt.Sprint("account-", i))
			if i == 0 {
				first = time.Now()
			}
			r.eventually(time.Minute, "the request has left the stuck node's log, and the leader has scrubbed", func() bool {
				begins, _ := p.stores.FirstIndex()
				return (begins == 0 || begins > request) && !leader.node.readScrubs().Pending(leader.node.number())
			})
		}
		time.Sleep(2 * scrubPoll)
		if age, other := p.node.Status().ScrubPending, leader.node.Status().ScrubPending; age < time.Since(first)-time.Millisecond || other != 0 {
			t.Errorf("pending for %v, and on the leader for %v; the first request is %v old", age, other, time.Since(first))
		}
		stuck.Store(nil)
		r.eventually(2*time.Minute, "the scrub ends", func() bool { return p.node.Status().ScrubPending == 0 })
	})
}
