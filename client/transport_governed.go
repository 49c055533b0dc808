package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/promptcache"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// Bounds of a governed call.
const (
	aiHoldTTL    = time.Minute // of a hold; it is renewed as long as the call runs
	aiRenewEvery = aiHoldTTL / 3
	quoteTimeout = 200 * time.Millisecond
)

// Governed is one call to a provider between its check and its event. Safe for concurrent use once it
// has been sent.
//
// Invariants:
//   - It ends once, in one of two ways: its event goes to the journal, or it cost nothing and its hold
//     is released. end decides who does that.
//   - What meter has as reserved is never more than the cluster has granted, and is priced for route.
//   - While it runs, the reader of the response, the one who closes it and the clock all look at how far
//     it has come. Only the one who has the turn touches meter, parts, runs and progress.
type Governed struct {
	t        *Transport
	request  *provider.Request
	said     string // the model as the client named it
	route    Route
	main     Part         // see requested
	served   []Part       // see transport_served_model.go
	usual    servedModel  // see usualServed
	asked    CheckRequest // who calls
	decision *CheckResponse
	event    Event // as the journal has it; Usage is what is held
	began    time.Time
	at       time.Time // of its event

	reservation *Reservation
	waited      bool // for what other calls have reserved

	// choice is the gateway's, if it has given one; see transport_provider_budget.go.
	choice *failover.Choice
	// reservedFor is the provider that the present reservation names in its subjects. Empty: it names none, or is given back.
	reservedFor string

	turn  chan struct{} // a lock that may be held while the cluster is asked
	meter meter.Call
	parts []Part           // that are reserved for further models
	runs  map[string]int64 // of further models, by which parts have grown
	progress

	awaited atomic.Bool // the reader of a stream waits for the provider

	traceParent, traceState string
	failure                 atomic.Pointer[string] // of the latest Send
	rejected                atomic.Bool            // see RequestWasRejected

	again   askAgain      // asks the provider for a response that it stores; nil: it stores none
	resent  bool          // it was sent again after a reset that does not prove that it was unread
	once    bool          // it has side effects, so such a reset ends it
	payload *payload      // of the latest request
	spare   bool          // another provider can take the call if this one fails unbilled
	memory  *bodies.Lease // of the response; nil: it is not counted
	makeWay func() bool   // see BeforeCut
	hangUp  func()        // ends the call at the provider

	mu      sync.Mutex
	ended   bool
	renew   *time.Timer
	spares  []*Reservation // see transport_reserve_spare.go
	settles *Reservation   // the one that its event names; changing it takes the turn, too

	cacheStake promptcache.Stake

	missedRenewals atomic.Int64 // in a row; see transport_reserve_renewal.go
	orphaned       atomic.Bool  // a reservation that it cannot release may name its event; see transport_reserve_void.go
}

func (t *Transport) newGoverned(r *provider.Request, who CheckRequest, to Route) *Governed {
	g := &Governed{t: t, request: r, said: r.Model, asked: who, began: time.Now(), turn: make(chan struct{}, 1)}
	g.at = g.began
	g.choice = to.Choice
	g.take(to)
	return g
}

// take makes the call one of that provider.
func (g *Governed) take(to Route) {
	g.route, g.request.Model, g.asked.Alias = to, to.Model, to.Alias
	if to.ProviderID != "" {
		g.asked.Provider = to.ProviderID
	}
	g.tagProvider()
	g.main = g.mainPart()
	g.meterAtRoute()
	g.meter.RestoreHold()
	g.recall()
}

// recall reads what the account's earlier calls teach about this one.
func (g *Governed) recall() {
	g.meter.Recall()
	g.meter.Known, g.served, g.usual = g.t.prefixes.Known(&g.meter), g.servedAlternatives(), g.usualServed()
	if g.request.Limit > 0 && g.mayBeServedBy(g.meter.MayPassLimit) {
		g.meter.DistrustLimit()
	}
}

// meterAtRoute tells the meter of the call's request and provider.
func (g *Governed) meterAtRoute() {
	m := &g.meter
	m.Request, m.History, m.Count = g.request, &g.t.history, g.t.Count
	m.Account, m.Provider, m.Model = g.tenant(), g.route.Provider, g.route.Model
	switch {
	case g.route.Finishes:
		m.Hangup = meter.Finishes
	case g.route.Drains:
		m.Hangup = meter.Drains
	default:
		m.Hangup = meter.Cancels
	}
}

// tenant names whose call it is. A program that has only a key does not know its account.
func (g *Governed) tenant() string { return cmp.Or(g.asked.Account, g.asked.Key) }

func (g *Governed) lock()   { g.turn <- struct{}{} }
func (g *Governed) unlock() { <-g.turn }

// EventID returns the id that the call's line will have in the ledger; empty for a call that is free.
func (g *Governed) EventID() string { return g.event.ID }

// Event returns the event of a call that is under way: its amounts are what is held.
func (g *Governed) Event() Event { return g.event }

// Decision returns the decision that admitted the call.
func (g *Governed) Decision() *CheckResponse { return g.decision }

// Age returns how long ago the call was admitted.
func (g *Governed) Age() time.Duration { return time.Since(g.began) }

// Note adds to the metadata of the call's line. It must not be called once the call has been sent.
func (g *Governed) Note(pairs map[string]string) { g.event.Metadata = g.with(pairs) }

// with returns the metadata with more pairs.
func (g *Governed) with(pairs map[string]string) map[string]string {
	m := make(map[string]string, len(g.event.Metadata)+len(pairs))
	maps.Copy(m, g.event.Metadata)
	maps.Copy(m, pairs)
	return m
}

// end reports whether the caller is the one who ends the call.
func (g *Governed) end() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended {
		return false
	}
	g.ended = true
	g.releaseSpares()
	if g.renew != nil {
		g.renew.Stop()
	}
	return true
}

func (g *Governed) hasEnded() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.ended
}

// Release gives the hold back, of a call that cost nothing. It does nothing once the call has ended.
// It is for the gateway alone.
func (g *Governed) Release() {
	if g.drop() {
		go g.releaseReservation()
	}
}

// drop reports whether the caller is the one who ends the call, without a line.
func (g *Governed) drop() bool {
	if g.event.ID == "" || !g.end() {
		return false
	}
	g.cacheStake.Withdraw(0)
	if !g.mayExpire() || !g.t.journalUnsent(g.event) {
		g.t.journal().Drop(g.event.ID)
	}
	return true
}

func (g *Governed) releaseReservation() {
	var err error
	if g.event.Reservation != "" {
		_, err = g.t.Client.ReleaseReservation(context.Background(), g.event.Reservation)
	}
	if g.orphaned.Load() || outOfReach(err) { // a node would charge it, or has
		g.t.void(g.event)
	} else {
		g.t.dropUnsent(g.event.ID)
	}
}

// shortPayload is the longest body that is not worth letting go of. net/http sends a bytes.Reader in one write with the header.
const shortPayload = 2 << 10

// payload is the body of a request to a provider. A transport refers to its request for as long as the response
// streams, and a coding agent's prompt takes far more memory than the rest of its call.
type payload struct{ pieces [][]byte }

func (p *payload) size() (n int64) {
	for _, piece := range p.pieces {
		n += int64(len(piece))
	}
	return n
}

func (p *payload) open() (io.ReadCloser, error) {
	if p.size() <= shortPayload {
		return io.NopCloser(bytes.NewReader(bytes.Join(p.pieces, nil))), nil
	}
	// It refers to no piece that it has read, and returns io.EOF with the last. Its WriteTo spares io.Copy a buffer, as when
	// the body is hashed for a signature.
	rest := net.Buffers(slices.Clone(p.pieces))
	return io.NopCloser(&rest), nil
}

// Forget lets go of the request's body, once Send has returned the response that is passed on. The call cannot be sent again.
// It is for the gateway alone.
func (g *Governed) Forget() {
	g.lock()
	defer g.unlock()
	g.forget()
}

func (g *Governed) forget() {
	if g.request.Forget(); g.payload != nil {
		g.payload.pieces = nil
	}
}

// Why a call has failed, besides the Code of a refusal.
const (
	FailureCanceled    = "canceled"             // the caller disconnected before the end
	FailureInterrupted = "interrupted"          // the gateway or program stopped
	FailureTimeout     = "timeout"              // the provider took too long
	FailureConnection  = "provider_unavailable" // there was no connection, or it broke
	FailureProvider    = "provider_error"       // a response that began well ended in an error
)

// Failure returns why a call that was sent got no whole response: the Code of a refusal, or one of the
// Failure constants. It is empty while the call runs, and for a whole response of any status. It is safe for concurrent use.
func (g *Governed) Failure() string {
	if why := g.failure.Load(); why != nil {
		return *why
	}
	return ""
}

// Trace returns the headers traceparent and tracestate of the request. Call it after Send.
func (g *Governed) Trace() (parent, state string) { return g.traceParent, g.traceState }

// fail keeps the first cause: later ones follow from it.
func (g *Governed) fail(why string) { g.failure.CompareAndSwap(nil, &why) }

// stopCause names why Bursar has stopped a call.
func stopCause(stopped error) string {
	if denied, ok := errors.AsType[*DeniedError](stopped); ok {
		return string(denied.Decision.Code)
	}
	if errors.Is(stopped, errInterrupted) {
		return FailureInterrupted
	}
	return string(CodeUnavailable)
}

// breakCause names an error of sending a request or reading its response.
func breakCause(err error) string {
	slow, ok := errors.AsType[net.Error](err)
	switch {
	case errors.Is(err, ErrStopped):
		return stopCause(err)
	case errors.Is(err, context.Canceled):
		return FailureCanceled
	case ok && slow.Timeout():
		return FailureTimeout
	}
	return FailureConnection
}

// Client returns the client that has admitted the call, so that a Watcher can have its event priced.
func (g *Governed) Client() *Client { return g.t.Client }
