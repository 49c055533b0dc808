package ops

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	gatherer     prometheus.Gatherer // nil: no metrics
	spendMetrics string              // see api.Config
	backups      chan struct{}       // has a place for each backup in progress

	attention *attention.Judge
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config) *Handlers {
	return &Handlers{
		API:          a,
		attention:    attention.New(a, c),
		gatherer:     c.Gatherer,
		spendMetrics: c.SpendMetrics,
		backups:      make(chan struct{}, maxBackups),
	}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.alertRoutes()
	h.channelRoutes()
	h.auditRoutes()
	h.backupRoutes()
	h.clusterRoutes()
	h.vaultRoutes()
	h.healthRoutes()
	h.capacityRoutes()
	h.probeRoutes(h.Mux(), h.gatherer)
}
