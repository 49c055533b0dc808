package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/connlimit"
	"github.com/bursar-dev/bursar/internal/pause"
	"github.com/bursar-dev/bursar/internal/takeover"
)

// Bounds of a gateway's connections. There is none for the duration of an answer.
const (
	GatewayHeaderTimeout = 10 * time.Second
	gatewayBodyTimeout   = 5 * time.Minute  // of a request, its body included
	extProcPingAfter     = 30 * time.Second // of silence: the calls of an Envoy that has vanished must end
	gatewayMaxHeader     = 64 << 10         // bytes

	// After the drain:
	interruptWait = 5 * time.Second  // for calls to send their error events and end
	recordWait    = 10 * time.Second // for the ledger to take the last calls
)

// GatewayServer is a gateway on a port.
type GatewayServer struct {
	gateway  *gateway.Gateway
	server   *takeover.Server
	port     *net.TCPListener
	extProc  *http.Server // nil: Envoy is not served
	log      *slog.Logger
	handlers atomic.Int64 // one outlives its connection if the provider bills the whole response
	Failed   chan error
}

// StartGateway opens the port and serves. flag names the address in errors.
func StartGateway(flag, addr string, edge Edge, o gateway.Options) (*GatewayServer, error) {
	port, err := Listen(flag, addr)
	if err != nil {
		return nil, err
	}
	s, err := serveGateway(port, edge, o)
	if err != nil {
		port.Close()
	}
	return s, err
}

// serveGateway serves on a port that is open.
func serveGateway(port *net.TCPListener, edge Edge, o gateway.Options) (*GatewayServer, error) {
	o.MemoryLimit = int64(memoryLimit())
	g, err := gateway.New(o)
	if err != nil {
		return nil, err
	}
	s := &GatewayServer{gateway: g, port: port, log: o.Logger, Failed: make(chan error, 2)}
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	s.server = takeover.NewServer(connlimit.Watch(&http.Server{
		Handler: edge.handler(s), Protocols: &protocols, ReadHeaderTimeout: GatewayHeaderTimeout, ReadTimeout: gatewayBodyTimeout,
		IdleTimeout: connlimit.IdleTimeout, MaxHeaderBytes: gatewayMaxHeader, ErrorLog: QuietLog(o.Logger),
	}))
	go func() {
		if err := s.server.Serve(edge.listener(port, portGateway, s.log)); !errors.Is(err, http.ErrServerClosed) {
			s.Failed <- err
		}
	}()
	return s, nil
}

// ServeExtProc opens a port for Envoy's external processing, unless addr is empty. It must be called before Close.
func (s *GatewayServer) ServeExtProc(addr string, edge Edge) error {
	if addr == "" {
		return nil
	}
	port, err := Listen("--ext-proc-addr", addr)
	if err != nil {
		return err
	}
	var protocols http.Protocols
	protocols.SetHTTP1(true) // for /readyz
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true)
	extProc := s.gateway.ExtProc()
	s.extProc = connlimit.Watch(&http.Server{
		Protocols: &protocols, ReadHeaderTimeout: GatewayHeaderTimeout, IdleTimeout: connlimit.IdleTimeout, MaxHeaderBytes: gatewayMaxHeader,
		ErrorLog: QuietLog(s.log), HTTP2: &http.HTTP2Config{SendPingTimeout: extProcPingAfter},
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.handlers.Add(1)
			defer s.handlers.Add(-1)
			extProc.ServeHTTP(w, r)
		}),
	})
	go func() {
		if err := s.extProc.Serve(edge.listener(port, portExtProc, s.log)); !errors.Is(err, http.ErrServerClosed) {
			s.Failed <- err
		}
	}()
	return nil
}

// Addr returns where it listens.
func (s *GatewayServer) Addr() string { return s.port.Addr().String() }

// ServeHTTP implements http.Handler.
func (s *GatewayServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.handlers.Add(1)
	defer s.handlers.Add(-1)
	s.gateway.ServeHTTP(w, r)
}

// running returns how many requests are being served.
func (s *GatewayServer) running() int64 { return s.handlers.Load() + s.server.Streams() }

// Stop turns /readyz red and goes on serving for delay. Then it closes, with drain for the calls to end.
func (s *GatewayServer) Stop(delay, drain time.Duration) error {
	s.gateway.Stopping()
	time.Sleep(delay)
	ctx, cancel := context.WithTimeout(context.Background(), drain)
	defer cancel()
	return s.Close(ctx)
}

// Close takes no more calls and lets those under way end until ctx does. It interrupts the rest. Then it
// records all of them; what the ledger does not take in time stays in the journal.
func (s *GatewayServer) Close(ctx context.Context) error {
	s.gateway.Stopping()
	s.gateway.DrainSockets()
	if s.extProc != nil {
		go func() { _ = s.extProc.Shutdown(ctx) }() // drained waits for its handlers
	}
	if !s.drained(ctx) && s.running() > 0 {
		s.log.Warn("the drain timeout has passed: responses in progress are ended", "requests", s.running())
	}
	s.gateway.Interrupt()
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), interruptWait)
	defer cancel()
	s.drained(last)
	s.server.Close() // a client that does not read holds its handler until now
	if s.extProc != nil {
		s.extProc.Close()
	}

	record, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordWait)
	defer cancel()
	s.drained(record)
	return s.gateway.Close(record)
}

// drained closes the port, and reports whether all connections and handlers end before ctx does.
func (s *GatewayServer) drained(ctx context.Context) bool {
	const poll = 10 * time.Millisecond
	_ = s.server.Shutdown(ctx) // its error is that of ctx, or of a port that is closed
	for s.running() > 0 && pause.For(ctx, poll) {
	}
	return ctx.Err() == nil
}
