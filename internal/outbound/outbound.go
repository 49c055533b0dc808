package outbound

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"code.dny.dev/ssrf"
)

// Addresses are networks that may be called although they are not public.
type Addresses []netip.Prefix

// Bounds of a call. How long an answer may take is up to the caller.
const (
	dialTimeout      = 10 * time.Second
	keepAlive        = 15 * time.Second
	pingAfter        = 15 * time.Second // of silence on an HTTP/2 connection, which all calls to its host share
	pingTimeout      = 15 * time.Second // after which that connection is closed
	idleTime         = 90 * time.Second
	idlePerHost      = 256
	maxAnswerHeader  = 64 << 10
	maxAnswerWaiting = 30 * time.Second // of Client
)

// Transport returns what makes the calls. It goes by HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
func Transport(allow Addresses) *http.Transport {
	return transportOver(allow, net.DefaultResolver.LookupNetIP)
}

func transportOver(allow Addresses, resolve resolver) *http.Transport {
	var v4, v6 []netip.Prefix
	for _, p := range allow {
		if p.Addr().Is4() {
			v4 = append(v4, p)
		} else if p.IsValid() {
			v6 = append(v6, p)
		}
	}
	guard := ssrf.New(ssrf.WithAnyPort(), ssrf.WithAllowedV4Prefixes(v4...), ssrf.WithAllowedV6Prefixes(v6...))
	dialer := &net.Dialer{Timeout: dialTimeout, KeepAlive: keepAlive, Control: guard.Safe}
	t := &http.Transport{
		DialContext: dialer.DialContext, ForceAttemptHTTP2: true, TLSHandshakeTimeout: dialTimeout,
		MaxIdleConnsPerHost: idlePerHost, IdleConnTimeout: idleTime, MaxResponseHeaderBytes: maxAnswerHeader,
		HTTP2: &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout},
	}
	safe := func(a netip.Addr) error {
		if a = a.Unmap(); a.Is4() {
			return guard.Safe("tcp4", netip.AddrPortFrom(a, 443).String(), nil)
		}
		return guard.Safe("tcp6", netip.AddrPortFrom(a.WithZone(""), 443).String(), nil)
	}
	if p := newProxies(allow, safe, resolve); p != nil {
		p.use(t)
	}
	return t
}

// ErrPlain is the error of a call over plain HTTP to an address that is not allowed by name.
var ErrPlain = errors.New("plain http is only for addresses that --outbound-allow names: use https")

// Includes reports whether an address is in one of the networks.
func (a Addresses) Includes(ip netip.Addr) bool {
	return slices.ContainsFunc(a, func(p netip.Prefix) bool { return p.Contains(ip.Unmap()) })
}

// And returns the networks of both.
func (a Addresses) And(more Addresses) Addresses { return slices.Concat(a, more) }

// IsProhibited reports whether a call failed because its address is neither public nor allowed.
func IsProhibited(err error) bool { return errors.Is(err, ssrf.ErrProhibitedIP) }

// PlainClient is Client for calls without TLS, which anybody on the way can read. So it reaches only the
// networks that are allowed by name, and uses no proxy.
func PlainClient(allow Addresses) *http.Client {
	c, t := Client(allow), Transport(allow)
	dialer := &net.Dialer{Timeout: dialTimeout, KeepAlive: keepAlive, Control: func(_, address string, _ syscall.RawConn) error {
		if to, err := netip.ParseAddrPort(address); err != nil || !allow.Includes(to.Addr()) {
			return ErrPlain
		}
		return nil
	}}
	t.DialContext, t.Proxy, c.Transport = dialer.DialContext, nil, t
	return c
}

// Client returns a client for short calls, such as webhooks. It returns a redirect as the answer.
func Client(allow Addresses) *http.Client {
	return &http.Client{
		Transport: Transport(allow), Timeout: maxAnswerWaiting,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
