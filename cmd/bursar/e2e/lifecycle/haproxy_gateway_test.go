package lifecycle

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

// Whatever becomes of a request that has reached a gateway, the provider may have billed it.
func TestTheGatewaysBalancerNeverRepeatsARequest(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	var arrived atomic.Int64
	var gateways []*httptest.Server
	var addrs []string
	for range 3 {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/readyz" {
				return
			}
			io.Copy(io.Discard, r.Body)
			arrived.Add(1)
			switch r.URL.Path {
			case "/crash":
				panic(http.ErrAbortHandler)
			case "/unavailable":
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				io.WriteString(w, r.Header.Get("X-Forwarded-For"))
			}
		}))
		defer s.Close()
		gateways, addrs = append(gateways, s), append(addrs, strings.TrimPrefix(s.URL, "http://"))
	}
	c := &e2e.Cluster{T: t, Dir: t.TempDir(), HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	base := c.StartBalancerOver("haproxy-gateway.cfg", addrs)
	post := func(path string) string {
		before := arrived.Load()
		status, body, err := c.Do(t.Context(), http.MethodPost, base+path, map[string]any{})
		if n := arrived.Load() - before; n != 1 {
			t.Errorf("%s arrived %d times: %d %v", path, n, status, err)
		}
		return fmt.Sprint(status, " ", string(body))
	}
	for range 3 {
		post("/crash")
		post("/unavailable")
	}
	gateways[0].Close()
	for range 3 {
		if got := post("/chat"); got != "200 127.0.0.1" {
			t.Errorf("with a gateway less: %s", got)
		}
	}
}
