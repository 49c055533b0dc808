package attempt

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// RetryAfter returns how long a response asks its client to wait. It reads the headers that the vendors' SDKs do:
// Retry-After-Ms, or else Retry-After, in seconds or as a date. The wait is never negative, and 0 if none is named.
func RetryAfter(h http.Header) (wait time.Duration, isNamed bool) {
	if ms, err := strconv.ParseUint(h.Get("Retry-After-Ms"), 10, 32); err == nil {
		return time.Duration(ms) * time.Millisecond, true
	}
	value := h.Get("Retry-After")
	if strings.Trim(value, "0123456789.") == "" { // with a unit, "5m" would be read as "5ms"
		if wait, err := time.ParseDuration(value + "s"); err == nil {
			return wait, true
		}
	}
	at, err := http.ParseTime(value)
	if err != nil {
		return 0, false
	}
	return max(0, time.Until(at)), true
}
