package outbound

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"code.dny.dev/ssrf"
)

func TestNothingInsideIsReachedUnlessItIsAllowed(t *testing.T) {
	inside := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, "secret") }))
	defer inside.Close()
	hop := httptest.NewServer(http.RedirectHandler(inside.URL, http.StatusTemporaryRedirect))
	defer hop.Close()
	setProxy(t, "", "")
	if Transport(nil).Proxy != nil {
		t.Error("calls may go by way of a proxy that nobody has named")
	}
	if _, err := Client(nil).Get(inside.URL); !errors.Is(err, ssrf.ErrProhibitedIP) {
		t.Errorf("loopback: %v", err)
	}
	if _, err := PlainClient(Addresses{netip.MustParsePrefix("10.0.0.0/8")}).Get(inside.URL); !errors.Is(err, ErrPlain) {
		t.Errorf("plain http to an address that is not named: %v", err)
	}
	resp, err := PlainClient(Addresses{netip.MustParsePrefix("127.0.0.0/8")}).Get(hop.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusTemporaryRedirect {
		t.Errorf("a redirect was followed: %s", resp.Status)
	}
}
