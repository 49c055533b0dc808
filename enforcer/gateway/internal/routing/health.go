package routing

import (
	"context"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/attempt"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
)

// When a provider is paused, and when it raises an alert.
const (
	PauseAfter = 3 // failures in a row
	FirstPause = 30 * time.Second
	lastPause  = 5 * time.Minute // each failure after a pause doubles it, up to this
	alertAfter = 5               // failures in a row, of one account's calls

	maxTracked    = 10_000 // entries of each table
	maxModelBytes = 256    // callers choose the names

	everybody = "" // as an account
)

// Cluster hears how providers do. A report that fails is dropped; later outcomes bring another.
type Cluster interface {
	ReportFailing(ctx context.Context, account, provider string) error
	ReportProviders(ctx context.Context, all []nodeapi.ProviderReport) error
}

// Health follows the outcomes of attempts. A paused provider is tried last, never left out, so a pause cannot
// refuse a call. It is safe for concurrent use.
//
// Invariant: only a failure that no caller can bring about at will pauses a provider for other accounts. A long
// silence may be that caller's long request, so it counts for that account alone.
type Health struct {
	cluster Cluster
	stop    context.CancelFunc
	done    sync.WaitGroup

	mu       sync.RWMutex
	pauses   fair.Map[attempt.Target, pause]              // without those whose last attempt succeeded
	failures fair.Map[string, int]                        // in a row, by provider; likewise
	silences fair.Map[attempt.Target, pause]              // see Silent
	retries  fair.Memo[attempt.Request, []attempt.Target] // see LostTry
	unsent   map[reportKey]*nodeapi.ProviderReport
}

type pause struct {
	failures int
	length   time.Duration
	until    time.Time
	timedOut bool // its latest failure
}

func (p pause) next() time.Duration { return min(max(2*p.length, FirstPause), lastPause) }

// NewHealth returns a Health that reports to the cluster until it is closed.
func NewHealth(cluster Cluster) *Health {
	ctx, stop := context.WithCancel(context.Background())
	h := &Health{cluster: cluster, stop: stop, unsent: map[reportKey]*nodeapi.ProviderReport{}}
	h.done.Go(func() { h.sendReports(ctx) })
	return h
}

// Close ends the reporting.
func (h *Health) Close() {
	h.stop()
	h.done.Wait()
}

// Record takes in the outcome of an attempt.
func (h *Health) Record(o *attempt.Outcome) {
	if o.Account == "" || o.Result == attempt.Canceled || o.Result == attempt.GatewayFault {
		return
	}
	failed := o.Result == attempt.Failed || o.Result == attempt.Unanswered
	h.mu.Lock()
	defer h.mu.Unlock()
	var pausedUntil time.Time
	if failed {
		pausedUntil = h.countTowardsPause(o)
		h.countTowardsAlert(o)
	} else {
		fair.Delete(&h.pauses, everybody, o.Target)
		fair.Delete(&h.pauses, o.Account, o.Target)
		fair.Delete(&h.silences, o.Account, o.Target)
		fair.Delete(&h.failures, o.Account, o.Provider)
	}
	if o.Result == attempt.Served {
		fair.Forget(&h.retries, o.Account, o.Request)
	}
	if silence, _ := fair.Get(&h.silences, o.Account, o.Target); silence.until.After(pausedUntil) {
		pausedUntil = silence.until
	}
	h.report("", o, failed, pausedUntil)
}

func (h *Health) countTowardsPause(o *attempt.Outcome) (until time.Time) {
	if len(o.Model) > maxModelBytes {
		return until
	}
	account, now := everybody, time.Now()
	if o.Own || o.Result == attempt.Unanswered {
		account = o.Account
	}
	p, _ := fair.Get(&h.pauses, account, o.Target)
	if p.failures++; p.failures >= PauseAfter && !now.Before(p.until) { // attempts that fail during a pause add nothing
		length := p.next()
		if o.RetryAfter > 0 && o.RetryAfter < length { // it is only busy, and has the other callers' prompt caches
			length = o.RetryAfter
		} else {
			p.length = length
		}
		p.until = now.Add(length)
	}
	p.timedOut = o.Failure == client.FailureTimeout
	fair.Put(&h.pauses, account, o.Target, p, maxTracked)
	return p.until
}

func (h *Health) countTowardsAlert(o *attempt.Outcome) {
	account, provider := o.Account, o.Provider
	failures, _ := fair.Get(&h.failures, account, provider)
	if fair.Put(&h.failures, account, provider, failures+1, maxTracked); (failures+1)%alertAfter == 0 {
		go func() { _ = h.cluster.ReportFailing(context.Background(), account, provider) }()
	}
}
