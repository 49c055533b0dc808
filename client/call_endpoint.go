package client

import (
	"context"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	latencyWeight   = 0.2                    // of a new sample in the running mean
	latencyHalfLife = time.Second            // in which the latency of an unused endpoint is forgotten by half
	probeTimeout    = time.Second            // of one /readyz
	probeAgainMin   = 100 * time.Millisecond // between two probes of an endpoint
	probeAgainMax   = 5 * time.Second
)

// endpoint is one node, or a load balancer in front of several. The mutex of its pool guards it.
type endpoint struct {
	base      string
	bit       attempts // the set with only this endpoint
	inflight  int
	latency   float64 // seconds, running mean of answers
	measured  time.Time
	failures  int          // consecutive tries without an answer
	out       bool         // avoided until it is seen ready
	outUntil  time.Time    // when it may be tried or probed again
	probing   bool         // a goroutine looks at /readyz
	restUntil [2]time.Time // it has asked for a pause: for ingests, and for everything else
	lanes     [2]lane      // likewise; they need no mutex

	connecting atomic.Bool // a goroutine makes a connection for later tries
}

// restOf returns the index in restUntil. There are two, because a node whose disks are behind still
// decides checks.
func restOf(ingest bool) int {
	if ingest {
		return 0
	}
	return 1
}

// attempts is the set of endpoints that one call has tried.
type attempts uint64

// maxEndpoints is how many endpoints fit into attempts.
const maxEndpoints = 64

// cost estimates how long a call would wait for the endpoint. Calls under way count as a queue.
func (e *endpoint) cost(now time.Time) float64 {
	idle := now.Sub(e.measured).Seconds() / latencyHalfLife.Seconds()
	return e.latency * math.Exp2(-idle) * float64(e.inflight+1)
}

// pool chooses endpoints. An endpoint that fails is out until its /readyz says that it is ready.
// Probes run in the background, only while an endpoint is out, and end with close.
type pool struct {
	http  *http.Client
	probe bool // the endpoints have /readyz; otherwise only time brings one back
	stop  context.CancelFunc
	ctx   context.Context // for the probes; ends with close
	wg    sync.WaitGroup

	mu        sync.Mutex
	closed    bool
	endpoints []*endpoint
}

func newPool(bases []string, h *http.Client, probe bool) *pool {
	p := &pool{http: h, probe: probe && len(bases) > 1}
	p.ctx, p.stop = context.WithCancel(context.Background())
	for i, b := range bases {
		e := &endpoint{base: b, bit: 1 << i}
		for kind := range e.lanes {
			e.lanes[kind].made = time.Now()
		}
		p.endpoints = append(p.endpoints, e)
	}
	return p
}

// limitLanes lets each lane have that many requests under way. Call it before the first request.
func (p *pool) limitLanes(requests int) {
	for _, e := range p.endpoints {
		for kind := range e.lanes {
			e.lanes[kind].slots = make(chan struct{}, requests)
		}
	}
}

// close ends the probes and waits for them.
func (p *pool) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.stop()
	p.wg.Wait()
}

// pick returns the endpoint for the next try and counts it in flight. It prefers endpoints that
// this call has not tried, and that are neither out nor resting. Of these it takes home, which may be nil.
// Otherwise it draws two at random and takes the cheaper one, so that many clients do not all choose the same.
// If all endpoints are out, it still picks one, because that one may be back before a probe notices.
// rest is how long the endpoint has asked not to get such a call. fresh says that this call has not tried it.
func (p *pool) pick(home *endpoint, tried attempts, ingest bool) (e *endpoint, rest time.Duration, fresh bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	best, bestRank := make([]*endpoint, 0, 8), math.MaxInt
	for _, e := range p.endpoints {
		r := e.rank(now, tried&e.bit != 0, p.probe, ingest)
		if r < bestRank {
			best, bestRank = best[:0], r
		}
		if r == bestRank {
			best = append(best, e)
		}
	}
	e = home
	if !slices.Contains(best, home) {
		e = cheaperOfTwo(best, now)
	}
	e.inflight++
	return e, max(0, e.restUntil[restOf(ingest)].Sub(now)), tried&e.bit == 0
}

// rank returns a number that is lower for a better endpoint.
func (e *endpoint) rank(now time.Time, tried, probe, ingest bool) int {
	r := 0
	if e.restUntil[restOf(ingest)].After(now) {
		r += 4
	}
	if tried {
		r += 2
	}
	if e.out && (probe || e.outUntil.After(now)) {
		r++
	}
	return r
}

func cheaperOfTwo(from []*endpoint, now time.Time) *endpoint {
	i := rand.IntN(len(from))
	if len(from) == 1 {
		return from[0]
	}
	j := rand.IntN(len(from) - 1)
	if j >= i {
		j++
	}
	if from[j].cost(now) < from[i].cost(now) {
		i = j
	}
	return from[i]
}

// begin counts a try at e in flight, as pick does.
func (p *pool) begin(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight++
}

// abandoned ends a try whose caller has gone. That says nothing about the endpoint.
func (p *pool) abandoned(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight--
}

// answered notes an answer of the endpoint, and how long it took.
func (p *pool) answered(e *endpoint, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight--
	e.failures = 0
	e.out = false
	if e.measured.IsZero() {
		e.latency = took.Seconds()
	} else {
		e.latency += latencyWeight * (took.Seconds() - e.latency)
	}
	e.measured = time.Now()
}

// verdict notes an answer that reports an error. The endpoint works, but the time says nothing
// about how long a real answer takes.
func (p *pool) verdict(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight--
	e.failures = 0
	e.out = false
}

// resting notes that the endpoint has asked for a pause, for ingests or for everything else.
func (p *pool) resting(e *endpoint, d time.Duration, ingest bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight--
	e.failures = 0
	e.restUntil[restOf(ingest)] = time.Now().Add(d)
}

// suspect takes the endpoint out. With dead it has not answered, and each such failure delays the
// next probe. Otherwise it has answered that it cannot decide. That may be over in a moment,
// so it is probed at once.
func (p *pool) suspect(e *endpoint, dead bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.inflight--
	if dead {
		e.failures++
	}
	if e.out && e.outUntil.After(time.Now()) {
		return
	}
	e.out = true
	e.outUntil = time.Now().Add(e.lookAgain())
	if p.probe && !e.probing && !p.closed {
		e.probing = true
		p.wg.Go(func() { p.probeUntilReady(e) })
	}
}

// lookAgain returns the wait until the next probe of an endpoint that is out: none after a first
// failure, then a backoff with jitter.
func (e *endpoint) lookAgain() time.Duration {
	if e.failures <= 1 && e.outUntil.Add(probeAgainMin).Before(time.Now()) {
		return 0
	}
	return backoff(probeAgainMin, probeAgainMax, e.failures-1)
}

// probeUntilReady asks /readyz until the endpoint is ready, until an answer to a call has brought
// it back, or until the pool is closed. At most one runs for each endpoint.
func (p *pool) probeUntilReady(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	defer func() { e.probing = false }()
	for e.out {
		wait := time.Until(e.outUntil)
		p.mu.Unlock()
		alive := sleep(p.ctx, wait)
		ready := alive && p.ready(e.base)
		p.mu.Lock()
		switch {
		case !alive:
			return
		case ready:
			e.out = false
		default:
			e.failures++
			e.outUntil = time.Now().Add(backoff(probeAgainMin, probeAgainMax, e.failures-1))
		}
	}
}

func (p *pool) ready(base string) bool { return p.readiness(base, probeTimeout) == http.StatusOK }

// readiness returns the status of /readyz; 0: there is no response.
func (p *pool) readiness(base string, timeout time.Duration) int {
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+"/readyz", nil)
	if err != nil {
		return 0
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return 0
	}
	discard(resp.Body)
	return resp.StatusCode
}

// backoff returns a random time in the upper half of a span that doubles with n, from low to high.
func backoff(low, high time.Duration, n int) time.Duration {
	d := high
	if n = max(n, 0); n < 32 && low<<n < high {
		d = low << n
	}
	return d/2 + rand.N(d/2+1)
}

// spread returns d, or up to a quarter more.
func spread(d time.Duration) time.Duration { return d + rand.N(d/4+1) }

// sleep waits for d. It returns false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
