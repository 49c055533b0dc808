package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/export"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/enforcer/gateway/nodeapi"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/syncmap"
	"github.com/bursar-dev/bursar/internal/vault"
)

// setupFor is how long a gateway beside the nodes goes by what it has been told.
const setupFor = time.Second

// RemoteProviders are the providers and sinks of the cluster, for a gateway beside the nodes. It asks the
// data plane, and decrypts their secrets itself.
type RemoteProviders struct {
	Client *client.Client
	Master *vault.MasterKey
	Also   gateway.Providers // asked last: those of the command line
	Log    *slog.Logger
	// KeepWhileAway goes by what was last told while the cluster does not answer, for a gateway that fails open.
	KeepWhileAway bool

	accounts syncmap.Map // account → toldSetup; only accounts whose keys have called
	asking   syncmap.Map // account → *sync.Mutex: one call asks, and the others wait for it
}

type toldSetup struct {
	setup
	at  time.Time
	err error
}

func (r *RemoteProviders) told(account string) toldSetup {
	known, _ := syncmap.Of(&r.accounts).Load(account)
	t, _ := known.(toldSetup)
	return t
}

// Refresh implements gateway.Refresher. If it fails, the account's calls are refused: they must not go to
// another provider than the one that the account has chosen.
func (r *RemoteProviders) Refresh(ctx context.Context, account string) error {
	turn, _ := syncmap.Of(&r.asking).LoadOrStore(account, new(sync.Mutex))
	turn.(*sync.Mutex).Lock()
	defer turn.(*sync.Mutex).Unlock()
	if t := r.told(account); time.Since(t.at) < setupFor {
		return t.err
	}
	var t toldSetup
	t.setup, t.err = r.ask(context.WithoutCancel(ctx), account) // other calls get the outcome, too
	if last := r.told(account); r.KeepWhileAway && errors.Is(t.err, client.ErrUnavailable) && !last.at.IsZero() {
		t = last
	} else if t.err != nil {
		r.Log.Error("this account's calls are refused, because the gateway cannot load the account's provider settings from the cluster", "account", account, "error", t.err)
		t.setup, t.err = r.told(account).setup, client.ErrUnavailable // calls under way keep theirs
	} else {
		t.err = t.refusal
	}
	t.at = time.Now()
	syncmap.Of(&r.accounts).Store(account, t)
	return t.err
}

func (r *RemoteProviders) ask(ctx context.Context, account string) (setup, error) {
	sealed, err := nodeapi.Of(r.Client).Setup(ctx, account)
	if err != nil {
		return setup{}, err
	}
	keyset := sync.OnceValues(func() (*vault.Keyset, error) { return r.Master.Open(sealed.Keyset, sealed.Cluster) })
	return openSetup(account, sealed, func(secret []byte, account, field string) (string, error) {
		if len(secret) == 0 {
			return "", nil
		}
		if fsm.IsDiscarded(secret) {
			return "", vault.ErrDiscarded
		}
		k, err := keyset()
		if err != nil {
			return "", fmt.Errorf("--master-key-file: %w", err)
		}
		return k.Open(secret, account, field)
	})
}

// Providers implements gateway.Providers.
func (r *RemoteProviders) Providers(account string) []gateway.Provider {
	return r.told(account).providersAnd(r.Also, account)
}

// Sinks implements gateway.Sinks.
func (r *RemoteProviders) Sinks(account string) []export.Sink {
	return r.told(account).sinksAnd(r.Also, account)
}

// MCPServers implements gateway.MCPServers.
func (r *RemoteProviders) MCPServers(account string) []gateway.MCPServer {
	return r.told(account).mcpServers
}

// Guardrails implements gateway.Guardrails.
func (r *RemoteProviders) Guardrails(account string) []client.Guardrail {
	return r.told(account).guardrails
}

// Chain implements gateway.Tree. If the cluster does not answer, a sink for an entity misses the call.
func (r *RemoteProviders) Chain(account string, ids []string) []string {
	ctx, cancel := context.WithTimeout(context.Background(), setupFor)
	defer cancel()
	if chain, err := nodeapi.Of(r.Client).Chain(ctx, account, ids); err == nil {
		return chain
	}
	return ids
}
