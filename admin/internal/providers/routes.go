package providers

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/enforcer"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	providerStats func(ctx context.Context, account string) []enforcer.ProviderStats // nil: nothing is known
	trials        trials

	attention *attention.Judge
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config) *Handlers {
	return &Handlers{API: a, attention: attention.New(a, c), providerStats: c.Providers}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.Describe(func() { describeProvider(h.OpenAPI().Components.Schemas) })
	h.providerRoutes()
	h.modelRouteRoutes()
	h.providerTestRoutes()
	h.providerHealthRoutes()
	h.gatewayTestRoutes()
	h.serviceRoutes()
	h.sinkRoutes()
	h.priceRoutes()
}
