package node

import (
	"crypto/tls"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/internal/connlimit"
	"github.com/bursar-dev/bursar/internal/origin"
)

// Edge is how the public ports of a process meet their callers. The zero value is plain HTTP, with no proxy
// before it.
type Edge struct {
	TLS     *Certificate   // nil: plain HTTP
	Proxies []netip.Prefix // whose X-Forwarded-For and X-Forwarded-Proto are believed
}

// Protocols that a port offers in its handshake.
var (
	onlyHTTP1 = []string{"http/1.1"}
	alsoHTTP2 = []string{"h2", "http/1.1"}
)

// Scheme returns "https" or "http".
func (e Edge) Scheme() string {
	if e.TLS != nil {
		return "https"
	}
	return "http"
}

// listener returns l for a net/http server that has passed connlimit.Watch: bounded, and with TLS if the edge has it.
func (e Edge) listener(l net.Listener, port connlimit.Port, log *slog.Logger) net.Listener {
	return e.secure(callers.Listener(l, port, log), alsoHTTP2)
}

// dataListener returns l for the data plane's server.
func (e Edge) dataListener(l net.Listener, log *slog.Logger) net.Listener {
	l = callers.Listener(l, portData, log)
	if e.TLS == nil {
		return server.Linger(l)
	}
	return e.secure(server.LingerBelowTLS(l), onlyHTTP1)
}

// QuietLog is the ErrorLog of a public port, where anybody can cause a failed handshake.
func QuietLog(l *slog.Logger) *log.Logger { return slog.NewLogLogger(l.Handler(), slog.LevelDebug) }

func (e Edge) secure(l net.Listener, protocols []string) net.Listener {
	if e.TLS == nil {
		return l
	}
	return tls.NewListener(l, &tls.Config{
		MinVersion: tls.VersionTLS12, NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			c, err := e.TLS.Config()
			if err != nil {
				return nil, err
			}
			return &c.Certificates[0], nil
		},
	})
}

// handler gives next the client's address as the request's RemoteAddr. So policies, sign-in limits, the log
// and the audit trail all judge the same address. X-Forwarded-For keeps only what no trusted proxy vouches for, and
// X-Forwarded-Proto stays only if a trusted proxy has sent it.
func (e Edge) handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peer, err := netip.ParseAddrPort(r.RemoteAddr)
		if err != nil || !e.trusts(peer.Addr()) {
			r.Header.Del("X-Forwarded-Proto")
			next.ServeHTTP(w, r)
			return
		}
		client, claims := e.clientOf(peer.Addr(), r.Header.Values("X-Forwarded-For"))
		r = r.WithContext(r.Context()) // a copy
		r.RemoteAddr = netip.AddrPortFrom(client, peer.Port()).String()
		r.Header.Del("X-Forwarded-For")
		if claims != "" {
			r.Header.Set("X-Forwarded-For", claims)
		}
		next.ServeHTTP(w, r)
	})
}

func (e Edge) trusts(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return slices.ContainsFunc(e.Proxies, func(p netip.Prefix) bool { return p.Contains(a) })
}

// clientOf returns the last address in X-Forwarded-For that is no trusted proxy. Each proxy appends the address
// that has called it, so everything before that one is the client's own claim. If a proxy has written
// something that is no address, the proxy counts as the client.
func (e Edge) clientOf(peer netip.Addr, forwardedFor []string) (client netip.Addr, claims string) {
	rest := strings.Join(forwardedFor, ",")
	for rest != "" && e.trusts(peer) {
		i := strings.LastIndexByte(rest, ',')
		hop, ok := origin.ParseHop(rest[i+1:])
		if !ok {
			break
		}
		peer, rest = hop, rest[:max(i, 0)]
	}
	return peer, rest
}
