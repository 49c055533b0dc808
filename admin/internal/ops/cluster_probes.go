package ops

import (
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
)

// probeRoutes serves load balancers and monitoring. These paths need no token.
func (h *Handlers) probeRoutes(mux *http.ServeMux, g prometheus.Gatherer) {
	h.DescribePlain("/healthz", "get-healthz", "200 while the process is up", api.TypeJSON)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) { ok(w) })

	h.DescribePlain("/readyz", "get-readyz", "200 while this node can serve checks; otherwise 503 with the reason", api.TypeJSON)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := h.Ready(); err != nil {
			cause := strings.TrimSuffix(err.Error(), ".")
			api.NewProblem(http.StatusServiceUnavailable, api.CodeUnavailable, "This node is not ready: %s.", cause).WithReason(UnreadyReason(err)).Write(w)
			return
		}
		ok(w)
	})

	h.DescribePlain("/metrics", "get-metrics", "Prometheus metrics of this node; spend only with a token for all accounts", "text/plain")
	if g == nil {
		g = prometheus.NewRegistry()
	}
	all := promhttp.HandlerFor(g, promhttp.HandlerOpts{})
	public := promhttp.HandlerFor(WithoutSpend(g, h.spendMetrics), promhttp.HandlerOpts{})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawPath != "" { // /%6detrics passes a load balancer that blocks the path without decoding it
			http.NotFound(w, r)
			return
		}
		if h.seesSpend(r) {
			all.ServeHTTP(w, r)
		} else {
			public.ServeHTTP(w, r)
		}
	})
}

// seesSpend reports whether a scrape has a token that reads all accounts. Any other token counts as none, because a 401
// would blind all monitoring on the day that a token expires.
func (h *Handlers) seesSpend(r *http.Request) bool {
	if r.Header.Get("Authorization") == "" {
		return false
	}
	judged, scrape := make(chan bool, 1), r.Clone(r.Context())
	go func() { // it waits for the state, which an entry that is stuck keeps locked
		sees := false
		if who, err := h.Identify(scrape); err == nil && who.Confined() == nil {
			h.Machine().View(func(v *fsm.View) { sees = who.Operates(v) })
		}
		judged <- sees
	}()
	select {
	case sees := <-judged:
		return sees
	case <-time.After(tokenPatience):
		return false
	}
}

// tokenPatience is how long a scrape waits for its token to be judged.
const tokenPatience = 2 * time.Second

func ok(w http.ResponseWriter) {
	w.Header().Set("Content-Type", api.TypeJSON)
	w.Write([]byte(`{"status":"ok"}` + "\n"))
}

// ErrStopping says that a node is not ready only because it lets its calls end.
var ErrStopping = errors.New("the node is stopping")

// UnreadyReason returns the reason of the problem of a node that is not ready, or "".
func UnreadyReason(why error) string {
	if errors.Is(why, ErrStopping) {
		return "stopping"
	}
	return ""
}
