package portal

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/admin/internal/ledger"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	budgets *budgets.Handlers
	keys    *keys.Handlers
	ledger  *ledger.Handlers

	refusals func(ctx context.Context, q enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []lease.NodeNum)
	children childPace

	attention *attention.Judge
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config, b *budgets.Handlers, k *keys.Handlers, l *ledger.Handlers) *Handlers {
	return &Handlers{API: a, attention: attention.New(a, c), budgets: b, keys: k, ledger: l, refusals: c.Refusals}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.homeRoutes()
	h.activityRoutes()
	h.requestRoutes()
	h.embedRoutes()
	h.nameRoutes()
	h.summaryRoutes()
}
