package client

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// HeaderTime has a node's clock, in Unix milliseconds, in its answer to GET /readyz.
const HeaderTime = "Bursar-Time"

// MaxClockOffset is how far a caller's clock may be from the nodes' before its times are not used.
const MaxClockOffset = 5 * time.Second

const readinessTimeout = 2 * time.Second

// Readiness is what a client finds when it asks the nodes whether they can decide.
type Readiness struct {
	Ready bool // at least one node can
	// ClockAhead is how far this machine's clock is at least ahead of a ready node's; negative: behind. It is
	// 0 if no node has told its clock.
	ClockAhead time.Duration
}

// Readiness asks all endpoints at once. It returns as soon as one is ready and has about this machine's
// time, and after 2 s at the latest.
func (c *Client) Readiness(ctx context.Context) (best Readiness) {
	endpoints := c.caller.pool.endpoints
	found := make(chan Readiness, len(endpoints))
	for _, e := range endpoints {
		go func() { found <- c.readinessOf(ctx, e.base) }()
	}
	for range endpoints {
		if h := <-found; h.Ready && (!best.Ready || h.ClockAhead.Abs() < best.ClockAhead.Abs()) {
			best = h
		}
		if best.Ready && best.ClockAhead.Abs() <= MaxClockOffset {
			break
		}
	}
	return best
}

func (c *Client) readinessOf(ctx context.Context, base string) (h Readiness) {
	ctx, cancel := context.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/readyz", nil)
	if err != nil {
		return h
	}
	sent := time.Now()
	resp, err := c.caller.http.Do(req)
	if err != nil {
		return h
	}
	discard(resp.Body)
	h.Ready = resp.StatusCode == http.StatusOK
	if ms, err := strconv.ParseInt(resp.Header.Get(HeaderTime), 10, 64); err == nil {
		h.ClockAhead = clockAhead(sent, time.Now(), time.UnixMilli(ms))
	}
	return h
}

// clockAhead returns how far the own clock is at least ahead of one that showed theirs between sent and received.
func clockAhead(sent, received, theirs time.Time) time.Duration {
	return max(0, sent.Sub(theirs)) + min(0, received.Sub(theirs))
}
