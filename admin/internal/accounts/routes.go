package accounts

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/admin/internal/keys"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	budgets *budgets.Handlers
	keys    *keys.Handlers

	purgeAfter time.Duration
	refusals   func(context.Context, enforcer.RefusalsRequest) ([]enforcer.NodeRefusal, []lease.NodeNum)
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config, b *budgets.Handlers, k *keys.Handlers) *Handlers {
	return &Handlers{API: a, budgets: b, keys: k, purgeAfter: c.PurgeAfter, refusals: c.Refusals}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.Describe(func() { describeAccount(h.OpenAPI().Components.Schemas) })
	h.accountRoutes()
	h.erasureRoutes()
	h.deletionRoutes()
	h.catalogRoutes()
	h.entityRoutes()
	h.searchRoutes()
}
