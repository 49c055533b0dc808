package lifecycle

import (
	"errors"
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

// A model that reasons sends nothing, and is billed until the gateway learns that its client has left.
func TestTheGatewaysBalancerPassesOnADisconnectFromASilentStream(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	var left atomic.Bool
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			return
		}
		io.WriteString(w, ": begun\n\n")
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
		left.Store(true)
	}))
	t.Cleanup(s.Close)
	t.Cleanup(s.CloseClientConnections)
	c := &e2e.Cluster{T: t, Dir: t.TempDir(), HTTP: &http.Client{Timeout: e2e.CallTimeout}}
	addr := strings.TrimPrefix(s.URL, "http://")
	resp, err := c.HTTP.Post(c.StartBalancerOver("haproxy-gateway.cfg", []string{addr, addr, addr})+"/chat", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadFull(resp.Body, make([]byte, len(": begun\n\n"))); err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	e2e.Eventually(t, e2e.ReadyWithin, func() error {
		if !left.Load() {
			return errors.New("the gateway still has the connection")
		}
		return nil
	})
}
