package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	modelattempt "github.com/bursar-dev/bursar/internal/modelcall/attempt"
)

// safety says after which failures a request may be tried again.
type safety int

const (
	// repeatable: twice has the same effect as once. Every failure is retried.
	repeatable safety = iota
	// holding: a check that reserves. A try whose answer is lost is released by its id, and that
	// can fail, too. So at most one lost answer is retried.
	holding
	// once: twice would be wrong. It is retried only if it was never sent, or the node refused it
	// without looking at it.
	once
)

const (
	maxLostHolds     = 1                      // lost answers of one reserving call that are retried
	retryDelayMin    = 20 * time.Millisecond  // before the same call tries an endpoint again
	retryDelayMax    = time.Second            //
	defaultRest      = time.Second            // after a 429 without Retry-After
	maxRest          = 30 * time.Second       // at most, whatever Retry-After says
	maxAnswerBytes   = 64 << 20               // of one answer
	maxDiscardBytes  = 64 << 10               // read to reuse a connection; with more left, the connection is closed
	retryTokens      = 20.0                   // retries in a burst
	retryTokenPerTry = 0.2                    // earned by each call, so retries add at most a fifth to the load of a sick cluster
	userAgent        = "bursar-client-go/1.0" //
)

// headerRequest carries a number that is new for each try, and that the node sends back. So an
// answer to an earlier request, left on a reused connection, is noticed. An answer without the
// header is accepted.
const headerRequest = "Bursar-Request"

// request is one call, whichever endpoint will serve it.
type request struct {
	method, path string // path with its query
	body         []byte // nil: none
	value        any    // in place of body, for a typedTransport
	contentType  string
	accept       string
	safety       safety
	tryTimeout   time.Duration
	timeout      time.Duration
	ingests      bool   // nodes have a separate bound for ingests, which can wait
	token        string // in place of the caller's; empty: none
	deletes      bool   // a 404 to a retry means that an earlier try, whose answer was lost, has deleted it

	createsOnly bool // a put that must replace nothing
	decides     bool // a check, or several
	failsOpen   bool // a check that is granted if the cluster is away
	bounded     bool // timeout also bounds its wait behind the client's other requests

	reservation string    // that the request is about, so that it goes to the reservation's home; empty: none
	answeredBy  *endpoint // set by do, if it succeeds

	checkID string        // of the present try of a check that reserves
	ttl     time.Duration // of its longest reservation

	share sharing

	// read decodes a good answer; nil: the answer is ignored. If read returns an error, the answer
	// does not belong to this request, and counts as lost.
	read func(*answer) error
}

// answer is an endpoint's answer.
type answer struct {
	status      int
	contentType string
	retryAfter  string
	body        []byte
	value       any // in place of body, from a typedTransport or a shared list
}

// caller sends requests. It chooses endpoints, retries, and turns failures into errors.
type caller struct {
	pool      *pool
	homes     homes
	http      *http.Client
	local     LocalTransport // nil: the node is in another process
	typed     typedTransport // local, if it is one
	ownHTTP   bool
	shares    bool // concurrent callers share requests
	dataPlane bool // the endpoints have /readyz, and a 503 means that nothing was done
	token     string
	source    *tokenSource // in place of token; nil: none
	maxTries  int
	budget    retryBudget
	releaser  *releaser // nil on the control plane
}

func newCaller(endpoints []string, token string, h *http.Client, maxTries int, dataPlane bool) (*caller, error) {
	bases, err := baseURLs(endpoints)
	if err != nil {
		return nil, err
	}
	c := &caller{http: h, dataPlane: dataPlane, token: token, maxTries: maxTries, budget: retryBudget{tokens: retryTokens}}
	if h == nil {
		c.http, c.ownHTTP = newHTTPClient(bases, dataPlane), true
	}
	c.local, _ = c.http.Transport.(LocalTransport)
	c.typed, _ = c.local.(typedTransport)
	c.pool = newPool(bases, c.http, dataPlane)
	if c.ownHTTP && dataPlane {
		c.pool.limitLanes(maxConnsPerLane)
		c.shares = true
	}
	return c, nil
}

// close ends background work. If the HTTP client was made here, it also closes idle connections.
func (c *caller) close() {
	c.pool.close()
	if c.ownHTTP {
		c.http.CloseIdleConnections()
	}
}

// maxAdminRest is how long a call of the control plane waits for a busy node. What asks for more is not the
// node: too many passwords were wrong.
const maxAdminRest = 5 * time.Second

// failure is one unsuccessful try.
type failure struct {
	err    error
	unsent bool          // never left this process
	turned bool          // the node says that it did nothing
	after  time.Duration // when to come back, if the node has said so
	final  bool          // another try would get the same answer

	blameless bool // it says nothing about the node
	overslept bool // this process did not run, and may have missed the answer
	retryPaid bool // it was a shared try, which has spent one retry for all of its callers

	connection connection
}

// do sends r until it is answered, until a failure must not be retried, or until time, tries or the
// retry budget run out. Errors: *Problem for an answer that reports an error, the context's if the
// caller's context has ended, and *UnavailableError otherwise.
func (c *caller) do(ctx context.Context, r *request) error {
	deadline := time.Now().Add(r.timeout)
	if c.source != nil && r.token == "" {
		return c.doWithSource(ctx, deadline, r)
	}
	return c.tryEndpoints(ctx, deadline, r)
}

// tryEndpoints is do with one token.
func (c *caller) tryEndpoints(ctx context.Context, deadline time.Time, r *request) error {
	c.budget.earn()
	home := c.homes.of(r.reservation)
	var tried attempts
	lost := 0
	var last failure
	unsent := false // the last try
	retryPaid := false
	reachedCluster := false
	nodeFailed := false
	mayBeginAgain := r.decides
	try := 0
	for try < c.maxTries {
		e, rest, fresh := c.pool.pick(home, tried, r.ingests)
		if try == 0 && r.ingests {
			c.pause(ctx, deadline, rest, true, try) // every node has asked for a pause; if there is no time for it, do not wait
		}
		if try > 0 {
			addsLoad := !unsent || !fresh // a try at a dead node has cost the cluster nothing
			if !c.pause(ctx, deadline, rest, fresh, try) || addsLoad && !retryPaid && !c.budget.spend() {
				c.pool.abandoned(e)
				break
			}
		}
		try++
		tried |= e.bit
		if r.safety == holding && c.local == nil {
			r.checkID = newCheckID()
			noteTry(ctx, r.checkID)
		}
		var f *failure
		if try == 1 && c.mayShare(r, deadline) {
			f = c.tryShared(ctx, &deadline, e, r)
		} else {
			f = c.try(ctx, &deadline, e, r)
		}
		if f == nil {
			r.answeredBy = e
			return nil
		}
		if f.final {
			if r.deletes && lost > 0 && errors.Is(f.err, ErrNotFound) {
				return nil
			}
			return f.err
		}
		if f.overslept && mayBeginAgain {
			mayBeginAgain = false
			deadline = time.Now().Add(r.timeout)
			try, tried = 0, 0
			if r.checkID != "" && !f.unsent {
				noteLostTry(ctx, r.checkID)
				c.releaser.lost(ctx, r, true, deadline)
			}
			continue
		}
		unsent = f.unsent
		retryPaid = f.retryPaid
		nodeFailed = nodeFailed || !f.blameless
		reachedCluster = reachedCluster || lacksLease(f.err)
		if f.turned || !lacksLeader(last.err) && !lacksLease(last.err) { // these say more than a dead node's silence
			last = *f
		}
		if !f.unsent && !f.turned {
			lost++
			if r.safety == holding {
				noteLostTry(ctx, r.checkID)
			}
		}
		retried := ctx.Err() == nil && retryable(r.safety, f, lost)
		if r.checkID != "" && !f.unsent && !f.turned {
			c.releaser.lost(ctx, r, retried, deadline)
		}
		if !retried {
			break
		}
	}
	awayUntilDeadline := nodeFailed && !reachedCluster && r.mayFailOpenAt(ctx)
	if err := ctx.Err(); err != nil && !awayUntilDeadline {
		return fmt.Errorf("%s: %w (last try: %v)", r.path, err, last.err)
	}
	if errors.Is(last.err, errBacklog) {
		return fmt.Errorf("%s: %w", r.path, errBacklog)
	}
	return &UnavailableError{
		Path: r.path, Tries: try, Unknown: lost > 0, After: last.after, Err: last.err,
		reachedCluster: reachedCluster,
	}
}

func retryable(s safety, f *failure, lost int) bool {
	if isInDoubt(f.err) {
		return false // it would only use up the retries of other calls
	}
	switch s {
	case holding:
		return lost <= maxLostHolds
	case once:
		return f.unsent || f.turned
	default:
		return true
	}
}

// pause waits before a retry. If the node has asked for a pause, it waits that long and up to a
// quarter longer, so that not all refused callers come back at once. If this call has tried the
// node before, it backs off. A node that was not tried yet is asked at once. pause returns false if
// ctx would end or the deadline, unless it is zero, would pass first, without waiting for that.
func (c *caller) pause(ctx context.Context, deadline time.Time, rest time.Duration, fresh bool, try int) bool {
	wait := spread(rest)
	if !fresh {
		wait = max(wait, backoff(retryDelayMin, retryDelayMax, try-1))
	}
	callers, _ := ctx.Deadline()
	for _, end := range [...]time.Time{deadline, callers} {
		if !end.IsZero() && time.Until(end) <= wait {
			return false
		}
	}
	return sleep(ctx, wait)
}

// try sends r to e once, and waits until deadline at the latest. It moves deadline by the time that r has waited behind
// requests that e was answering.
func (c *caller) try(ctx context.Context, deadline *time.Time, e *endpoint, r *request) *failure {
	start, lane := time.Now(), e.laneOf(r)
	lane.count(1)
	defer lane.count(-1)
	timeout := min(r.tryTimeout, deadline.Sub(start))
	excused, err := lane.enter(ctx, timeout, r.bounded)
	*deadline = deadline.Add(excused)
	due := start.Add(timeout + excused)
	if err != nil {
		return c.unanswered(ctx, e, r, start, due, &failure{err: err, unsent: true})
	}
	defer lane.leave()
	a, over, err := c.exchange(ctx, time.Until(due), e.base, r)
	if err == nil {
		if f := c.judge(e, r, a); f != nil {
			if f.final {
				lane.noteAnswer()
			}
			return f
		}
		if err = c.accept(r, a); err == nil {
			lane.noteAnswer()
			c.pool.answered(e, time.Since(start))
			return nil
		}
	}
	return c.unanswered(ctx, e, r, start, due, &failure{err: err, unsent: over == noConnection, connection: over})
}

// unanswered decides whether e is to blame for a try that began at start, and had until due.
func (c *caller) unanswered(ctx context.Context, e *endpoint, r *request, start, due time.Time, f *failure) *failure {
	lane := e.laneOf(r)
	switch {
	case ctx.Err() == nil:
		f.overslept = time.Since(due) > minOversleep
		f.blameless = errors.Is(f.err, errBacklog)
		if !f.overslept && !f.blameless {
			lane.noteFailure()
		}
	case lane.silentUntilDeadline(ctx, r, start):
		f.blameless = !lane.isAway(ctx, start)
		c.pool.probeSilence(e, lane, min(r.timeout, probeTimeout))
	default:
		f.blameless = true
	}
	if f.blameless {
		c.pool.abandoned(e)
	} else {
		c.pool.suspect(e, true)
	}
	c.tendConnections(e, f)
	return f
}

// exchange sends r and reads the response.
func (c *caller) exchange(ctx context.Context, timeout time.Duration, base string, r *request) (a *answer, over connection, err error) {
	if c.local != nil && r.method == http.MethodPost {
		return c.exchangeLocally(ctx, timeout, r)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	resp, over, err := c.send(ctx, base, r)
	if err != nil {
		return nil, over, err
	}
	a, err = readAnswer(resp)
	return a, over, err
}

// accept decodes a good answer.
func (c *caller) accept(r *request, a *answer) error {
	if r.read == nil {
		return nil
	}
	if err := r.read(a); err != nil {
		return c.foreign(err)
	}
	return nil
}

// foreign reports an answer that does not belong to the request. A node or proxy that answered
// twice has left it on the connection. Every later answer there would be one behind, so the
// connections are not used again.
func (c *caller) foreign(err error) error {
	c.http.CloseIdleConnections()
	return fmt.Errorf("the response does not match the request: %w", err)
}

// send sends the request. noConnection proves that no byte of it has left. A transport that does not report
// connections never proves that.
func (c *caller) send(ctx context.Context, base string, r *request) (resp *http.Response, over connection, err error) {
	var used atomic.Int32
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) { used.CompareAndSwap(int32(unknownConnection), int32(noConnection)) },
		GotConn: func(got httptrace.GotConnInfo) {
			if got.Reused {
				used.Store(int32(reusedConnection))
			} else {
				used.Store(int32(newConnection))
			}
		},
	})
	var body io.Reader = http.NoBody
	if r.body != nil {
		body = bytes.NewReader(r.body)
	}
	req, err := http.NewRequestWithContext(ctx, r.method, base+r.path, body)
	if err != nil {
		return nil, noConnection, err
	}
	if token := cmp.Or(r.token, c.token); token != "" { // else the cookies of a sign-in say who it is
		req.Header.Set("Authorization", "Bearer "+token)
	}
	req.Header.Set("User-Agent", userAgent)
	if r.createsOnly {
		req.Header.Set("If-None-Match", "*")
	}
	req.Header.Set(headerRequest, strconv.FormatUint(rand.Uint64(), 36))
	req.Header.Set("Accept", r.accept)
	if r.checkID != "" {
		req.Header.Set(HeaderCheck, r.checkID)
	}
	if r.body != nil {
		req.Header.Set("Content-Type", r.contentType)
	}
	resp, err = c.http.Do(req)
	over = connection(used.Load())
	if err != nil {
		return nil, over, err
	}
	if over == noConnection { // the transport has reported only half
		over = unknownConnection
	}
	if id := resp.Header.Get(headerRequest); id != "" && id != req.Header.Get(headerRequest) {
		discard(resp.Body)
		return nil, over, c.foreign(errors.New("it names another"))
	}
	return resp, over, nil
}

// judge returns nil for a good answer. Otherwise it returns what the answer means for r, and notes
// what it means for the endpoint.
func (c *caller) judge(e *endpoint, r *request, a *answer) *failure {
	if a.status/100 == 2 {
		return nil
	}
	p := problem(a)
	f := &failure{err: p}
	switch {
	case a.status == http.StatusTooManyRequests && !c.dataPlane && retryAfter(a.retryAfter, 0) > maxAdminRest:
		f.final = true // the person is locked, and not the node busy
		c.pool.verdict(e)
	case a.status == http.StatusTooManyRequests:
		f.turned = true
		f.after = retryAfter(a.retryAfter, defaultRest)
		c.pool.resting(e, f.after, r.ingests)
	case a.status == http.StatusServiceUnavailable && c.dataPlane && lacksLease(p):
		f.turned = true
		f.after = retryAfter(a.retryAfter, 0)
		c.pool.verdict(e)
	case a.status == http.StatusServiceUnavailable:
		// The data plane has done nothing then. A write of the control plane may have been
		// proposed, unless the node lacks a setting for it.
		f.turned = c.dataPlane || p.Missing != ""
		f.after = retryAfter(a.retryAfter, 0)
		c.pool.suspect(e, false)
	case a.status == http.StatusRequestTimeout && c.dataPlane:
		f.turned = true // the node has not read the request, as after a pause of its process
		c.pool.suspect(e, false)
	case a.status >= 500:
		c.pool.suspect(e, true)
	default:
		f.final = true
		c.pool.verdict(e)
	}
	return f
}

// readAnswer reads and closes a response.
func readAnswer(resp *http.Response) (*answer, error) {
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswerBytes+1))
	if err != nil {
		return nil, err
	}
	if len(body) > maxAnswerBytes {
		return nil, fmt.Errorf("the response is over %d bytes", maxAnswerBytes)
	}
	return &answer{status: resp.StatusCode, contentType: resp.Header.Get("Content-Type"), retryAfter: resp.Header.Get("Retry-After"), body: body}, nil
}

// problem makes a *Problem from an error answer. If the answer is not Bursar's but a proxy's, for
// example, the code is "http_<status>".
func problem(a *answer) *Problem {
	p := new(Problem)
	isJSON := strings.HasPrefix(a.contentType, typeProblem) || strings.HasPrefix(a.contentType, typeJSON)
	if !isJSON || json.Unmarshal(a.body, p) != nil || p.Code == "" {
		p = &Problem{Code: "http_" + strconv.Itoa(a.status), Title: http.StatusText(a.status)}
	}
	p.Status = a.status
	return p
}

// retryAfter returns the pause that a value of Retry-After asks for, up to maxRest, or def if it asks for none.
func retryAfter(v string, def time.Duration) time.Duration {
	wait, isNamed := modelattempt.RetryAfter(http.Header{"Retry-After": {v}})
	if !isNamed {
		return def
	}
	return min(wait, maxRest)
}

// discard reads the rest of a body, so that the connection can be reused.
func discard(body io.ReadCloser) {
	_, _ = io.CopyN(io.Discard, body, maxDiscardBytes)
	_ = body.Close()
}

// retryBudget limits retries to a fraction of the calls, so that clients do not overload a cluster
// that is already down. It is safe for concurrent use.
type retryBudget struct {
	mu     sync.Mutex
	tokens float64
}

func (b *retryBudget) earn() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tokens = min(b.tokens+retryTokenPerTry, retryTokens)
}

func (b *retryBudget) spend() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.tokens < 1 {
		return false
	}
	b.tokens--
	return true
}
