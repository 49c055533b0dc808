package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"
)

// Client calls the data plane. It is safe for concurrent use. Make one for the process and keep it.
type Client struct {
	caller   *caller
	opts     Options
	open     openReservations
	commits  commitQueue
	offers   *offerQueue
	unpriced unpricedLog

	unchecked atomic.Int64 // calls that have failed open since a node's latest decision
}

// New returns a client for o. It does not connect. The first call finds out whether an endpoint is
// down. Without o.Endpoints, it reads BURSAR_ENDPOINT, and BURSAR_TOKEN unless o has a token.
func New(o Options) (*Client, error) {
	if len(o.Endpoints) == 0 {
		endpoints, token, err := fromEnvironment(envEndpoint, o.Token == "" && o.TokenSource == nil)
		if err != nil {
			return nil, err
		}
		o.Endpoints = endpoints
		o.Token = cmp.Or(o.Token, token)
	}
	o = o.withDefaults()
	if o.TokenSource != nil && o.Token != "" {
		return nil, errors.New("set Token or TokenSource, but not both")
	}
	if err := checkToken(o.Token); err != nil && o.TokenSource == nil {
		return nil, err
	}
	c, err := newCaller(o.Endpoints, o.Token, o.HTTPClient, o.MaxTries, true)
	if err != nil {
		return nil, err
	}
	if o.TokenSource != nil {
		c.source = &tokenSource{ask: o.TokenSource}
	}
	c.releaser = newReleaser(c, o.Timeout)
	client := &Client{caller: c, opts: o}
	client.offers = newOfferQueue(client)
	return client, nil
}

// Close releases the reservations that are still open, waits for commits under way, sends the queued ones for up to about
// IngestTimeout, and logs what no node confirms in time. It leaves a reservation alone that has OnExpiry, or whose ID, Event
// or Detach was called: another process may end it. Then it ends background work and closes idle connections. It does not
// interrupt calls under way, and a later Commit still charges. A second Close waits for the first. Close recorders first.
func (c *Client) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), c.opts.Timeout)
	defer cancel()
	c.open.end(ctx)
	c.closeCommits()
	c.offers.close(c.opts.Timeout)
	c.caller.releaser.close()
	c.caller.close()
}

// Discard is Close for a cluster that is gone for good, such as a test's. It drops the open reservations and the queued
// commits at once, and logs none of them.
func (c *Client) Discard() {
	for _, r := range c.open.takeAll() {
		r.stopRenewing()
	}
	c.commits.discard()
	c.offers.stop()
	c.caller.releaser.dropped.Store(true)
	c.Close()
}

// Check asks whether a call may be made. A refusal is a decision and no error; an error means that
// there is no decision. With ReserveTTLMS the amounts are held; Reserve does that more
// conveniently, and explains what a retry may leave behind. A retried check may count twice against
// a rate limit, but never against a budget.
func (c *Client) Check(ctx context.Context, req CheckRequest) (*CheckResponse, error) {
	return c.checkUntil(ctx, c.waitUntil(), req)
}

// checkUntil is Check with its own end of ClusterWait.
func (c *Client) checkUntil(ctx context.Context, until time.Time, req CheckRequest) (*CheckResponse, error) {
	start := time.Now()
	d, err := c.decideOne(ctx, until, req)
	if c.failOpen(ctx, err) {
		c.noteFailedOpen(1, err)
		d = degraded()
	}
	if c.opts.OnDecision != nil {
		c.report(req, d, err, time.Since(start))
	}
	if d == nil {
		return nil, err
	}
	return d, nil
}

func (c *Client) decideOne(ctx context.Context, until time.Time, req CheckRequest) (*CheckResponse, error) {
	var d *CheckResponse
	read := func(a *answer) error {
		d = new(CheckResponse)
		if err := decode(a, d); err != nil {
			return err
		}
		if d.Code == "" {
			return errNoDecision
		}
		return nil
	}
	callerSetsWait := req.WaitMS != nil
	var home *endpoint
	var share sharedKind = sharedChecks{c}
	err := c.outlast(ctx, until, func(nodeWait time.Duration) (err error) {
		if !callerSetsWait {
			req.WaitMS = waitMS(nodeWait)
		}
		home, err = c.decide(ctx, "/v1/check", &req, share, req.ReserveTTLMS, req.wait(), read)
		share = nil // a repeat goes alone
		return err
	})
	if err != nil {
		return nil, err
	}
	c.caller.homes.add(d.Reservation, home)
	c.unpriced.note(c.log(), req.Model, d)
	return d, nil
}

// Checks asks about 1 to 100 calls at once. They are decided in order, so a later one cannot have
// what an earlier one reserves.
func (c *Client) Checks(ctx context.Context, reqs []CheckRequest) ([]CheckResponse, error) {
	start := time.Now()
	decisions, err := c.decideSeveral(ctx, reqs)
	cause := err
	if c.failOpen(ctx, err) {
		c.noteFailedOpen(len(reqs), cause)
		decisions = slices.Repeat([]CheckResponse{*degraded()}, len(reqs))
		err = nil
	}
	if c.opts.OnDecision == nil {
		return decisions, err
	}
	took := time.Since(start)
	for i, req := range reqs {
		var d *CheckResponse
		if err == nil {
			d = &decisions[i]
		}
		c.report(req, d, cause, took)
	}
	return decisions, err
}

func (c *Client) decideSeveral(ctx context.Context, reqs []CheckRequest) ([]CheckResponse, error) {
	ttlMS, wait := int64(0), time.Duration(0)
	for i := range reqs {
		ttlMS, wait = max(ttlMS, reqs[i].ReserveTTLMS), max(wait, reqs[i].wait())
	}
	var list List[CheckResponse]
	home, err := c.decide(ctx, "/v1/checks", ChecksRequest{Checks: reqs}, nil, ttlMS, wait, func(a *answer) error {
		list = List[CheckResponse]{}
		if err := unmarshal(a.contentType, a.body, &list); err != nil {
			return err
		}
		if len(list.Items) != len(reqs) {
			return fmt.Errorf("%d decisions on %d checks", len(list.Items), len(reqs))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for i := range reqs {
		c.caller.homes.add(list.Items[i].Reservation, home)
		c.unpriced.note(c.log(), reqs[i].Model, &list.Items[i])
	}
	return list.Items, nil
}

var errNoDecision = errors.New("there is no decision in it")

// waitMS returns the WaitMS of a duration; 0 stands for the default.
func waitMS(d time.Duration) *int64 {
	if d == 0 {
		return nil
	}
	return new(d.Milliseconds())
}

// wait returns how long the caller lets the decision take; 0: the caller has not said.
func (r *CheckRequest) wait() time.Duration {
	if r.WaitMS == nil {
		return 0
	}
	return time.Duration(*r.WaitMS) * time.Millisecond
}

// decide sends one check or several. ttlMS is that of their longest reservation, and wait is how long their
// decisions may take. share is nil for a request that goes alone. It returns the endpoint that has decided.
func (c *Client) decide(ctx context.Context, path string, req any, share sharedKind, ttlMS int64, wait time.Duration, read func(*answer) error) (*endpoint, error) {
	r := &request{path: path, safety: repeatable, tryTimeout: c.opts.TryTimeout, timeout: c.opts.Timeout, read: read}
	r.share = sharing{kind: share, timeout: min(r.tryTimeout, r.timeout)} // a list never takes the wait
	r.allowFor(wait)
	r.decides = true
	r.failsOpen = c.opts.WhenAway == FailOpen
	if ttlMS > 0 {
		r.safety, r.ttl = holding, time.Duration(ttlMS)*time.Millisecond
	}
	err := c.post(ctx, r, req)
	if err == nil {
		c.noteDecided()
	}
	return r.answeredBy, err
}

// post sends r with a body; nil: none.
func (c *Client) post(ctx context.Context, r *request, body any) error {
	if c.takesTyped(body) {
		r.value = body
	} else if body != nil {
		b, err := c.opts.Encoding.marshal(body)
		if err != nil {
			return fmt.Errorf("%s: %w", r.path, err)
		}
		r.body = b
		r.share.item = b
	}
	r.method, r.contentType, r.accept = http.MethodPost, c.opts.Encoding.contentType(), c.opts.Encoding.accept()
	return c.caller.do(ctx, r)
}

// seal gives the event an id and a time, if it has none. It must not change after that, because the
// same id with another body is a conflict.
func (e *Event) seal() {
	if e.ID == "" {
		e.ID = NewEventID()
	}
	if e.At.IsZero() {
		e.At = time.Now().UTC().Truncate(time.Millisecond)
	}
}

func (c *Client) encode(e *Event) ([]byte, error) {
	b, err := c.opts.Encoding.marshal(e)
	if err != nil {
		return nil, fmt.Errorf("event %s: %w", e.ID, err)
	}
	return b, nil
}

// ReleaseReservation frees a hold by its id, on any node. It may be repeated. Errors:
// ErrReservationUnknown, ErrReservationExpired, and ErrUnavailable, after which the hold may still end.
func (c *Client) ReleaseReservation(ctx context.Context, id string) (Usage, error) {
	var out ReleaseResponse
	err := c.outlast(ctx, c.waitUntil(), func(time.Duration) error {
		return c.post(ctx, c.reservationRequest(id, "release", &out), nil)
	})
	return out.Released, err
}

// ExtendReservation makes a hold last for ttl from now (1 s to 48 h), and returns when it expires.
// It may be repeated. Errors are those of ReleaseReservation.
func (c *Client) ExtendReservation(ctx context.Context, id string, ttl time.Duration) (time.Time, error) {
	var out ExtendResponse
	err := c.extend(ctx, c.waitUntil(), id, ExtendRequest{TTLMS: ttl.Milliseconds()}, &out)
	return out.ExpiresAt, err
}

// extend sends a change of a reservation, and outlasts an election or a slow leader until a time.
func (c *Client) extend(ctx context.Context, until time.Time, id string, req ExtendRequest, into any) error {
	mayRepeat := req.Step != 0 || len(req.Add) == 0
	if !mayRepeat { // it could add its amounts again each time
		until = time.Time{}
	}
	return c.outlast(ctx, until, func(nodeWait time.Duration) error {
		patient := req
		patient.WaitMS = nodeWait.Milliseconds()
		return c.post(ctx, c.reservationRequest(id, "extend", into).allowFor(nodeWait), patient)
	})
}

func (c *Client) reservationRequest(id, verb string, into any) *request {
	return &request{
		path: "/v1/reservations/" + url.PathEscape(id) + "/" + verb, reservation: id,
		safety: repeatable, tryTimeout: c.opts.TryTimeout, timeout: c.opts.Timeout,
		read: func(a *answer) error { return unmarshal(a.contentType, a.body, into) },
	}
}
