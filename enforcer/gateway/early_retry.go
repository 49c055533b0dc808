package gateway

import (
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// The hazard: an SDK retries a failure by its status. After a ping the status is 200, so a passing failure would end the call.
//
// So the gateway makes the retries that the SDK would have made. Each is a call of its own, from its key's check to its
// ledger line, as if the client had sent it.

// The defaults of OpenAI's and Anthropic's SDKs: DEFAULT_MAX_RETRIES and INITIAL_RETRY_DELAY in their Python libraries.
const (
	maxOwnRetries   = 2
	firstRetryDelay = 500 * time.Millisecond
)

// retryDelay reports whether an SDK would retry the failure that an open stream has held back, and after what time.
func (s *earlyStream) retryDelay(retries int) (delay time.Duration, isRetried bool) {
	switch s.failedWith {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests:
		isRetried = true
	default:
		isRetried = s.failedWith >= http.StatusInternalServerError
	}
	if !isRetried || s.header.Get("X-Should-Retry") == "false" {
		return 0, false
	}
	named, _ := attempt.RetryAfter(s.header)
	return max(named, firstRetryDelay<<retries), named <= longestRetryAfter
}

// awaitRetry reports whether a call that has been answered is to be made again. It then has waited, and is as it was received.
func (g *Gateway) awaitRetry(c *call) bool {
	if c.early == nil || c.retries == maxOwnRetries {
		return false
	}
	delay, isRetried := c.early.retryDelay(c.retries)
	if !isRetried || c.r.Context().Err() != nil {
		return false
	}
	if c.memory.Resize(int64(cap(c.sent))) != nil {
		return false
	}
	c.early.resume()
	if g.pause(c.r.Context(), delay) != nil {
		c.memory.Release()
		return false
	}
	c.early.forgetFailure()
	*c = call{received: c.received}
	c.retries++
	return true
}

// resume has an open stream pinged again after a failure.
func (s *earlyStream) resume() {
	s.mu.Lock()
	s.isStopped = false
	s.deadAt = time.Now().Add(defaultFirstByte)
	s.mu.Unlock()
	s.ping()
}

// forgetFailure makes the stream ready for another response.
func (s *earlyStream) forgetFailure() {
	s.failedWith = 0
	s.failure = nil
	s.header = http.Header{client.HeaderRequestID: s.header.Values(client.HeaderRequestID)}
}

// mayLeaveLastProvider reports whether the last provider is given up if it hangs, because a retry can reach one that has asked for it.
// The retry itself waits, since that provider may only be slow.
func (c *call) mayLeaveLastProvider(kept *keptFailure) bool {
	hasAskedForRetry := kept.rank >= rankRetryable && !kept.attempt.charged
	return hasAskedForRetry && c.retries == 0
}
