package members

import (
	"sync/atomic"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/internal/syncmap"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API

	imports     atomic.Int64 // in progress
	importing   syncmap.Map  // the accounts that they write to
	queuedMails atomic.Int64 // invitations that imports are still to send
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API) *Handlers {
	return &Handlers{API: a}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.roleRoutes()
	h.memberRoutes()
	h.moveRoutes()
	h.importRoutes()
	h.explainRoutes()
	h.tokenRoutes()
	h.meRoutes()
	h.directoryRoutes()
	h.scimRoutes(h.Mux())
}
