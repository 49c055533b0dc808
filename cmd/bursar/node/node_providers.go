package node

import (
	"context"
	"log/slog"
	"sync"

	"github.com/bursar-dev/bursar/admin"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/enforcer/server"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// ReplicatedProviders are the providers and sinks of the cluster, for the gateway of a node. The node's
// own replica has them, so a change counts for the next call. Credentials are decrypted when something
// has changed, and are in memory only.
type ReplicatedProviders struct {
	Machine *fsm.Machine
	Vault   *admin.Vault
	Also    gateway.Providers // asked last: those of the command line, which may change at any time
	Log     *slog.Logger

	mu       sync.Mutex
	source   setupSource
	accounts map[string]setup
}

// setupSource identifies the state from which setups were made. The operators and the version decide which accounts
// get the shared MCP servers.
type setupSource struct {
	state     *stored.State
	changes   uint64
	operators string
	version   schema.Version
}

// Refresh implements gateway.Refresher. A call must not go to another provider than the one that its
// account has chosen, only because a credential cannot be read.
func (r *ReplicatedProviders) Refresh(_ context.Context, account string) error {
	return r.setup(account).refusal
}

// Providers implements gateway.Providers.
func (r *ReplicatedProviders) Providers(account string) []gateway.Provider {
	return r.setup(account).providersAnd(r.Also, account)
}

// Sinks implements gateway.Sinks.
func (r *ReplicatedProviders) Sinks(account string) []export.Sink {
	return r.setup(account).sinksAnd(r.Also, account)
}

// MCPServers implements gateway.MCPServers.
func (r *ReplicatedProviders) MCPServers(account string) []gateway.MCPServer {
	return r.setup(account).mcpServers
}

// Guardrails implements gateway.Guardrails.
func (r *ReplicatedProviders) Guardrails(account string) []client.Guardrail {
	return r.setup(account).guardrails
}

// Chain implements gateway.Tree.
func (r *ReplicatedProviders) Chain(account string, ids []string) (chain []string) {
	r.Machine.View(func(v *fsm.View) { chain = server.Chain(v, account, ids) })
	return chain
}

func (r *ReplicatedProviders) setup(account string) setup {
	r.mu.Lock()
	defer r.mu.Unlock()
	var sealed *nodeapi.Setup
	r.Machine.View(func(v *fsm.View) {
		state := stored.Of(v)
		if source := (setupSource{state, state.Changes(), people.Of(v).Operators(), v.Version()}); source != r.source {
			r.source = source
			r.accounts = map[string]setup{}
		}
		if s, known := r.accounts[account]; !known || s.refusal != nil {
			sealed = new(server.GatewaySetup(v, account))
		}
	})
	if sealed != nil {
		var err error
		if r.accounts[account], err = openSetup(account, *sealed, r.Vault.Open); err != nil {
			r.Log.Error("secrets cannot be read: calls are refused", "account", account, "error", err)
		}
	}
	return r.accounts[account]
}
