package enforcer

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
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

	answered atomic.Int64 // when the latest answer to a report has arrived, in those milliseconds

	mu   sync.Mutex
	next chan struct{} // closed when the next report has ended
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
		r.over()
		return false, ratesRetry
	}
	now := r.at(time.Now())
	r.answered.Store(now)
	again = r.node.Answered(now, answer)
	r.over()
	if slices.ContainsFunc(answer.Items, func(g rate.Grant) bool { return !g.Known }) {
		return again, ratesRetry
	}
	return again, ratesRest
}

// silence returns for how long no leader has answered a report.
func (r *rates) silence() time.Duration {
	return time.Duration(r.at(time.Now())-r.answered.Load()) * time.Millisecond
}

// over wakes the calls that wait for the end of a report.
func (r *rates) over() {
	r.mu.Lock()
	defer r.mu.Unlock()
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
	if r.node.Take(claims, call.lastReport, r.at(came)) < 0 {
		return -1, 0, nil
	}
	defer r.node.Withdraw(claims)
	var timeout <-chan time.Time
	for {
		over := r.onReport()
		verdict, refused, wait := r.node.Decide(claims, call.lastReport, r.at(time.Now()))
		if verdict != rate.Undecided {
			return refused, wait, nil
		}
		if r.node.Alone() && !r.e.hasLeaderContact() { // its own share is used up, which proves nothing of the limit
			return -1, 0, errLeaderless
		}
		if call.shared {
			return -1, 0, ErrWouldWait
		}
		call.needs(neededAnswer)
		kickOn(r.wake)
		if timeout == nil {
			timeout = time.After(time.Until(until))
		}
		select {
		case <-over:
		case <-timeout:
			return -1, 0, r.e.unlessLeaderless(errRateUnknown)
		case <-ctx.Done():
			return -1, 0, ctx.Err()
		}
	}
}

// askAlong has the next report ask for claims that are taken later, unless the pools have them. Withdraw ends that.
func (r *rates) askAlong(call *Call, claims []rate.Claim, came time.Time) {
	if r.node.Take(claims, call.lastReport, r.at(came)) < 0 {
		rate.Return(claims)
		return
	}
	for i := range claims {
		r.node.Want(&claims[i])
	}
}

// handBack sends the leader what a pool may not keep. It returns the report to wait for, or 0.
func (r *rates) handBack(p *rate.Pool) (report uint64) {
	report = r.node.HandBack(p)
	if report != 0 {
		kickOn(r.wake)
	}
	return report
}

// handBackWait bounds how long an answer waits for the leader to have what was handed back.
const handBackWait = 500 * time.Millisecond

// awaitReport waits until the leader has a report, so that the caller's next call finds what this one has handed back,
// on any node. It does not wait for a leader that is absent.
func (r *rates) awaitReport(ctx context.Context, report uint64) {
	r.awaitReportUnless(ctx, report, func() bool { return false })
}

func (r *rates) awaitReportUnless(ctx context.Context, report uint64, givesUp func() bool) {
	if report == 0 {
		return
	}
	timeout := time.After(afar(r.e.peers, handBackWait))
	for {
		over := r.onReport()
		if r.node.Told() >= report || !r.e.mayReachLeader() {
			return
		}
		select {
		case <-over:
			if givesUp() {
				return
			}
		case <-timeout:
			return
		case <-ctx.Done():
			return
		}
	}
}

// nodes returns the number of nodes in the cluster.
func (r *roster) nodes() int { return max(1, r.members) }
