package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Reservation is an amount that is held from admission until the real cost is known. Commit it with
// what the call has used, or Release it if the call was not made. Otherwise it expires once it is no
// longer renewed. Safe for concurrent use.
type Reservation struct {
	client      *Client
	request     CheckRequest
	decision    *CheckResponse
	granted     time.Time
	idRead      atomic.Bool // the program may have given the id to another process
	hasHeadroom atomic.Bool // by its latest grant
	queued      bool        // the client's recorder has taken the event; under the mutex of its commitQueue

	mu      sync.Mutex
	expires time.Time
	event   *Event // set by the first Event or Commit
	done    bool   // the event is recorded, or its estimate is charged
	grown   Usage  // what has been added to the request's usage

	estimate *Event // in place of a rejected event
	outcome  error  // of a Commit that is done

	renewal *time.Timer // nil: it is not renewed; under mu

	growing sync.Mutex // one Grow at a time: their steps are in order
	step    int64      // of the latest Grow
}

// Reserve asks whether a call may be made, and holds its amounts for ttl (1 s to 48 h). A refusal is
// a *DeniedError, which matches ErrDenied. After any other error there is no decision.
//
// The client renews the reservation until Commit, Event, Release or Detach, until ctx ends, and for an hour at most.
// So pass a context that lasts as long as the call. ttl is how long the amounts stay held after that, or after a crash.
//
// If the answer is lost or ctx ends before it, the client releases what the check may have reserved. It retries
// one lost answer, and returns a second as ErrUnavailable and ErrOutcomeUnknown.
func (c *Client) Reserve(ctx context.Context, req CheckRequest, ttl time.Duration) (*Reservation, error) {
	r, err := c.reserveUntil(ctx, c.waitUntil(), req, ttl)
	if err == nil {
		r.keepAlive(ctx, ttl)
	}
	return r, err
}

// reserveUntil is Reserve without renewals, and with its own end of ClusterWait.
func (c *Client) reserveUntil(ctx context.Context, until time.Time, req CheckRequest, ttl time.Duration) (*Reservation, error) {
	req.ReserveTTLMS = ttl.Milliseconds()
	if req.ReserveTTLMS <= 0 {
		return nil, errors.New("a reservation needs a ttl of at least a second")
	}
	d, err := c.checkUntil(ctx, until, req)
	if err != nil {
		return nil, err
	}
	if !d.Allowed {
		return nil, &DeniedError{Decision: d}
	}
	r := &Reservation{client: c, request: req, decision: d, granted: time.Now().UTC().Truncate(time.Millisecond)}
	r.hasHeadroom.Store(d.Headroom > 0)
	if d.ExpiresAt != nil {
		r.expires = *d.ExpiresAt
	}
	if d.Reservation != "" && req.OnExpiry == nil {
		c.open.add(r)
	}
	return r, nil
}

// Detach leaves the reservation for somebody else to end by its id: the client neither renews it, nor releases it at Close.
func (r *Reservation) Detach() {
	r.stopRenewing()
	r.client.open.remove(r)
}

// ID returns the reservation's id. It is empty if nothing is held: under FailOpen, or if no budget
// applies. From then on the client's Close does not release the reservation, since another process may end it by its id.
func (r *Reservation) ID() string {
	r.idRead.Store(true)
	return r.decision.Reservation
}

// Decision returns the decision that granted the reservation.
func (r *Reservation) Decision() *CheckResponse { return r.decision }

// Degraded reports whether the client has granted the call by itself, because Bursar was away.
func (r *Reservation) Degraded() bool { return r.decision.Degraded }

// ExpiresAt returns when the hold ends; the zero time if nothing is held.
func (r *Reservation) ExpiresAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.expires
}

// Event returns the event that settles the reservation with what the call has used, for a Recorder
// or for Ingest. The first call of Event or Commit fixes its id, time and amounts. Later calls
// return the same event, whatever they are given. From then on Release does nothing.
func (r *Reservation) Event(used Usage) Event {
	r.Detach()
	return *r.seal(Event{Usage: used})
}

// Commit records what the call has used. That amount is charged, and the rest of the hold is free.
// It charges even if the hold has expired. nil means that Bursar has the event on disk.
//
// If no node confirms the event within Timeout, or ctx ends, the client goes on sending it in the background until Close.
// The error then matches ErrQueued as well as its cause, and needs no action. After ErrUnauthorized or ErrForbidden the
// event is kept likewise, but only a valid token can send it.
//
// An invalid event, as with a misspelt metric, is a *RejectedError. The reserved amount is then charged in its place, unless
// the ledger has the event's id already. After any other error the usage is logged and may not be recorded: the queue is full
// (ErrRecorderFull), or the client is closed (ErrClosed).
//
// A repeated Commit sends the same event under the same id, so nothing is charged twice.
func (r *Reservation) Commit(ctx context.Context, used Usage) error {
	return r.CommitEvent(ctx, Event{Usage: used})
}

// CommitEvent is Commit with an event of your own, if the model, time or metadata differ from the
// request's. Empty fields are taken from the request.
func (r *Reservation) CommitEvent(ctx context.Context, e Event) error {
	sealed := r.seal(e)
	r.mu.Lock()
	done, outcome := r.done, r.outcome
	r.mu.Unlock()
	if done {
		return outcome
	}
	defer r.client.commits.begin()()
	r.Detach()
	rejected, err := r.send(ctx, sealed)
	switch {
	case rejected != nil:
		return r.endRejected(ctx, sealed, rejected)
	case err != nil:
		return r.queue(sealed, err)
	}
	r.finish(nil)
	return nil
}

// finish notes that the call is charged, and what a repeated Commit returns.
func (r *Reservation) finish(outcome error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.done = true
	r.outcome = outcome
}

// send ingests an event of the reservation within Timeout. After rejected, sending it again would not help. After err, it may.
func (r *Reservation) send(ctx context.Context, e *Event) (rejected *RejectedError, err error) {
	c := r.client
	b, err := c.encode(e)
	if err != nil {
		return &RejectedError{Rejection: rejection(0, e.ID, err), cause: fmt.Errorf("%w: %w", ErrInvalidRequest, err)}, nil
	}
	commit := c.ingestRequest("")
	commit.bounded = true
	commit.timeout = c.opts.Timeout
	if r.Degraded() { // the cluster was away a moment ago, and the caller has waited for it once
		commit.timeout = min(commit.timeout, c.opts.TryTimeout)
	}
	commit.share = sharing{kind: sharedCommits{c}, item: b, timeout: min(commit.tryTimeout, commit.timeout)}
	resp, err := c.ingest(ctx, commit, []record{{bytes: b, reservation: e.Reservation}})
	switch {
	case refusesBody(err):
		return &RejectedError{Rejection: rejection(0, e.ID, err), cause: err}, nil
	case err == nil && len(resp.Rejected) > 0:
		return &RejectedError{Rejection: resp.Rejected[0]}, nil
	}
	return nil, err
}

// seal fixes the event at the first call.
func (r *Reservation) seal(e Event) *Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.event != nil {
		return r.event
	}
	if e.At.IsZero() {
		e.At = r.granted // so a call that outlasts a period is charged to the one that holds it
	}
	e.seal()
	r.fillFromRequest(&e)
	r.event = &e
	return r.event
}

// fillFromRequest completes an event of the reservation, and gives it copies of its maps and lists. r.mu is held.
func (r *Reservation) fillFromRequest(e *Event) {
	if e.Account == "" {
		e.Account = r.request.Account
	}
	if e.Entities == nil {
		e.Entities = r.request.Entities
	}
	if e.Key == "" {
		e.Key = r.request.Key
	}
	if e.Conditions.empty() && (e.Model == "" || e.Model == r.request.Model) {
		e.Conditions = r.request.Conditions
	}
	if e.Model == "" {
		e.Model = r.request.Model
	}
	if e.ServiceTier == "" {
		e.ServiceTier = r.request.ServiceTier
	}
	if e.Member == "" {
		e.Member = r.request.Member
	}
	if len(e.Subjects) == 0 {
		e.Subjects = r.request.Subjects
	}
	e.Reservation, e.Subjects = r.decision.Reservation, maps.Clone(e.Subjects)
	e.Usage, e.Metadata = maps.Clone(e.Usage), maps.Clone(e.Metadata)
	e.PriceAs, e.Parts = slices.Clone(e.PriceAs), cloneParts(e.Parts)
	e.Uncertain, e.ProviderUsage = slices.Clone(e.Uncertain), maps.Clone(e.ProviderUsage)
	e.RawUsage = cloneRawUsage(e.RawUsage).(map[string]any)
}

// Release gives the hold back. It does nothing once Event or Commit has been called, so you can
// defer it right after Reserve: it cannot take the hold from a commit whose answer was lost. It is
// no error if the hold has expired. If ctx has ended, no node answers, or a token of TokenSource is
// refused, the client goes on trying.
func (r *Reservation) Release(ctx context.Context) error {
	r.mu.Lock()
	skip := r.event != nil || r.decision.Reservation == ""
	r.mu.Unlock()
	if skip {
		return nil
	}
	r.stopRenewing()
	open := r.client.open.remove(r)
	_, err := r.client.ReleaseReservation(ctx, r.decision.Reservation)
	if errors.Is(err, ErrReservationExpired) {
		return nil
	}
	worthAnotherTry := ctx.Err() != nil || r.client.caller.mayPassLater(err)
	if open && err != nil && worthAnotherTry {
		r.client.caller.releaser.later(r.ID(), r.ExpiresAt())
	}
	return err
}

// Extend makes the hold last for ttl from now.
func (r *Reservation) Extend(ctx context.Context, ttl time.Duration) error {
	if r.decision.Reservation == "" {
		return nil
	}
	at, err := r.client.ExtendReservation(ctx, r.decision.Reservation, ttl)
	if err != nil {
		return err
	}
	r.mu.Lock()
	r.expires = at
	r.mu.Unlock()
	return nil
}

// Grow adds amounts to the hold and makes it last for ttl from now, if every budget has room for all
// of them. It is for a call that turns out to need more than was held, such as a stream. A refusal is
// a *DeniedError, and the hold stays as it was: what it covers may still be used. After any other
// error the hold may have grown; calling Grow again may then hold too much until the call is settled,
// and never too little.
func (r *Reservation) Grow(ctx context.Context, ttl time.Duration, add Usage) error {
	return r.grow(ctx, ExtendRequest{TTLMS: ttl.Milliseconds(), Add: add})
}

// growAs is grow for a call that goes on with another model or provider. What is held, and what req adds, are priced
// by as from now on. The hold never shrinks.
func (r *Reservation) growAs(ctx context.Context, as Part, req ExtendRequest) error {
	req.As = &as
	if err := r.grow(ctx, req); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.request.Model, r.request.ServiceTier, r.request.Conditions = cmp.Or(as.Model, r.request.Model), as.ServiceTier, as.Conditions
	return nil
}

func (r *Reservation) grow(ctx context.Context, req ExtendRequest) error {
	_, err := r.growWithRemaining(ctx, r.client.waitUntil(), req)
	return err
}

func (r *Reservation) growWithRemaining(ctx context.Context, until time.Time, req ExtendRequest) (remaining Usage, err error) {
	if r.decision.Reservation == "" {
		return nil, nil
	}
	r.growing.Lock()
	defer r.growing.Unlock()
	r.step++
	req.Step = r.step
	d := new(CheckResponse)
	r.hasHeadroom.Store(false) // the node may find none, and its response may be lost
	err = r.client.extend(ctx, until, r.decision.Reservation, req, d)
	if err != nil {
		return nil, err
	}
	if !d.Allowed {
		return nil, &DeniedError{Decision: d}
	}
	r.hasHeadroom.Store(d.Headroom > 0)
	r.mu.Lock()
	defer r.mu.Unlock()
	for capability, amount := range req.Add {
		if r.grown == nil {
			r.grown = Usage{}
		}
		r.grown[capability] += amount
	}
	if d.ExpiresAt != nil {
		r.expires = *d.ExpiresAt
	}
	return d.Remaining, nil
}

// shrink gives amounts of the hold back. It numbers req the first time, so a repeat with the same req removes nothing more.
func (r *Reservation) shrink(ctx context.Context, req *ExtendRequest) error {
	r.growing.Lock()
	defer r.growing.Unlock()
	if req.Step == 0 {
		r.step++
		req.Step = r.step
	}
	return r.client.post(ctx, r.client.reservationRequest(r.decision.Reservation, "extend", new(CheckResponse)), *req)
}

// begin tells the cluster that the call of a standing reservation has begun.
func (r *Reservation) begin(ctx context.Context, ttl time.Duration) error {
	return r.client.post(ctx, r.client.reservationRequest(r.decision.Reservation, "extend", new(CheckResponse)), ExtendRequest{TTLMS: ttl.Milliseconds(), Begun: true})
}

// stillAmple reports whether the hold's node says that no limit is near. It asks for no more time, which would cost a row an entry.
func (r *Reservation) stillAmple(ctx context.Context) (bool, error) {
	d := new(CheckResponse)
	err := r.client.post(ctx, r.client.reservationRequest(r.decision.Reservation, "extend", d), ExtendRequest{TTLMS: time.Second.Milliseconds()})
	return d.Ample, err
}

// ExtendRequest is the body of POST /v1/reservations/{id}/extend.
type ExtendRequest struct {
	TTLMS int64 `json:"ttl_ms"`
	Add   Usage `json:"add,omitempty"`  // what the hold is to grow by
	Step  int64 `json:"step,omitempty"` // the number of this growth, 1 and up; a repeat of one that was made adds nothing
	// As is the model, tier and conditions by which the hold is priced from now on; it has no usage. If
	// what is held costs more that way, the hold grows by the difference. Policies are not asked again.
	As *Part `json:"as,omitempty"`
	// Parts replace those of the check, as when a further model runs once more. If they cost more, the hold grows by
	// the difference. Policies are not asked again.
	Parts []Part `json:"parts,omitempty"`
	// Remove is what the hold is to shrink by. It needs a Step, and goes with none of Add, As, Parts and Begun.
	Remove Usage `json:"remove,omitempty"`
	// Begun says that the call of a standing reservation has begun.
	Begun bool `json:"begun,omitempty"`
	// WaitMS is how long the change may take where it needs the leader, up to 10,000. 0: a second.
	WaitMS int64 `json:"wait_ms,omitempty"`
	// Estimate replaces OnExpiry.Estimate when the hold grows; empty: it has none any more.
	Estimate string `json:"estimate,omitempty"`
}

// ExtendResponse answers an extend.
type ExtendResponse struct {
	ExpiresAt time.Time `json:"expires_at"`
}

// ReleaseResponse answers a release with the amounts set free.
type ReleaseResponse struct {
	Released Usage `json:"released"`
}
