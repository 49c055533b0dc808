package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/pause"
)

// catalogRetry is the pause after a failure to propose the catalog.
const catalogRetry = 5 * time.Second

// proposer commits a command.
type proposer = func(context.Context, fsm.Body) error

// builtinPrices puts this program's price catalog into the log, or takes the catalog away. The node
// that leads does it.
type builtinPrices struct {
	machine *fsm.Machine
	catalog catalog.Catalog
	log     *slog.Logger

	mu sync.Mutex // the catalog is large, so it is proposed once
}

func newBuiltinPrices(m *fsm.Machine, wanted bool, log *slog.Logger) *builtinPrices {
	b := &builtinPrices{machine: m, log: log}
	if wanted {
		b.catalog = catalog.Builtin()
	}
	return b
}

// ensure proposes the catalog unless the cluster has it, or a newer one.
func (b *builtinPrices) ensure(ctx context.Context, propose proposer) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	put := fsm.PutPriceCatalog(b.catalog)
	changes := false
	b.machine.View(func(v *fsm.View) { changes = v.CatalogChangedBy(&put) })
	if !changes {
		return nil
	}
	return propose(ctx, put)
}

// Run implements cluster.Config.Duties.
func (b *builtinPrices) Run(ctx context.Context, propose proposer) {
	for {
		err := b.ensure(ctx, propose)
		if err == nil || ctx.Err() != nil {
			return
		}
		b.log.Warn("the built-in prices are not in place yet", "error", err)
		if !pause.For(ctx, catalogRetry) {
			return
		}
	}
}
