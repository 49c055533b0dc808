package ledger

import (
	"context"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/enforcer"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	*Sums
	cache    *insight.Cache
	rejected func(ctx context.Context, account string) []enforcer.NodeRejected

	verifies   chan struct{} // has a place for each verification in progress
	drafts     chan struct{} // the same for statements that are being added up
	statements chan struct{} // the same for statements until their last byte is sent
	totals     chan struct{} // the same for totals of ledger lines

	attention *attention.Judge
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config) *Handlers {
	return &Handlers{
		API:        a,
		Sums:       NewSums(c.Machine, c.Engine),
		attention:  attention.New(a, c),
		cache:      c.Cache,
		rejected:   c.Rejected,
		verifies:   make(chan struct{}, maxVerifications),
		drafts:     make(chan struct{}, MaxDrafts),
		statements: make(chan struct{}, MaxStatements),
		totals:     make(chan struct{}, maxTotals),
	}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.ledgerRoutes()
	h.verifyRoutes()
	h.retentionRoutes()
	h.usageRoutes()
	h.usageTopRoutes()
	h.usageCacheRoutes()
	h.usageChangeRoutes()
	h.usageExportRoutes()
	h.forecastRoutes()
	h.subjectNameRoutes()
	h.rejectedRoutes()
	h.unattributedRoutes()
	h.uncertainRoutes()
	h.adjustmentRoutes()
	h.statementRoutes()
	h.invoiceRoutes()
	h.revenueRoutes()
	h.reconciliationRoutes()
	h.costReportRoutes()
	h.bookingRoutes()
}
