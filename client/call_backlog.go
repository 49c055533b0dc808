package client

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"
)

// The hazard: in a burst, requests wait for one of the client's own connections until their time is up. That would look
// like a node that does not answer, and fail open. So they wait in a lane, and that time counts only while the node is silent.

const (
	// minSilence is how long a node must have been silent before a lone caller's deadline is taken for its absence.
	minSilence = 20 * time.Millisecond
	// maxUncrowded is how many requests a lane can have without their delaying each other.
	maxUncrowded = 4
	// crowdLingers is how long the dials and the abandoned requests of a crowd may still delay others.
	crowdLingers = time.Second
	// failureLingers is how long a node that has failed counts as away, unless it answers. It outlasts the next probe.
	failureLingers = 2 * probeTimeout
	// minOversleep is how late a try's timeout must fire to show that this process did not run.
	minOversleep = 250 * time.Millisecond
)

var (
	errSilent  = errors.New("the node has not answered the requests ahead of this one")
	errBacklog = errors.New("too many requests of this client are ahead of this one")
)

// lane admits the requests of one kind to one endpoint, in order. Ingests have their own, since they wait for disks.
type lane struct {
	slots      chan struct{} // one for each request under way; nil: no limit
	made       time.Time
	lastAnswer atomic.Int64 // nanoseconds after made

	requests     atomic.Int64 // under way, or waiting for a slot
	crowdedUntil atomic.Int64 // nanoseconds after made
	awayUntil    atomic.Int64 // likewise
	probing      atomic.Bool

	sharer sharer
}

func (e *endpoint) laneOf(r *request) *lane { return &e.lanes[restOf(r.ingests)] }

func (l *lane) now() int64 { return int64(time.Since(l.made)) }

func (l *lane) noteAnswer() {
	l.lastAnswer.Store(l.now())
	l.awayUntil.Store(0)
}

func (l *lane) noteFailure() { l.awayUntil.Store(l.now() + int64(failureLingers)) }

// count notes that a request has come (1) or gone (-1).
func (l *lane) count(change int64) {
	if l.requests.Add(change) > maxUncrowded {
		l.crowdedUntil.Store(l.now() + int64(crowdLingers))
	}
}

func (l *lane) isCrowded() bool {
	return l.requests.Load() > maxUncrowded || l.now() < l.crowdedUntil.Load()
}

// answeringFor returns how long after start the node has given its latest answer; 0: it has been silent since.
func (l *lane) answeringFor(start time.Time) time.Duration {
	return max(0, time.Duration(l.lastAnswer.Load())-start.Sub(l.made))
}

// enter waits for a slot, until the node has been silent for timeout. excused is the part of the wait in which the node
// was answering. A request that is bounded waits no longer than timeout in any case. After a nil error, call leave.
func (l *lane) enter(ctx context.Context, timeout time.Duration, bounded bool) (excused time.Duration, err error) {
	if l.slots == nil {
		return 0, nil
	}
	select {
	case l.slots <- struct{}{}:
		return 0, nil
	default:
	}
	start := time.Now()
	patience, giveUp := context.WithCancel(ctx)
	defer giveUp()
	go func() { // in a goroutine, because leaving the select below would cost the request its place
		defer giveUp()
		for left := timeout; left > 0 && sleep(patience, left) && !bounded; {
			left = timeout + l.answeringFor(start) - time.Since(start)
		}
	}()
	select {
	case l.slots <- struct{}{}:
	case <-patience.Done():
		err = errSilent
	}
	excused = l.answeringFor(start)
	if !bounded {
		return excused, err
	}
	if err != nil && excused > 0 {
		err = errBacklog
	}
	return 0, err
}

func (l *lane) leave() {
	if l.slots != nil {
		<-l.slots
	}
}

// silentUntilDeadline reports whether a check that may fail open has met its caller's deadline at a silent node.
func (l *lane) silentUntilDeadline(ctx context.Context, r *request, start time.Time) bool {
	deadline, _ := ctx.Deadline()
	return r.mayFailOpenAt(ctx) && start.Before(deadline) && l.answeringFor(start) == 0
}

// isAway reports whether the node is to blame for its silence from start until the deadline of ctx. It is if it is
// known to have failed, or if nothing in this process can explain the silence.
func (l *lane) isAway(ctx context.Context, start time.Time) bool {
	if l.now() < l.awayUntil.Load() {
		return true
	}
	deadline, _ := ctx.Deadline()
	silence := deadline.Sub(start)
	wokeInTime := time.Since(deadline) < silence/2
	return silence >= minSilence && wokeInTime && !l.isCrowded()
}

// probeSilence finds out, for later callers, whether a silent node is away. Callers with short deadlines never wait
// long enough to learn that themselves. Until a probe has confirmed the outage, within Timeout and at most a second,
// callers in a crowd get their context's error.
func (p *pool) probeSilence(e *endpoint, l *lane, timeout time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || l.probing.Swap(true) {
		return
	}
	p.wg.Go(func() {
		defer l.probing.Store(false)
		start := time.Now()
		status := p.readiness(e.base, timeout)
		responds := status != 0 && status < http.StatusInternalServerError
		overslept := time.Since(start) > timeout+minOversleep
		if responds || l.answeringFor(start) > 0 {
			l.awayUntil.Store(0)
		} else if !overslept {
			l.noteFailure()
		}
	})
}

// mayFailOpenAt reports whether r is a check of a client that fails open, and ctx has ended by its deadline.
func (r *request) mayFailOpenAt(ctx context.Context) bool {
	return r.failsOpen && errors.Is(ctx.Err(), context.DeadlineExceeded)
}
