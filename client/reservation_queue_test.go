package client_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
)

func TestUnconfirmedCommitsReachTheLedgerOnceWhileTheClientIsOpen(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		const calls = 1_100
		c := newClient(t, nodes, func(o *client.Options) { o.WhenAway, o.MaxQueuedCommits = client.FailOpen, calls })
		nodes[0].misbehave(always(fault{status: 503}))
		left, leave := context.WithCancel(t.Context())
		leave()
		var ids []string
		for call := range calls {
			r, err := c.Reserve(t.Context(), client.CheckRequest{Account: "acme", Entities: []string{"alice"}}, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			e := client.Event{ID: client.NewEventID(), Usage: client.Usage{"tokens": 1}}
			for range 1 + call%2 { // a repeat must take no second place in the queue
				if err := r.CommitEvent(left, e); !errors.Is(err, client.ErrQueued) || !errors.Is(err, context.Canceled) {
					t.Fatalf("commit %d: %v", len(ids), err)
				}
			}
			ids = append(ids, e.ID)
		}
		nodes[0].misbehave(always(fault{}))
		time.Sleep(time.Minute)
		nodes[0].cluster.checkBooks(t, ids)
	})
}

func TestEveryCloseWaitsForCommitsUnderWayAndQueued(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		c := newClient(t, nodes, func(*client.Options) {})
		var reservations []*client.Reservation
		for range 2 {
			r, err := c.Reserve(t.Context(), client.CheckRequest{Account: "acme", Entities: []string{"alice"}}, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			reservations = append(reservations, r)
		}
		nodes[0].misbehave(always(fault{status: 503}))
		var ids []string
		for i, r := range reservations {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*time.Second) // the first is queued at once
			defer cancel()
			ids = append(ids, r.Event(client.Usage{"tokens": 1}).ID)
			go r.Commit(ctx, nil)
		}
		time.Sleep(time.Millisecond)
		go c.Close()
		time.Sleep(time.Millisecond)
		time.AfterFunc(2*time.Second, func() { nodes[0].misbehave(always(fault{})) })
		c.Close()
		nodes[0].cluster.checkBooks(t, ids)
	})
}

func TestADegradedCommitWaitsForOneTry(t *testing.T) {
	inVirtualTime(t, 1, func(t *testing.T, nodes []*fakeNode) {
		c := newClient(t, nodes, func(o *client.Options) { o.WhenAway, o.TryTimeout = client.FailOpen, time.Second })
		nodes[0].misbehave(always(fault{delay: time.Minute}))
		r, err := c.Reserve(t.Context(), client.CheckRequest{Account: "acme", Entities: []string{"alice"}}, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := r.Commit(t.Context(), client.Usage{"tokens": 1}); !errors.Is(err, client.ErrQueued) || time.Since(began) > time.Second {
			t.Errorf("%v after %v, want ErrQueued after a second", err, time.Since(began))
		}
		nodes[0].misbehave(always(fault{}))
	})
}
