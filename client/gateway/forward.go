package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/provider"
)

// maxCall bounds a call whose client has left.
const maxCall = 2 * time.Hour

// forwarding is one admitted call on its way to a provider.
type forwarding struct {
	w       http.ResponseWriter
	r       *http.Request
	request *provider.Request
	call    *client.Governed
	heard   *told // nil: no sink wants it
}

// forward makes the call, at the first provider that takes it. It holds what the call takes at the provider
// that is being tried. If it returns an error, the call has cost nothing and has no response yet. Of a response with success
// it writes the header and returns the rest; others it writes whole.
func (g *Gateway) forward(w http.ResponseWriter, r *http.Request, request *provider.Request, who *client.CheckRequest, to []route) (rest *passing, err error) {
	f, err := g.admit(w, r, request, who, &to[0])
	if err != nil {
		return nil, err
	}
	g.metrics.running.Inc()
	defer func() {
		if rest == nil {
			g.metrics.running.Dec()
		}
	}()
	call := f.call
	for i, t := range to {
		if i > 0 {
			if err = call.Reroute(r.Context(), t.billing()); err != nil {
				continue
			}
		}
		if rest, answered := g.try(f, t, i == len(to)-1); answered {
			return rest, nil
		}
	}
	call.Release()
	if denied, ok := errors.AsType[*client.DeniedError](err); ok {
		f.heard.fails(string(denied.Decision.Code))
	}
	g.teller.failed(f.heard, to[len(to)-1].ID, nil, call.Age())
	return nil, err
}

// admit holds what the call takes at its first provider.
func (g *Gateway) admit(w http.ResponseWriter, r *http.Request, request *provider.Request, who *client.CheckRequest, to *route) (*forwarding, error) {
	noted, err := metadata(r)
	if err != nil {
		return nil, err
	}
	call, err := g.transport.AdmitTo(r.Context(), request, *who, to.billing())
	if err != nil {
		return nil, err
	}
	if thread := threadOf(request); thread != "" {
		noted[metadataThread] = thread
	}
	call.Note(noted)
	f := &forwarding{w, r, request, call, g.listen(request, call)}
	f.heard.continues(r.Header.Get("Traceparent"), strings.Join(r.Header.Values("Tracestate"), ","))
	return f, nil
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
func (g *Gateway) try(f *forwarding, to route, last bool) (rest *passing, answered bool) {
	call := f.call
	ctx, cancel := context.WithTimeout(context.WithoutCancel(f.r.Context()), maxCall)
	defer func() {
		if rest == nil {
			cancel()
		}
	}()
	finish := to.Hangup() != OnHangupCancel || !f.request.Stream
	if !finish {
		defer context.AfterFunc(f.r.Context(), cancel)()
	}
	began, makes := time.Now(), g.watchMade(f.request, call.Event().Account, to)
	resp, err := g.send(ctx, f, to)
	f.heard.fails(call.Failure())
	if errors.Is(err, client.ErrStopped) {
		g.teller.failed(f.heard, to.ID, nil, call.Age())
		g.answer(f.w, client.Refused(f.r, f.request.Endpoint.Dialect, err))
		return nil, true
	}
	if ctx.Err() == nil || !errors.Is(err, context.Canceled) { // a client that leaves is not the provider's fault
		g.health.note(call.Event().Account, to.ID, resp)
		g.tried(call.Event().Account, to, resp, err, time.Since(began))
	}
	if err == nil && resp.StatusCode/100 == 2 {
		makes.watch(resp, resp.ContentLength < 0)
		g.metrics.answered(to.label(), call.Age())
		f.heard.answered(to.ID, resp.StatusCode, call.Age())
		rest = &passing{relaying: beginRelay(f.w, resp), gateway: g, call: call, provider: to.label(), cancel: cancel}
		rest.finish, rest.heard = finish, f.heard
		resp.Header, resp.Request = nil, nil // the body refers to them
		return rest, true
	}
	g.metrics.failed(to.label(), resp)
	if !last && nothingDone(resp, err) {
		if resp != nil {
			resp.Body.Close()
		}
		return nil, false
	}
	call.Release()
	g.teller.failed(f.heard, to.ID, resp, call.Age())
	if err != nil {
		g.log.Warn("a provider cannot be reached", "provider", to.ID, "error", err)
		g.refuse(f.w, f.r, f.request.Endpoint.Dialect, provider.BadProvider, "", whyUnreached(to, err))
		return nil, true
	}
	relay(f.w, resp)
	return nil, true
}

func (g *Gateway) send(ctx context.Context, f *forwarding, to route) (*http.Response, error) {
	f.heard.goesTo(to.Kind)
	h := hop{f.r, to, f.request}
	out, err := h.outgoing(ctx)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", client.ErrNothingDone, err)
	}
	f.call.Note(map[string]string{"provider": to.ID, "provider_scope": to.scope()})
	f.request.CostInDollars = provider.StatesDollars(out.URL.Hostname(), to.ID, to.PricePrefix)
	resp, err := f.call.Send(g.base(to), out, to.model)
	if err == nil && resp.StatusCode/100 == 3 {
		resp.Body.Close()
		err = fmt.Errorf("%w (%s)", errRedirect, resp.Status)
	}
	if err == nil {
		h.restore(resp)
	}
	return resp, err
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
