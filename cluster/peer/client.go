package peer

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/internal/unpack"
)

const (
	// maxCallsPerConn bounds a connection's calls in flight. Further calls wait for a place.
	maxCallsPerConn = 1024
	// dialTimeout bounds connecting, handshakes included.
	dialTimeout = 2 * time.Second
	// redialAfter is how long calls get the error of the last failed dial without another attempt.
	redialAfter = 50 * time.Millisecond
	// silentAfter is how long a connection may leave calls unanswered while nothing at all arrives.
	// Then it is closed, and the next call dials again.
	silentAfter = 3 * time.Second
	// idleAfter closes connections that were not used for so long.
	idleAfter = 2 * time.Minute
	// defaultCallTimeout bounds calls whose context has no deadline.
	defaultCallTimeout = 30 * time.Second
)

// Target is where a call goes: a node's name and address. Without a name, any node at the address
// is accepted.
type Target struct{ Name, Addr string }

// Client has one connection for each target and lane. It dials when a connection is first
// needed.
type Client struct {
	lane func(Method) Purpose
	dial func(ctx context.Context, lane Purpose, to Target) (net.Conn, Welcome, error)

	mu     sync.Mutex
	closed bool
	lines  map[lineKey]*line
	wg     sync.WaitGroup
}

// errConnOver says that a connection ended before a request was sent over it.
var errConnOver = errors.New("the connection is over")

var errSilent = errors.New("the peer is silent")

type lineKey struct {
	to   Target
	lane Purpose
}

// line is the connection to a target in one lane, or the attempt to make one.
type line struct {
	conn    *connection
	dialing chan struct{} // closed when the attempt is over; nil if none is under way
	err     error         // of the last attempt
	retryAt time.Time
	usedAt  time.Time
}

// NewClient returns a client whose calls go in the lane of their method.
func NewClient(lane func(Method) Purpose, dial func(context.Context, Purpose, Target) (net.Conn, Welcome, error)) *Client {
	return &Client{lane: lane, dial: dial, lines: make(map[lineKey]*line)}
}

// Call sends a request and decodes its answer into reply; nil drops it. If the call failed before
// it was sent, the error wraps enforcer.ErrUnreachable; if after, enforcer.ErrUnknownOutcome. An
// error in the answer is a remoteError or an *schema.Error.
func (c *Client) Call(ctx context.Context, to Target, m Method, req, reply any) error {
	body, err := msgpack.Marshal(req)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	answer, _, err := c.CallRaw(ctx, to, m, body)
	if err != nil || reply == nil {
		return err
	}
	return DecodeAnswer(answer, to, reply)
}

// DecodeAnswer decodes what CallRaw returned.
func DecodeAnswer(answer []byte, from Target, reply any) error {
	if err := unpack.Msgpack(answer, reply); err != nil {
		return fmt.Errorf("%w: decode answer of %s: %v", enforcer.ErrUnknownOutcome, from.Addr, err)
	}
	return nil
}

// CallRaw is Call with encoded bodies. It also returns the welcome of the node that has answered.
func (c *Client) CallRaw(ctx context.Context, to Target, m Method, body []byte) ([]byte, Welcome, error) {
	for {
		conn, err := c.connect(ctx, lineKey{to, c.lane(m)})
		if err != nil {
			return nil, Welcome{}, fmt.Errorf("%w: %s: %w", enforcer.ErrUnreachable, to.Addr, err)
		}
		answer, err := conn.call(ctx, m, body)
		if errors.Is(err, errConnOver) {
			conn.settle(ctx) // the connection ended before the request was sent, so use another
			continue
		}
		return answer, conn.peer, err
	}
}

// Warm begins to dial a node in a lane if there is no connection, and does not wait for it.
func (c *Client) Warm(to Target, lane Purpose) {
	over, end := context.WithCancel(context.Background())
	end()
	_, _ = c.connect(over, lineKey{to, lane})
}

// connect returns the connection for key, and dials if there is none. If the caller gives up, the
// attempt goes on, so the next caller finds the connection.
func (c *Client) connect(ctx context.Context, key lineKey) (*connection, error) {
	for {
		c.mu.Lock()
		if c.closed {
			c.mu.Unlock()
			return nil, ErrStopped
		}
		l := c.lines[key]
		if l == nil {
			c.sweep()
			l = &line{}
			c.lines[key] = l
		}
		l.usedAt = time.Now()
		if l.conn != nil && l.conn.alive() {
			defer c.mu.Unlock()
			return l.conn, nil
		}
		if l.dialing == nil {
			if time.Now().Before(l.retryAt) {
				defer c.mu.Unlock()
				return nil, l.err
			}
			l.dialing = make(chan struct{})
			c.wg.Add(1)
			go c.open(key, l)
		}
		dialing := l.dialing
		c.mu.Unlock()
		select {
		case <-dialing:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// open makes a line's connection and serves it until it ends.
func (c *Client) open(key lineKey, l *line) {
	defer c.wg.Done()
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	conn, peer, err := c.dial(ctx, key.lane, key.to)
	cancel()

	c.mu.Lock()
	if err == nil && c.closed {
		conn.Close()
		err = ErrStopped
	}
	l.conn, l.err = nil, err
	if err != nil {
		l.retryAt = time.Now().Add(redialAfter)
	} else {
		l.conn = newConnection(conn, peer)
	}
	close(l.dialing)
	l.dialing = nil
	rc := l.conn
	c.mu.Unlock()
	if rc != nil {
		rc.serve()
	}
}

// sweep closes lines that were not used for a while. c.mu is held.
func (c *Client) sweep() {
	for key, l := range c.lines {
		if l.dialing == nil && time.Since(l.usedAt) > idleAfter {
			if l.conn != nil {
				l.conn.conn.Close()
			}
			delete(c.lines, key)
		}
	}
}

// Close closes every connection and waits until all goroutines have ended.
func (c *Client) Close() {
	c.mu.Lock()
	c.closed = true
	for _, l := range c.lines {
		if l.conn != nil {
			l.conn.conn.Close()
		}
	}
	c.mu.Unlock()
	c.wg.Wait()
}

// connection is the caller's end of a connection.
type connection struct {
	conn   net.Conn
	peer   Welcome
	writer *frameWriter
	slots  chan struct{}
	done   chan struct{} // closed when the connection is over

	lastRead atomic.Int64 // Unix nanoseconds of the last frame

	mu    sync.Mutex
	calls map[uint64]chan frame
	last  uint64
	err   error
}

func newConnection(conn net.Conn, peer Welcome) *connection {
	c := &connection{
		conn: conn, peer: peer, writer: newFrameWriter(conn),
		slots: make(chan struct{}, maxCallsPerConn), done: make(chan struct{}),
		calls: make(map[uint64]chan frame),
	}
	c.lastRead.Store(time.Now().UnixNano())
	return c
}

func (c *connection) alive() bool {
	select {
	case <-c.done:
		return false
	default:
		return true
	}
}

// settle waits until an ending connection is no longer in use.
func (c *connection) settle(ctx context.Context) {
	select {
	case <-c.done:
	case <-ctx.Done():
	}
}

// call sends one request and waits for its answer. After errConnOver, the connection had ended
// before, and nothing was sent.
func (c *connection) call(ctx context.Context, m Method, body []byte) ([]byte, error) {
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-c.done:
		return nil, errConnOver
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %s: %w", enforcer.ErrUnreachable, c.peer.Name, ctx.Err())
	}
	id, answer := c.register()
	if answer == nil {
		return nil, errConnOver
	}
	defer c.forget(id)
	sentAt := time.Now()
	if err := c.writer.send(&frame{call: id, kind: frameRequest, method: m, timeout: frameTimeout(ctx), payload: body}); errors.Is(err, errConnOver) {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", enforcer.ErrUnreachable, c.peer.Name, err)
	}
	select {
	case f := <-answer:
		return c.decode(&f)
	case <-c.done:
	case <-ctx.Done():
		c.suspect(sentAt)
		return nil, fmt.Errorf("%w: %s did not answer: %w", enforcer.ErrUnknownOutcome, c.peer.Name, ctx.Err())
	}
	select { // the answer may have arrived just before the end
	case f := <-answer:
		return c.decode(&f)
	default:
		return nil, fmt.Errorf("%w: connection to %s lost", enforcer.ErrUnknownOutcome, c.peer.Name)
	}
}

// frameTimeout returns how long the peer may take: the time that is left, at least a millisecond.
func frameTimeout(ctx context.Context) time.Duration {
	left := defaultCallTimeout
	if d, ok := ctx.Deadline(); ok {
		left = time.Until(d)
	}
	return max(time.Millisecond, min(left, maxFrameTimeout).Truncate(time.Millisecond))
}

func (c *connection) decode(f *frame) ([]byte, error) {
	if f.kind == frameReply {
		return f.payload, nil
	}
	var w wireError
	if err := unpack.Msgpack(f.payload, &w); err != nil {
		return nil, fmt.Errorf("%w: decode error of %s: %v", enforcer.ErrUnknownOutcome, c.peer.Name, err)
	}
	return nil, w.fromWire(c.peer.Name)
}

// suspect closes the connection if a call has waited long and nothing has arrived since. The peer
// is gone, or a device in between has dropped the connection.
func (c *connection) suspect(sentAt time.Time) {
	quiet := time.Since(time.Unix(0, max(c.lastRead.Load(), sentAt.UnixNano())))
	if quiet >= silentAfter {
		c.end(errSilent)
		c.conn.Close()
	}
}

// end makes every later call use another connection.
func (c *connection) end(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
}

func (c *connection) register() (uint64, chan frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, nil
	}
	c.last++
	answer := make(chan frame, 1)
	c.calls[c.last] = answer
	return c.last, answer
}

func (c *connection) forget(id uint64) {
	c.mu.Lock()
	delete(c.calls, id)
	c.mu.Unlock()
}

// serve reads answers until the connection ends.
func (c *connection) serve() {
	var wg sync.WaitGroup
	wg.Go(func() {
		c.writer.run(c.done)
		c.conn.Close()
	})
	r := bufio.NewReaderSize(c.conn, 64<<10)
	for {
		f, err := readFrame(r)
		if err == nil && f.kind == frameRequest {
			err = fmt.Errorf("%w: a request from the listener", errFrameInvalid)
		}
		if err != nil {
			c.end(err)
			break
		}
		c.lastRead.Store(time.Now().UnixNano())
		c.mu.Lock()
		answer := c.calls[f.call]
		delete(c.calls, f.call)
		c.mu.Unlock()
		if answer != nil {
			answer <- f
		}
	}
	c.conn.Close()
	close(c.done)
	wg.Wait()
}
