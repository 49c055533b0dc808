package credential

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"golang.org/x/oauth2"
)

const (
	renewBefore = 5 * time.Minute  // of a token's end, or half of its life if that is less
	useUntil    = 10 * time.Second // before its end: a request takes time to arrive
	retryAfter  = 2 * time.Second  // how long a failure stands before the service is asked again
	usualLife   = 10 * time.Minute // of a token that does not say
)

// renewed keeps a value that expires.
//
// Invariant: at most one fetch runs, and no caller's context ends it. Callers wait for it only while there
// is no value that is still good, so a token service that is down harms nobody before the token ends.
type renewed[T any] struct {
	over  http.RoundTripper
	fetch func(x *exchange) (value T, expires time.Time, err error)

	mu       sync.Mutex
	value    T
	good     time.Time // until when it may be used
	due      time.Time // when the next fetch is
	err      error     // of the last fetch
	retried  error     // the latest failure of the fetch that runs
	fetching chan struct{}
}

func (r *renewed[T]) get(ctx context.Context) (value T, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.fetching == nil && !now.Before(r.due) {
		r.fetching = make(chan struct{})
		go r.renew()
	}
	if done := r.fetching; done != nil && !now.Before(r.good) {
		r.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
			err = ctx.Err()
		}
		r.mu.Lock()
	}
	// Retries can outlast a caller's time, as they do a connection test's. That caller still learns the cause.
	if errors.Is(err, context.DeadlineExceeded) && r.retried != nil {
		err = r.retried
	}
	if err == nil && !now.Before(r.good) {
		err = r.err
	}
	return r.value, err
}

func (r *renewed[T]) renew() {
	ctx, cancel := context.WithTimeout(context.Background(), exchangeTimeout)
	defer cancel()
	x := &exchange{over: r.over, deadline: ctx, onRetry: r.noteRetry}
	value, expires, err := r.fetch(x)
	now := time.Now()
	if expires.IsZero() {
		expires = now.Add(usualLife)
	}
	life := expires.Sub(now)
	if err == nil && life <= 0 {
		err = &Error{Reason: "the token service gave a token that has expired"}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err, r.due = x.explain(err), now.Add(retryAfter); err == nil {
		r.value, r.good, r.due = value, expires.Add(-min(useUntil, life/4)), expires.Add(-min(renewBefore, life/2))
	}
	close(r.fetching)
	r.fetching = nil
	r.retried = nil
}

func (r *renewed[T]) noteRetry(failure error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retried = failure
}

// bearer is a source of OAuth tokens.
type bearer struct{ renewed[string] }

func newBearer(over http.RoundTripper, fetch func(x *exchange) (*oauth2.Token, error)) *bearer {
	return &bearer{renewed[string]{over: over, fetch: func(x *exchange) (string, time.Time, error) {
		t, err := fetch(x)
		switch {
		case err != nil:
			return "", time.Time{}, err
		case !isToken(t.AccessToken):
			return "", time.Time{}, errNoToken
		}
		return t.AccessToken, t.Expiry, nil
	}}}
}

// Authorize implements Source.
func (b *bearer) Authorize(ctx context.Context, r *http.Request) error {
	token, err := b.get(ctx)
	if err == nil {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return err
}
