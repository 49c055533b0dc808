package attempt

import (
	"net/http"
	"strconv"
	"time"
)

// RetryAfter reads the headers that the vendors' SDKs do.
func RetryAfter(h http.Header) (wait time.Duration, isNamed bool) {
	if ms, err := strconv.ParseUint(h.Get("Retry-After-Ms"), 10, 32); err == nil {
		return time.Duration(ms) * time.Millisecond, true
	}
	if wait, err := time.ParseDuration(h.Get("Retry-After") + "s"); err == nil {
		return wait, wait >= 0
	}
	at, err := http.ParseTime(h.Get("Retry-After"))
	return time.Until(at), err == nil
}
