package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway/demo"
	"github.com/bursar-dev/bursar/client/outbound"
	"github.com/bursar-dev/bursar/client/provider"
)

// Options configures a Gateway.
type Options struct {
	Client    *client.Client // of Bursar's data plane. Required.
	Providers Providers      // Required.
	Sinks     Sinks          // nil: nobody hears of calls
	// Dir keeps the calls that are running, so that a crash neither loses a call nor charges it
	// twice. Only one gateway may use it at a time. Required.
	Dir string
	// Allow has the addresses that providers may have although they are not public.
	Allow outbound.Addresses
	// Registerer gets the gateway's metrics; nil: there are none.
	Registerer prometheus.Registerer
	Logger     *slog.Logger // Required.
}

// maxCall bounds a call whose client has left.
const maxCall = 2 * time.Hour

// Gateway is an http.Handler that governs AI calls.
type Gateway struct {
	opts      Options
	log       *slog.Logger
	transport *client.Transport
	outbound  http.RoundTripper
	demo      *demo.Provider
	journal   *journal
	responses *responses
	known     identities
	catalog   catalog
	metrics   *metrics
	teller    *teller
	health    health
	bodies    room
}

// New opens a gateway. It also records the calls that an earlier gateway in Options.Dir left open.
func New(o Options) (*Gateway, error) {
	g := &Gateway{opts: o, log: o.Logger, outbound: outbound.Transport(o.Allow), demo: demo.New(demo.Options{Forget: true}), metrics: newMetrics(), bodies: room{most: maxBodies}}
	g.health.failing = g.reportFailing
	if o.Registerer != nil {
		if err := o.Registerer.Register(g.metrics); err != nil {
			return nil, err
		}
	}
	var err error
	if g.journal, err = openJournal(o.Dir, o.Client, o.Logger); err != nil {
		return nil, err
	}
	g.responses = newResponses(o.Client, o.Logger)
	g.transport = &client.Transport{Client: o.Client, Journal: witness{g.journal, g}, Count: count}
	g.teller = newTeller(g.outbound, g.metrics, o.Logger)
	g.journal.finish(g.resume)
	return g, nil
}

// resume asks a provider what a call of an earlier gateway has cost. It returns false if that
// provider keeps no answers.
func (g *Gateway) resume(e client.Event, answer string) bool {
	if !strings.HasPrefix(answer, "resp_") || g.refresh(context.Background(), e.Account) != nil {
		return false
	}
	for _, p := range g.opts.Providers.Providers(e.Account) {
		if !p.is(e.Metadata["provider"], e.Metadata["provider_scope"]) {
			continue
		}
		to := route{Provider: &p}
		in := &http.Request{Method: http.MethodPost, URL: &url.URL{Path: "/v1/responses"}}
		out, err := outgoing(context.Background(), in, to)
		if err != nil {
			return false
		}
		go g.transport.Resume(e, answer, g.base(to), out)
		return true
	}
	return false
}

// Close waits until every call that has ended is recorded. Shut the server down first.
func (g *Gateway) Close(ctx context.Context) error {
	err := errors.Join(g.journal.close(ctx), g.responses.close(ctx))
	g.teller.close(ctx)
	return err
}

// ServeHTTP implements http.Handler.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := provider.Find(r.URL.Path)
	switch {
	case headersHaveSecret(r.Header):
		g.refuse(w, r, dialectOf(r), provider.BadRequest, "", secretInRequest)
	case r.Method == http.MethodGet && r.URL.Path == "/healthz":
		w.WriteHeader(http.StatusOK)
	case r.Method == http.MethodPost && e != nil && r.URL.Path == e.Path:
		g.call(w, r, e)
	case r.Method == http.MethodGet && r.URL.Path == "/v1/models":
		g.models(w, r)
	case r.Method == http.MethodGet && responseID(r) != "":
		g.response(w, r, responseID(r))
	default:
		g.refuse(w, r, dialectOf(r), provider.NotFound, "", "Bursar's gateway does not serve "+r.Method+" "+r.URL.Path+".")
	}
}

// call serves one call that can be billed.
func (g *Gateway) call(w http.ResponseWriter, r *http.Request, e *provider.Endpoint) {
	who, err := g.identify(r)
	if err != nil {
		g.answer(w, client.Refused(r, e.Dialect, err))
		return
	}
	request, done, err := g.readRequest(w, r, e)
	defer done()
	if err != nil {
		g.answer(w, client.Refused(r, e.Dialect, err))
		return
	}
	to := routes(g.opts.Providers.Providers(who.Account), e.Dialect, request.Model)
	if len(to) == 0 {
		g.refuse(w, r, e.Dialect, provider.NotFound, "model", "No provider is configured for the model "+request.Model+".")
		return
	}
	if request.Previous != "" {
		before, err := g.responses.of(r.Context(), who.Account, request.Previous)
		if err != nil {
			g.answer(w, client.Refused(r, e.Dialect, err))
			return
		}
		if before == nil {
			g.refuse(w, r, e.Dialect, provider.NotFound, "previous_response_id", "Previous response with id '"+request.Previous+"' not found.")
			return
		}
		request.Past = before.Tokens
		to = slices.DeleteFunc(to, func(t route) bool { return !t.is(before.Provider, before.Scope) })
		if len(to) == 0 {
			g.refuse(w, r, e.Dialect, provider.NotFound, "previous_response_id", "The provider that has the response '"+request.Previous+"' is not configured for the model "+request.Model+".")
			return
		}
	}
	g.forward(w, r, request, who, to)
}

// forward makes the call, at the first provider that takes it.
func (g *Gateway) forward(w http.ResponseWriter, r *http.Request, request *provider.Request, who client.CheckRequest, to []route) {
	noted, err := metadata(r)
	if err != nil {
		g.answer(w, client.Refused(r, request.Endpoint.Dialect, err))
		return
	}
	request.Model = to[0].model
	endless := slices.ContainsFunc(to, func(t route) bool { return t.OnHangup == OnHangupFinish })
	call, err := g.transport.Admit(r.Context(), request, who, endless && request.Stream)
	if err != nil {
		g.answer(w, client.Refused(r, request.Endpoint.Dialect, err))
		return
	}
	call.Note(noted)
	defer g.metrics.began()()
	heard := g.listen(request, call)
	for i, t := range to {
		if g.try(w, r, request, call, t, i == len(to)-1, heard) {
			return
		}
	}
}

// listen returns a record for the sinks that want to hear of a call, or nil if there are none.
func (g *Gateway) listen(request *provider.Request, call *client.Governed) *told {
	e := call.Event()
	if g.opts.Sinks == nil || e.ID == "" {
		return nil
	}
	sinks := g.opts.Sinks.Sinks(e.Account)
	if len(sinks) == 0 {
		return nil
	}
	chain := append([]string{e.Key}, e.Entities...)
	if tree, ok := g.opts.Sinks.(Tree); ok {
		chain = tree.Chain(e.Account, chain)
	}
	return g.teller.begin(sinks, e, chain, Told{Endpoint: request.Endpoint.Path, Stream: request.Stream}, request.Body(request.Model))
}

// try makes the call at one provider. It returns false if that provider has certainly done nothing,
// so that another may be tried.
func (g *Gateway) try(w http.ResponseWriter, r *http.Request, request *provider.Request, call *client.Governed, to route, last bool, heard *told) (answered bool) {
	if err := call.As(r.Context(), to.model); err != nil {
		if last {
			call.Release()
			g.teller.failed(heard, to.ID, nil, call.Age())
			g.answer(w, client.Refused(r, request.Endpoint.Dialect, err))
		}
		return last
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), maxCall)
	defer cancel()
	finish := to.OnHangup == OnHangupFinish || !request.Stream
	if !finish {
		defer context.AfterFunc(r.Context(), cancel)()
	}
	call.Note(map[string]string{"provider": to.ID, "provider_scope": to.scope()})
	resp, err := g.send(ctx, r, call, to)
	if err == nil && resp.StatusCode/100 == 3 {
		resp.Body.Close()
		err = fmt.Errorf("it answers with a redirect (%s), which is not followed", resp.Status)
	}
	g.health.note(call.Event().Account, to.ID, resp)
	if err == nil && resp.StatusCode/100 == 2 {
		g.metrics.answered(to.ID, call.Age())
		heard.answered(to.ID, resp.StatusCode, call.Age())
		defer func() { g.teller.passed(heard, call.Age()) }()
		if relay(w, resp, finish, heard) {
			g.metrics.hangups.WithLabelValues(to.ID).Inc()
		}
		return true
	}
	if !last && nothingDone(resp, err) {
		g.metrics.failed(to.ID, resp)
		if resp != nil {
			resp.Body.Close()
		}
		return false
	}
	call.Release()
	g.teller.failed(heard, to.ID, resp, call.Age())
	g.metrics.failed(to.ID, resp)
	if err != nil {
		g.log.Warn("a provider cannot be reached", "provider", to.ID, "error", err)
		g.refuse(w, r, request.Endpoint.Dialect, provider.BadProvider, "", "The provider "+to.ID+" cannot be reached.")
		return true
	}
	relay(w, resp, false, nil)
	return true
}

func (g *Gateway) send(ctx context.Context, r *http.Request, call *client.Governed, to route) (*http.Response, error) {
	out, err := outgoing(ctx, r, to)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrNothingDone, err)
	}
	return call.Send(g.base(to), out, to.model)
}

// nothingDone reports whether a provider has certainly made nothing, and so will bill nothing.
func nothingDone(resp *http.Response, err error) bool {
	const overloaded = 529 // Anthropic's
	if err != nil {
		return errors.Is(err, client.ErrNothingDone)
	}
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusServiceUnavailable, overloaded:
		return true
	}
	return false
}

func (g *Gateway) base(to route) http.RoundTripper {
	if to.Kind == KindDemo {
		return g.demo
	}
	return g.outbound
}

func (g *Gateway) refuse(w http.ResponseWriter, r *http.Request, d provider.Dialect, k provider.Kind, param, message string) {
	g.answer(w, client.Refusal(r, d, k, param, message))
}

// answer sends an answer of the gateway's own.
func (g *Gateway) answer(w http.ResponseWriter, resp *http.Response) {
	g.metrics.refused.WithLabelValues(resp.Header.Get(client.HeaderCode)).Inc()
	relay(w, resp, false, nil)
}
