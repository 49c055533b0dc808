package plainhttp

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
)

// body is the body of a response. Close may be called while Read waits. A Read into no bytes waits for more.
//
// Invariant: whoever sets over first keeps the connection or closes it. After an error, Read does not touch it.
type body struct {
	conn     *conn
	ctx      context.Context
	forget   func() bool // keeps ctx from closing the connection
	sent     *sending
	from     io.Reader // never closed, which would read it to its end
	reusable bool
	err      error
	over     atomic.Bool
}

// attach makes b the body of resp.
func (b *body) attach(resp *http.Response, reusable bool) {
	b.from, b.reusable = resp.Body, reusable && !resp.Close && resp.StatusCode != http.StatusSwitchingProtocols
	if resp.Body == http.NoBody {
		b.end(io.EOF)
		return
	}
	resp.Body = b
	if strings.EqualFold(resp.Header.Get("Content-Encoding"), "gzip") && resp.Request.Header.Get("Accept-Encoding") == "" {
		resp.Header.Del("Content-Encoding")
		resp.Header.Del("Content-Length")
		resp.Body, resp.ContentLength, resp.Uncompressed = unzipped{b, sync.OnceValues(func() (*gzip.Reader, error) { return gzip.NewReader(b) })}, -1, true
	}
}

func (b *body) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.over.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	if b.conn.await(); len(p) == 0 {
		return 0, nil
	}
	if n, err = b.from.Read(p); err != nil {
		b.end(err)
	}
	return n, b.err
}

// end keeps the connection if nothing of this exchange is left on it.
func (b *body) end(err error) {
	c := b.conn
	clean := err == io.EOF && b.reusable && c.in.Buffered() == 0 && b.sent.whole()
	c.returnBuffer()
	if b.err = err; err != io.EOF {
		b.err = b.explain(err)
	}
	if b.over.Swap(true) {
		return
	}
	if b.forget() && clean {
		c.transport.keep(c)
	} else {
		c.Close()
	}
}

func (b *body) Close() error {
	if !b.over.Swap(true) {
		b.forget()
		b.conn.Close()
	}
	return nil
}

// explain returns why the connection was closed, if the context did that.
func (b *body) explain(err error) error {
	if b.ctx.Err() != nil {
		return context.Cause(b.ctx)
	}
	return err
}

// unzipped is a body that the server has compressed unasked.
type unzipped struct {
	io.Closer
	open func() (*gzip.Reader, error)
}

func (u unzipped) Read(p []byte) (int, error) {
	z, err := u.open()
	if err != nil {
		return 0, err
	}
	return z.Read(p)
}
