package admin

import (
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// probeRoutes serves load balancers and monitoring. These paths need no token and say nothing about
// accounts.
func (a *api) probeRoutes(mux *http.ServeMux, g prometheus.Gatherer) {
	a.describePlain("/healthz", "get-healthz", "200 while the process is up", typeJSON)
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, r *http.Request) { ok(w) })

	a.describePlain("/readyz", "get-readyz", "200 while this node can serve checks; otherwise 503 with the reason", typeJSON)
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if err := a.ready(); err != nil {
			newProblem(http.StatusServiceUnavailable, codeUnavailable, "%v", err).write(w)
			return
		}
		ok(w)
	})

	a.describePlain("/metrics", "get-metrics", "Prometheus metrics of this node", "text/plain")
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
	w.Header().Set("Content-Type", typeJSON)
	w.Write([]byte(`{"status":"ok"}` + "\n"))
}
