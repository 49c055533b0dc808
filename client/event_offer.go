package client

import (
	"context"
	"slices"
	"sync"
	"time"
)

// The hazard: a node without a leader answers 202, and the events are on its disk alone. If that node is lost, so are they.
// So they are offered once to another node, which counts them once like any repeat. An offer is a second copy and no more:
// one that fails or finds no room is forgotten, and takes nothing from a recorder's queue or from the retries of calls.

// maxOfferBytes bounds the events that wait to be offered.
const maxOfferBytes = 8 << 20

// offer is an encoded event that only the node behind from has.
type offer struct {
	from  *endpoint
	event []byte
}

// offerQueue sends offers in the background, one request at a time.
type offerQueue struct {
	ctx  context.Context // for sending; ends with close
	stop context.CancelFunc

	mu sync.Mutex
	// through sends the offers. It is nil if no other node can be reached.
	through *Client
	waiting []offer
	bytes   int
	// sending is closed when nothing is left to send. It is nil while nothing is sent.
	sending chan struct{}
}

func newOfferQueue(c *Client) *offerQueue {
	q := new(offerQueue)
	q.ctx, q.stop = context.WithCancel(context.Background())
	if c.caller.local == nil {
		q.through = c
	}
	return q
}

// add takes the records that a node has acknowledged alone, except those that it has rejected.
func (q *offerQueue) add(from *endpoint, records []record, rejected []Rejection) {
	isRejected := make(map[int]bool, len(rejected))
	for _, why := range rejected {
		isRejected[why.Index] = true
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.through == nil || q.ctx.Err() != nil {
		return
	}
	for i, rec := range records {
		fits := q.bytes+len(rec.bytes) <= maxOfferBytes
		if fits && !isRejected[i] {
			q.waiting = append(q.waiting, offer{from, rec.bytes})
			q.bytes += len(rec.bytes)
		}
	}
	if q.sending == nil && len(q.waiting) > 0 {
		q.sending = make(chan struct{})
		go q.run(q.through)
	}
}

func (q *offerQueue) run(through *Client) {
	for {
		from, events := q.cut()
		if len(events) == 0 {
			return
		}
		through.offerEvents(q.ctx, from, events)
	}
}

// cut takes as many offers from one endpoint as a request can carry. If there are none, sending ends.
func (q *offerQueue) cut() (from *endpoint, events [][]byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 || q.ctx.Err() != nil {
		q.waiting = nil
		close(q.sending)
		q.sending = nil
		return nil, nil
	}
	from = q.waiting[0].from
	size := 0
	q.waiting = slices.DeleteFunc(q.waiting, func(o offer) bool {
		fits := len(events) < maxBatchEvents && size+len(o.event)+eventsOverhead(len(events)+1) <= maxIngestBytes
		if o.from != from || !fits {
			return false
		}
		events = append(events, o.event)
		size += len(o.event)
		return true
	})
	q.bytes -= size
	return from, events
}

// close waits for the offers, but no longer than wait.
func (q *offerQueue) close(wait time.Duration) {
	defer time.AfterFunc(wait, q.stop).Stop()
	defer q.stop()
	q.mu.Lock()
	sending := q.sending
	q.mu.Unlock()
	if sending != nil {
		<-sending
	}
}

// offerEvents tries each endpoint but from once, until one responds. A single endpoint is tried itself, since it may be
// a balancer. The other node replicates the events by itself, so the request does not wait for a majority.
func (c *Client) offerEvents(ctx context.Context, from *endpoint, events [][]byte) {
	r := c.ingestRequest("?ack=node")
	r.body = c.opts.Encoding.events(events)
	if source := c.caller.source; source != nil {
		r.token = source.latest()
	}
	pool := c.caller.pool
	var tried attempts
	if len(pool.endpoints) > 1 {
		tried = from.bit
	}
	for ctx.Err() == nil {
		e, rest, fresh := pool.pick(nil, tried, true)
		if !fresh || rest > 0 {
			pool.abandoned(e)
			return
		}
		tried |= e.bit
		deadline := time.Now().Add(r.tryTimeout)
		if f := c.caller.try(ctx, &deadline, e, r); f == nil || f.final {
			return
		}
	}
}
