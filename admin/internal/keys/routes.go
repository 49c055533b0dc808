package keys

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	budgets *budgets.Handlers
	ledger  *ledger.Handlers

	ask      func(ctx context.Context, c *enforcer.Call) (*enforcer.Decision, error)
	refusals func(ctx context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []lease.NodeNum)

	attention *attention.Judge
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config, b *budgets.Handlers, l *ledger.Handlers) *Handlers {
	return &Handlers{API: a, attention: attention.New(a, c), budgets: b, ledger: l, ask: c.Ask, refusals: c.Refusals}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.keyRoutes()
	h.importedKeyRoutes()
	h.trustRoutes()
	h.policyRoutes()
	h.planRoutes()
	h.customerPlanRoutes()
	h.refusalRoutes()
	h.askRoutes()
	h.simulationRoutes()
}
