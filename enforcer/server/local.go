package server

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/bursar-dev/bursar/internal/pause"
)

// maxIdleWorkers bounds the goroutines that Local keeps for later requests.
const maxIdleWorkers = 128

// Local is an http.RoundTripper that calls a server's handler in the same process, without writing and parsing HTTP.
// The limits of bodies are the server's. It is safe for concurrent use.
//
// A handler may wait for a disk or for the cluster, and cannot be interrupted. So it runs in a worker, and a caller
// that gives up has lost the response, as over a network. Workers are kept because a new goroutine must grow its stack.
//
// Invariant: running counts a request from before the handler sees it until the handler has returned.
type Local struct {
	server  *fasthttp.Server
	running atomic.Int64

	mu     sync.Mutex
	idle   []chan localCall // one for each waiting worker; the last is taken first, because its memory is in the cache
	closed bool
}

type localCall struct {
	request  *http.Request
	body     []byte
	response chan *http.Response // has room for it
}

// NewLocal returns a transport to a server that New has made.
func NewLocal(s *fasthttp.Server) *Local { return &Local{server: s} }

// RoundTrip implements http.RoundTripper.
func (l *Local) RoundTrip(r *http.Request) (*http.Response, error) {
	c := localCall{request: r, response: make(chan *http.Response, 1)}
	if r.Body != nil {
		defer r.Body.Close()
		if r.ContentLength < 0 || r.ContentLength == 0 && r.Body != http.NoBody {
			return nil, http.ErrMissingContentLength
		}
		c.body = make([]byte, r.ContentLength)
		if _, err := io.ReadFull(r.Body, c.body); err != nil {
			return nil, err
		}
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	l.running.Add(1)
	l.worker() <- c
	select {
	case resp := <-c.response:
		return resp, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// Close ends the workers. It returns when no handler runs, or with the error of ctx. Later requests still reach the handler.
func (l *Local) Close(ctx context.Context) error {
	const poll = 5 * time.Millisecond
	l.mu.Lock()
	for _, calls := range l.idle {
		close(calls)
	}
	l.idle, l.closed = nil, true
	l.mu.Unlock()
	for l.running.Load() > 0 {
		if !pause.For(ctx, poll) {
			return ctx.Err()
		}
	}
	return nil
}

// worker returns the channel of a worker that waits for one call.
func (l *Local) worker() (calls chan localCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last := len(l.idle) - 1; last >= 0 {
		calls, l.idle = l.idle[last], l.idle[:last]
		return calls
	}
	calls = make(chan localCall, 1)
	go l.work(calls)
	return calls
}

func (l *Local) work(calls chan localCall) {
	var ctx fasthttp.RequestCtx
	ctx.Init(new(fasthttp.Request), nil, l.server.Logger)
	for c := range calls {
		resp := l.serve(&ctx, c)
		l.mu.Lock()
		if l.closed || len(l.idle) == maxIdleWorkers {
			close(calls)
		} else {
			l.idle = append(l.idle, calls)
		}
		l.mu.Unlock()
		l.running.Add(-1)
		c.response <- resp
	}
}

func (l *Local) serve(ctx *fasthttp.RequestCtx, c localCall) *http.Response {
	defer ctx.Request.Reset()
	defer ctx.Response.Reset()
	h := &ctx.Request.Header
	h.SetMethod(c.request.Method)
	h.SetRequestURI(c.request.URL.RequestURI())
	h.SetHost(c.request.URL.Host)
	for name, values := range c.request.Header {
		for _, value := range values {
			h.Add(name, value)
		}
	}
	h.SetContentLength(len(c.body))
	if len(c.body) > l.server.HeaderReceived(h).MaxRequestBodySize {
		l.server.ErrorHandler(ctx, fasthttp.ErrBodyTooLarge)
	} else {
		ctx.Request.SetBodyRaw(c.body)
		l.server.Handler(ctx)
	}
	body := bytes.Clone(ctx.Response.Body())
	resp := &http.Response{
		StatusCode: ctx.Response.StatusCode(), Header: http.Header{}, Request: c.request,
		Body: io.NopCloser(bytes.NewReader(body)), ContentLength: int64(len(body)),
	}
	for name, value := range ctx.Response.Header.All() {
		resp.Header.Add(string(name), string(value))
	}
	return resp
}
