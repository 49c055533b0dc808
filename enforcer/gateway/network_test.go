package gateway

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/internal/takeover"
)

// network connects the parts of a rig.
type network interface {
	// serve starts a server that ends with the test, and returns its URL.
	serve(t *testing.T, h http.Handler) string
	// join has a transport reach those servers.
	join(*http.Transport)
}

// ports is loopback. Its servers take streams over, as a gateway's does; those of pipes do not.
type ports struct{}

func (ports) serve(t *testing.T, h http.Handler) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var handlers atomic.Int64
	s := takeover.NewServer(&http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handlers.Add(1)
		defer handlers.Add(-1)
		h.ServeHTTP(w, r)
	})})
	go s.Serve(l)
	t.Cleanup(func() {
		s.Close()
		for handlers.Load()+s.Streams() > 0 {
			time.Sleep(time.Millisecond)
		}
	})
	return fmt.Sprint("http://", l.Addr())
}

func (ports) join(*http.Transport) {}

// inVirtualTime is for tests of how far a stream has come when something happens. In real time, that
// depends on how busy the machine is.
func inVirtualTime(t *testing.T, f func(t *testing.T, on network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // reports and releases in the background give up
		f(t, new(pipes))
	})
}

// pipes is a network in memory. Virtual time stands still while anybody waits for a real one.
type pipes struct {
	mu      sync.Mutex
	servers map[string]*pipeListener // by address
}

func (p *pipes) serve(t *testing.T, h http.Handler) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.servers == nil {
		p.servers = map[string]*pipeListener{}
	}
	l := &pipeListener{port: len(p.servers) + 1, conns: make(chan net.Conn)}
	l.open, l.end = context.WithCancel(context.Background())
	p.servers[l.Addr().String()] = l
	s := &http.Server{Handler: h}
	go s.Serve(l)
	t.Cleanup(func() { s.Shutdown(context.Background()) })
	return fmt.Sprint("http://", l.Addr())
}

func (p *pipes) join(t *http.Transport) {
	t.DialContext = func(_ context.Context, _, addr string) (net.Conn, error) {
		p.mu.Lock()
		l := p.servers[addr]
		p.mu.Unlock()
		here, there := net.Pipe()
		select {
		case l.conns <- there:
			return here, nil
		case <-l.open.Done():
			return nil, net.ErrClosed
		}
	}
}

type pipeListener struct {
	port  int
	conns chan net.Conn
	open  context.Context
	end   context.CancelFunc
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.end(); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: l.port} }
