package gateway

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/socket"
	"github.com/bursar-dev/bursar/internal/modelcall/bodies"
	"github.com/bursar-dev/bursar/internal/modelcall/fair"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/netpoll"
)

// APIRealtime is a value of Provider.WebSockets, besides APIResponses.
const APIRealtime = "realtime"

// maxSockets bounds the sockets of all accounts together. Each has a connection to its client and one to a provider.
const maxSockets = 10_000

// Browsers cannot set headers, so OpenAI's SDK offers the key as a subprotocol, beside the one that the server chooses.
const (
	keyProtocol      = "openai-insecure-api-key."
	realtimeProtocol = "realtime"
)

var errTooManySockets = &gatewayError{"websockets", "Your account has too many WebSockets open at this gateway. Close some, or use HTTP."}

// sockets is what a gateway's WebSockets share.
type sockets struct {
	open     fair.Quota
	draining context.Context
	drain    context.CancelFunc
}

// DrainSockets closes each WebSocket once its running responses have ended, and refuses new ones. An HTTP server's
// Shutdown does not know of them.
func (g *Gateway) DrainSockets() { g.sockets.drain() }

func (p *Provider) validateWebSockets(bad func(field, format string, a ...any)) {
	if len(p.WebSockets) > 0 && p.Kind != KindOpenAI && p.Kind != KindAzure {
		p.unused("websockets", "set", bad)
	}
	for i, api := range p.WebSockets {
		if api != APIResponses && api != APIRealtime || slices.Index(p.WebSockets, api) < i {
			bad("websockets", "The WebSocket APIs must be responses, realtime or both, each listed once.")
			return
		}
	}
}

// hasSocket reports whether p serves an endpoint over a WebSocket.
func (p *Provider) hasSocket(e *provider.Endpoint) bool {
	return slices.Contains(p.WebSockets, strings.TrimPrefix(e.Path, "/v1/"))
}

// socketRoutes returns the providers that serve a model on a socket, in the order in which they are asked.
func (g *Gateway) socketRoutes(account string, e *provider.Endpoint, model string) ([]route, error) {
	to := slices.DeleteFunc(routes(g.providers(account), e, model), func(r route) bool { return !r.hasSocket(e) })
	if len(to) == 0 {
		return nil, &noProviderError{"model", "No provider serves the model " + model + " over a WebSocket. Use HTTP, or ask an admin to turn on WebSockets for its provider."}
	}
	return to, nil
}

func wantsWebSocket(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket")
}

// serveSocket serves a request for a WebSocket until that is closed.
func (g *Gateway) serveSocket(w http.ResponseWriter, r *http.Request) {
	e := provider.MatchSocket(r.URL.EscapedPath())
	if e == nil {
		g.refuseWebSocket(w, r, "Bursar's gateway serves WebSockets only at /v1/responses and /v1/realtime. Use HTTP.")
		return
	}
	// It ends when the client leaves. That of a hijacked request is of no use.
	ctx, left := context.WithCancel(context.WithoutCancel(r.Context()))
	defer left()
	calls := asCalls(ctx, r)
	if headersHaveOwnKey(calls) {
		g.refuse(w, r, e.Dialect, provider.BadRequest, "", secretInHeader)
		return
	}
	who, err := g.identify(calls)
	switch {
	case err != nil:
		g.deny(w, r, e.Dialect, err)
	case !slices.ContainsFunc(g.opts.Providers.Providers(who.Account), func(p Provider) bool { return p.hasSocket(e) }):
		g.refuseWebSocket(w, r, "No provider of your account serves "+e.Path+" over a WebSocket. Use HTTP, or ask an admin to turn on WebSockets for a provider.")
	case g.sockets.draining.Err() != nil:
		g.deny(w, r, e.Dialect, &gatewayError{message: "This gateway is stopping. Connect again."})
	case !g.sockets.open.Take(who.Account, 1, maxSockets):
		g.deny(w, r, e.Dialect, errTooManySockets)
	default:
		defer g.sockets.open.Give(who.Account, 1)
		s := &clientSocket{g: g, endpoint: e, calls: calls, account: who.Account, left: left}
		if e.ReportsAfterCancel() {
			g.serveRealtime(s, w, r)
		} else {
			g.serveTurns(s, w, r)
		}
	}
}

// refuseWebSocket answers 426, at which Codex falls back to HTTP at once.
func (g *Gateway) refuseWebSocket(w http.ResponseWriter, r *http.Request, message string) {
	resp := client.Refusal(r, dialectOf(r), provider.NotFound, "", message)
	resp.StatusCode = http.StatusUpgradeRequired
	g.answer(w, resp)
}

// asCalls returns a handshake as the request of each call on its socket, without a body.
func asCalls(ctx context.Context, handshake *http.Request) *http.Request {
	r := handshake.Clone(ctx)
	r.Method, r.Body = http.MethodPost, http.NoBody
	r.Header.Del("Content-Encoding")
	for _, offered := range subprotocols(r) {
		if key, ok := strings.CutPrefix(offered, keyProtocol); ok && keyOf(r) == "" {
			r.Header.Set("Authorization", "Bearer "+key)
		}
	}
	return r
}

// accept upgrades a handshake. A browser fails one in which the server chooses none of its subprotocols, so the key's is
// chosen if there is no other.
func accept(w http.ResponseWriter, r *http.Request) (*socket.Conn, error) {
	keys := slices.DeleteFunc(subprotocols(r), func(offered string) bool { return !strings.HasPrefix(offered, keyProtocol) })
	return socket.Accept(w, r, append([]string{realtimeProtocol}, keys...)...)
}

func subprotocols(r *http.Request) []string {
	return list(strings.Join(r.Header.Values("Sec-Websocket-Protocol"), ","))
}

// clientSocket is a client's WebSocket.
type clientSocket struct {
	g        *Gateway
	endpoint *provider.Endpoint
	calls    *http.Request // see asCalls
	account  string
	left     context.CancelFunc // ends the context of calls

	conn     *socket.Conn
	activity *socket.Activity
}

// lease returns an empty lease of the account's memory.
func (s *clientSocket) lease() *bodies.Lease { return s.g.bodies.Lease(s.account, 0) }

// read gives each message to take, which releases its memory, until the client leaves. refuse gets what is wrong with one
// that cannot be read. It returns an error if the socket cannot be read on although it is open.
func (s *clientSocket) read(take func(m provider.Message, frame []byte, memory *bodies.Lease), refuse func(m provider.Message, why error)) error {
	for {
		var m provider.Message
		memory := s.lease()
		frame, err := s.conn.Read(memory)
		s.activity.Received()
		if len(frame) >= netpoll.LongBodyBytes {
			netpoll.Yield()
		}
		switch {
		case err == nil:
			frame = s.conn.Keep(frame)
			m, err = provider.ReadMessage(frame)
		case errors.Is(err, socket.ErrBinary):
			err = badBody("The message is binary. Send each event as JSON in a text message.")
		case errors.Is(err, bodies.ErrFull):
		case errors.Is(err, bodies.ErrTooLarge):
			memory.Release()
			return &provider.BodyError{TooLarge: true, Message: fmt.Sprintf("The message is over %d MiB. Send a smaller one.", socket.MaxMessage>>20)}
		default:
			memory.Release()
			return nil
		}
		if err == nil {
			take(m, frame, memory)
			continue
		}
		refuse(m, err)
		memory.Release()
	}
}

// unknownMessage refuses a message that might start work which nobody would meter.
func unknownMessage(m provider.Message) error {
	const most = 100 // bytes of the type
	return &provider.BodyError{Param: "type", Message: fmt.Sprintf("Bursar's gateway does not pass on messages of the type %q, because it cannot tell what they cost.", oneLine(m.Type, most))}
}
