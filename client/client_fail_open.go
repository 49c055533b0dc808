package client

import (
	"context"
	"errors"
)

// failOpen reports whether this client may grant a call by itself after err: the cluster is away,
// the caller has not cancelled, and the options allow it.
func (c *Client) failOpen(ctx context.Context, err error) bool {
	if unavailable, ok := errors.AsType[*UnavailableError](err); ok && unavailable.reachedCluster {
		return false
	}
	return c.opts.WhenAway == FailOpen && errors.Is(err, ErrUnavailable) && !errors.Is(ctx.Err(), context.Canceled)
}

func degraded() *CheckResponse {
	return &CheckResponse{Allowed: true, Code: CodeUnavailable, Degraded: true}
}

// noteFailedOpen logs the cause when the client begins to fail open.
func (c *Client) noteFailedOpen(calls int, cause error) {
	if c.unchecked.Add(int64(calls)) == int64(calls) {
		c.log().Warn("Bursar is unavailable, so calls are allowed without a check", "err", cause)
	}
}

// noteDecided logs that the client has ceased to fail open.
func (c *Client) noteDecided() {
	if c.unchecked.Load() == 0 {
		return
	}
	if calls := c.unchecked.Swap(0); calls > 0 {
		c.log().Warn("Bursar is available again, so calls are checked", "unchecked", calls)
	}
}
