package export

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// Bounds of the queues.
const (
	QueueLength = 256 // records that wait for a sink
	BatchLength = 64  // records in one request
	SendEvery   = time.Second
	sendTimeout = 10 * time.Second
	maxQueues   = 1_000
	queueIdle   = time.Minute

	lostFailed = "failed"
	lostFull   = "full"
)

// queue has the records that wait for one sink.
type queue struct {
	sink    Sink
	records chan *Record
}

// enqueue never waits. The caller holds mu.
func (x *Exporter) enqueue(s Sink, r *Record) {
	key := fmt.Sprint(s) // a sink that is changed has another queue
	q := x.queues[key]
	if q == nil && len(x.queues) < maxQueues {
		q = &queue{s, make(chan *Record, QueueLength)}
		x.queues[key] = q
		x.ended.Go(func() { x.deliver(key, q) })
	}
	if q == nil || len(q.records) == QueueLength {
		x.lost(lostFull, 1)
		return
	}
	q.records <- r
}

// deliver sends what a queue has, until it has been empty for long.
func (x *Exporter) deliver(key string, q *queue) {
	for {
		batch := x.collect(q)
		if len(batch) == 0 && x.removeIfEmpty(key, q) {
			return
		}
		if len(batch) == 0 {
			continue
		}
		if err := x.send(&q.sink, batch); err != nil {
			x.lost(lostFailed, len(batch))
			x.log.Warn("a log export (sink) is not accepting calls", "sink", q.sink.ID, "calls", len(batch), "error", err)
		}
	}
}

func (x *Exporter) removeIfEmpty(key string, q *queue) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(q.records) > 0 {
		return false
	}
	delete(x.queues, key)
	return true
}

// collect waits for records and returns some; none: there were none for long, or the exporter closes.
func (x *Exporter) collect(q *queue) (batch []*Record) {
	wait := time.NewTimer(queueIdle)
	defer wait.Stop()
	for len(batch) < BatchLength {
		closing := x.closing
		if len(q.records) > 0 { // what waits is sent first
			closing = nil
		}
		select {
		case r := <-q.records:
			if batch = append(batch, r); len(batch) == 1 {
				wait.Reset(SendEvery)
			}
		case <-wait.C:
			return batch
		case <-closing:
			return batch
		}
	}
	return batch
}

func (x *Exporter) send(s *Sink, batch []*Record) error {
	var v any = batch
	if s.Type == TypeOTLP {
		v = spans(batch)
	}
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(x.ctx, sendTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	for name, value := range s.Headers {
		req.Header.Set(name, value)
	}
	resp, err := x.http.RoundTrip(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		return fmt.Errorf("it responds with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return nil
}
