package outbound

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"code.dny.dev/ssrf"
)

func setProxy(t *testing.T, proxy, except string) {
	for name, value := range map[string]string{"HTTPS_PROXY": proxy, "HTTP_PROXY": proxy, "NO_PROXY": except} {
		t.Setenv(name, value)
		t.Setenv(strings.ToLower(name), value)
	}
}

// The proxy is a stand-in that connects to nothing.
func TestAProxyIsAskedOnlyForWhatIsPublic(t *testing.T) {
	asked := make(chan string, 1)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked <- r.Method + " " + r.Host
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	setProxy(t, proxy.URL, "")
	public, private := netip.MustParseAddr("198.51.100.7"), netip.MustParseAddr("10.1.2.3")
	names := map[string][]netip.Addr{"public.test": {public}, "inside.test": {private}, "both.test": {public, private}, "mapped.test": {netip.MustParseAddr("::ffff:10.1.2.3")}}
	for _, c := range []struct {
		url        string
		unresolved bool
		want       string
	}{
		{"https://public.test/", false, "CONNECT public.test:443"},
		{"http://public.test/", false, "GET public.test"},
		{"https://inside.test/", true, ""},
		{"https://both.test/", false, ""},
		{"https://mapped.test/", false, ""},
		{"https://10.1.2.3/", true, ""},
		{"https://unknown.test/", false, ""},
		{"https://unknown.test/", true, "CONNECT unknown.test:443"},
		{"https://0xa.1/", true, ""},
		{"https://intranet/", true, ""},
		{"https://db.internal./", true, ""},
		{proxy.URL, true, ""}, // as a target, it is a private address like any other
	} {
		allow := Addresses{netip.PrefixFrom(public, 32)}
		if c.unresolved {
			allow = append(allow, Unresolved)
		}
		transport := transportOver(allow, func(_ context.Context, _, host string) ([]netip.Addr, error) {
			if names[host] == nil {
				return nil, errors.New("no such host")
			}
			return names[host], nil
		})
		resp, err := (&http.Client{Transport: transport}).Get(c.url)
		if err == nil {
			resp.Body.Close()
		}
		got := ""
		select {
		case got = <-asked:
		default:
		}
		if got != c.want {
			t.Errorf("%s (unresolved allowed: %v): the proxy was asked %q, want %q; %v", c.url, c.unresolved, got, c.want, err)
		}
	}
	if _, err := Client(nil).Get(proxy.URL); !errors.Is(err, ssrf.ErrProhibitedIP) {
		t.Errorf("the proxy's own address: %v", err)
	}
}

func TestNoProxyExemptsAHost(t *testing.T) {
	setProxy(t, "127.0.0.1:1", ".exempt.test")
	if proxy, err := Transport(nil).Proxy(httptest.NewRequest("GET", "https://a.exempt.test/", nil)); proxy != nil || err != nil {
		t.Errorf("%v, %v", proxy, err)
	}
}

func TestAWrongProxyIsReportedWithoutItsPassword(t *testing.T) {
	setProxy(t, "ftp://user:hunter2@proxy.test", "")
	if err := CheckProxy(); err == nil || !strings.Contains(err.Error(), "HTTPS_PROXY") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("%v", err)
	}
}
