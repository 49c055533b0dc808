package producttest

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/test/producttest/oracle"
)

var gatewayNames = []string{"g1", "g2"}

// ownGateway is the gateway of adminNode, which it calls without a network. It does not crash.
const ownGateway = "own"

// gatewayProcess is one run of a gateway.
type gatewayProcess struct {
	losesDecisions atomic.Bool // its checks reserve, and are never answered

	*gateway.Gateway
	dir     string
	sending sync.Map      // the bodies of the requests to the provider that were begun before any crash
	crashed atomic.Int64  // when, as an oracle.Time; 0: it runs
	down    time.Duration // how long it stayed down then
	resumes atomic.Int64  // when its pause ends, in Unix nanoseconds
	chats   atomic.Int64  // so far
	typed   atomic.Int64  // responses that ownGateway got as Go values
}

// awake waits while the gateway is paused. It then sends and receives nothing, but its timers run.
func (g *gatewayProcess) awake() { time.Sleep(time.Until(time.Unix(0, g.resumes.Load()))) }

// pausingConn is a gateway's connection to the provider.
type pausingConn struct {
	net.Conn
	g *gatewayProcess
}

// Read implements net.Conn.
func (c pausingConn) Read(p []byte) (int, error) {
	defer c.g.awake()
	return c.Conn.Read(p)
}

// Write implements net.Conn.
func (c pausingConn) Write(p []byte) (int, error) {
	c.g.awake()
	return c.Conn.Write(p)
}

var errCrashed = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ENETDOWN}

// startGateway starts a gateway, on a copy of the directory of one that crashes now, unless that is nil.
func (r *run) startGateway(name string, after *gatewayProcess) {
	g := &gatewayProcess{dir: must(os.MkdirTemp("", "bursar-product-"))}
	if after != nil {
		must(0, os.CopyFS(g.dir, os.DirFS(after.dir)))
		r.network.Crash(name)
		time.Sleep(after.down)
	}
	c := newClientThatWaits(gateway.ClusterWait(gateway.FailOpen{}), func(request *http.Request) (*http.Response, error) {
		if g.awake(); g.crashed.Load() != 0 {
			return nil, errCrashed
		}
		if doomed := r.doomed.Load(); doomed != nil && request.Header.Get(client.HeaderCheck) != "" {
			return doomed.withhold(request)
		}
		r.noteCheck(request)
		if g.losesDecisions.Load() && request.Header.Get(client.HeaderCheck) != "" {
			defer func() { <-request.Context().Done() }()
			_, _ = r.nodes[request.URL.Host].Load().RoundTrip(request)
			return nil, io.ErrUnexpectedEOF
		}
		return r.nodes[request.URL.Host].Load().RoundTrip(request)
	}, nodeNames...)
	if name == ownGateway {
		c.Close()
		c = r.newOwnClient(g)
	}
	out := &http.Transport{MaxResponseHeaderBytes: 1 << 16, Proxy: g.noteSending, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
		if g.crashed.Load() != 0 {
			return nil, errCrashed
		}
		conn, err := r.network.Host(name).Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		return pausingConn{conn, g}, nil
	}}
	aliases := map[string]string{"fast": "small"}
	providers := gateway.Fixed{
		{
			ID: "openai", Kind: gateway.KindOpenAI, BaseURL: "http://provider/v1", Credential: providerKey, Translate: true, APIs: []string{gateway.APIChat},
			Models: []string{"small", "large", "prod-chat", thinker, plainModel}, Aliases: aliases, WebSockets: []string{gateway.APIResponses},
		},
		{
			ID: "finishing", Kind: gateway.KindOpenAI, BaseURL: "http://provider/v1", Credential: providerKey, Translate: true, APIs: []string{gateway.APIChat},
			Models: []string{finisher}, OnHangup: gateway.OnHangupFinish,
		},
		{ID: "anthropic", Kind: gateway.KindAnthropic, BaseURL: "http://provider", Credential: providerKey, Aliases: aliases, Models: []string{"*"}},
	}
	if r.otherProviders != nil {
		providers = r.otherProviders
	}
	logger := r.logger().With("gateway", name)
	g.Gateway = must(gateway.New(gateway.Options{
		Client: c, Dir: g.dir, Transport: out, Logger: logger, Providers: services{providers},
	}))
	r.gateways[name] = g
	r.closers = append(r.closers, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		defer cancel()
		_ = g.Close(ctx) // the ledger has been judged
		c.Close()
		out.CloseIdleConnections()
		os.RemoveAll(g.dir)
	})
}

// noteSending is a transport's Proxy, which sees each request before it goes out.
func (g *gatewayProcess) noteSending(request *http.Request) (*url.URL, error) {
	if request.URL.Host == "provider" && request.GetBody != nil && g.crashed.Load() == 0 {
		g.sending.Store(request, string(must(io.ReadAll(must(request.GetBody())))))
	}
	return nil, nil
}

// wasSending reports whether a request with a prompt was handed to the network.
func (g *gatewayProcess) wasSending(prompt string) bool {
	for _, body := range g.sending.Range {
		if strings.Contains(body.(string), strconv.Quote(prompt)) {
			return true
		}
	}
	return false
}

// sentCheck is a gateway's request for a reservation.
type sentCheck struct {
	node string
	at   oracle.Time
}

// noteCheck remembers which node is asked to reserve for a call.
func (r *run) noteCheck(request *http.Request) {
	if request.Header.Get(client.HeaderCheck) == "" {
		return
	}
	var check client.CheckRequest
	if must(0, json.NewDecoder(must(request.GetBody())).Decode(&check)); check.OnExpiry != nil {
		r.noteReserving(check.OnExpiry.EventID, request.URL.Host)
	}
}

func (r *run) noteReserving(event, node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.checks[event] = append(r.checks[event], sentCheck{node, r.now()})
}

// crash kills a gateway, and starts it again.
func (t *tenant) crash(s step) {
	g := t.gateways[s.args[0]]
	synctest.Wait()
	g.crashed.Store(int64(t.now()))
	g.down = s.duration("down", 0)
	t.startGateway(s.args[0], g)
}

// crashedIn reports whether the gateway crashed in s.
func (g *gatewayProcess) crashedIn(s oracle.Span) bool {
	at := oracle.Time(g.crashed.Load())
	return s.Overlaps(oracle.Span{From: at, To: at})
}

type roundTripper func(*http.Request) (*http.Response, error)

// RoundTrip implements http.RoundTripper.
func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// newClient returns a Go client for the hosts.
func newClient(send roundTripper, hosts ...string) *client.Client {
	return newClientThatWaits(0, send, hosts...)
}

func newClientThatWaits(clusterWait time.Duration, send roundTripper, hosts ...string) *client.Client {
	o := client.Options{Token: rootToken, HTTPClient: &http.Client{Transport: send}, ClusterWait: clusterWait}
	for _, host := range hosts {
		o.Endpoints = append(o.Endpoints, "http://"+host)
	}
	return must(client.New(o))
}
