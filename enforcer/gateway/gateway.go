package gateway

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/guardrail"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/journal"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/routing"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/running"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/staleconn"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/kernelboot"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/stack"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/quiet"
	"github.com/bursar-dev/bursar/internal/safeheader"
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
	// AllowShared has more of them for the providers that all accounts share, which the operator chooses. An
	// account's own providers and its sinks never reach them.
	AllowShared outbound.Addresses
	// Transport carries the calls to providers and sinks, for tests on a network in memory. It judges no address, so
	// leave Allow and AllowShared empty. Nil: the machine's network.
	Transport *http.Transport
	// Origins are the web origins whose pages may call the gateway, as https://app.example.com; empty: all.
	Origins []string
	// Objects gives accounts the stored objects that were made at a shared provider without the gateway.
	Objects []ObjectGrant
	// FailOpen says what the gateway may admit while no node can decide. Default: nothing.
	FailOpen FailOpen
	// Unfit returns why the machine should get no calls, or nil. While it does, /readyz is red and the gateway
	// does not fail open. Nil: there is never a reason.
	Unfit func() error
	// MemoryLimit is the memory that the process may use, in bytes. The bodies of requests and responses get about
	// half of it, and at most 512 MiB. Zero: there is no limit.
	MemoryLimit int64
	// Registerer gets the gateway's metrics; nil: there are none.
	Registerer prometheus.Registerer
	Logger     *slog.Logger // Required.
}

// Gateway is an http.Handler that governs AI calls.
type Gateway struct {
	opts      Options
	log       *slog.Logger
	transport *client.Transport
	outbound  http.RoundTripper
	shared    http.RoundTripper // to providers of all accounts; no connection is shared with outbound
	demo      *demo.Provider
	pings     pingTimes
	journal   *journal.Journal
	responses *responses
	batches   *batches
	known     identities
	tokens    tokenIdentities
	settings  settings
	balances  *balances

	refusalsQueued  fair.Quota // by key; see maxResponsesQueued
	refusalsSending chan struct{}
	unauthenticated quiet.Tally // by address

	catalog   catalog
	sellers   sellerCache
	sources   *sources
	metrics   *metrics
	cluster   nodeapi.Client
	exporter  *export.Exporter
	health    *routing.Health
	searches  fair.Memo[uint64, searchResult] // by the digest of a request's encrypted content
	verdicts  guardrail.Verdicts
	exposed   exposures
	bodies    bodies.Pool
	waiting   fair.Quota // bytes of the calls that wait for approval
	listeners fair.Quota // MCP streams without an end
	sockets   sockets
	proxies   proxyTokens
	unsent    unsentCalls
	nodes     nodes
	standby   *standby // nil: the gateway fails closed
	running   running.Calls
	stopping  atomic.Bool
	noSockets atomic.Pointer[time.Time] // when a connection last could not be opened

	conversations provider.Conversations
}

// New opens a gateway. It also records the calls that an earlier process in Options.Dir left open.
func New(o Options) (*Gateway, error) {
	if o.Transport != nil {
		return newOver(o.Transport, o)
	}
	return newOver(outbound.Transport(o.Allow), o)
}

// newOver is New with the transport to providers, which calls in the journal use at once.
func newOver(over *http.Transport, o Options) (*Gateway, error) {
	out := staleconn.Detecting(over)
	o.Logger = slog.New(quiet.Handler(o.Logger.Handler()))
	g := &Gateway{opts: o, log: o.Logger, outbound: out, demo: demo.New(demo.Options{Forget: true}), metrics: newMetrics(), bodies: bodies.Pool{Bytes: bodyMemory(o.MemoryLimit)}}
	g.refusalsSending = make(chan struct{}, maxResponsesSending)
	if g.shared = out; len(o.AllowShared) > 0 {
		g.shared = staleconn.Detecting(outbound.Transport(o.Allow.And(o.AllowShared)))
	}
	g.pings = defaultPings
	g.sources = newSources()
	g.sockets.draining, g.sockets.drain = context.WithCancel(context.Background())
	g.exposed.client, g.exposed.log = o.Client, o.Logger
	g.nodes.client, g.nodes.log = o.Client, o.Logger
	var err error
	if g.standby, err = openStandby(g); err != nil {
		return nil, err
	}
	g.metrics.all = append(g.metrics.all, g.stateMetrics()...)
	g.metrics.expectRefusals()
	var left []*batch
	if g.batches, left, err = openBatches(g); err != nil {
		return nil, err
	}
	if g.journal, err = journal.Open(o.Dir, kernelboot.ID(), o.Client, o.Logger); err != nil {
		return nil, err
	}
	g.responses = newResponses(o.Client, o.Logger)
	g.balances = newBalances(o.Client, o.Logger)
	g.cluster = nodeapi.Of(o.Client)
	g.health = routing.NewHealth(g.cluster)
	g.transport = &client.Transport{Client: o.Client, Journal: settlements{g.journal, g}, Count: count, WaitsForApproval: g.waitsForApproval}
	if g.standby != nil {
		g.transport.Standby = g.standby
	}
	g.exporter = g.newExporter()
	g.journal.Finish(g.resume)
	for _, b := range left {
		g.batches.follow(b)
	}
	if o.Registerer != nil { // last: a scrape asks the journal
		if err := o.Registerer.Register(g.metrics); err != nil {
			return nil, errors.Join(err, g.Close(context.Background()))
		}
	}
	return g, nil
}

// resume asks a provider what a call of an earlier process has cost. It returns false if the gateway cannot
// reach that provider itself.
func (g *Gateway) resume(e client.Event, answer string) bool {
	if e.Metadata[metadataTransport] == transportExtProc {
		return false
	}
	go func() {
		isOfCall := func(p Provider) bool { return p.is(e.Metadata[metadataProvider], e.Metadata[metadataScope]) }
		lacksSecrets := func(p Provider) bool { return isOfCall(p) && p.Discarded }
		// Until a node is ready, its replica may lack the provider, or have its former address.
		knowsProviders := func() bool { return g.nodes.health().Ready && g.refresh(context.Background(), e.Account) == nil }
		// The cluster may still be starting, or wait for the provider's credential.
		for !knowsProviders() || slices.ContainsFunc(g.opts.Providers.Providers(e.Account), lacksSecrets) {
			select {
			case <-g.journal.Closed():
				return
			case <-time.After(time.Second):
			}
		}
		in := &http.Request{Method: http.MethodPost, URL: &url.URL{Path: "/v1/responses"}}
		for _, p := range g.opts.Providers.Providers(e.Account) {
			if !isOfCall(p) {
				continue
			}
			to := route{Provider: &p}
			withModel := route{Provider: &p, model: e.Model} // at Mantle, the model decides the path
			if out, err := outgoing(context.Background(), in, withModel); err == nil {
				g.transport.ResumeAt(to.billing(), e, answer, g.base(to), out)
				return
			}
		}
		g.journal.Settle(e)
	}()
	return true
}

// Close waits until every call that has ended is recorded. Shut the server down first.
func (g *Gateway) Close(ctx context.Context) error {
	g.batches.close()
	g.balances.close()
	err := errors.Join(g.transport.Close(ctx), g.journal.Close(ctx), g.responses.close(ctx))
	g.exporter.Close(ctx)
	g.health.Close()
	return err
}

// ServeHTTP implements http.Handler.
func (g *Gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	e := provider.Match(r.URL.EscapedPath())
	w.Header().Set(client.HeaderRequestID, client.NewEventID())
	safeheader.Set(w.Header(), safeheader.Sandboxed, r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https")
	switch {
	case g.crossOrigin(w, r):
	case g.answersItself(w, r):
	case headersHaveSecret(r.Header), headersHaveOwnKey(r):
		g.refuse(w, r, dialectOf(r), provider.BadRequest, "", secretInHeader)
	case wantsWebSocket(r):
		g.serveSocket(w, r)
	case strings.HasPrefix(r.URL.Path, client.HolderPrefix), isOAuth(r.URL.Path):
		g.holder(w, r)
	case strings.HasPrefix(r.URL.Path, mcpPrefix):
		g.serveMCP(w, r)
	case isAgentTelemetry(r):
		discardTelemetry(w, r)
	case r.Method == http.MethodGet && r.URL.Path == "/healthz":
		w.WriteHeader(http.StatusOK)
	case r.Method == http.MethodPost && e != nil:
		stack.Grow[stack.KiB32]()
		call := g.running.Begin()
		defer call.End()
		if rest := g.respond(w, r, e); rest != nil {
			rest.call = call.Continue()
			rest.run(w, r)
		}
	default:
		defer g.running.Begin().End()
		g.serveFree(w, r)
	}
}

func (g *Gateway) base(to route) http.RoundTripper {
	if to.Kind == KindDemo {
		return g.demo
	}
	return g.sources.signing(to.Provider, g.network(to))
}

// network returns the transport that may reach a provider's address.
func (g *Gateway) network(to route) http.RoundTripper {
	if to.Own {
		return g.outbound
	}
	return g.shared
}

func (g *Gateway) refuse(w http.ResponseWriter, r *http.Request, d provider.Dialect, k provider.Kind, param, message string) {
	resp := client.Refusal(r, d, k, param, message)
	g.reportResponse(w, r, resp, spender{}, "", nil)
	g.answer(w, resp)
}

// answer sends an answer of the gateway's own.
func (g *Gateway) answer(w http.ResponseWriter, resp *http.Response) {
	g.metrics.refusal(resp)
	forAgent(resp, w.Header().Get(client.HeaderEvent) != "")
	w.Header().Set("Content-Length", strconv.FormatInt(resp.ContentLength, 10)) // it is whole before the handler returns
	relay(w, resp)
}
