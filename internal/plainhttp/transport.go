package plainhttp

import (
	"cmp"
	"encoding/base64"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
)

// Transport is an http.RoundTripper. It never repeats a request.
//
// Invariant: a connection is in idle, or one request has it, or it is closed.
type Transport struct {
	rest *http.Transport

	mu   sync.Mutex
	idle map[string][]*conn // by address; the last was used last
}

// Over returns a Transport that leaves all other requests to rest, and goes by these of its fields, which must be set:
// DialContext, MaxIdleConnsPerHost, IdleConnTimeout and MaxResponseHeaderBytes. It also goes by Proxy.
func Over(rest *http.Transport) *Transport { return &Transport{rest: rest, idle: map[string][]*conn{}} }

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if !canPeek || r.Method != http.MethodPost || !isPlain(r.URL) || !isValid(r.Header) {
		return t.rest.RoundTrip(r)
	}
	to, proxied := r.URL, false
	if t.rest.Proxy != nil {
		proxy, err := t.rest.Proxy(r)
		if err != nil {
			return nil, unsent(r, err)
		}
		if proxied = proxy != nil; proxied && !isPlain(proxy) {
			return t.rest.RoundTrip(r)
		}
		if proxied {
			to, r = proxy, signedIn(r, proxy.User)
		}
	}
	c, err := t.connect(r, net.JoinHostPort(to.Hostname(), cmp.Or(to.Port(), "80")))
	if err != nil {
		return nil, unsent(r, err)
	}
	return c.exchange(r, proxied)
}

// isPlain is false for a host that needs Punycode, too.
func isPlain(u *url.URL) bool {
	return u.Scheme == "http" && u.Host != "" && httpguts.ValidHostHeader(u.Host)
}

// isValid reports whether net/http would send h. Request.Write would change what it refuses.
func isValid(h http.Header) bool {
	for name, values := range h {
		if !httpguts.ValidHeaderFieldName(name) || slices.ContainsFunc(values, func(v string) bool { return !httpguts.ValidHeaderFieldValue(v) }) {
			return false
		}
	}
	return true
}

func unsent(r *http.Request, err error) error {
	if r.Body != nil {
		r.Body.Close()
	}
	return err
}

// signedIn returns r with a proxy's user.
func signedIn(r *http.Request, user *url.Userinfo) *http.Request {
	if user == nil {
		return r
	}
	password, _ := user.Password()
	r = r.Clone(r.Context())
	r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(user.Username()+":"+password)))
	return r
}

// connect returns an idle connection that is still open, or a new one.
func (t *Transport) connect(r *http.Request, address string) (*conn, error) {
	ctx := r.Context()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	trace := httptrace.ContextClientTrace(ctx)
	if trace != nil && trace.GetConn != nil {
		trace.GetConn(address)
	}
	c := t.take(address)
	for c != nil && !c.socket.isQuiet() {
		c.Close()
		c = t.take(address)
	}
	if c == nil {
		dialed, err := t.rest.DialContext(ctx, "tcp", address)
		if err != nil {
			return nil, err
		}
		c = &conn{Conn: dialed, socket: socketOf(dialed), transport: t, address: address}
	}
	if trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: c.Conn, Reused: c.reused, WasIdle: c.reused})
	}
	return c, nil
}

func (t *Transport) take(address string) *conn {
	t.mu.Lock()
	defer t.mu.Unlock()
	idle := t.idle[address]
	if len(idle) == 0 {
		return nil
	}
	c := idle[len(idle)-1]
	t.remove(c, len(idle)-1)
	return c
}

func (t *Transport) remove(c *conn, i int) {
	c.expiry.Stop()
	if t.idle[c.address] = slices.Delete(t.idle[c.address], i, i+1); len(t.idle[c.address]) == 0 {
		delete(t.idle, c.address)
	}
}

// keep has a connection wait for the next request.
func (t *Transport) keep(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c.socket == nil || len(t.idle[c.address]) >= t.rest.MaxIdleConnsPerHost {
		c.Close()
		return
	}
	c.reused, t.idle[c.address] = true, append(t.idle[c.address], c)
	if c.expiry == nil {
		c.expiry = time.AfterFunc(t.rest.IdleConnTimeout, func() { t.expire(c) })
	} else {
		c.expiry.Reset(t.rest.IdleConnTimeout)
	}
}

func (t *Transport) expire(c *conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.Index(t.idle[c.address], c); i >= 0 {
		t.remove(c, i)
		c.Close()
	}
}
