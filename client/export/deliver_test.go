package export

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// receivers are sinks, by their host names.
type receivers struct {
	*Exporter
	respond func(host string) (status int, retryAfter, body string) // 0: the connection fails

	letter  string // of prompts
	maxBody int64  // beyond which they respond with 413; 0: none

	mu       sync.Mutex
	sinks    []Sink
	requests map[string]int
	got      map[string][]string
	dropped  map[string]int
	calls    int
	tooLarge int
}

func newReceivers(respond func(string) (int, string, string), hosts ...string) *receivers {
	r := &receivers{respond: respond, letter: "x", requests: map[string]int{}, got: map[string][]string{}, dropped: map[string]int{}}
	for _, host := range hosts {
		r.sinks = append(r.sinks, Sink{ID: host, URL: "http://" + host, Content: true})
	}
	r.Exporter = New(r, slog.New(slog.DiscardHandler), func(string, int) {})
	r.Sinks = func(string) (now []Sink) {
		r.locked(func() { now = r.sinks })
		return now
	}
	r.Delivered = func(d Delivery) { r.locked(func() { r.dropped[d.Sink.ID] += d.Dropped }) }
	return r
}

func (r *receivers) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *receivers) RoundTrip(q *http.Request) (*http.Response, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests[q.Host]++
	status, retryAfter, body := r.respond(q.Host)
	if r.maxBody > 0 && q.ContentLength > r.maxBody {
		status = http.StatusRequestEntityTooLarge
		r.tooLarge++
	}
	if status == 0 {
		return nil, errors.New("connection refused")
	}
	if status == http.StatusOK {
		var records []struct {
			Event string `json:"event_id"`
		}
		_ = json.NewDecoder(q.Body).Decode(&records)
		for _, record := range records {
			r.got[q.Host] = append(r.got[q.Host], record.Event)
		}
	}
	return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {retryAfter}}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (r *receivers) call(promptBytes int) {
	r.calls++
	prompt := func() []byte { return []byte(strings.Repeat(r.letter, promptBytes)) }
	r.Begin(r.Sinks(""), client.Event{ID: fmt.Sprint(r.calls)}, nil, "", false, prompt).End(&attempt.Outcome{})
}

func (r *receivers) stop() { r.Close(context.Background()) }

func TestOnlyWhatOTLPCallsRetryableIsSentAgain(t *testing.T) {
	for _, c := range []struct {
		status           int
		retryAfter, body string
		requests, lost   int // the outage lasts 30 s; 0 requests: several
	}{
		{status: 0}, {status: 429}, {status: 502}, {status: 503}, {status: 504},
		{status: 503, retryAfter: "31", requests: 2},
		{status: 429, retryAfter: "Sat, 01 Jan 2000 00:00:40 GMT", requests: 2},
		{status: 400, requests: 1, lost: 3}, {status: 401, requests: 1, lost: 3}, {status: 500, requests: 1, lost: 3},
		{status: 202, body: `{"partialSuccess":{"rejectedSpans":"2"}}`, requests: 1, lost: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			back := time.Now().Add(30 * time.Second)
			r := newReceivers(func(string) (int, string, string) {
				if time.Now().Before(back) {
					return c.status, c.retryAfter, c.body
				}
				return http.StatusOK, "", ""
			}, "a")
			for range 3 {
				r.call(1)
			}
			time.Sleep(50 * time.Second)
			r.stop()
			arrived := c.lost > 0 || fmt.Sprint(r.got["a"]) == "[1 2 3]"
			backsOff := c.requests == 0 && r.requests["a"] <= 12
			if !arrived || r.dropped["a"] != c.lost || r.requests["a"] != c.requests && !backsOff {
				t.Errorf("%+v: %d requests, %v arrived, %d dropped", c, r.requests["a"], r.got["a"], r.dropped["a"])
			}
		})
	}
}

func TestADeadSinkStaysWithinTheBoundAndCostsAnotherNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		isDead := true
		r := newReceivers(func(host string) (int, string, string) {
			if host != "live" && isDead {
				return 0, "", ""
			}
			return http.StatusOK, "", ""
		}, "dead", "also-dead", "live")
		for range 600 {
			r.call(maxContent)
			time.Sleep(50 * time.Millisecond)
			r.Exporter.mu.Lock()
			if r.queuedBytes > MaxQueuedBytes {
				t.Errorf("%d bytes wait", r.queuedBytes)
			}
			r.Exporter.mu.Unlock()
		}
		time.Sleep(2 * SendEvery)
		r.locked(func() {
			if len(r.got["live"]) != r.calls {
				t.Errorf("the live sink has %d of %d records", len(r.got["live"]), r.calls)
			}
			isDead = false
			r.sinks = r.sinks[:1] // the other is deleted
		})
		time.Sleep(time.Minute)
		r.stop()
		if got := r.got["dead"]; r.dropped["dead"] == 0 || len(got)+r.dropped["dead"] != r.calls || got[len(got)-1] != "600" {
			t.Errorf("of %d records, %d arrived and %d were dropped", r.calls, len(got), r.dropped["dead"])
		}
		if len(r.got["also-dead"]) > 0 || r.queuedBytes != 0 {
			t.Errorf("a deleted sink got %d records, and %d bytes are left", len(r.got["also-dead"]), r.queuedBytes)
		}
	})
}

func TestANewHeaderEndsTheWaitThatASinkHasAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := http.StatusTooManyRequests
		r := newReceivers(func(string) (int, string, string) { return status, "86400", "" }, "a")
		defer r.stop()
		r.call(1)
		time.Sleep(time.Minute)
		r.locked(func() {
			status = http.StatusOK
			r.sinks = []Sink{{ID: "a", URL: "http://a", Content: true, Headers: map[string]string{"X-Key": "paid"}}}
		})
		time.Sleep(3 * SendEvery)
		r.locked(func() {
			if len(r.got["a"]) != 1 || r.requests["a"] != 2 {
				t.Errorf("%d records have come, in %d requests", len(r.got["a"]), r.requests["a"])
			}
		})
	})
}

func TestADeadSinkDoesNotHoldUpTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceivers(func(string) (int, string, string) { return http.StatusServiceUnavailable, "200", "" }, "a")
		for range 3 * BatchLength {
			r.call(1)
		}
		time.Sleep(5 * time.Second)
		began := time.Now()
		if r.stop(); time.Since(began) > 0 || r.dropped["a"] != r.calls {
			t.Errorf("closing took %v, and dropped %d of %d", time.Since(began), r.dropped["a"], r.calls)
		}
	})
}

// JSON writes each byte of these prompts as six.
func TestALimitOnTheSizeLosesOnlyARecordThatIsTooLargeAlone(t *testing.T) {
	for seed := range uint64(8) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			r := newReceivers(func(string) (int, string, string) { return http.StatusOK, "", "" }, "a")
			r.letter = "<"
			r.maxBody = 20_000 + random.Int64N(200_000)
			var fitting []string
			for range 100 {
				if random.IntN(30) == 0 {
					r.call(int(r.maxBody) / 5)
					continue
				}
				r.call(random.IntN(int(r.maxBody) / 8))
				fitting = append(fitting, fmt.Sprint(r.calls))
			}
			time.Sleep(time.Duration(seed%2) * time.Minute) // or the exporter closes at once
			r.stop()
			lost := r.calls - len(fitting)
			if !slices.Equal(r.got["a"], fitting) || r.dropped["a"] != lost || r.tooLarge > lost+8 || r.sendingBytes.Load() != 0 {
				t.Errorf("seed %d: %d of %d arrived and %d were dropped, after %d refusals", seed, len(r.got["a"]), len(fitting), r.dropped["a"], r.tooLarge)
			}
		})
	}
}

func TestABatchIsBoundedByItsEncodedSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReceivers(func(string) (int, string, string) { return http.StatusOK, "", "" }, "a")
		defer r.stop()
		r.letter = "<"
		r.maxBody = maxBatchBytes
		for range 20 {
			r.call(maxContent)
		}
		time.Sleep(SendEvery)
		if synctest.Wait(); r.tooLarge > 0 || len(r.got["a"]) != r.calls {
			t.Errorf("%d requests were too large, and %d of %d records arrived", r.tooLarge, len(r.got["a"]), r.calls)
		}
	})
}
