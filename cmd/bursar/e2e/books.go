package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
)

// Callers are clients that reserve and settle, one request at a time.
type Callers struct {
	Number int
	Most   int64         // grants after which they stop
	TTL    time.Duration // of a hold
	Pause  time.Duration // between two calls, at most
}

// During lets the callers call until trouble returns; what they were granted they
// settle, which has time until finishing ends.
func (l *Load) During(finishing context.Context, who Callers, trouble func(calling context.Context)) {
	calling, stop := context.WithCancel(finishing)
	defer stop()
	var all sync.WaitGroup
	for range who.Number {
		all.Go(func() {
			for calling.Err() == nil {
				if l.Allowed.Load() < who.Most {
					if reservation, ok := l.Reserve(calling, who.TTL, false); ok {
						l.Ingest(finishing, "evt-"+ulid.Make().String(), reservation)
					}
				}
				time.Sleep(rand.N(who.Pause))
			}
		})
	}
	trouble(calling)
	stop()
	all.Wait()
}

// CloseBooks checks, after whatever went wrong, that every acknowledged event is in every
// ledger once and no other is, that the balances of all nodes say so, that nothing is
// in doubt, and that the rest is spendable to exactly the limit. Holds whose answer was lost live for ttl.
func (l *Load) CloseBooks(ctx context.Context, clients int, ttl time.Duration) {
	c, spent := l.C, l.Settled.Load()
	c.T.Helper()
	l.Faults()
	c.CheckLedger(l)
	if spent == 0 || spent > l.Limit {
		c.T.Fatalf("%d used of %d", spent, l.Limit)
	}
	c.Settles(l.Team, spent, ttl+20*time.Second)
	before := l.Allowed.Load()
	l.Allowed.Store(spent) // what was granted and never settled has expired
	l.Released.Store(0)
	l.Spend(ctx, clients, 0)
	l.Faults()
	if total := l.Settled.Load(); total != l.Limit {
		c.T.Errorf("after healing %d were spent in all, want %d (%d were granted before)", total, l.Limit, before)
	}
	c.Settles(l.Team, l.Limit, 20*time.Second)
	c.CheckLedger(l)
	c.StopAll()
}

// CheckLedger compares the ledger of every node with what was acknowledged:
// each event once, and no other.
func (c *Cluster) CheckLedger(l *Load) {
	c.T.Helper()
	l.Mu.Lock()
	defer l.Mu.Unlock()
	acked := map[string]bool{}
	for _, id := range l.Acked {
		if acked[id] {
			c.T.Fatalf("the test acknowledged %s twice", id)
		}
		acked[id] = true
	}
	for i := range c.Nodes {
		Eventually(c.T, 30*time.Second, func() error {
			lines := c.Ledger(i)
			for id := range acked {
				if n := len(lines[id]); n != 1 {
					return fmt.Errorf("%s: the acknowledged event %s is in the ledger %d times", c.Nodes[i].Name, id, n)
				}
			}
			for id := range lines {
				if !acked[id] {
					return fmt.Errorf("%s: event %s is in the ledger and was never acknowledged", c.Nodes[i].Name, id)
				}
			}
			return nil
		})
	}
}
