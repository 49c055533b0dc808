package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/client/provider"
)

// Bounds of a governed call.
const (
	aiHoldTTL      = time.Minute // of a hold; it is renewed as long as the call runs
	aiRenewEvery   = aiHoldTTL / 3
	quoteTimeout   = 200 * time.Millisecond
	maxWholeAnswer = 64 << 20 // of an answer that comes in one piece
)

// Governed is one call to an AI company between its check and its event. It ends in exactly one of two ways: its event
// goes to the journal, once, or it cost nothing and its hold is released. Safe for concurrent use.
type Governed struct {
	t        *Transport
	request  *provider.Request
	guess    guess
	asked    CheckRequest // without what is held
	decision *CheckResponse
	event    Event // as the journal has it; Usage is what is held
	began    time.Time

	reservation *Reservation

	// These belong to the one who reads the answer.
	hold    hold
	growing *growth   // nil: none is under way
	grown   time.Time // when the last one was answered

	again func(id string) (*provider.Answer, error) // asks the provider for an answer that it keeps; nil: it keeps none

	mu    sync.Mutex
	ended bool
	later bool // its usage is being asked for
	renew *time.Timer
}

// Admit asks whether the call may be made, and holds what it will probably take; with holdAll, for a
// provider that bills an answer that nobody reads, all that it can take. Errors: *DeniedError,
// *Problem, ErrUnavailable; Refused makes an answer of them.
func (t *Transport) Admit(ctx context.Context, r *provider.Request, who CheckRequest, holdAll bool) (*Governed, error) {
	who.Model, who.ServiceTier = r.Model, tierOf(r.Tier)
	g := &Governed{t: t, request: r, asked: who, guess: t.habits.of(r.Model), began: time.Now()}
	if r.Endpoint.Free {
		who.Usage = Usage{"requests": 0} // the policy decides; no budget is asked
		d, err := t.Client.Check(ctx, who)
		if err == nil && !d.Allowed {
			err = &DeniedError{Decision: d}
		}
		g.decision = d
		return g, err
	}
	if err := t.measure(ctx, r, r.Model, &g.guess.measures); err != nil {
		return nil, err
	}
	g.hold = newHold(r, g.guess, holdAll)
	who.Usage = g.hold.amounts()
	if err := t.affordable(ctx, r.Endpoint, who, who.Usage); err != nil {
		return nil, err
	}
	who.OnExpiry = &OnExpiry{EventID: NewEventID()} // if this machine is lost, what is held counts
	reservation, err := t.reserve(ctx, who)
	if denied, ok := errors.AsType[*DeniedError](err); ok && kindOf(denied.Decision.Code) == provider.NoBudget && !holdAll && g.hold.begin(r, g.guess) {
		who.Usage = g.hold.amounts() // near the end of a budget, a stream begins with less
		reservation, err = t.reserve(ctx, who)
	}
	g.event = Event{
		ID: who.OnExpiry.EventID, Account: who.Account, Entities: who.Entities, Key: cmp.Or(who.KeyID, who.Key), Member: who.Member, Usage: who.Usage,
		Model: who.Model, ServiceTier: who.ServiceTier, At: g.began.UTC().Truncate(time.Millisecond),
	}
	if err != nil {
		if errors.Is(err, ErrOutcomeUnknown) || errors.Is(err, ctx.Err()) { // something may be held
			go t.void(g.event)
		}
		return nil, err
	}
	g.reservation, g.decision, g.event.Reservation = reservation, reservation.Decision(), reservation.ID()
	if g.event.Reservation != "" {
		g.renew = time.AfterFunc(aiRenewEvery, g.extend)
	}
	if g.decision.Holds == HoldsFull && !r.Stream {
		if err := g.holdFull(ctx); err != nil {
			g.Release()
			return nil, err
		}
	}
	return g, nil
}

// holdFull makes the hold as large as the answer can be.
func (g *Governed) holdFull(ctx context.Context) error {
	full := newHold(g.request, g.guess, true)
	add := full.output - g.hold.output
	if add <= 0 || g.event.Reservation == "" {
		return nil
	}
	if err := g.reservation.Grow(ctx, aiHoldTTL, Usage{"output_tokens": add}); err != nil {
		return err
	}
	g.hold = full
	g.event.Usage = full.amounts()
	return nil
}

// tierOf returns a company's service tier as prices know it.
func tierOf(s string) string {
	switch s {
	case "batch", "flex", "priority":
		return s
	}
	return ""
}

// EventID returns the id that the call's line will have in the ledger; empty for a call that is free.
func (g *Governed) EventID() string { return g.event.ID }

// Event returns the event of a call that is under way: its amounts are what is held.
func (g *Governed) Event() Event { return g.event }

// Decision returns the decision that admitted the call.
func (g *Governed) Decision() *CheckResponse { return g.decision }

// As asks whether the call may be made with another model, too, and makes it one of that model. Errors: as Admit.
func (g *Governed) As(ctx context.Context, model string) error {
	if model == g.request.Model {
		return nil
	}
	who := g.asked
	who.Model = model
	guess, hold := g.guess, g.hold
	if err := g.t.measure(ctx, g.request, model, &guess.measures); err != nil {
		return err
	}
	if guess.inTokens() != g.guess.inTokens() {
		hold = newHold(g.request, guess, false)
	}
	if err := g.t.affordable(ctx, g.request.Endpoint, who, hold.amounts()); err != nil {
		return err
	}
	who.Usage = Usage{"requests": 0}
	d, err := g.t.Client.Check(ctx, who)
	if err == nil && !d.Allowed {
		err = &DeniedError{Decision: d}
	}
	if err == nil {
		g.request.Model, g.event.Model = model, model
		g.guess, g.hold, g.event.Usage = guess, hold, hold.amounts()
	}
	return err
}

// extend keeps the hold alive. A failure shows when it matters: the event charges without a hold, too.
func (g *Governed) extend() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended {
		return
	}
	g.renew.Reset(aiRenewEvery)
	go func() {
		_, _ = g.t.Client.ExtendReservation(context.Background(), g.event.Reservation, aiHoldTTL)
	}()
}

// end reports whether the caller is the one who ends the call.
func (g *Governed) end() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended {
		return false
	}
	g.ended = true
	if g.renew != nil {
		g.renew.Stop()
	}
	return true
}

// Release gives the hold back, of a call that cost nothing. It does nothing once the call has ended.
func (g *Governed) Release() {
	if g.event.ID == "" || !g.end() {
		return
	}
	g.t.journal().Drop(g.event.ID)
	if g.event.Reservation == "" {
		return
	}
	go func() {
		if _, err := g.t.Client.ReleaseReservation(context.Background(), g.event.Reservation); errors.Is(err, ErrUnavailable) {
			g.t.void(g.event)
		}
	}()
}

// Send makes the call by way of base: out, with the request's body as it must go out to a provider that knows the model
// by that name. An answer other than 2xx has cost nothing, and neither has an error that matches ErrNothingDone: the
// caller may Send again, elsewhere, or must Release. After any other error the call has been recorded by what it held.
func (g *Governed) Send(base http.RoundTripper, out *http.Request, model string) (*http.Response, error) {
	var sent atomic.Bool
	ctx := httptrace.WithClientTrace(out.Context(), &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	if g.event.ID != "" {
		if err := g.t.journal().Begin(g.event); err != nil {
			return nil, &nothingDoneError{err}
		}
	}
	body := g.request.Body(model)
	out = out.Clone(ctx)
	out.Body, out.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	out.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
	out.Header.Set("Content-Type", g.request.ContentType())
	out.Header.Del("Accept-Encoding") // the transport asks for gzip itself, and undoes it
	g.again = askAgainFor(g.request, base, out)
	resp, err := base.RoundTrip(out)
	if err != nil {
		if !sent.Load() {
			return nil, &nothingDoneError{err}
		}
		g.lost()
		return nil, err
	}
	if w := warnings(g.decision); w != "" {
		resp.Header.Set(HeaderWarnings, w)
	}
	if resp.StatusCode/100 != 2 || g.event.ID == "" {
		return resp, nil // it has no line in the ledger
	}
	resp.Header.Set(HeaderEvent, g.event.ID)
	if isStream(resp) {
		resp.Body = newGovernedStream(g, resp.Body)
		resp.ContentLength = -1
		resp.Header.Del("Content-Length")
		return resp, nil
	}
	if g.request.Endpoint.AnswersWithSound() { // it has nothing to read, and is played while it comes
		g.settle(&provider.Answer{}, 0)
		g.quote(resp, "", g.hold.amounts())
		return resp, nil
	}
	return resp, g.readWhole(resp)
}

// ErrNothingDone: the call never left, so another provider may be tried.
var ErrNothingDone = errors.New("the provider was not reached")

type nothingDoneError struct{ error }

func (e *nothingDoneError) Unwrap() error        { return e.error }
func (e *nothingDoneError) Is(target error) bool { return target == ErrNothingDone }

func isStream(resp *http.Response) bool {
	t := resp.Header.Get("Content-Type")
	return len(t) >= 17 && t[:17] == "text/event-stream"
}

// readWhole reads an answer that comes in one piece, records it, and puts it back.
func (g *Governed) readWhole(resp *http.Response) error {
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxWholeAnswer+1))
	if err == nil && len(body) > maxWholeAnswer {
		err = errors.New("client: the answer is over " + strconv.Itoa(maxWholeAnswer) + " bytes")
	}
	if err != nil {
		g.lost()
		return err
	}
	a := provider.ReadAnswer(g.request, body)
	g.settle(a, 0)
	if a.Told || g.request.Endpoint.Media() {
		g.quote(resp, a.Tier, g.soFar(a))
	}
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	resp.Header.Set("Content-Length", strconv.Itoa(len(body)))
	return nil
}

// quote puts what an answer costs into its header, as long as Bursar says so at once.
func (g *Governed) quote(resp *http.Response, tier string, used Usage) {
	ctx, cancel := context.WithTimeout(context.Background(), quoteTimeout)
	defer cancel()
	q, err := g.t.Client.Quote(ctx, QuoteRequest{Model: g.event.Model, ServiceTier: tierOf(tier), Usage: used})
	if err == nil && q.Priced {
		resp.Header.Set(HeaderCost, Dollars(q.USD))
	}
}

// How the amount of an event is known.
const (
	BasisTold    = "told"    // by the provider
	BasisCounted = "counted" // from what came of the answer
	BasisHeld    = "held"    // not at all: it is what was held
)

// settle records what an answer has cost. took is how long a stream's output took.
func (g *Governed) settle(a *provider.Answer, took time.Duration) {
	again, later := g.takeAgain(a)
	if again != nil {
		g.t.journal().Progress(g.event.ID, g.soFar(a), a.ID)
		g.request.Forget() // that may take hours
		go g.settleLater(a, again)
	}
	if !later {
		g.book(a, took)
	}
}

// book records the call, once.
func (g *Governed) book(a *provider.Answer, took time.Duration) {
	if !g.end() {
		return
	}
	if g.guess.told(a) {
		g.t.habits.learn(g.request.Model, g.request.Input+g.request.Past, a.Usage.Input, a.Usage.Output, a.Usage.Reasoning, took)
		g.record(a, a.Usage, BasisTold)
		return
	}
	g.record(a, g.counted(a, a.Counted(g.t.Count)), BasisCounted)
}

// takeAgain returns how to ask for an answer that has not told its usage; once, to the one who will
// ask. later: somebody asks, and will record the call.
func (g *Governed) takeAgain(a *provider.Answer) (again func(id string) (*provider.Answer, error), later bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.later && !g.ended && !a.Told && a.ID != "" {
		again, g.later = g.again, g.again != nil
	}
	return again, g.later
}

// counted returns what an answer has used that has not told it, with so many tokens of text. The input
// is an estimate unless it was told, and so is what a model thinks without saying it.
func (g *Governed) counted(a *provider.Answer, text int64) provider.Usage {
	if g.request.Endpoint.Media() && !a.Failed {
		return g.request.MediaUsage(g.guess.inTokens(), a) // what was begun is billed
	}
	u := a.Usage
	if u.Input == 0 {
		u.Input = int64(float64(g.request.Input+g.request.Past) * g.guess.inputRatio / inputReserve)
	}
	if u.Output = text; text > 0 {
		u.Reasoning = g.guess.reasoning
		u.Output += u.Reasoning
	}
	return u
}

// soFar returns what a stream has used until now.
func (g *Governed) soFar(a *provider.Answer) Usage {
	if g.guess.told(a) {
		return a.Usage.Amounts()
	}
	return g.counted(a, a.Made()).Amounts()
}

// lost records a call of which nothing came back, though it may have been made.
func (g *Governed) lost() {
	if g.event.ID == "" || !g.end() {
		return
	}
	e := g.event
	e.Usage, e.Basis = g.hold.amounts(), BasisHeld
	g.t.journal().Settle(e)
}

func (g *Governed) record(a *provider.Answer, used provider.Usage, basis string) {
	e := g.event
	e.Usage = used.Amounts()
	if tier := tierOf(a.Tier); tier != "" || a.Tier != "" {
		e.ServiceTier = tier
	}
	e.Basis = basis
	if a.ID != "" {
		e.Metadata = g.with("answer", a.ID)
	}
	g.t.journal().Settle(e)
	if g.t.Watcher != nil {
		g.t.Watcher.Settled(e)
	}
}

// Note adds to the metadata of the call's line. It must not be called once the call has been sent.
func (g *Governed) Note(pairs map[string]string) {
	m := maps.Clone(g.event.Metadata)
	if m == nil {
		m = map[string]string{}
	}
	maps.Copy(m, pairs)
	g.event.Metadata = m
}

// with returns the metadata with one pair more.
func (g *Governed) with(name, value string) map[string]string {
	m := map[string]string{name: value}
	for n, v := range g.event.Metadata {
		if n != name {
			m[n] = v
		}
	}
	return m
}

// Age returns how long ago the call was admitted.
func (g *Governed) Age() time.Duration { return time.Since(g.began) }
