package gateway

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
	"time"
)

// A server that closes a kept connection while a request is on its way sends the end of the stream first,
// and a reset when the request arrives. The reset proves that it has not read the request, so that the
// call can be made again for free. net/http gives up at the end of the stream and never sees it.

// resetWait is how long the reset may take: a round trip.
const resetWait = 250 * time.Millisecond

// noticeResets makes the connections of t report such a reset in place of their end.
func noticeResets(t *http.Transport) *http.Transport {
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &keptConn{Conn: c}, nil
	}
	return t
}

// keptConn is a connection to a provider.
//
// Invariant: once it has ended, nothing more is written, so a reset is always about an earlier write.
type keptConn struct {
	net.Conn
	asked atomic.Bool // something was written after the last byte that came
	ended atomic.Bool
	begun atomic.Bool
	// secure: it has begun with a TLS handshake or a tunnel. Then it may carry HTTP/2, which writes without asking, and
	// which would be given more requests while a reset is awaited.
	secure atomic.Bool
}

func (c *keptConn) Write(p []byte) (int, error) {
	const tlsHandshake, socksGreeting = 0x16, 0x05
	if len(p) > 0 && !c.begun.Swap(true) {
		c.secure.Store(p[0] == tlsHandshake || p[0] == socksGreeting || bytes.HasPrefix(p, []byte("CONNECT ")))
	}
	if c.asked.Store(true); c.ended.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(p)
}

func (c *keptConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.asked.Store(false)
	}
	if err != io.EOF || c.ended.Swap(true) || !c.asked.Load() || c.secure.Load() {
		return n, err
	}
	for pause, until := time.Millisecond, time.Now().Add(resetWait); time.Now().Before(until); pause *= 2 {
		_, failed := c.Conn.Write(nil) // sends nothing, and reports a reset
		if errors.Is(failed, syscall.EPIPE) || errors.Is(failed, syscall.ECONNRESET) {
			return n, failed
		}
		if failed != nil {
			break
		}
		time.Sleep(pause)
	}
	return n, err
}
