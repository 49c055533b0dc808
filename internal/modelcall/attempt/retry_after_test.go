package attempt

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

func TestRetryAfterIsMillisecondsSecondsOrADate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		date := func(d time.Duration) string { return time.Now().Add(d).UTC().Format(http.TimeFormat) }
		for _, c := range []struct {
			ms, value string
			wait      time.Duration
			isNamed   bool
		}{
			{"", "", 0, false},
			{"", "0", 0, true},
			{"", "120", 2 * time.Minute, true},
			{"", "1.5", 1500 * time.Millisecond, true},
			{"250", "1", 250 * time.Millisecond, true},
			{"soon", "1", time.Second, true},
			{"", date(time.Hour), time.Hour, true},
			{"", date(-time.Hour), 0, true},
			{"", "-1", 0, false},
			{"", "5m", 0, false},
			{"", "99999999999999999999", 0, false},
		} {
			wait, isNamed := RetryAfter(http.Header{"Retry-After-Ms": {c.ms}, "Retry-After": {c.value}})
			if wait != c.wait || isNamed != c.isNamed {
				t.Errorf("%+v: got %v, %v", c, wait, isNamed)
			}
		}
	})
}

func FuzzRetryAfter(f *testing.F) {
	f.Add("", "1.5")
	f.Add("-1", "Mon, 01 Jan 0001 00:00:00 GMT")
	f.Fuzz(func(t *testing.T, ms, value string) {
		wait, isNamed := RetryAfter(http.Header{"Retry-After-Ms": {ms}, "Retry-After": {value}})
		if wait < 0 || wait > 0 && !isNamed {
			t.Errorf("%q, %q: got %v, %v", ms, value, wait, isNamed)
		}
	})
}
