package staleconn

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// resetWait is how long a reset may take to arrive: a round trip.
const resetWait = 250 * time.Millisecond

// Detecting returns a copy of t whose connections report such a reset.
func Detecting(t *http.Transport) *http.Transport {
	t = t.Clone()
	dial := t.DialContext
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if _, isTCP := c.(*net.TCPConn); isTCP {
			c = &conn{Conn: c}
		}
		return c, err
	}
	return t
}

// conn is a TCP connection with one reader and one writer.
//
// Invariant: once Read has seen the end of the stream, each Write either is known to Read or sends nothing.
type conn struct {
	net.Conn
	responded bool // only Read uses it
	awaiting  atomic.Bool
	ended     atomic.Bool
}

func (c *conn) Write(p []byte) (int, error) {
	if c.awaiting.Store(true); c.ended.Load() {
		return 0, syscall.EPIPE
	}
	return c.Conn.Write(p)
}

// copyBuffers are for request bodies. Without ReadFrom, net/http allocates one for each.
var copyBuffers = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// ReadFrom implements io.ReaderFrom.
func (c *conn) ReadFrom(r io.Reader) (int64, error) {
	buffer := copyBuffers.Get().(*[64 << 10]byte)
	defer copyBuffers.Put(buffer)
	return io.CopyBuffer(struct{ io.Writer }{c}, r, buffer[:])
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.responded = true
		c.awaiting.Store(false)
	}
	if err == io.EOF && c.responded {
		if c.ended.Store(true); c.awaiting.Load() {
			err = c.reset()
		}
	}
	return n, err
}

// reset returns the reset that follows the end of the stream, or io.EOF if none does.
func (c *conn) reset() error {
	for pause, until := time.Millisecond, time.Now().Add(resetWait); time.Now().Before(until); pause *= 2 {
		_, err := c.Conn.Write(nil) // sends nothing
		if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
			return err
		}
		if err != nil {
			break
		}
		time.Sleep(pause)
	}
	return io.EOF
}
