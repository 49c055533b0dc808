package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/vendorerror"
)

const (
	maxErrorPeek = 64 << 10 // bytes of an error response that are read for its cause

	markBilledError = "response.error"
)

// Send makes the call by way of base: out, with the request's body as it must go out to a provider that knows the model
// by that name. An answer other than 2xx has cost nothing, unless it has HeaderEvent, and neither has an error that matches ErrNothingDone: the
// caller may Send again, elsewhere, or must Release. After any other error the call has been recorded by an estimate.
// Refused makes an answer of one that matches ErrStopped.
//
// memory counts the response, unless it is nil. spare says that the caller has another
// provider: a response with success that is an error before any output then gives ErrNothingDone.
// It is for the gateway alone.
func (g *Governed) Send(base http.RoundTripper, out *http.Request, model string, spare bool, memory *bodies.Lease) (*http.Response, error) {
	g.spare, g.memory = spare, memory
	g.traceParent, g.traceState = out.Header.Get("Traceparent"), strings.Join(out.Header.Values("Tracestate"), ",")
	g.failure.Store(nil)
	g.rejected.Store(false)
	billed := g.event.ID != ""
	if billed {
		g.recallReasoning(out.Context())
		if err := g.journalBegin(g.event); err != nil {
			g.fail(string(CodeUnavailable))
			return nil, &nothingDoneError{err}
		}
	}
	ctx, hangUp := context.WithCancel(out.Context())
	out = out.Clone(ctx)
	out.Header.Set("Content-Type", g.request.ContentType())
	out.Header.Del("Accept-Encoding") // the transport chooses, and undoes it
	g.hangUp, g.again = hangUp, askAgainFor(g.request, base, out, memory)
	if billed {
		g.journalStored()
		g.begin()
		g.start()
	}
	g.heedInterrupt(ctx, hangUp)
	resp, err := g.exchange(base, out, model)
	if err != nil {
		defer hangUp()
		err = g.failed(ctx, err)
		g.fail(breakCause(err))
		return nil, err
	}
	resp.Body = providerBody{resp.Body, hangUp}
	resp.Header.Del(HeaderEvent) // a provider's own must not pass for ours
	resp.Header.Del(HeaderCost)
	resp.Header.Del(HeaderOutputLimit)
	g.describeAdmission(resp.Header)
	var failure vendorerror.Reading
	if billed && resp.StatusCode >= http.StatusBadRequest {
		failure = vendorerror.Read(errorResponse(resp, vendorOf(&g.route, g.request.Endpoint, out)))
	}
	if g.route.Finishes && failure.MayStillRun() {
		resp.Header.Set(HeaderEvent, g.event.ID)
		g.lock()
		defer g.unlock()
		g.finish(meter.Unanswered)
		return resp, nil
	}
	if ending, isBilled := g.meter.ErrorEnding(failure.Billing); isBilled {
		resp.Header.Set(HeaderEvent, g.event.ID)
		g.lock()
		defer g.unlock()
		g.stop(ending)
		g.book(&provider.Answer{Ended: true, Uncertain: []string{markBilledError}})
		return resp, nil
	}
	if resp.StatusCode/100 != 2 || !billed { // it has no line in the ledger
		g.lock()
		defer g.unlock()
		g.stopUnbilled()
		return resp, nil
	}
	resp.Header.Set(HeaderEvent, g.event.ID)
	return resp, g.receive(ctx, resp)
}

// Describe sets the headers of a response with success that are known before it comes. It is for the gateway alone.
func (g *Governed) Describe(h http.Header) {
	g.lock()
	defer g.unlock()
	g.describeAdmission(h)
	if g.event.ID != "" {
		h.Set(HeaderEvent, g.event.ID)
	}
}

func (g *Governed) describeAdmission(h http.Header) {
	if limit := g.OutputLimit(); limit > 0 {
		h.Set(HeaderOutputLimit, strconv.FormatInt(limit, 10))
	}
	if w := warnings(g.decision); w != "" {
		h.Set(HeaderWarnings, w)
	}
	if why := g.decision.WouldRefuse; why != nil {
		h.Set(HeaderWouldRefuse, string(why.Code))
	}
}

// vendorOf returns whose rules say what an error of the request out costs.
func vendorOf(route *Route, e *provider.Endpoint, out *http.Request) vendorerror.Vendor {
	if route.Cloud == provider.CloudAzure && e.Dialect == provider.OpenAI && !e.Media() {
		return vendorerror.AzureOpenAI
	}
	return vendorerror.GoogleService(out.URL.Hostname(), route.CloudPrefixes)
}

// errorResponse prepares an error for vendorerror.Read, which leaves its body to be read.
func errorResponse(resp *http.Response, vendor vendorerror.Vendor) vendorerror.Response {
	head := func() []byte { return errorHead(resp) }
	return vendorerror.Response{Vendor: vendor, Status: resp.StatusCode, Header: resp.Header, Body: head}
}

// errorHead returns the start of an error's body, and leaves it to be read.
func errorHead(resp *http.Response) []byte {
	head, _ := readAhead(resp, maxErrorPeek).Peek(maxErrorPeek) // what has come is enough
	return head
}

// providerBody disconnects before it closes. net/http reads on for a while after Close, to keep the connection, and
// the provider would bill what it sends meanwhile.
type providerBody struct {
	io.ReadCloser
	hangUp func()
}

func (b providerBody) Close() error {
	b.hangUp()
	return b.ReadCloser.Close()
}

// body is the body of a response, part of which may have been read ahead.
type body struct {
	io.Reader
	from   io.Closer
	closed func()
}

func (b *body) Close() error {
	defer b.closed()
	return b.from.Close()
}

// wholeBody is a body in memory. Its Bytes spare a gateway a copy.
type wholeBody struct{ *bytes.Buffer }

func (wholeBody) Close() error { return nil }

// readAhead returns a reader that can peek into the body of resp without taking anything from it.
func readAhead(resp *http.Response, size int) *bufio.Reader {
	ahead := bufio.NewReaderSize(resp.Body, size)
	resp.Body = &body{ahead, resp.Body, func() {}}
	return ahead
}

// failed records a call that got no response, unless it never reached the provider. It returns the error for
// the caller of Send.
func (g *Governed) failed(ctx context.Context, err error) error {
	g.lock()
	defer g.unlock()
	switch {
	case g.answer == nil:
	case errors.Is(err, ErrNothingDone):
		g.stopUnbilled()
		if g.stopped != nil { // the caller tries no other provider, and takes the call for ended
			g.Release()
		}
	case errors.Is(err, bodies.ErrFull), errors.Is(err, bodies.ErrTooLarge):
		g.finish(meter.TooLarge)
	default:
		g.finish(brokenOff(ctx, meter.ConnectionLost))
	}
	return g.whyStopped(err)
}

// brokenOff returns why the response to a request with that context has not come to its end.
func brokenOff(ctx context.Context, byProvider meter.Ending) meter.Ending {
	switch cause := context.Cause(ctx); {
	case cause == nil:
		return byProvider
	case errors.Is(cause, meter.ErrUnanswered):
		return meter.Unanswered
	}
	return meter.ClientLeft
}

func (g *Governed) whyStopped(err error) error {
	if g.stopped != nil {
		if !g.request.Stream {
			return fmt.Errorf("%w: %w", errResponseLost, g.stopped)
		}
		return fmt.Errorf("%w: %w", ErrStopped, g.stopped)
	}
	return err
}

// receive has the body of a billed response read as it passes.
func (g *Governed) receive(ctx context.Context, resp *http.Response) error {
	sound := g.request.Endpoint.AnswersWithSound()
	stream := provider.OpenStream(g.request, resp.Header.Get)
	if stream == nil && g.request.Stream && beginsAsStream(resp) {
		stream = provider.NewStream(g.request)
	}
	if stream != nil {
		events := newGovernedStream(ctx, g, stream, resp.Body)
		if resp.Body, resp.ContentLength = events, -1; !g.request.Endpoint.Media() && !g.meter.Unstoppable() { // no limit ends those
			resp.Body = g.memory.ReadAhead(events)
		}
		resp.Header.Del("Content-Length")
		if converted := stream.ConvertsTo(); converted != "" {
			resp.Header.Set("Content-Type", converted)
		}
		if g.withholds(ctx) {
			return events.withhold(ctx, resp)
		}
		return nil
	}
	if sound { // it has nothing to read, and is played while it comes
		g.finishWith(new(provider.Answer), resp)
		return nil
	}
	limit := g.memory.ResponseLimit()
	if g.request.MayPassInPieces() {
		limit = bodies.UsualResponseLimit
	}
	whole, err := g.memory.ReadAll(resp.Body, resp.ContentLength, limit)
	lacksRoom := errors.Is(err, bodies.ErrTooLarge) || errors.Is(err, bodies.ErrFull)
	if lacksRoom && g.request.MayPassInPieces() {
		resp.Body = newLargeResponse(ctx, g, whole, resp)
		return nil
	}
	defer resp.Body.Close()
	a := provider.ReadAnswer(g.request, whole)
	a.ReadHeader(g.request, resp.Header.Get)
	if err != nil && !a.HasFinalUsage() {
		g.lock()
		if len(whole) > 0 {
			g.meter.Received()
		}
		a.Ended, g.answer = false, a // what has come of it is charged
		g.unlock()
		return g.failed(ctx, err)
	}
	if g.request.HideCost {
		whole = provider.WithoutCost(whole)
	}
	resp.Body, resp.ContentLength = wholeBody{bytes.NewBuffer(whole)}, int64(len(whole))
	resp.Header.Set("Content-Length", strconv.Itoa(len(whole)))
	if a.Failed {
		reading := g.failInResponse(whole)
		if a.Unbilled() && g.withholds(ctx) {
			return g.failed(ctx, earlyError(reading))
		}
	}
	g.finishWith(a, resp)
	return err
}

// beginsAsStream looks at the first bytes of a response: some servers send events under another Content-Type.
func beginsAsStream(resp *http.Response) bool {
	ahead := readAhead(resp, provider.SniffLen)
	for n := 1; ; n++ {
		head, err := ahead.Peek(n)
		if len(head) == 0 && err == io.EOF { // a stream without events
			return true
		}
		if stream, sure := provider.Sniff(head); sure || err != nil {
			return stream
		}
	}
}

// finishWith records a response that came in one piece, and puts its cost into its header.
func (g *Governed) finishWith(a *provider.Answer, resp *http.Response) {
	g.lock()
	g.answer = a
	e := g.finish(meter.Completed)
	g.unlock()
	switch {
	case a.Unbilled():
		resp.Header.Del(HeaderEvent)
	case e == nil:
	case g.decision.PaysInCredits(): // who pays in credits does not learn the cost
	case e.CostStated:
		resp.Header.Set(HeaderCost, Dollars(e.Usage["usd"]))
	case e.Basis == BasisTold || g.request.Endpoint.Media():
		ctx, cancel := context.WithTimeout(context.Background(), quoteTimeout) // only if Bursar says so at once
		defer cancel()
		if q, err := g.t.quotes.ask(ctx, g.t.Client, quoteOf(e)); err == nil && q.Priced {
			resp.Header.Set(HeaderCost, Dollars(q.USD))
		}
	}
}

// quoteOf returns the quote that is priced as e. The served model is among its price names.
func quoteOf(e *Event) QuoteRequest {
	return QuoteRequest{Model: e.Model, ServiceTier: e.ServiceTier, Conditions: e.Conditions, Usage: e.Usage, Parts: e.Parts}
}
