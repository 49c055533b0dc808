package client

import (
	"context"
	"fmt"
	"sync"
	"time"
)

const (
	maxQueuedQuotes = 100                   // the API's limit
	quoteOverdue    = 20 * time.Millisecond // nobody queues behind a request that has taken longer: its node may hang
)

// quoteQueue gathers the quotes that are asked for while a request is under way, and sends them together when that
// has ended. So a quiet gateway waits for nothing, and a busy one makes few requests. The zero value is ready.
//
// Invariant: waiting is empty unless began is set, and whoever has set began calls next.
type quoteQueue struct {
	mu      sync.Mutex
	began   time.Time // of the request under way; zero: there is none
	waiting *quoteBatch
}

type quoteBatch struct {
	requests []QuoteRequest
	done     chan struct{}
	quotes   []Quote // once done; nil: each has to ask singly, so that one's fault is not the others'
}

// ask returns the quote of req, from a batch or singly.
func (q *quoteQueue) ask(ctx context.Context, c *Client, req QuoteRequest) (Quote, error) {
	if c.caller.local != nil {
		return c.Quote(ctx, req)
	}
	b, index, leads := q.join(req)
	if leads {
		defer q.next(c)
	}
	if b != nil {
		select {
		case <-b.done:
		case <-ctx.Done():
			return Quote{}, ctx.Err()
		}
		if b.quotes != nil {
			return b.quotes[index], nil
		}
	}
	return c.Quote(ctx, req)
}

// join returns the batch that req is part of, or nil. leads: others queue behind the caller.
func (q *quoteQueue) join(req QuoteRequest) (b *quoteBatch, index int, leads bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch now := time.Now(); {
	case q.began.IsZero():
		q.began = now
		return nil, 0, true
	case now.Sub(q.began) > quoteOverdue, q.waiting != nil && len(q.waiting.requests) == maxQueuedQuotes:
		return nil, 0, false
	case q.waiting == nil:
		q.waiting = &quoteBatch{done: make(chan struct{})}
	}
	q.waiting.requests = append(q.waiting.requests, req)
	return q.waiting, len(q.waiting.requests) - 1, false
}

// next sends what has gathered, in the background.
func (q *quoteQueue) next(c *Client) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b := q.waiting
	if q.waiting, q.began = nil, (time.Time{}); b == nil {
		return
	}
	q.began = time.Now()
	go func() {
		defer q.next(c)
		defer close(b.done)
		_ = b.send(c) // after a failure, each caller asks singly
	}()
}

func (b *quoteBatch) send(c *Client) error {
	ctx, cancel := context.WithTimeout(context.Background(), quoteTimeout)
	defer cancel()
	return c.post(ctx, &request{
		path: "/v1/gateway/quotes", safety: repeatable, tryTimeout: c.opts.TryTimeout, timeout: c.opts.Timeout,
		read: func(a *answer) error {
			var list List[Quote]
			if err := unmarshal(a.contentType, a.body, &list); err != nil {
				return err
			}
			if len(list.Items) != len(b.requests) {
				return fmt.Errorf("%d quotes for %d requests", len(list.Items), len(b.requests))
			}
			b.quotes = list.Items
			return nil
		},
	}, &quoteRequests{b.requests})
}

type quoteRequests struct {
	Items []QuoteRequest `json:"items,omitempty"`
}
