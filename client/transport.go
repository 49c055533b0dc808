package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
	"github.com/bursar-dev/bursar/internal/modelcall/promptcache"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/resend"
)

// Bounds of the body of a call to a provider, decompressed.
const (
	MaxAIBody   = 32 << 20
	MaxFileBody = 128 << 20 // of a call that can carry files: OpenAI takes 70 MiB of base64 for one
)

// MaxBodyOf returns the bound of an endpoint's body.
func MaxBodyOf(e *provider.Endpoint) int {
	switch e.Path {
	case "/v1/responses", "/v1/chat/completions", "/v1/images/edits", "/v1/messages", "/v1/messages/count_tokens", "/interactions":
		return MaxFileBody
	}
	return MaxAIBody
}

// Transport is an http.RoundTripper that governs the calls of any AI company's SDK. Give the SDK an
// http.Client with it. Make one and keep it; it is safe for concurrent use.
//
// Each call is checked before it goes out. While it runs it holds its estimate, and more as a
// stream gets longer. It is recorded when its answer ends. A refusal reaches the SDK in the
// company's own form, so the SDK handles it as usual.
//
// Calls that cost nothing, such as GET, pass. A POST that Transport cannot price is refused,
// because it would be a way past the budget.
type Transport struct {
	Client *Client
	// Base makes the calls. Default: http.DefaultTransport.
	Base http.RoundTripper
	// Call names who makes the calls: Account and Entities, or Key. WithCall sets it for one
	// request.
	Call CheckRequest
	// Journal records the calls. Default: a Recorder does, in the background, and Close waits for
	// it.
	Journal Journal
	// Count returns the number of tokens of a text for a model. It is used if an answer breaks off
	// before its usage has come, and for a stream's unusual text. Default: provider.Estimate.
	Count func(model, text string) int64
	// Watcher hears of the calls; nil: nobody does. export.NewWatcher makes one that tells sinks.
	Watcher Watcher
	// Standby may admit what AdmitTo gets no decision on; nil: such calls are refused.
	Standby Standby
	// WaitsForApproval reports whether a call that a budget refuses would wait for more; nil: none does. A gateway sets it.
	WaitsForApproval func(ctx context.Context, who *CheckRequest, model string, refusal *Denial) bool

	once        sync.Once
	recorder    *Recorder
	history     meter.History
	served      servedModels
	prefixes    promptcache.Prefixes
	cacheBets   promptcache.Bets
	edits       resend.Memory
	facts       fair.Memo[string, knownFacts]
	ample       fair.Memo[ampleKey, struct{}] // callers whose last stream had ample budgets
	ahead       aheadStreams
	limits      limitHolders
	quotes      quoteQueue
	late        late
	interrupted interruption
	waiting     fair.Quota   // calls that wait until other calls' holds end
	voids       atomic.Int64 // see maxVoids
}

// Journal hears of every call, so that each is recorded once even if the process crashes. Its
// methods must be quick and safe for concurrent use.
type Journal interface {
	// Begin is called before a call goes out. e charges what is held; it is recorded as it is if
	// nothing more is heard of the call. If Begin returns an error, the call does not go out.
	Begin(e Event) error
	// Progress reports what a call has used so far, and the provider's id of its answer.
	Progress(id string, used Usage, answer string)
	// Settle records the event of a call that has ended.
	Settle(e Event)
	// Drop forgets a call that cost nothing.
	Drop(id string)
}

// Watcher hears of the calls of a Transport that cost something. It must be safe for concurrent use.
type Watcher interface {
	// Began is called before a call goes out. answered gets its answer, or nil, and may wrap the body.
	Began(r *provider.Request, call *Governed) (answered func(*http.Response))
	// Settled tells what an answer has cost.
	Settled(e Event)
}

type callKey struct{}

// WithCall returns a context for requests that call describes. It replaces Transport.Call.
func WithCall(ctx context.Context, call CheckRequest) context.Context {
	return context.WithValue(ctx, callKey{}, call)
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Method != http.MethodPost {
		return t.base().RoundTrip(req)
	}
	dialect := provider.OpenAI
	if req.Header.Get("Anthropic-Version") != "" {
		dialect = provider.Anthropic
	}
	e := provider.Find(req.URL.Path)
	if e == nil {
		return Refusal(req, dialect, provider.NotFound, "", "Bursar cannot price POST "+req.URL.Path+", so the request was not sent to the provider."), nil
	}
	body, err := readBody(req, MaxBodyOf(e))
	if err != nil {
		return nil, err
	}
	r, err := provider.ReadAs(e, req.Header.Get("Content-Type"), body)
	if err != nil {
		return Refused(req, e.Dialect, err), nil
	}
	who, ok := req.Context().Value(callKey{}).(CheckRequest)
	if !ok {
		who = t.Call
	}
	host := req.URL.Hostname()
	r.CostInDollars = provider.StatesDollars(host)
	to := Route{Provider: req.URL.Host, Model: r.Model, PriceFactor: who.PriceFactor, Region: cmp.Or(who.Region, RegionOf(host))}
	if strings.HasSuffix("."+host, ".api.openai.com") {
		to.LimitField = "max_completion_tokens"
	}
	call, err := t.AdmitTo(req.Context(), r, who, to)
	if err != nil {
		return Refused(req, e.Dialect, err), nil
	}
	answered := func(*http.Response) {}
	if t.Watcher != nil && !e.Free {
		answered = t.Watcher.Began(r, call)
	}
	resp, err := call.Send(t.base(), req, r.Model, false, nil)
	if err != nil {
		resp = nil // its body has broken off
	}
	answered(resp)
	if err != nil || resp.StatusCode/100 != 2 {
		call.Release()
	}
	if errors.Is(err, ErrStopped) {
		return Refused(req, e.Dialect, err), nil
	}
	return resp, err
}

func (t *Transport) base() http.RoundTripper {
	if t.Base == nil {
		return http.DefaultTransport
	}
	return t.Base
}

func readBody(req *http.Request, limit int) ([]byte, error) {
	if req.Body == nil {
		return nil, nil
	}
	defer req.Body.Close()
	if e := req.Header.Get("Content-Encoding"); e != "" {
		return nil, fmt.Errorf("a body with Content-Encoding %s cannot be read; send it uncompressed", e)
	}
	body, err := io.ReadAll(io.LimitReader(req.Body, int64(limit)+1))
	if err == nil && len(body) > limit {
		err = fmt.Errorf("the body is over %d bytes", limit)
	}
	return body, err
}

// Close waits until all calls that have ended are recorded. With a Journal it only stops asking for
// stored responses: those calls stay in the journal, for ResumeAt.
func (t *Transport) Close(ctx context.Context) error {
	if t.Journal != nil {
		t.late.close()
	}
	t.once.Do(func() {})
	if t.recorder == nil {
		return nil
	}
	return t.recorder.Close(ctx)
}

func (t *Transport) journal() Journal {
	if t.Journal != nil {
		return t.Journal
	}
	t.once.Do(func() { t.recorder = t.Client.NewRecorder(RecorderOptions{}) })
	return inMemory{t.recorder}
}

// inMemory is the journal used by default. A crash of the process loses its calls.
type inMemory struct{ *Recorder }

func (inMemory) Begin(Event) error              { return nil }
func (inMemory) Progress(string, Usage, string) {}
func (inMemory) Drop(string)                    {}

// Flush waits for the calls that have ended.
func (j inMemory) Flush(ctx context.Context) error {
	if j.Recorder == nil {
		return nil
	}
	return j.Recorder.Flush(ctx)
}

func (j inMemory) Settle(e Event) {
	if j.Recorder == nil {
		return // closed before its first call
	}
	if err := j.Record(context.Background(), e); err != nil {
		j.opts.OnRejected(e, Rejection{ID: e.ID, Code: "not_recorded", Detail: err.Error()})
	}
}

// Headers of a governed call's answer.
const (
	HeaderEvent    = "Bursar-Event"     // the id of the call's line in the ledger
	HeaderCost     = "Bursar-Cost-Usd"  // in dollars; only for an answer that comes in one piece
	HeaderCode     = "Bursar-Code"      // of a refusal
	HeaderResetsAt = "Bursar-Resets-At" // when the budget that refused a call resets, in RFC 3339
	HeaderFallback = "Bursar-Fallback"  // the model that a gateway has called in place of the requested one
	HeaderWarnings = "Bursar-Warnings"  // soft limits that are exceeded

	HeaderWouldRefuse = "Bursar-Would-Refuse" // the code with which a limit that is only observed would have refused the call
	HeaderOutputLimit = "Bursar-Output-Limit" // the output limit that has been lowered or added to fit the budgets

	HeaderTranslated = "Bursar-Translated" // the provider's API, if a gateway has translated the call
	HeaderDropped    = "Bursar-Dropped"    // the fields of a request that were left out or limited

	HeaderRequestID = "Bursar-Request-Id" // of every response of a gateway; Admin.Refusals finds a failed call by it
)

// Refusal makes a refusal in the form that a company's clients expect.
func Refusal(req *http.Request, d provider.Dialect, k provider.Kind, param, message string) *http.Response {
	status, body := provider.Refusal(d, k, param, message)
	header := http.Header{"Content-Type": {"application/json"}}
	if name, value := provider.RefusalHeader(d, k); name != "" {
		header.Set(name, value)
	}
	if mayPass := k == provider.TooFast || k == provider.NoDecision || k == provider.BadProvider; !mayPass {
		header.Set("X-Should-Retry", "false")
	}
	return &http.Response{
		Status: fmt.Sprintf("%d %s", status, http.StatusText(status)), StatusCode: status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: header, Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)), Request: req,
	}
}

// Refused makes the answer to a call that err has stopped. err comes from Transport.AdmitTo or
// provider.Read.
func Refused(req *http.Request, d provider.Dialect, err error) *http.Response {
	if bad, ok := errors.AsType[*provider.BodyError](err); ok {
		kind := provider.BadRequest
		if bad.TooLarge {
			kind = provider.TooLarge
		}
		return Refusal(req, d, kind, bad.Param, bad.Message)
	}
	if denied, ok := errors.AsType[*DeniedError](err); ok {
		return refusedBy(req, d, denied.Decision, errors.Is(err, errResponseLost))
	}
	if p, ok := errors.AsType[*Problem](err); ok && !errors.Is(err, ErrUnavailable) {
		resp := Refusal(req, d, provider.BadRequest, "", "Bursar rejects this call: "+p.Error())
		resp.Header.Set(HeaderCode, p.Code)
		return resp
	}
	after := time.Second
	if u, ok := errors.AsType[*UnavailableError](err); ok && u.After > after {
		after = u.After
	}
	message := "Bursar could not check this call against its budgets in time" + whyUndecided(err) + ". Retry the request."
	if errors.Is(err, errInterrupted) {
		message = interruptedMessage
	}
	if p, ok := errors.AsType[*Problem](err); ok && p.Reason == "drill" {
		message = "Bursar cannot make this call: " + p.Detail + "."
	}
	resp := Refusal(req, d, provider.NoDecision, "", message)
	resp.Header.Set(HeaderCode, string(CodeUnavailable))
	setRetryAfter(resp.Header, after)
	return resp
}

// setRetryAfter sets the delay in two units: the SDKs read milliseconds, all others seconds.
func setRetryAfter(h http.Header, d time.Duration) {
	h.Set("Retry-After-Ms", fmt.Sprint(d.Milliseconds()))
	h.Set("Retry-After", fmt.Sprint(int64((d+time.Second-1)/time.Second)))
}

func warnings(d *CheckResponse) string {
	var all []string
	for _, w := range d.Warnings {
		if w.Capability == "usd" && d.PaysInCredits() {
			continue // who pays in credits does not learn the cost
		}
		all = append(all, fmt.Sprintf("%s entity=%s capability=%s used=%d limit=%d", w.Code, w.Entity, w.Capability, w.Used, w.Limit))
	}
	return strings.Join(all, ", ")
}

// errInterrupted is why a call ends that was running when its process had to stop.
var errInterrupted = errors.New("the gateway is shutting down")

const interruptedMessage = "The gateway is shutting down and has ended this response. Retry the request."

// interruption is a context that ends with Transport.Interrupt. The zero value is ready.
type interruption struct {
	once   sync.Once
	ctx    context.Context
	cancel context.CancelFunc
}

func (i *interruption) context() context.Context {
	i.once.Do(func() { i.ctx, i.cancel = context.WithCancel(context.Background()) })
	return i.ctx
}

// Interrupt ends all calls at their providers, those that begin later too. A stream ends with an error
// event, and each call is recorded with what it has used. It is for a process that cannot wait any longer.
func (t *Transport) Interrupt() {
	t.interrupted.context()
	t.interrupted.cancel()
}

// heedInterrupt lets Interrupt end the call, until ctx does.
func (g *Governed) heedInterrupt(ctx context.Context, hangUp func()) {
	forget := context.AfterFunc(g.t.interrupted.context(), func() {
		g.lock()
		defer g.unlock()
		if g.stopped == nil {
			g.stopped = errInterrupted
		}
		hangUp()
	})
	context.AfterFunc(ctx, func() { forget() })
}
