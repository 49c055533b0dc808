package password

import (
	"context"
	"errors"
	"runtime"
	"time"
)

// ErrBusy is the error of a node that has too many passwords to hash.
var ErrBusy = errors.New("too many passwords are waiting to be hashed")

// Bounds of a queue.
const (
	maxWaiting = 128
	maxWait    = 15 * time.Second
	restShare  = 3 // after a hash, the place is empty for so many times as long as the hash took

	// A node that decides so many checks a second on each processor is busy. Its rest goes on until the hash is
	// one part in busyShare of all its processors' time, but not beyond maxRest.
	busyChecks = 1_000
	busyShare  = 100
	maxRest    = 2 * time.Second
)

// Queue gives passwords a place to be hashed at, one at a time. A node has two: one for browsers that it
// knows, so that strangers who try passwords do not keep them waiting, and one for all others.
type Queue struct {
	place      chan struct{}
	waiting    chan struct{}
	checks     func() uint64
	processors int
}

// NewQueue returns an empty queue. checks counts the checks that the node has decided; nil: it decides none.
func NewQueue(checks func() uint64) *Queue {
	if checks == nil {
		checks = func() uint64 { return 0 }
	}
	return &Queue{place: make(chan struct{}, 1), waiting: make(chan struct{}, maxWaiting), checks: checks, processors: runtime.GOMAXPROCS(0)}
}

// Do calls f at the place. f reports whether it has hashed. Errors: ErrBusy, ctx's.
func (q *Queue) Do(ctx context.Context, f func() (hashed bool)) error {
	select {
	case q.waiting <- struct{}{}:
		defer func() { <-q.waiting }()
	default:
		return ErrBusy
	}
	patience := time.NewTimer(maxWait)
	defer patience.Stop()
	select {
	case q.place <- struct{}{}:
	case <-patience.C:
		return ErrBusy
	case <-ctx.Done():
		return ctx.Err()
	}
	began, hashed := time.Now(), false
	defer func() {
		if !hashed {
			<-q.place
			return
		}
		took := time.Since(began)
		q.rest(restShare*took, began.Add(min(maxRest, took*busyShare/time.Duration(q.processors))))
	}()
	hashed = f()
	return nil
}

// rest frees the place after d. While the node is busy it rests again, until latest.
func (q *Queue) rest(d time.Duration, latest time.Time) {
	before := q.checks()
	time.AfterFunc(d, func() {
		busy := float64(q.checks()-before) > d.Seconds()*busyChecks*float64(q.processors)
		if left := time.Until(latest); busy && left > 0 {
			q.rest(min(d, left), latest)
			return
		}
		<-q.place
	})
}
