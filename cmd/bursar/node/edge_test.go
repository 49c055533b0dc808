package node

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/internal/origin"
)

var behindProxies = Edge{Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}}

func addressSeen(peer string, forwardedFor ...string) (host string) {
	r := httptest.NewRequest("GET", "/", nil)
	r.RemoteAddr, r.Header["X-Forwarded-For"] = peer, forwardedFor
	behindProxies.handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		host, _, _ = net.SplitHostPort(r.RemoteAddr)
	})).ServeHTTP(nil, r)
	return host
}

func TestTheClientIsTheLastAddressThatIsNoTrustedProxy(t *testing.T) {
	for _, c := range []struct {
		peer    string
		headers []string
		want    string
	}{
		{"192.0.2.1:9", []string{"192.0.2.7"}, "192.0.2.1"},
		{"10.0.0.1:9", nil, "10.0.0.1"},
		{"10.0.0.1:9", []string{"192.0.2.7"}, "192.0.2.7"},
		{"[::ffff:10.0.0.1]:9", []string{"192.0.2.7:4711"}, "192.0.2.7"},
		{"10.0.0.1:9", []string{"198.51.100.1, 192.0.2.7 , 10.0.0.2"}, "192.0.2.7"},
		{"10.0.0.1:9", []string{"10.0.0.9", "[2001:db8::1]:80"}, "2001:db8::1"},
		{"10.0.0.1:9", []string{"192.0.2.7, unknown"}, "10.0.0.1"},
	} {
		if got := addressSeen(c.peer, c.headers...); got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.peer, c.headers, got, c.want)
		}
	}
}

func TestOnlyATrustedProxyIsBelieved(t *testing.T) {
	for _, c := range []struct{ peer, forwardedFor, want string }{
		{"10.0.0.1:9", "198.51.100.1, 192.0.2.7", "https 192.0.2.7"},
		{"10.0.0.1:9", "192.0.2.7, 10.9.0.1", "https 10.9.0.1,192.0.2.7"},
		{"10.0.0.1:9", "10.9.0.1, 10.0.0.2", "https 10.9.0.1"},
		{"10.9.0.1:9", "192.0.2.7", " 10.9.0.1,192.0.2.7"},
		{"192.0.2.1:9", "192.0.2.7", " 192.0.2.1"},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr, r.Header = c.peer, http.Header{"X-Forwarded-For": {c.forwardedFor}, "X-Forwarded-Proto": {"https"}}
		var got string
		behindProxies.handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			got = r.Header.Get("X-Forwarded-Proto") + " " + origin.Addresses(r)
		})).ServeHTTP(nil, r)
		if got != c.want {
			t.Errorf("%s for %s: the scheme and the addresses are %q, want %q", c.peer, c.forwardedFor, got, c.want)
		}
	}
}

func FuzzAClientCannotChooseItsAddress(f *testing.F) {
	f.Add("10.0.0.2, 198.51.100.1,")
	f.Fuzz(func(t *testing.T, claim string) {
		if got := addressSeen("10.0.0.1:9", claim+", 192.0.2.7"); got != "192.0.2.7" {
			t.Errorf("%q makes it %s", claim, got)
		}
		if _, err := netip.ParseAddr(addressSeen("10.0.0.1:9", claim)); err != nil {
			t.Errorf("%q: %v", claim, err)
		}
	})
}

func TestAStoppingNodeAnswersAProxyAsItHasAsked(t *testing.T) {
	for target, want := range map[string]int{
		"/v1/authorize": 503, "/v1/authorize/x?deny=403": 403, "/v1/authorize?deny=403&unavailable=503": 503, "/v1/check?deny=403": 503,
	} {
		w := httptest.NewRecorder()
		writeUnavailable(w, httptest.NewRequest("GET", target, nil), errStopping)
		if w.Code != want || want == 403 && w.Header().Get("X-Bursar-Status")+w.Header().Get("X-Bursar-Code") != "503unavailable" {
			t.Errorf("%s: %d %v, want %d", target, w.Code, w.Header(), want)
		}
	}
}

func TestAWrongClockRefusesOnlyDecisions(t *testing.T) {
	for path, want := range map[string]bool{"/v1/check": true, "/v1/checks": true, "/v1/authorize/x": true, "/v1/ingest": false, "/v1/reservations/r/release": false} {
		if got := refuseDecisions.covers(path); got != want {
			t.Errorf("%s is refused: %v", path, got)
		}
	}
	var c steadyClock
	good := time.Now()
	c.good.Store(&good)
	if got, want := c.wall(good.Add(time.Minute)), good.UnixMilli()+60_000; got != want {
		t.Errorf("a minute later it is %d, want %d", got, want)
	}
}
