package origin

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
)

func addressesOf(peer string, forwardedFor ...string) string {
	return Addresses(&http.Request{RemoteAddr: peer, Header: http.Header{"X-Forwarded-For": forwardedFor}})
}

func TestOnlyAPrivatePeersForwardedAddressesAreJudged(t *testing.T) {
	for _, c := range []struct {
		peer    string
		headers []string
		want    string
	}{
		{"10.0.0.1:9", nil, "10.0.0.1"},
		{"192.0.2.1:9", []string{"192.0.2.7"}, "192.0.2.1"},
		{"127.0.0.1:9", []string{"192.0.2.7:80 , unknown,,192.0.2.7", "[2001:db8::1]"}, "127.0.0.1,192.0.2.7,2001:db8::1"},
		{"[::ffff:100.64.0.1]:9", []string{"::ffff:192.0.2.7"}, "100.64.0.1,192.0.2.7"},
		{"[fd00::1]:9", []string{"fe80::1%eth0"}, "fd00::1,fe80::1"},
	} {
		if got := addressesOf(c.peer, c.headers...); got != c.want {
			t.Errorf("%s with %q: %s, want %s", c.peer, c.headers, got, c.want)
		}
	}
}

func FuzzAClientCannotHideItsAddress(f *testing.F) {
	var many string
	for i := range 2 * MaxAddresses {
		many += fmt.Sprintf("10.0.1.%d,", i)
		f.Add(many)
	}
	f.Fuzz(func(t *testing.T, claim string) {
		got := addressesOf("10.0.0.1:9", claim+", 192.0.2.7")
		all := strings.Split(got, ",")
		isJudged := strings.Contains(got+",", ",192.0.2.7,") || strings.HasSuffix(got, ",0.0.0.0")
		if !isJudged || len(all) > MaxAddresses {
			t.Errorf("%q makes it %s", claim, got)
		}
		for _, text := range all {
			netip.MustParseAddr(text)
		}
	})
}
