package lifecycle

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
)

func TestOneBudgetsTroubleTakesNoNodeOutOfABalancer(t *testing.T) {
	e2e.NotShort(t)
	t.Parallel()
	for _, balancer := range []string{"haproxy", "nginx"} {
		t.Run(balancer, func(t *testing.T) {
			c := &e2e.Cluster{T: t, Dir: t.TempDir(), HTTP: http.DefaultClient}
			for range 3 {
				node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					if r.Header.Get("Authorization") == "Bearer in-doubt" {
						w.WriteHeader(http.StatusServiceUnavailable)
					}
				}))
				t.Cleanup(node.Close)
				c.Nodes = append(c.Nodes, &e2e.Node{HTTP: node.Listener.Addr().String()})
			}
			var base string
			if balancer == "nginx" {
				base = startNginx(c, "token", c.Nodes[0].HTTP)
			} else {
				base = c.StartBalancer()
			}
			expect := func(caller string, want int) {
				c.Token = caller
				if status, _, err := c.Do(t.Context(), http.MethodGet, base+"/v1/authorize", nil); status != want {
					t.Fatalf("%s gets %d, %v; want %d", caller, status, err, want)
				}
			}
			for range 3 {
				for range 20 {
					expect("in-doubt", http.StatusServiceUnavailable)
				}
				expect("another", http.StatusOK)
			}
		})
	}
}
