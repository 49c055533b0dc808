package ops

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/bursar-dev/bursar/admin/internal/api"
)

// probeRoutes serves load balancers and monitoring. These paths need no token and say nothing about
// accounts.
func (h *Handlers) probeRoutes(mux *http.ServeMux, g prometheus.Gatherer) {
	h.DescribePlain("/healthz", "get-healthz", "200 while the process is up", api.TypeJSON)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) { ok(w) })

	h.DescribePlain("/readyz", "get-readyz", "200 while this node can serve checks; otherwise 503 with the reason", api.TypeJSON)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := h.Ready(); err != nil {
			api.NewProblem(http.StatusServiceUnavailable, api.CodeUnavailable, "%v", err).Write(w)
			return
		}
		ok(w)
	})

	h.DescribePlain("/metrics", "get-metrics", "Prometheus metrics of this node", "text/plain")
	if g == nil {
		g = prometheus.NewRegistry()
	}
	metrics := promhttp.HandlerFor(g, promhttp.HandlerOpts{})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawPath != "" { // /%6detrics passes a load balancer that blocks the path without decoding it
			http.NotFound(w, r)
			return
		}
		metrics.ServeHTTP(w, r)
	})
}

func ok(w http.ResponseWriter) {
	w.Header().Set("Content-Type", api.TypeJSON)
	w.Write([]byte(`{"status":"ok"}` + "\n"))
}
