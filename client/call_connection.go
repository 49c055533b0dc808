package client

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// Two hazards would keep a client away from a node that works. After a balancer has failed over, all idle connections are
// dead, and each would cost a try. And at a distant node, a handshake and a request together may take longer than a try.
// net/http keeps a connection whose dial was late, but closes it if the response is.

// connectTimeout bounds the making of a connection for later tries.
const connectTimeout = 10 * time.Second

// connection says what a try was sent over.
type connection int32

const (
	unknownConnection connection = iota // the transport does not say
	noConnection                        // no byte has left
	newConnection
	reusedConnection
)

// hostTransports has a transport for the host of each endpoint, so that the idle connections of one can be closed alone.
type hostTransports map[string]*http.Transport

// newHostTransports takes base URLs that baseURLs has checked.
func newHostTransports(bases []string) hostTransports {
	transports := hostTransports{}
	for _, base := range bases {
		transports[hostOf(base)] = newTransport()
	}
	return transports
}

func hostOf(base string) string {
	r, err := http.NewRequest(http.MethodGet, base, nil) // which spells the host as later requests will
	if err != nil {
		return ""
	}
	return r.URL.Host
}

// RoundTrip implements http.RoundTripper.
func (h hostTransports) RoundTrip(r *http.Request) (*http.Response, error) {
	return h[r.URL.Host].RoundTrip(r)
}

// CloseIdleConnections is called by http.Client's method of that name.
func (h hostTransports) CloseIdleConnections() {
	for _, t := range h {
		t.CloseIdleConnections()
	}
}

// tendConnections prepares the connections to e for the next try, after one that got no response.
func (c *caller) tendConnections(e *endpoint, f *failure) {
	switch {
	case !c.dataPlane || f.overslept:
	case f.connection == reusedConnection && !f.blameless:
		c.closeIdle(e)
	case f.connection == newConnection && errors.Is(f.err, context.DeadlineExceeded):
		c.pool.connect(e)
	}
}

func (c *caller) closeIdle(e *endpoint) {
	if own, isOwn := c.http.Transport.(hostTransports); isOwn {
		own[hostOf(e.base)].CloseIdleConnections()
		return
	}
	c.http.CloseIdleConnections()
}

// connect leaves an idle connection to e, by a request that no try's timeout bounds.
func (p *pool) connect(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || e.connecting.Swap(true) {
		return
	}
	p.wg.Go(func() {
		defer e.connecting.Store(false)
		p.readiness(e.base, connectTimeout)
	})
}
