package guarantees

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Calls that hold little and grow share a hard budget while each node in turn is killed: together they use up the limit, and never pass it.
func TestHoldsThatGrowFillABudgetExactlyWhoeverDies(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	const limit = 2_000
	c := e2e.StartCluster(t, 3, nil)
	c.MakeTeam("stream", limit)
	endpoints := make([]string, len(c.Nodes))
	for i, node := range c.Nodes {
		endpoints[i] = "http://" + node.HTTP
	}
	bursar, err := client.New(client.Options{Endpoints: endpoints, Token: c.Token})
	if err != nil {
		t.Fatal(err)
	}
	defer bursar.Close()
	ctx, cancel := e2e.Within(t, 3*time.Minute)
	defer cancel()

	var used, grown, ended atomic.Int64
	// This call runs all the while, so that one surely meets the limit when it grows.
	last, err := bursar.Reserve(ctx, client.CheckRequest{Account: e2e.Account, Entities: []string{"stream-user"}}, 5*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	used.Add(1)
	var calls sync.WaitGroup
	for range 16 {
		calls.Go(func() {
			// A kill may take the answer to a reservation with it. What that holds is room again when it expires.
			for refused := 0; (refused < 20 || used.Load() < limit) && ctx.Err() == nil; {
				held, growths, err := stream(ctx, bursar)
				grown.Add(int64(growths))
				switch {
				case errors.Is(err, client.ErrDenied) && held == 0:
					refused++
					time.Sleep(50 * time.Millisecond) // what others hold and will not use comes back
				case errors.Is(err, client.ErrDenied):
					ended.Add(1)
				case err != nil && held == 0:
					time.Sleep(20 * time.Millisecond)
				}
				used.Add(held)
			}
		})
	}
	for i := range c.Nodes {
		time.Sleep(time.Second)
		c.Nodes[i].Kill()
		time.Sleep(500 * time.Millisecond)
		c.Start(i)
		c.WaitReady(i)
	}
	calls.Wait()
	one := client.Usage{"requests": 1}
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if err = last.Grow(ctx, time.Minute, one); errors.Is(err, client.ErrUnavailable) {
			return err
		}
		return nil
	})
	if !errors.Is(err, client.ErrDenied) {
		t.Errorf("growing at the limit: %v, want a refusal", err)
	}
	e2e.Eventually(t, e2e.ReadyWithin, func() error { return last.Commit(ctx, one) })
	t.Logf("%d used of %d by calls that grew %d times; %d ended at the limit", used.Load(), limit, grown.Load(), ended.Load())
	if got := used.Load(); got != limit || grown.Load() == 0 {
		t.Errorf("%d used, want %d", got, limit)
	}
	c.Settles("stream", used.Load(), time.Minute)
}

// stream makes a call that holds one request, grows by three at a time, and uses all that it was granted.
func stream(ctx context.Context, bursar *client.Client) (used int64, growths int, err error) {
	const growth = 3
	r, err := bursar.Reserve(ctx, client.CheckRequest{Account: e2e.Account, Entities: []string{"stream-user"}}, time.Minute)
	if err != nil {
		return 0, 0, err
	}
	used = 1
	for ; growths < 10 && err == nil; growths++ {
		if err = r.Grow(ctx, time.Minute, client.Usage{"requests": growth}); err == nil {
			used += growth
		}
	}
	for {
		if failed := r.Commit(ctx, client.Usage{"requests": used}); failed == nil || ctx.Err() != nil {
			return used, growths, err
		}
		time.Sleep(20 * time.Millisecond)
	}
}
