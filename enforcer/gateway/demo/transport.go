package demo

import (
	"context"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync"
)

// RoundTrip implements http.RoundTripper: a call of the provider in this process, without a port.
func (p *Provider) RoundTrip(r *http.Request) (*http.Response, error) {
	if t := httptrace.ContextClientTrace(r.Context()); t != nil && t.WroteHeaders != nil {
		t.WroteHeaders()
	}
	ctx, cancel := context.WithCancel(r.Context())
	in, out := io.Pipe()
	w := &writer{header: http.Header{}, begun: make(chan struct{}), body: out}
	r = r.Clone(ctx)
	if r.Body == nil {
		r.Body = http.NoBody
	}
	go func() {
		defer cancel()
		defer func() {
			if recover() != nil { // http.ErrAbortHandler: the connection breaks
				w.WriteHeader(http.StatusBadGateway)
				out.CloseWithError(io.ErrUnexpectedEOF)
			}
		}()
		p.ServeHTTP(w, r)
		w.WriteHeader(http.StatusOK)
		out.Close()
	}()
	select {
	case <-w.begun:
	case <-ctx.Done():
		<-w.begun // the handler sees it, too
	}
	return &http.Response{
		Status: http.StatusText(w.status), StatusCode: w.status, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: w.sent, Body: &hangUp{in, cancel}, ContentLength: -1, Request: r,
	}, nil
}

// hangUp is a body whose closing tells the handler that its client has left.
type hangUp struct {
	*io.PipeReader
	cancel context.CancelFunc
}

func (h *hangUp) Close() error {
	h.cancel()
	return h.PipeReader.Close()
}

// writer is the handler's side.
type writer struct {
	header, sent http.Header
	status       int
	once         sync.Once
	begun        chan struct{} // closed with the header
	body         *io.PipeWriter
}

func (w *writer) Header() http.Header { return w.header }

func (w *writer) WriteHeader(status int) {
	w.once.Do(func() {
		w.status, w.sent = status, w.header.Clone()
		close(w.begun)
	})
}

func (w *writer) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(b)
}

// Flush implements http.Flusher: nothing is buffered.
func (w *writer) Flush() {}
