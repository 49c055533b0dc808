package client

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

// The hazard: the response to a check is lost, or its caller stops waiting. Its reservation would keep the amount from
// other calls, the retry included, until its ttl ends. So each try of a check that reserves has an id, by which it is
// released.

// HeaderCheck has the id of a check that reserves: chk_ and 16 to 60 letters, digits, - or _, new for each try.
// ReleaseReservation with that id and the same token frees what the check has reserved.
const HeaderCheck = "Bursar-Check"

// maxBackgroundReleases bounds the releases that a client is retrying. Bursar is away when there are many.
const maxBackgroundReleases = 1_000

func newCheckID() string { return "chk_" + rand.Text() }

// releaser releases reservations for which no caller waits any more.
type releaser struct {
	caller  *caller
	timeout time.Duration // of one release with its tries

	closing context.Context
	stop    context.CancelFunc
	mu      sync.Mutex
	running int
	dropped atomic.Bool // the cluster is gone for good
	idle    sync.Cond   // running has dropped to 0
}

func newReleaser(c *caller, timeout time.Duration) *releaser {
	r := &releaser{caller: c, timeout: timeout}
	r.closing, r.stop = context.WithCancel(context.Background())
	r.idle.L = &r.mu
	return r
}

// release frees the reservation of an id. It returns false if that is worth another try.
func (r *releaser) release(ctx context.Context, id string, timeout, tryTimeout time.Duration) bool {
	err := r.caller.do(ctx, &request{
		method: http.MethodPost, path: "/v1/reservations/" + url.PathEscape(id) + "/release", contentType: typeJSON, accept: typeJSON,
		safety: repeatable, tryTimeout: tryTimeout, timeout: timeout, reservation: id,
	})
	if err == nil || errors.Is(err, ErrReservationExpired) {
		return true
	}
	if r.caller.mayPassLater(err) || ctx.Err() != nil {
		return false
	}
	logUnreleased(id, err) // as by a node that is older than ids of checks
	return true
}

// mayPassLater reports whether a request that has failed with err may succeed with a node that is back, or a new token.
func (c *caller) mayPassLater(err error) bool {
	awaitsToken := c.source != nil && errors.Is(err, ErrUnauthorized)
	return awaitsToken || errors.Is(err, ErrUnavailable)
}

func logUnreleased(id string, why error) {
	slog.Warn("bursar: a reservation could not be released, and may stay until its ttl ends", "id", id, "error", why)
}

// lost releases a try whose response was lost. If the check is retried by deadline, half of that time goes to the
// release, so that the first try's amount is free for the second.
func (r *releaser) lost(ctx context.Context, check *request, retried bool, deadline time.Time) {
	if half := time.Until(deadline) / 2; !retried || half <= 0 || !r.release(ctx, check.checkID, half, half) {
		r.later(check.checkID, time.Now().Add(check.ttl))
	}
}

// later releases in the background, until a node responds, the reservation expires or the client closes.
func (r *releaser) later(id string, expires time.Time) {
	r.start(id, func() {
		for try := 0; !r.dropped.Load(); try++ {
			last := r.closing.Err() != nil
			if r.release(context.Background(), id, r.timeout, r.timeout/2) {
				return
			}
			if last || time.Now().After(expires) {
				logUnreleased(id, ErrUnavailable)
				return
			}
			sleep(r.closing, backoff(resendMin, resendMax, try))
		}
	})
}

// late releases the reservations in the response of a node in the same process, which needs no id of a check.
func (r *releaser) late(response <-chan *answer, ttl time.Duration) {
	go func() { // close does not wait for a handler, which cannot be interrupted
		var decided struct {
			Reservation string          `json:"reservation"`
			Items       []CheckResponse `json:"items"`
		}
		a := <-response
		if d, typed := a.value.(*CheckResponse); typed {
			decided.Reservation = d.Reservation
		} else if a.status != http.StatusOK || unmarshal(a.contentType, a.body, &decided) != nil {
			return
		}
		for _, d := range append(decided.Items, CheckResponse{Reservation: decided.Reservation}) {
			if d.Reservation != "" {
				r.later(d.Reservation, time.Now().Add(ttl))
			}
		}
	}()
}

func (r *releaser) start(id string, work func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.running == maxBackgroundReleases {
		logUnreleased(id, errors.New("too many releases are waiting"))
		return
	}
	r.running++
	go func() {
		work()
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.running--; r.running == 0 {
			r.idle.Broadcast()
		}
	}()
}

// close gives each release a last try, and waits for it.
func (r *releaser) close() {
	r.stop()
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.running > 0 {
		r.idle.Wait()
	}
}
