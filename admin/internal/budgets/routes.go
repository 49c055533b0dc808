package budgets

import (
	"context"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	reserved func(ctx context.Context, budgets []lease.BudgetKey) ([]int64, error)
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config) *Handlers {
	return &Handlers{API: a, reserved: c.Reserved}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.assignmentRoutes()
	h.defaultRoutes()
	h.raiseRoutes()
	h.creditRoutes()
	h.balanceRoutes()
	h.treeRoutes()
	h.familyRoutes()
	h.summaryRoutes()
}
