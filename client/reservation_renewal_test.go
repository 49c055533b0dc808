package client_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestAReservationIsRenewedWhileItsCallRuns(t *testing.T) {
	type call struct {
		client      *client.Client
		reservation *client.Reservation
		cancel      func()
	}
	used, ctx := client.Usage{"tokens": 1}, context.Background()
	for name, c := range map[string]struct {
		runs     time.Duration
		end      func(call)
		failing  int64 // the first requests to renew
		renewals int64
	}{
		"a short call":    {19 * time.Second, func(c call) { _ = c.reservation.Commit(ctx, used) }, 0, 0},
		"commit":          {70 * time.Second, func(c call) { _ = c.reservation.Commit(ctx, used) }, 0, 3},
		"release":         {70 * time.Second, func(c call) { _ = c.reservation.Release(ctx) }, 0, 3},
		"event":           {70 * time.Second, func(c call) { c.reservation.Event(used) }, 0, 3},
		"detach":          {70 * time.Second, func(c call) { c.reservation.Detach() }, 0, 3},
		"context":         {70 * time.Second, func(c call) { c.cancel() }, 0, 3},
		"close":           {70 * time.Second, func(c call) { c.reservation.ID(); c.client.Close() }, 0, 3},
		"a failed one":    {30 * time.Second, func(c call) { c.cancel() }, 3, 4},
		"an hour at most": {3 * time.Hour, func(call) {}, 0, 177}, // the last one, after 59 minutes, is for a minute
	} {
		inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
			var renewals atomic.Int64
			nodes[0].misbehave(func(path string) fault {
				if strings.HasSuffix(path, "/extend") && renewals.Add(1) <= c.failing {
					return fault{status: 503}
				}
				return fault{}
			})
			running, cancel := context.WithCancel(t.Context())
			defer cancel()
			bursar := newClient(t, nodes, nil)
			r, err := bursar.Reserve(running, oneCall, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(c.runs)
			c.end(call{bursar, r, cancel})
			time.Sleep(time.Hour)
			if renewals.Load() != c.renewals {
				t.Errorf("%s: %d requests to renew, want %d", name, renewals.Load(), c.renewals)
			}
		})
	}
}

func TestTimeoutBoundsEveryOperationOnAReservation(t *testing.T) {
	const timeout = 400 * time.Millisecond
	used, ctx := client.Usage{"tokens": 1}, context.Background()
	for name, operation := range map[string]func(*client.Reservation) error{
		"commit":  func(r *client.Reservation) error { return r.Commit(ctx, used) },
		"usage":   func(r *client.Reservation) error { return r.CommitUsage(ctx) },
		"grow":    func(r *client.Reservation) error { return r.Grow(ctx, time.Minute, used) },
		"extend":  func(r *client.Reservation) error { return r.Extend(ctx, time.Minute) },
		"release": func(r *client.Reservation) error { return r.Release(ctx) },
	} {
		inVirtualTime(t, 3, func(t *testing.T, nodes []*fakeNode) {
			c := newClient(t, nodes, func(o *client.Options) { o.Timeout = timeout })
			r, err := c.Reserve(ctx, oneCall, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			allMisbehave(nodes, fault{delay: time.Minute})
			began := time.Now()
			err = operation(r)
			if !errors.Is(err, client.ErrUnavailable) || time.Since(began) != timeout {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
			isCommit := name == "commit" || name == "usage"
			if errors.Is(err, client.ErrQueued) != isCommit || (c.Stats().QueuedCommits == 1) != isCommit {
				t.Errorf("%s: %v, and %+v", name, err, c.Stats())
			}
			allMisbehave(nodes, fault{})
			time.Sleep(time.Minute)
			if c.Stats().QueuedCommits != 0 {
				t.Errorf("%s: after the stall, %+v", name, c.Stats())
			}
		})
	}
}

func allMisbehave(nodes []*fakeNode, f fault) {
	for _, n := range nodes {
		n.misbehave(always(f))
	}
}
