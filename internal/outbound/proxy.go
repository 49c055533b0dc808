package outbound

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/bursar-dev/bursar/internal/proxied"
)

// The hazard: a proxy resolves names and dials by itself, so the guard of the dialer sees only the proxy.
//
// So a name is resolved here too, and judged before the proxy hears of it. The proxy's own address is the
// operator's choice, and is reached as a proxy alone. What remains: a name can resolve differently for
// the proxy, which only the proxy's own rules can stop.

// Unresolved, as one of Addresses, lets a proxy be asked for names that this machine cannot resolve. It
// includes no address.
var Unresolved = netip.Prefix{}

const (
	judgedFor = 30 * time.Second // how long a name that has passed is not resolved again
	maxJudged = 4096
)

// proxyPorts are the default ports of the kinds of proxies.
var proxyPorts = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}

type resolver func(ctx context.Context, network, host string) ([]netip.Addr, error)

// proxies chooses the proxy of each call, by HTTPS_PROXY, HTTP_PROXY and NO_PROXY.
type proxies struct {
	choose     func(*url.URL) (*url.URL, error)
	addresses  []string // of the proxies, as a transport dials them
	safe       func(netip.Addr) error
	resolve    resolver
	unresolved bool

	mu     sync.Mutex
	judged map[string]time.Time
}

// proxyURL reads a variable's value as httpproxy does.
func proxyURL(text string) (*url.URL, bool) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	return u, err == nil && u.Hostname() != "" && proxyPorts[u.Scheme] != ""
}

// CheckProxy returns what is wrong with the proxy variables. Its error does not repeat them: they may have a
// password.
func CheckProxy() (err error) {
	c := httpproxy.FromEnvironment()
	for _, v := range [][2]string{{"HTTPS_PROXY", c.HTTPSProxy}, {"HTTP_PROXY", c.HTTPProxy}} {
		if _, ok := proxyURL(v[1]); v[1] != "" && !ok {
			err = errors.Join(err, fmt.Errorf("%s is not the URL of a proxy: give one like http://proxy.example.com:3128", v[0]))
		}
	}
	return err
}

// newProxies returns nil if the environment names none.
func newProxies(allow Addresses, safe func(netip.Addr) error, resolve resolver) *proxies {
	c := httpproxy.FromEnvironment()
	p := &proxies{choose: c.ProxyFunc(), safe: safe, resolve: resolve, unresolved: slices.Contains(allow, Unresolved)}
	for _, text := range []string{c.HTTPSProxy, c.HTTPProxy} {
		if u, ok := proxyURL(text); ok {
			p.addresses = append(p.addresses, dialed(u))
		}
	}
	if len(p.addresses) == 0 {
		return nil
	}
	return p
}

func dialed(u *url.URL) string {
	if u.Port() == "" {
		return net.JoinHostPort(u.Hostname(), proxyPorts[u.Scheme])
	}
	return net.JoinHostPort(u.Hostname(), u.Port())
}

// use makes t call through the proxies.
func (p *proxies) use(t *http.Transport) {
	guarded, free := t.DialContext, (&net.Dialer{Timeout: dialTimeout, KeepAlive: keepAlive}).DialContext
	t.Proxy = p.of
	t.OnProxyConnectResponse = func(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
		if resp.StatusCode != http.StatusOK {
			return proxied.Refusal(resp.StatusCode)
		}
		return nil
	}
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if slices.Contains(p.addresses, address) {
			return free(ctx, network, address)
		}
		return guarded(ctx, network, address)
	}
}

// of implements http.Transport.Proxy.
func (p *proxies) of(r *http.Request) (*url.URL, error) {
	host := r.URL.Hostname()
	if strings.ContainsFunc(host, func(c rune) bool { return c > '~' }) { // the transport would dial another spelling
		return nil, fmt.Errorf("the host %q is not ASCII: write it in Punycode", host)
	}
	proxy, err := p.choose(r.URL)
	if err == nil && (proxy != nil || slices.Contains(p.addresses, dialed(r.URL))) {
		err = p.judge(r.Context(), host, proxy != nil)
	}
	proxyMayResolve := proxy != nil && !p.unresolved && looksPublic(host)
	if err != nil && proxyMayResolve { // also of a private address, so that advice does not show which names exist
		err = proxied.NameError{Err: err}
	}
	return proxy, err
}

// judge returns why a host must not be called, or nil.
func (p *proxies) judge(ctx context.Context, host string, proxied bool) error {
	if a, err := netip.ParseAddr(host); err == nil {
		return p.safe(a)
	}
	if proxied && p.passed(host) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	found, err := p.resolve(ctx, "ip", host)
	if err != nil && !(proxied && p.unresolved && looksPublic(host)) {
		return fmt.Errorf("%w; if only the proxy can resolve public names, give --outbound-allow unresolved", err)
	}
	for _, a := range found {
		if err := p.safe(a); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.judged == nil || len(p.judged) >= maxJudged {
		p.judged = map[string]time.Time{}
	}
	p.judged[host] = time.Now()
	return nil
}

func (p *proxies) passed(host string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.judged[host]) < judgedFor
}

// looksPublic reports whether a name is below a top-level domain that is not reserved for private use. A proxy
// may read 0x7f.1 as an address, and complete a single label by its search domains.
func looksPublic(host string) bool {
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	dot := strings.LastIndexByte(host, '.')
	top := host[dot+1:]
	return dot > 0 && top != "" && top[0] >= 'a' && top[0] <= 'z' && !slices.Contains([]string{"arpa", "internal", "local", "localhost"}, top)
}
