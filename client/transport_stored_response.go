package client

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/estimate"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A response that is made in the background reports its usage only when it is asked for after its
// end. A response whose stream broke off does the same, if the provider stores it. So the ledger has
// the true usage instead of an estimate.
const (
	laterFirst = 50 * time.Millisecond // until the response is asked for the first time
	laterMost  = 10 * time.Second      // between two questions that are answered, at most, unless the response is queued
	laterBusy  = time.Minute           // between two that are not
	laterGone  = 5                     // failures in a row after which a response counts as lost
	laterGiven = 24 * time.Hour        // how long a response may take to end
	laterKept  = 30 * 24 * time.Hour   // how long providers store one

	responsesPath = "/v1/responses"
	markNoUsage   = "usage.missing"
)

// askAgain asks a provider for a response that it stores. status is 0 if the provider did not answer.
type askAgain func(id string) (a *provider.Answer, status int)

// askAgainFor returns an askAgain that uses the headers of the call itself, or nil.
func askAgainFor(r *provider.Request, base http.RoundTripper, out *http.Request, like *bodies.Lease) askAgain {
	if !r.Kept() && (!r.Background || r.Endpoint.Path != responsesPath) { // one in the background is kept for a while in any case
		return nil
	}
	get := out.Clone(context.WithoutCancel(out.Context()))
	get.Method, get.Body, get.GetBody, get.ContentLength = http.MethodGet, nil, nil, 0
	return func(id string) (*provider.Answer, int) {
		ctx, cancel := context.WithTimeout(get.Context(), laterMost)
		defer cancel()
		req := get.Clone(ctx)
		req.URL = get.URL.JoinPath(id)
		resp, err := base.RoundTrip(req)
		if err != nil {
			return nil, 0
		}
		defer resp.Body.Close()
		memory := like.Another()
		defer memory.Release()
		body, err := memory.ReadAll(resp.Body, resp.ContentLength, memory.ResponseLimit())
		switch {
		case resp.StatusCode != http.StatusOK:
			return nil, resp.StatusCode
		case errors.Is(err, bodies.ErrFull): // that says nothing about the response, so it is asked for again
			return nil, http.StatusTooManyRequests
		case err != nil:
			return nil, 0
		}
		a := provider.ReadAnswer(r, body)
		if !a.Told && (a.Broken || a.ID == "") { // not the response: an error with status 200, or a proxy's page
			return nil, 0
		}
		return a, resp.StatusCode
	}
}

// late has the stored responses whose usage is not known yet.
type late struct {
	awaited fair.Memo[string, *awaited] // by the response's id

	once   sync.Once
	closed chan struct{}
	stop   sync.Once
}

// awaited is a call whose response has not reported its usage.
//
// Invariant: its usage is recorded once. Until booked is set, the one who asks the provider does it. From
// then on the first who sees the usage records what booked lacks, under an id that follows from booked's.
type awaited struct {
	g     *Governed
	shown chan *provider.Answer // the response with its usage, as a client has fetched it

	// These belong to the one who asks the provider.
	queuedAt     time.Time // when a question last found the response in the provider's queue
	isQueued     bool      // by the provider's latest word before the end
	endedInQueue bool

	mu     sync.Mutex
	booked *Event // the estimate, after the asking was given up
}

func (l *late) closing() <-chan struct{} {
	l.once.Do(func() { l.closed = make(chan struct{}) })
	return l.closed
}

func (l *late) close() {
	l.closing()
	l.stop.Do(func() { close(l.closed) })
}

// await has Transport.Watch look out for a response.
func (g *Governed) await(id string) *awaited {
	w := &awaited{g: g, shown: make(chan *provider.Answer, 1)}
	fair.Remember(&g.t.late.awaited, g.event.Account, id, w, laterKept)
	return w
}

// errClosed says that the transport was closed while a response was awaited.
var errClosed = errors.New("the transport is closed")

// ask asks for a response until it has ended. It returns nil if the response is lost or does not report
// its usage. A response in the background goes on whatever happens to these questions, so it is given up
// only if the provider says that it does not have it.
func (w *awaited) ask(id string) (*provider.Answer, error) {
	g := w.g
	wait := laterMost
	for try, failures := 0, 0; failures < laterGone && g.Age() < laterGiven || try == 0; try++ {
		select {
		case a := <-w.shown:
			return a, nil
		case <-g.t.late.closing():
			return nil, errClosed
		case <-time.After(backoff(laterFirst, wait, try)):
		}
		a, status := g.again(id)
		switch wait = laterBusy; {
		case a != nil && (a.Told || g.request.Background && a.Unbilled()):
			return a, nil
		case a != nil && !a.Pending:
			w.endedInQueue = w.isQueued && a.Withdrawn
			return nil, nil
		case a != nil && a.Queued: // it may wait there for hours
			w.isQueued, w.queuedAt = true, time.Now()
			wait, failures = min(max(laterMost, g.Age()/10), laterBusy), 0
		case a != nil:
			w.isQueued = false
			wait, failures = laterMost, 0
		case status == http.StatusNotFound, status == http.StatusGone, !g.request.Background && status != http.StatusTooManyRequests:
			failures++
		}
	}
	return nil, nil
}

// settleLater records what a response reports after its end. If it reports nothing, it records an
// estimate from what had come.
func (g *Governed) settleLater(sofar *provider.Answer, w *awaited) {
	w.isQueued = sofar.Queued
	w.settle(sofar.ID, func() *Event {
		if !w.queuedAt.IsZero() {
			g.meter.WasQueuedAt(w.queuedAt)
		}
		if w.endedInQueue {
			g.meter.EndedInQueue()
		}
		if g.request.Background { // it has gone on without a listener
			g.meter.WentOnUntil(time.Now())
			sofar.Uncertain = append(sofar.Uncertain[:min(len(sofar.Uncertain), MaxUncertain-1)], markNoUsage)
		}
		return g.book(sofar)
	})
}

// settle records the response's usage, or has estimate record the call without it.
func (w *awaited) settle(id string, estimate func() *Event) {
	g := w.g
	a, err := w.ask(id)
	if err != nil {
		g.end() // the journal has it
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if a == nil && len(w.shown) > 0 {
		a = <-w.shown
	}
	if a == nil {
		w.booked = estimate()
		return
	}
	if a.Unbilled() {
		g.unbilled()
	} else {
		g.book(a)
	}
	fair.Forget(&g.t.late.awaited, g.event.Account, id)
}

// ResumeAt records a call that an earlier process has begun, at a provider that keeps its answers. It
// records the usage that the answer tells, or e as it is. out is a request that would make such a
// call, and to its route. ResumeAt returns when the call is recorded, or the transport is closed.
// It is for the gateway alone.
func (t *Transport) ResumeAt(to Route, e Event, answer string, base http.RoundTripper, out *http.Request) {
	r := &provider.Request{Endpoint: provider.Find(responsesPath), Model: e.Model, Tier: e.ServiceTier, Speed: e.Speed, Region: e.Region, Choices: 1, Background: true}
	r.Quality = e.Quality // it says which search tool was offered
	r.CostInDollars = provider.StatesDollars(out.URL.Hostname())
	if n := len(e.PriceAs); n > 0 {
		r.Model = e.PriceAs[n-1] // the client's name for it
	}
	to.Model = e.Model
	to.StandIns = map[string]string{e.Model: pricename.StandInOf(e.PriceAs)}
	g := t.newGoverned(r, CheckRequest{Account: e.Account}, to)
	g.event, g.again = e, askAgainFor(r, base, out, nil)
	if !e.At.IsZero() {
		g.began = e.At
	}
	if e.Reservation != "" { // if the hold ran out, its node would charge it before the usage is known
		_, _ = t.Client.ExtendReservation(context.Background(), e.Reservation, aiHoldTTL)
		g.keepAlive(e.Reservation)
	}
	w := g.await(answer)
	w.settle(answer, func() *Event {
		g.end()
		if w.endedInQueue {
			e.Usage, e.Parts = Usage{"requests": 1, "input_tokens": e.Usage["input_tokens"]}, nil
		}
		e.Metadata = g.with(map[string]string{"answer": answer})
		estimate.MakeRoom(e.Metadata)
		t.journal().Settle(e)
		return &e
	})
}
