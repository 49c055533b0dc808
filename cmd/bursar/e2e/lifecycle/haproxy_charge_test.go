package lifecycle

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// A node may have charged a proxy's request whose response was lost.
func TestTheBalancerRepeatsAChargeUnderOneID(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	var tries atomic.Int64
	charges := make(chan string, 16)
	var addrs []string
	for range 3 {
		s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" {
				return
			}
			if charges <- r.Header.Get("X-Bursar-Charge"); tries.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
		}))
		defer s.Close()
		addrs = append(addrs, strings.TrimPrefix(s.URL, "http://"))
	}
	c := &e2e.Cluster{T: t, Dir: t.TempDir(), HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	base := c.StartBalancerOver("haproxy.cfg", addrs)
	for _, charge := range []string{"true", "true", "false"} {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, base+"/v1/authorize", nil)
		r.Header.Set("X-Bursar-Charge", charge)
		resp, err := c.HTTP.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
	}
	if len(charges) != 4 {
		t.Fatalf("%d requests arrived, want three and a repeat", len(charges))
	}
	if first, again, next, none := <-charges, <-charges, <-charges, <-charges; len(first) < 16 || again != first || next == first || none != "false" {
		t.Errorf("X-Bursar-Charge was %q, %q in its repeat, then %q and %q", first, again, next, none)
	}
}
