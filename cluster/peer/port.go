package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/lease"
)

const (
	// handshakeTimeout bounds how long an accepted connection may take to introduce itself.
	handshakeTimeout = 5 * time.Second
	// maxHandshakes bounds connections that have not introduced themselves yet.
	maxHandshakes = 256
	// acceptRetryAfter is the pause after a failed accept, such as for want of file descriptors.
	acceptRetryAfter = 50 * time.Millisecond
)

// Port is the peer port: one listener for raft and requests, the dialing side, and the
// introduction at the start of each connection. It knows every connection that it made or accepted,
// and closes them all.
type Port struct {
	Advertise string // where other nodes reach this one

	// Set these before Run.
	Self       func() Hello                                       // returns this node's introduction, without Want
	Admit      func(p Purpose, h Hello) error                     // returns why a caller is refused, or nil
	Compatible func(name string, reads uint8) error               // returns why the other end of a connection is refused; may be nil
	Current    func(name string, number lease.NodeNum) error      // returns why raft must not dial a node; may be nil
	Welcome    func(h Hello)                                      // is called for every accepted caller
	Foreign    func(h Hello)                                      // is called for a refused caller of another cluster; may be nil
	Serve      func(ctx context.Context, c net.Conn, from Caller) // handles a request connection

	network   Network
	tls       func() (*tls.Config, error) // nil: plain TCP
	log       *slog.Logger
	listener  net.Listener
	running   chan struct{} // closed by Run; nothing is dialed before either
	raftConns chan net.Conn
	ctx       context.Context
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	slots     chan struct{}

	mu     sync.Mutex
	conns  map[*trackedConn]struct{}
	closed bool
}

// Config says where the peer port listens and how it is protected.
type Config struct {
	Addr      string                      // host:port to listen on; port 0 picks one
	Advertise string                      // what other nodes dial; empty: the listener's address
	TLS       func() (*tls.Config, error) // called for every handshake; nil: plain TCP
	Network   Network                     // nil: real TCP
	Logger    *slog.Logger
}

// Listen opens the peer port. Nothing is accepted before Run.
func Listen(c Config) (*Port, error) {
	if c.Network == nil {
		c.Network = tcp{}
	}
	l, err := c.Network.Listen(c.Addr)
	if err != nil {
		return nil, fmt.Errorf("listen for peers on %s (choose another --peer-addr, or stop what uses it): %w", c.Addr, err)
	}
	t := &Port{
		network: c.Network, tls: c.TLS, log: c.Logger, listener: l,
		Advertise: c.Advertise,
		running:   make(chan struct{}), raftConns: make(chan net.Conn), slots: make(chan struct{}, maxHandshakes),
		conns: make(map[*trackedConn]struct{}),
	}
	if t.Advertise == "" {
		t.Advertise = l.Addr().String()
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t, nil
}

// Run accepts connections until Close.
func (t *Port) Run() {
	close(t.running)
	t.wg.Go(t.acceptLoop)
}

func (t *Port) acceptLoop() {
	for {
		conn, err := t.listener.Accept()
		if err != nil {
			if t.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			t.log.Warn("accept failed", "error", err)
			select {
			case <-time.After(acceptRetryAfter):
			case <-t.ctx.Done():
				return
			}
			continue
		}
		select {
		case t.slots <- struct{}{}:
		default:
			conn.Close()
			continue
		}
		tracked := t.track(conn)
		if tracked == nil {
			return
		}
		t.wg.Go(func() { t.accept(tracked) })
	}
}

// accept performs the introduction of one connection, and hands the connection to raft or to the
// request server.
func (t *Port) accept(conn *trackedConn) {
	h, p, secure, err := t.greet(conn)
	<-t.slots
	if err != nil {
		conn.Close()
		t.log.Debug("peer connection refused", "remote", conn.RemoteAddr().String(), "peer", h.Name, "reason", err)
		return
	}
	t.Welcome(h)
	if p == ForRaft {
		select {
		case t.raftConns <- secure:
		case <-t.ctx.Done():
			conn.Close()
		}
		return
	}
	from := h.Caller()
	from.lane = p
	t.Serve(t.ctx, secure, from)
	conn.Close()
}

// greet performs the listener's half of the introduction.
func (t *Port) greet(conn *trackedConn) (h Hello, p Purpose, secure net.Conn, err error) {
	conn.SetDeadline(time.Now().Add(handshakeTimeout))
	secure = conn
	var state tls.ConnectionState
	if t.tls != nil {
		base, err := t.tls()
		if err != nil {
			return h, p, nil, err
		}
		s := tls.Server(conn.raw, serverTLS(base))
		if err := s.HandshakeContext(t.ctx); err != nil {
			return h, p, nil, fmt.Errorf("TLS: %w", err)
		}
		conn.secure(s)
		state, secure = s.ConnectionState(), conn
	}
	first, err := readGreeting(secure, &h)
	if err != nil {
		return h, p, nil, err
	}
	p = Purpose(first)
	if p == ForRaft {
		conn.raftCaller.Store(new(h.Caller())) // first, so that DropOthers sees it if Admit changes its mind
	}
	refused := t.judge(p, &h, &state)
	me := t.Self()
	w := Welcome{Name: me.Name, Run: me.Run, Cluster: me.Cluster, Reads: me.Reads, Number: me.Number}
	var status byte
	if refused != nil {
		status, w.Refusal = 1, refused.Error()
	}
	if err := writeGreeting(secure, status, &w); err != nil {
		return h, p, nil, err
	}
	conn.SetDeadline(time.Time{})
	return h, p, secure, refused
}

// judge returns why a caller is refused, or nil.
func (t *Port) judge(p Purpose, h *Hello, state *tls.ConnectionState) error {
	if !p.known() {
		return fmt.Errorf("%w: purpose %d", ErrHello, p)
	}
	if t.tls != nil {
		if state.NegotiatedProtocol != p.alpn() {
			return fmt.Errorf("%w: protocol %q negotiated, %q spoken", ErrHello, state.NegotiatedProtocol, p.alpn())
		}
		if err := verifyIdentity(*state, h.Name); err != nil {
			return err
		}
	}
	me := t.Self()
	if h.Want != "" && h.Want != me.Name {
		return fmt.Errorf("this is node %q, not %q", me.Name, h.Want)
	}
	if h.Cluster != "" && me.Cluster != "" && h.Cluster != me.Cluster {
		if t.Foreign != nil {
			t.Foreign(*h)
		}
		return &ForeignCluster{Theirs: h.Cluster, Ours: me.Cluster}
	}
	if err := t.compatible(h.Name, h.Reads); err != nil {
		return err
	}
	return t.Admit(p, *h)
}

func (t *Port) compatible(name string, reads uint8) error {
	if t.Compatible == nil {
		return nil
	}
	return t.Compatible(name, reads)
}

// ForeignCluster says that two nodes belong to different clusters.
type ForeignCluster struct{ Theirs, Ours string }

func (e *ForeignCluster) Error() string {
	return fmt.Sprintf("the peer belongs to cluster %s, this node to %s", e.Theirs, e.Ours)
}

// refusal is the reason that a listener gave for refusing this node.
type refusal struct{ peer, reason string }

func (e *refusal) Error() string { return fmt.Sprintf("node %s refused: %s", e.peer, e.reason) }

// Dial connects to a node and introduces this one.
func (t *Port) Dial(ctx context.Context, p Purpose, to Target) (net.Conn, Welcome, error) {
	select {
	case <-t.running:
	case <-ctx.Done():
		return nil, Welcome{}, ctx.Err()
	case <-t.ctx.Done():
		return nil, Welcome{}, ErrStopped
	}
	if to.Addr == "" {
		return nil, Welcome{}, fmt.Errorf("no address of node %q is known", to.Name)
	}
	raw, err := t.network.Dial(ctx, to.Addr)
	if err != nil {
		return nil, Welcome{}, err
	}
	conn := t.track(raw)
	if conn == nil {
		return nil, Welcome{}, ErrStopped
	}
	stop := context.AfterFunc(ctx, func() { conn.raw.SetDeadline(time.Unix(1, 0)) })
	w, err := t.introduce(ctx, conn, p, to)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err == nil && p == ForRaft && t.Current != nil {
		conn.raftPeer.Store(&w) // first, so that DropReplaced sees it if Current changes its mind
		err = t.Current(w.Name, w.Number)
	}
	if err != nil {
		conn.Close()
		return nil, w, err
	}
	return conn, w, nil
}

// DropReplaced closes the connections that raft has dialed to nodes which Current now refuses.
func (t *Port) DropReplaced() {
	t.mu.Lock()
	open := slices.Collect(maps.Keys(t.conns))
	t.mu.Unlock()
	for _, c := range open {
		if w := c.raftPeer.Load(); w != nil && t.Current(w.Name, w.Number) != nil {
			c.Close()
		}
	}
}

// DropOthers closes raft's connections, in both directions, with every process of a name but one.
func (t *Port) DropOthers(name, run string) {
	t.mu.Lock()
	open := slices.Collect(maps.Keys(t.conns))
	t.mu.Unlock()
	for _, c := range open {
		dialed, caller := c.raftPeer.Load(), c.raftCaller.Load()
		leadsToOther := dialed != nil && dialed.Name == name && dialed.Run != run
		comesFromOther := caller != nil && caller.Name == name && caller.Run != run
		if leadsToOther || comesFromOther {
			c.Close()
		}
	}
}

// introduce performs the dialer's half of the introduction.
func (t *Port) introduce(ctx context.Context, conn *trackedConn, p Purpose, to Target) (w Welcome, err error) {
	var state tls.ConnectionState
	if t.tls != nil {
		base, err := t.tls()
		if err != nil {
			return w, err
		}
		c := tls.Client(conn.raw, clientTLS(base, p, to.Name))
		if err := c.HandshakeContext(ctx); err != nil {
			return w, fmt.Errorf("TLS: %w", err)
		}
		conn.secure(c)
		state = c.ConnectionState()
	}
	h := t.Self()
	h.Want = to.Name
	if err := writeGreeting(conn, byte(p), &h); err != nil {
		return w, err
	}
	status, err := readGreeting(conn, &w)
	if err != nil {
		return w, err
	}
	if t.tls != nil {
		if err := verifyIdentity(state, w.Name); err != nil {
			return w, err
		}
	}
	switch {
	case h.Cluster != "" && w.Cluster != "" && h.Cluster != w.Cluster:
		return w, &ForeignCluster{Theirs: w.Cluster, Ours: h.Cluster}
	case status != 0:
		return w, &refusal{peer: w.Name, reason: w.Refusal}
	case to.Name != "" && w.Name != to.Name:
		return w, fmt.Errorf("reached node %q at %s, not %q", w.Name, to.Addr, to.Name)
	}
	return w, t.compatible(w.Name, w.Reads)
}

// Close ends the listener and every connection, and waits for their handlers.
func (t *Port) Close() {
	t.cancel()
	t.listener.Close()
	t.mu.Lock()
	t.closed = true
	open := make([]*trackedConn, 0, len(t.conns))
	for c := range t.conns {
		open = append(open, c)
	}
	t.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
	t.wg.Wait()
}

// track registers a connection, or closes it and returns nil if the port is closed.
func (t *Port) track(raw net.Conn) *trackedConn {
	c := &trackedConn{Conn: raw, raw: raw, t: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		raw.Close()
		return nil
	}
	t.conns[c] = struct{}{}
	return c
}

// trackedConn is a connection that its port can close. After secure was called, it reads and
// writes through TLS.
type trackedConn struct {
	net.Conn
	raw net.Conn
	t   *Port

	raftPeer atomic.Pointer[Welcome] // whom raft has dialed; nil for other connections

	raftCaller atomic.Pointer[Caller] // whose raft has dialed; likewise
}

// secure makes c use s, which runs over c's raw connection. Nobody else may use c yet.
func (c *trackedConn) secure(s *tls.Conn) { c.Conn = s }

// Close closes the raw connection, because a TLS close could block if the other side is dead.
func (c *trackedConn) Close() error {
	c.t.mu.Lock()
	delete(c.t.conns, c)
	c.t.mu.Unlock()
	return c.raw.Close()
}

// raftLayer is raft's side of the peer port.
type raftLayer struct {
	t    *Port
	once sync.Once
	done chan struct{}
}

// Raft returns raft's side of the port: what it dials and accepts says that it is raft's.
func (t *Port) Raft() raft.StreamLayer { return &raftLayer{t: t, done: make(chan struct{})} }

// Accept implements net.Listener.
func (l *raftLayer) Accept() (net.Conn, error) {
	select {
	case c := <-l.t.raftConns:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	case <-l.t.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. The peer port stays open.
func (l *raftLayer) Close() error {
	l.once.Do(func() { close(l.done) })
	return nil
}

// Addr implements net.Listener. It returns the address at which other nodes reach this one.
func (l *raftLayer) Addr() net.Addr { return advertised(l.t.Advertise) }

// Dial implements raft.StreamLayer. The address is one that RaftAddress made.
func (l *raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.t.ctx, min(timeout, dialTimeout))
	defer cancel()
	conn, _, err := l.t.Dial(ctx, ForRaft, parseRaftAddress(address))
	if err != nil {
		return nil, err
	}
	return &patientConn{Conn: conn}, nil
}

// RaftAddress returns the address that raft has to dial: "name@host:port". Raft dials by address alone,
// and the name must be verified, too.
func RaftAddress(to Target) raft.ServerAddress {
	return raft.ServerAddress(to.Name + "@" + to.Addr)
}

func parseRaftAddress(a raft.ServerAddress) Target {
	s := string(a)
	if i := strings.LastIndexByte(s, '@'); i >= 0 {
		return Target{Name: s[:i], Addr: s[i+1:]}
	}
	return Target{Addr: s}
}

// advertised is an address as a net.Addr.
type advertised string

func (a advertised) Network() string { return "tcp" }
func (a advertised) String() string  { return string(a) }
