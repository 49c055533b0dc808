package gateway

import (
	"context"
	"fmt"
	"net/http"
	"runtime/debug"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// carrier takes a call to its provider in another way than by the gateway's own HTTP request. It decides nothing about
// money: its call takes every step of admit.
type carrier interface {
	// transport returns the value of metadataTransport.
	transport() string
	// routes is Gateway.route.
	routes(c *call) ([]route, error)
	// base is Gateway.base.
	base(to route) http.RoundTripper
	// gaps declares the controls that it cannot honor.
	gaps() gaps
}

// gaps are controls that a carrier cannot honor. A call to which one applies is refused, so that none is ignored. The zero
// value has none.
type gaps struct {
	strict          error  // the refusal under a strict policy
	providerLists   error  // and under one that allows or blocks providers
	providerBudgets error  // and if providers have budgets
	guardrails      string // why nothing can be scanned
	fallbacks       bool   // the model is fixed, so the budget's refusal stands
}

// unhonoredError refuses a request with 403, because its carrier cannot honor one of its policies.
type unhonoredError struct {
	code    client.Code // empty: that policy has none
	message string
}

func (e *unhonoredError) Error() string { return e.message }

func (c *received) gaps() gaps {
	if c.via == nil {
		return gaps{}
	}
	return c.via.gaps()
}

// refuseUnhonored returns the refusal of a reserved call whose policies have a control that its carrier cannot honor, or nil.
func (g *Gateway) refuseUnhonored(c *call, to route) error {
	lacks, d := c.gaps(), c.governed.Decision()
	switch {
	case d.Strict && lacks.strict != nil:
		return lacks.strict
	case d.ListsProviders && lacks.providerLists != nil:
		return lacks.providerLists
	case d.LimitsProviders && lacks.providerBudgets != nil && !c.request.Endpoint.Free:
		return lacks.providerBudgets
	case lacks.guardrails == "":
		return nil
	}
	screen, err := g.screenFor(d, c.who, c.said, c.governed.EventID(), to)
	for _, direction := range []guardrail.Direction{guardrail.Request, guardrail.Response} {
		if err == nil {
			err = screen.Unsupported(direction, lacks.guardrails)
		}
	}
	return err
}

// metadataTransport says on a ledger line how a call was carried, unless by plain HTTP.
const (
	metadataTransport  = "bursar.transport"
	transportWebSocket = "websocket"
	transportExtProc   = "ext_proc"

	// maxCarriedPairs leaves room for that, for a Realtime response's id and for the guardrails' results.
	maxCarriedPairs = maxMetadataPairs - 3
)

// metadata returns what the call's ledger line has from the start.
func (c *received) metadata() (map[string]string, error) {
	noted, err := metadata(c.r)
	if err != nil || c.via == nil {
		return noted, err
	}
	if len(noted) > maxCarriedPairs {
		return nil, badBody("The header %s has %d name=value pairs. A call over a WebSocket or through Envoy can have at most %d. Send fewer pairs.", headerMetadata, len(noted), maxCarriedPairs)
	}
	noted[metadataTransport] = c.via.transport()
	return noted, nil
}

func (g *Gateway) baseFor(c *call, to route) http.RoundTripper {
	if c.via != nil {
		return c.via.base(to)
	}
	return g.base(to)
}

// respondCarried is respond for a carried call, up to the end of its response. Each Write to w must reach
// the client at once. It reports false if the response has broken off.
func (g *Gateway) respondCarried(w http.ResponseWriter, r *http.Request, e *provider.Endpoint, serve func() (*providerAttempt, error)) (whole bool) {
	defer g.survive()
	if g.answersItself(w, r) {
		return true
	}
	a, err := serve()
	if err != nil {
		g.deny(w, r, e.Dialect, err)
	} else if rest := g.respondWith(w, r, e, a); rest != nil {
		defer context.AfterFunc(r.Context(), a.watchdog.clientLeft)()
		rest.rest(w)
	}
	return true
}

// survive is deferred where no HTTP server would recover: one call must not end the process.
func (g *Gateway) survive() {
	if p := recover(); p != nil && p != http.ErrAbortHandler {
		g.log.Error("a call has panicked", "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
	}
}
