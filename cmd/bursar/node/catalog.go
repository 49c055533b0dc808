package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/pause"
)

// catalogPoll is how often a leader looks whether the cluster can take the catalog yet.
const catalogPoll = 250 * time.Millisecond

// proposer commits a command.
type proposer = func(context.Context, fsm.Body) error

// builtinPrices puts this program's price catalog into the log, or takes the catalog away. The node
// that leads does it.
type builtinPrices struct {
	machine *fsm.Machine
	catalog catalog.Catalog
	log     *slog.Logger

	mu      sync.Mutex          // the catalog is large, so it is proposed once
	put     fsm.PutPriceCatalog // the catalog for version
	version fsm.Version
}

func newBuiltinPrices(m *fsm.Machine, wanted bool, log *slog.Logger) *builtinPrices {
	b := &builtinPrices{machine: m, log: log}
	if wanted {
		b.catalog = catalog.Builtin()
	}
	return b
}

// fit returns the catalog as far as a cluster version can take it. The caller holds mu.
func (b *builtinPrices) fit(version fsm.Version) *fsm.PutPriceCatalog {
	if version == b.version {
		return &b.put
	}
	c := b.catalog
	if c.Text != "" && version < fsm.Version10 {
		c = c.WithoutSchedules()
	}
	b.version = version
	b.put = fsm.PutPriceCatalog(c)
	return &b.put
}

// ensure proposes the catalog unless the cluster has it, or a newer one. done is false while the
// cluster's version is too old for it.
func (b *builtinPrices) ensure(ctx context.Context, propose proposer) (done bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	version := b.machine.Version()
	if version < enforcer.OldestServingVersion {
		return false, nil
	}
	put := b.fit(version)
	done = put.Serial == b.catalog.Serial
	changes := false
	b.machine.View(func(v *fsm.View) { changes = v.CatalogChangedBy(put) })
	if !changes {
		return done, nil
	}
	err = propose(ctx, *put)
	return done && err == nil, err
}

// Run implements cluster.Config.Duties.
func (b *builtinPrices) Run(ctx context.Context, propose proposer) {
	for {
		done, err := b.ensure(ctx, propose)
		if done {
			return
		}
		wait := catalogPoll
		if err != nil && ctx.Err() == nil {
			b.log.Warn("the built-in prices are not in place yet", "error", err)
			wait *= 20
		}
		if !pause.For(ctx, wait) {
			return
		}
	}
}
