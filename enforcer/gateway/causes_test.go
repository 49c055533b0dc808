package gateway

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"code.dny.dev/ssrf"

	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/proxied"
)

func TestCallsAndTestsGiveTheSameAdviceBehindAProxy(t *testing.T) {
	t.Parallel()
	u := &url.URL{Host: "api.example.com"}
	unresolved := proxied.NameError{Err: &net.DNSError{IsNotFound: true}}
	for advice, err := range map[string]error{
		"USER:PASSWORD":               proxied.Refusal(http.StatusProxyAuthRequired),
		"that the proxy allows it":    proxied.Refusal(http.StatusForbidden),
		"no connection to the proxy":  &net.OpError{Op: "proxyconnect", Err: syscall.ECONNREFUSED},
		"--outbound-allow unresolved": unresolved,
		"--ca-file":                   &tls.CertificateVerificationError{Err: x509.UnknownAuthorityError{}},
	} {
		_, open := Probe{}.causeAt(u, "provider", false, err)
		_, discreet := Probe{Discreet: true}.causeAt(u, "provider", true, err)
		for _, message := range []string{causeOf(err), whyUnscanned(err), open, discreet} {
			if !strings.Contains(message, advice) || len(causeOf(err)) > maxCause {
				t.Errorf("%v: %q lacks %q, or is too long", err, message, advice)
			}
		}
	}
	private := proxied.NameError{Err: ssrf.ErrProhibitedIP}
	_, one := Probe{Discreet: true}.causeAt(u, "provider", true, unresolved)
	_, other := Probe{Discreet: true}.causeAt(u, "provider", true, private)
	if one != other || causeOf(unresolved) != causeOf(private) {
		t.Errorf("a tenant can tell a private name from an unknown one: %q and %q", one, other)
	}
}

// The proxy connects to nothing.
func TestAProxyThatWantsAPasswordIsNamed(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusProxyAuthRequired) }))
	defer proxy.Close()
	for name, value := range map[string]string{"HTTPS_PROXY": proxy.URL, "HTTP_PROXY": proxy.URL, "NO_PROXY": ""} {
		t.Setenv(name, value)
		t.Setenv(strings.ToLower(name), value)
	}
	probe := Probe{Allow: outbound.Addresses{netip.MustParsePrefix("198.51.100.7/32")}}
	for _, scheme := range []string{"http", "https"} {
		result := probe.Test(t.Context(), &Provider{ID: "p", Kind: KindOpenAI, BaseURL: scheme + "://198.51.100.7/v1"})
		if !strings.Contains(result.Message, "the proxy requires a password") {
			t.Errorf("%s: %+v", scheme, result)
		}
	}
}
