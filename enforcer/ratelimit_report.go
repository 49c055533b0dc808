package enforcer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer/rate"
	"github.com/bursar-dev/bursar/internal/pause"
)

// rates runs this node's half of the rate limits. It sends the reports that package rate makes, one
// at a time. A call that only the leader can decide waits for the answer.
type rates struct {
	e     *Enforcer
	node  *rate.Node
	began time.Time // zero of the milliseconds that package rate counts
	wake  chan struct{}

	mu   sync.Mutex
	next chan struct{} // closed when the next report has ended
	told uint64        // number of the last report that was answered
	gave uint64        // number of the report that returns the latest permit
}

const (
	// ratesWait is how long the node waits for the leader's answer.
	ratesWait = 250 * time.Millisecond
	// ratesRest lies between two reports, so that calls which arrive meanwhile share the second one.
	ratesRest = time.Millisecond
	// ratesRetry lies between two reports if the first one brought no answer that calls can use.
	ratesRetry = 10 * time.Millisecond
)

func newRates(e *Enforcer) *rates {
	now := time.Now()
	return &rates{
		e: e, node: rate.NewNode(e.c.Node, uint64(now.UnixNano())), began: now.Add(-time.Millisecond),
		wake: make(chan struct{}, 1), next: make(chan struct{}),
	}
}

// at converts a time to the milliseconds that package rate counts.
func (r *rates) at(t time.Time) int64 { return t.Sub(r.began).Milliseconds() }

// run sends reports until ctx ends.
func (r *rates) run(ctx context.Context) {
	const every = rate.Tick * time.Millisecond
	for next := pause.Tick(every); ; {
		tick := false
		select {
		case <-ctx.Done():
			return
		case <-next:
			next, tick = pause.Tick(every), true
		case <-r.wake:
		}
		for again := true; again; tick = false {
			var rest time.Duration
			again, rest = r.report(ctx, tick)
			again = pause.For(ctx, rest) && again
		}
	}
}

// report sends one report and takes in the answer. It returns whether the node has more to tell, and
// how long to wait before the next report.
func (r *rates) report(ctx context.Context, tick bool) (again bool, rest time.Duration) {
	report := r.node.Report(r.at(time.Now()), r.e.roster.Load().nodes(), tick)
	if report == nil {
		return false, 0
	}
	wait, cancel := context.WithTimeout(ctx, afar(r.e.peers, ratesWait))
	defer cancel()
	answer, err := r.e.peers.Rates(wait, report)
	if err != nil {
		r.node.Lost()
		r.over(0)
		return false, ratesRetry
	}
	again = r.node.Answered(r.at(time.Now()), answer)
	r.over(report.Seq)
	if slices.ContainsFunc(answer.Items, func(g rate.Grant) bool { return !g.Known }) {
		return again, ratesRetry
	}
	return again, ratesRest
}

// over wakes the calls that wait for the end of a report. told is its number, if it was answered.
func (r *rates) over(told uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.told = max(r.told, told)
	close(r.next)
	r.next = make(chan struct{})
}

func (r *rates) onReport() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.next
}

// take takes what a call costs from its rate limits, all or none. If one limit has no room in the
// whole cluster, refused is its index in claims, and wait is the number of milliseconds until it
// will have room (0: unknown). Otherwise refused is −1. Errors: ErrUnavailable if the leader does
// not answer before until, or the context's.
func (r *rates) take(ctx context.Context, call *Call, claims []rate.Claim, came, until time.Time) (refused int, wait int64, err error) {
	asked := r.node.Asked()
	i := r.node.Take(claims, asked, r.at(came))
	if i < 0 {
		return -1, 0, nil
	}
	timer := time.NewTimer(time.Until(until))
	defer timer.Stop()
	for {
		c := &claims[i]
		if c.Pool.Gone() {
			if pool := r.node.Pool(c.Pool.Key(), *c.Pool.Limit()); pool != nil {
				c.Pool = pool
			}
		}
		if wait, no := c.Pool.Refused(c, asked, r.at(time.Now())); no {
			return i, wait, nil
		}
		if r.node.Alone() && !r.e.heardLately() { // its own share is used up, which proves nothing of the limit
			return -1, 0, errLeaderless
		}
		call.needs(neededAnswer)
		over := r.onReport()
		r.node.Want(c)
		kickOn(r.wake)
		select {
		case <-over:
		case <-timer.C:
			err = r.e.unlessLeaderless(errRateUnknown)
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err == nil {
			i = r.node.Take(claims, asked, r.at(time.Now()))
		}
		r.node.Unwant(c)
		if i < 0 || err != nil {
			return -1, 0, err
		}
	}
}

// nodes returns the number of nodes in the cluster.
func (r *roster) nodes() int { return max(1, r.members) }
