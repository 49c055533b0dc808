package plainhttp

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"syscall"
	"time"
)

const (
	readBytes  = 16 << 10
	writeBytes = 64 << 10
	// A longer body may not fit the socket's buffer. It is written while the response is awaited, because a server may
	// refuse it unread.
	shortBody = 4 << 10
	resetWait = 250 * time.Millisecond // a round trip
	writeWait = 50 * time.Millisecond  // after a response, for the writer to say that it is done
)

var (
	readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, readBytes) }}
	writers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, writeBytes) }}

	errLongHeader = errors.New("the response's header is too long")
)

// conn is a connection to a server or a proxy.
type conn struct {
	net.Conn
	socket    *socket // nil: it has no buffers and cannot be looked at, so it is used once
	transport *Transport
	address   string
	reused    bool
	expiry    *time.Timer // of its idle time

	in     bufio.Reader  // the response reads from it; a copy of lent
	lent   *bufio.Reader // nil: in has no buffer
	header int64         // bytes that the response's header may still take; negative: it has been read
	sent   *sending      // nil: the response has begun
}

// sending is a request on its way out.
type sending struct {
	done chan struct{}
	err  error // once done
}

// whole reports whether all of the request has gone out.
func (s *sending) whole() bool {
	select {
	case <-s.done:
	default:
		select {
		case <-s.done:
		case <-time.After(writeWait):
			return false
		}
	}
	return s.err == nil
}

// exchange sends r and reads the header of its response. Its trace hears nothing after an error is returned.
func (c *conn) exchange(r *http.Request, proxied bool) (*http.Response, error) {
	ctx, sent := r.Context(), &sending{done: make(chan struct{})}
	b := &body{conn: c, ctx: ctx, sent: sent, forget: context.AfterFunc(ctx, func() { c.Close() })}
	if r.ContentLength > 0 && r.ContentLength <= shortBody && c.socket != nil {
		c.write(r, proxied, sent)
	} else {
		go c.write(r, proxied, sent)
	}
	c.sent = sent
	resp, err := c.readHeader(r)
	if err != nil {
		b.Close()
		<-sent.done
		return nil, b.explain(err)
	}
	b.attach(resp, !r.Close)
	return resp, nil
}

func (c *conn) write(r *http.Request, proxied bool, s *sending) {
	defer close(s.done)
	w := writers.Get().(*bufio.Writer)
	w.Reset(c) // not the socket, whose ReadFrom would bypass the buffer
	if proxied {
		s.err = r.WriteProxy(w)
	} else {
		s.err = r.Write(w)
	}
	if s.err == nil {
		s.err = w.Flush()
		if trace := httptrace.ContextClientTrace(r.Context()); s.err != nil && trace != nil && trace.WroteRequest != nil {
			trace.WroteRequest(httptrace.WroteRequestInfo{Err: s.err}) // Request.Write has told it of success
		}
	}
	if s.err != nil && w.Flush() == nil { // the connection is well and the body is not, so no response will come
		c.Close()
	}
	w.Reset(nil)
	writers.Put(w)
}

// readHeader reads the header of the final response.
func (c *conn) readHeader(r *http.Request) (*http.Response, error) {
	c.header = c.transport.rest.MaxResponseHeaderBytes
	c.await()
	if _, err := c.in.Peek(1); err != nil {
		return nil, err
	}
	if trace := httptrace.ContextClientTrace(r.Context()); trace != nil && trace.GotFirstResponseByte != nil {
		trace.GotFirstResponseByte()
	}
	for {
		resp, err := http.ReadResponse(&c.in, r)
		if err != nil && c.header == 0 {
			return nil, errLongHeader
		}
		if err != nil || resp.StatusCode/100 != 1 || resp.StatusCode == http.StatusSwitchingProtocols {
			c.header = -1
			return resp, err
		}
	}
}

// await returns once there is something to read, and a buffer for it.
func (c *conn) await() {
	if c.in.Buffered() > 0 {
		return
	}
	c.returnBuffer()
	if c.socket != nil {
		c.socket.await()
	}
	c.lent = readers.Get().(*bufio.Reader)
	c.in = *c.lent
	c.in.Reset(c)
}

func (c *conn) returnBuffer() {
	if c.lent != nil {
		readers.Put(c.lent)
		c.in, c.lent = bufio.Reader{}, nil
	}
}

// Read fills c.in.
//
// A server that closes a kept connection while a request is on its way sends the end of the stream first, and a reset when
// the request arrives. The reset proves that it has not read the request. So Read reports the reset in place of the end.
func (c *conn) Read(p []byte) (int, error) {
	if c.socket != nil && c.socket.err != nil {
		return 0, c.socket.err
	}
	if c.header == 0 {
		return 0, errLongHeader
	}
	if c.header > 0 {
		p = p[:min(int64(len(p)), c.header)]
	}
	n, err := c.Conn.Read(p)
	if c.header > 0 {
		c.header -= int64(n)
	}
	if n > 0 {
		c.sent = nil
	}
	if err == io.EOF && c.reused && c.sent != nil && c.sent.whole() {
		err = c.reset()
	}
	return n, err
}

// reset returns the reset that follows the end of the stream, or io.EOF if none does.
func (c *conn) reset() error {
	for pause, until := time.Millisecond, time.Now().Add(resetWait); time.Now().Before(until); pause *= 2 {
		_, err := c.Write(nil) // sends nothing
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
