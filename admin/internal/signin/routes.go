package signin

import (
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/members"
	"github.com/bursar-dev/bursar/admin/password"
)

// Handlers serve this package's routes on one node.
type Handlers struct {
	*api.API
	members *members.Handlers

	known, unknown *password.Queue // where passwords are hashed, from browsers that the person has signed in with, and others
	locks          locks
	failures       failures
	issuers        issuers
}

// New returns the handlers. They serve nothing before Register.
func New(a *api.API, c api.Config, m *members.Handlers) *Handlers {
	return &Handlers{API: a, members: m, known: password.NewQueue(c.Checks), unknown: password.NewQueue(c.Checks)}
}

// Register adds the routes to the API.
func (h *Handlers) Register() {
	h.signInRoutes()
	h.setupRoutes()
	h.myRoutes()
	h.loginRoutes()
	h.RegisterOAuth()
	h.resetRoutes()
	h.forgotRoutes()
	h.addressRoutes()
	h.totpRoutes()
	h.passkeyRoutes()
	h.oidcRoutes(h.Mux())
	h.identityProviderRoutes()
	h.consoleRoutes(h.Mux())
}
