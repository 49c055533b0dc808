package gateway

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/extproc"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
)

// Envoy keeps its routes and credentials, and shows each request and response to the gateway. A call takes every step
// of admit, with one route, whose transport is Envoy.
//
// Whoever runs Envoy says what a provider has responded, so it needs a service token for the caller's account. Its
// provider counts as that account's own: nothing that it says gives access to objects at a shared one, or changes what the gateway
// expects of one. Only the ledger line names the provider as it is, because the call is on that one's bill.

// metadataProviderID is the gRPC metadata that names the provider whose prices and on_hangup apply.
const metadataProviderID = "Bursar-Provider"

var errBrokenOff = errors.New("the response has broken off")

// ExtProc returns the handler of Envoy's external processing protocol. It needs HTTP/2, and no timeout for reading.
func (g *Gateway) ExtProc() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer g.running.Begin().End()
		g.serveExtProc(w, r)
	})
}

func (g *Gateway) serveExtProc(w http.ResponseWriter, grpc *http.Request) {
	if grpc.URL.Path == "/readyz" && grpc.Method == http.MethodGet {
		g.answerReady(w)
		return
	}
	s, why := extproc.Open(w, grpc), errBrokenOff // also after a panic
	defer func() { s.End(why) }()
	defer g.survive()
	if grpc.URL.Path != extproc.Path || grpc.ProtoMajor != 2 {
		why = &extproc.Error{Code: extproc.Unimplemented, Message: "This port serves only " + extproc.Path + ", over HTTP/2."}
		return
	}
	e := &envoyCall{g: g, ctx: grpc.Context(), stream: s, token: lastWord(grpc.Header.Get("Authorization")), providerID: grpc.Header.Get(metadataProviderID)}
	why = e.serve()
	if misconfigured, ok := errors.AsType[*extproc.Error](why); ok {
		g.log.Warn("a request from Envoy is refused", "from", grpc.RemoteAddr, "reason", misconfigured.Message)
	}
}

// envoyCall is the carrier of a request that Envoy carries.
type envoyCall struct {
	g                 *Gateway
	ctx               context.Context // of the gRPC stream
	stream            *extproc.Stream
	token, providerID string
	r                 *http.Request
	model             string // that the path names, if any
	misconfigured     error  // that has shown only after the request went out
}

// serve returns nil if the request has been responded to in full.
func (e *envoyCall) serve() (err error) {
	g, w := e.g, e.stream
	if e.token == "" {
		return &extproc.Error{Code: extproc.Unauthenticated, Message: "Envoy sent no token. Configure it to send a service token in the gRPC metadata key authorization."}
	}
	if e.r, err = w.Request(); err != nil {
		return err
	} else if e.r == nil { // Envoy's own refusal
		relay(w, w.Response(e.ctx))
		return nil
	}
	r, endpoint := e.r, endpointBelowPrefix(e.r.URL.EscapedPath())
	dialect := dialectOf(r)
	if endpoint != nil {
		dialect, e.model = endpoint.Dialect, endpoint.Model
	}
	who, err := g.identify(r)
	if err == nil {
		err = g.proxies.verify(r.Context(), g.opts.Client, e.token, who.Account)
	}
	if _, misconfigured := errors.AsType[*extproc.Error](err); misconfigured {
		return err
	}
	switch {
	case err != nil:
		g.deny(w, r, dialect, err)
	case headersHaveSecret(r.Header), headersHaveOwnKey(r):
		g.refuse(w, r, dialect, provider.BadRequest, "", secretInHeader)
	case r.Header.Get("Upgrade") != "" || r.Method == http.MethodConnect:
		g.refuseWebSocket(w, r, "Bursar cannot measure the usage of a WebSocket through Envoy. Use HTTP.")
	case r.Method == http.MethodGet:
		return e.pass(who, dialect)
	case r.Method != http.MethodPost || endpoint == nil:
		g.refuse(w, r, dialect, provider.NotFound, "", "Bursar does not let "+oneLine(r.Method+" "+r.URL.Path, maxModelBytes)+" through Envoy, because the cost of such a request cannot be calculated. Check the method and the path.")
	default:
		c := &call{w: w, r: r, via: e}
		if !g.respondCarried(w, r, endpoint, func() (*providerAttempt, error) { return g.serveCall(c, endpoint) }) {
			return errBrokenOff
		}
	}
	return e.misconfigured
}

// A prefix is for Envoy's routes, as in /openai/v1/responses. Envoy forwards the whole path, so nothing in the prefix may
// look like another call to the provider, or end the path early once it is decoded.
var (
	plainPrefix = regexp.MustCompile(`^(/[A-Za-z0-9_-][A-Za-z0-9_.-]*){1,8}$`)
	apiVersion  = regexp.MustCompile(`(?i)/v[0-9]`)
)

// endpointBelowPrefix returns the one call that a path names, or nil.
func endpointBelowPrefix(path string) *provider.Endpoint {
	if e := provider.Match(path); e != nil {
		return e
	}
	e := provider.Find(path)
	if e == nil {
		return nil
	}
	if prefix := strings.TrimSuffix(path, e.Path); !plainPrefix.MatchString(prefix) || namesACall(prefix) {
		return nil
	}
	return e
}

// namesACall reports whether some of a prefix is an API's version, or a call's path. Many servers take that without its version.
func namesACall(prefix string) bool {
	segments := strings.Split(strings.ToLower(prefix), "/")[1:]
	for from := range segments {
		for to := from; to < len(segments); to++ {
			part := "/" + strings.Join(segments[from:to+1], "/")
			if provider.Match(part) != nil || provider.Match("/v1"+part) != nil {
				return true
			}
		}
	}
	return apiVersion.MatchString(prefix)
}

// callsNothing is the tool of a check that asks about the caller alone: no model, budget or rate can refuse it, and so
// hide that its key or its address is refused.
const callsNothing = "envoy/"

// pass lets a request through that costs nothing, if the caller's key and policies allow that.
func (e *envoyCall) pass(who client.CheckRequest, dialect provider.Dialect) error {
	ctx := e.r.Context()
	who.Usage, who.Tool = client.Usage{"requests": 0}, callsNothing
	d, err := e.g.opts.Client.Check(ctx, who)
	if err == nil && !d.Allowed {
		err = &client.DeniedError{Decision: d}
	}
	if n, _ := e.r.Body.Read(make([]byte, 1)); err == nil && n > 0 {
		err = badBody("A GET request must not have a body. Send it without one.")
	}
	if err == nil {
		err = e.refuseRead(who, d)
	}
	if err != nil {
		e.g.deny(e.stream, e.r, dialect, err)
		return nil
	}
	resp, err := e.forward(ctx, nil, "")
	if err == nil {
		relay(e.stream, resp)
	}
	return err
}

// forward has Envoy send the request without the caller's key and Bursar's headers. The response must be readable, too.
func (e *envoyCall) forward(ctx context.Context, body []byte, contentType string) (*http.Response, error) {
	key, header := keyOf(e.r), http.Header{}
	isSecret := func(value string) bool { return strings.Contains(value, key) || secretscan.Contains([]byte(value)) }
	for name, values := range e.r.Header {
		ofBody := name == "Accept-Encoding" || name == "Content-Encoding" || name == "Content-Length"
		if !ofBody && !strings.HasPrefix(name, "Bursar-") && !slices.ContainsFunc(values, isSecret) {
			header[name] = values
		}
	}
	if contentType != "" {
		header.Set("Content-Type", contentType)
	}
	if len(body) > 0 { // Envoy would send it in chunks, which some providers refuse
		header.Set("Content-Length", strconv.Itoa(len(body)))
	}
	target := *e.r.URL
	if query := target.Query(); target.RawQuery != "" {
		for name, values := range query {
			if slices.ContainsFunc(values, isSecret) {
				query.Del(name)
				target.RawQuery = query.Encode()
			}
		}
	}
	return e.stream.Forward(ctx, header, target.RequestURI(), body)
}

func (e *envoyCall) transport() string { return transportExtProc }

var errUnnamedProvider = &unhonoredError{client.CodeProviderBlocked,
	"A policy allows or blocks providers, and Bursar cannot tell where Envoy sends this call. Envoy's operator must name the provider in the metadata key bursar-provider."}

var errUnnamedBudget = &unhonoredError{client.CodeProviderBlocked,
	"Providers have budgets in this account, and Bursar cannot tell where Envoy sends this call. " +
		"Envoy's operator must name the provider in the metadata key bursar-provider."}

// gaps: Envoy routes a call by the model in its path, and only its operator knows where to.
func (e *envoyCall) gaps() gaps {
	lacks := gaps{fallbacks: e.model != ""}
	if e.providerID == "" {
		lacks.providerLists = errUnnamedProvider
		lacks.providerBudgets = errUnnamedBudget
	}
	return lacks
}

func (e *envoyCall) routes(c *call) ([]route, error) {
	request := c.request
	if request.Background {
		return nil, &provider.BodyError{Param: "background", Message: "Bursar cannot follow a background response through Envoy. Remove the parameter background."}
	}
	p, err := e.provider(c.who.Account, request.Endpoint)
	if err != nil {
		return nil, err
	}
	if err := e.lookUpObjects(c); err != nil {
		return nil, err
	}
	to := route{Provider: p, model: p.plainName(request.Model), endpoint: request.Endpoint, request: request, external: true, billScope: p.scope()}
	p.Own = true
	return []route{to}, nil
}

// provider returns the provider that Envoy names, without its secrets, or else one that stands for the API's maker.
func (e *envoyCall) provider(account string, endpoint *provider.Endpoint) (*Provider, error) {
	if e.providerID == "" {
		kind := cmp.Or(endpoint.Cloud, endpoint.Dialect.String())
		return &Provider{ID: kind, Kind: kind, BaseURL: "http://envoy", Own: true}, nil
	}
	for _, p := range e.g.providers(account) {
		if p.ID == e.providerID {
			p.Credential, p.Headers = "", nil
			return &p, nil
		}
	}
	return nil, &noProviderError{"", "Envoy's metadata bursar-provider names " + oneLine(e.providerID, maxModelBytes) + ", which is not one of your account's providers. Envoy's operator must correct that."}
}

func (e *envoyCall) base(route) http.RoundTripper { return e }

// RoundTrip implements http.RoundTripper. Envoy sends nothing but the client's request, so no stored response can be asked for.
func (e *envoyCall) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method != http.MethodPost {
		return &http.Response{StatusCode: http.StatusNotFound, Body: http.NoBody}, nil
	}
	body := make([]byte, r.ContentLength)
	_, err := io.ReadFull(r.Body, body)
	if r.Body.Close(); err != nil {
		return nil, err
	}
	resp, err := e.forward(r.Context(), body, r.Header.Get("Content-Type"))
	if _, misconfigured := errors.AsType[*extproc.Error](err); misconfigured {
		e.misconfigured = err
	}
	if err == nil {
		err = e.stream.Lost() // as at the gateway, a request that the provider may have read is charged
	}
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// proxyTokenTTL is how long a revoked token may still be accepted.
const proxyTokenTTL = 10 * time.Second

// proxyTokens remembers when a token was last found good for an account.
type proxyTokens struct {
	mu   sync.Mutex
	good map[[sha256.Size]byte]time.Time
}

// verify returns an *extproc.Error if the token may not record the account's calls. While no node answers, a token that was
// good stays so, and the call's own check decides.
func (p *proxyTokens) verify(ctx context.Context, c *client.Client, token, account string) error {
	digest := sha256.Sum256([]byte(token + " " + account))
	p.mu.Lock()
	at, known := p.good[digest]
	p.mu.Unlock()
	if known && time.Since(at) < proxyTokenTTL {
		return nil
	}
	err := nodeapi.Of(c).VerifyToken(ctx, token, account)
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case isRefusal(err):
		delete(p.good, digest)
		return &extproc.Error{Code: extproc.PermissionDenied, Message: "The gRPC metadata key authorization needs a service token for the caller's account: " + err.Error()}
	case err != nil && !known:
		return err
	case p.good == nil || len(p.good) >= maxIdentities:
		p.good = map[[sha256.Size]byte]time.Time{}
	}
	p.good[digest] = time.Now()
	return nil
}
