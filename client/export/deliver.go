package export

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// Both types of sinks are retried as https://opentelemetry.io/docs/specs/otlp/#failures-1 says.
const (
	sendTimeout       = 10 * time.Second
	firstBackoff      = time.Second
	longestBackoff    = 10 * time.Second
	longestRetryAfter = 5 * time.Minute
	longestCostWait   = time.Minute // for a cluster that is away; then records go without their costs
	maxResponseBytes  = 64 << 10
)

var retryableStatuses = []int{
	http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// Delivery is how one request to a sink has gone.
type Delivery struct {
	Sink    Sink
	Took    time.Duration
	Err     error // a Refusal, or why there was no response; nil: the sink has taken the batch
	Dropped int   // records that the sink will never get, since its last Delivery
}

// Refusal is a sink's response that takes no records, or only some. It has none of the sink's own words.
type Refusal struct {
	Status     int
	rejected   int // records that are not to be sent again
	retryAfter time.Duration
}

func (r *Refusal) Error() string {
	if r.Status/100 == 2 {
		return fmt.Sprintf("it has rejected %d spans of a request", r.rejected)
	}
	return fmt.Sprintf("it responds with %d %s", r.Status, http.StatusText(r.Status))
}

// deliver sends what a queue has, until it has been empty for long.
func (x *Exporter) deliver(q *queue) {
	for backoff := firstBackoff; ; {
		sink, batch := x.nextBatch(q)
		if len(batch) == 0 {
			return
		}
		x.addCosts(batch)
		x.withholdNames(&sink, batch)
		began := time.Now()
		batch, body, err := x.fit(q, &sink, batch)
		if err == nil {
			err = x.send(&sink, body, len(batch))
		}
		x.sendingBytes.Add(-int64(bytesOf(batch)))
		refusal, responded := errors.AsType[*Refusal](err)
		if responded && refusal.Status == http.StatusRequestEntityTooLarge && len(batch) > 1 {
			q.maxBodyBytes = len(body) / 2
			q.wasSplit = true
			x.putBack(q, batch)
			continue
		}
		rejected, wait := 0, backoff/2+rand.N(backoff/2)
		if responded {
			rejected = refusal.rejected
			wait = max(wait, min(refusal.retryAfter, longestRetryAfter))
		}
		retries := err != nil && rejected == 0
		if retries {
			x.putBack(q, batch)
		}
		if retries && x.open.Err() != nil { // the gateway stops, so that was the last try
			rejected = x.dropAll(q)
		}
		x.report(q, Delivery{Sink: sink, Took: time.Since(began), Err: err}, rejected)
		if !retries {
			backoff = firstBackoff
			continue
		}
		backoff = min(2*backoff, longestBackoff)
		x.awaitRetry(q, &sink, batch[0].Account, wait)
	}
}

// pause waits, and reports whether the exporter is still open. Close ends the wait.
func (x *Exporter) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-x.open.Done():
		return false
	}
}

// report tells of a delivery, in which the sink has lost so many records.
func (x *Exporter) report(q *queue, d Delivery, rejected int) {
	x.mu.Lock()
	d.Dropped = q.dropped + rejected
	q.dropped = 0
	x.mu.Unlock()
	if rejected > 0 {
		x.lost(lostFailed, rejected)
	}
	if d.Err != nil {
		x.log.Warn("a log export (sink) is not accepting calls", "sink", d.Sink.ID, "dropped", d.Dropped, "error", d.Err)
	}
	if x.Delivered != nil {
		x.Delivered(d)
	}
}

// awaitRetry waits before a batch is sent again. A change of the sink's settings ends the wait, because it may be the fix.
func (x *Exporter) awaitRetry(q *queue, tried *Sink, account string, wait time.Duration) {
	due := time.Now().Add(wait)
	for time.Now().Before(due) {
		isOpen := x.pause(min(time.Until(due), SendEvery))
		if x.followSettings(q, tried, account) || !isOpen {
			return
		}
	}
}

// followSettings gives a queue its sink's present headers, and reports whether the sink differs from the one that was tried.
// A sink that is gone gets nothing more.
func (x *Exporter) followSettings(q *queue, tried *Sink, account string) (hasChanged bool) {
	if x.Sinks == nil {
		return false
	}
	sinks := x.Sinks(account)
	x.mu.Lock()
	at := slices.IndexFunc(sinks, func(s Sink) bool { return s.destination() == tried.destination() })
	if at >= 0 {
		q.sink = sinks[at]
		hasChanged = !maps.Equal(tried.Headers, q.sink.Headers) || tried.Sample != q.sink.Sample || tried.Encoding != q.sink.Encoding
	}
	x.mu.Unlock()
	if at < 0 {
		x.lost(lostFailed, x.dropAll(q))
	}
	return hasChanged || at < 0
}

// addCosts has the cluster price the records that lack a cost.
func (x *Exporter) addCosts(batch []*queued) {
	unpriced := slices.DeleteFunc(slices.Clone(batch), func(r *queued) bool { return r.unpriced == nil })
	if len(unpriced) == 0 || x.Costs == nil {
		return
	}
	events := make([]client.Event, len(unpriced))
	for i, r := range unpriced {
		events[i] = *r.unpriced
	}
	ctx, cancel := context.WithTimeout(x.ctx, longestCostWait)
	defer cancel()
	costs, err := x.Costs(ctx, events)
	for errors.Is(err, client.ErrUnavailable) && ctx.Err() == nil && x.pause(firstBackoff) {
		costs, err = x.Costs(ctx, events)
	}
	for i, usd := range costs {
		unpriced[i].unpriced = nil
		if usd != nil {
			unpriced[i].CostUSD = json.Number(client.Dollars(*usd))
		}
	}
}

// fit encodes the first records of a batch, as many as fit the queue's bound or else one. The others wait again.
func (x *Exporter) fit(q *queue, s *Sink, batch []*queued) (fitting []*queued, body []byte, err error) {
	for {
		body, err = s.encode(batch)
		if err != nil {
			return batch, nil, &Refusal{Status: http.StatusBadRequest, rejected: len(batch)}
		}
		if len(body) <= q.maxBodyBytes || len(batch) == 1 {
			return batch, body, nil
		}
		n := max(1, len(batch)*q.maxBodyBytes/len(body))
		x.sendingBytes.Add(-int64(bytesOf(batch[n:])))
		x.putBack(q, batch[n:])
		q.wasSplit = true
		batch = batch[:n]
	}
}

// send makes one request, which has so many records. Errors: *Refusal, and those of the connection.
func (x *Exporter) send(s *Sink, body []byte, records int) error {
	ctx, cancel := context.WithTimeout(x.ctx, sendTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", s.contentType())
	for name, value := range s.Headers {
		req.Header.Set(name, value)
	}
	resp, err := x.http.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	refusal := &Refusal{Status: resp.StatusCode}
	switch {
	case slices.Contains(retryableStatuses, resp.StatusCode):
		refusal.retryAfter, _ = attempt.RetryAfter(resp.Header)
	case resp.StatusCode/100 != 2:
		refusal.rejected = records
	default:
		refusal.rejected = min(rejectedSpans(resp), records)
		if refusal.rejected <= 0 {
			return nil
		}
	}
	return refusal
}
