package duty

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	// leasesPoll is how often a leader looks whether the nodes have changed. A silent node is declared dead sooner.
	leasesPoll = 2 * time.Second
	// topUpRest is the least pause after a batch. A batch that took longer is followed by as long a pause, so that the entries
	// of calls have the log at least half of the time.
	topUpRest = 20 * time.Millisecond
)

// Leases gives nodes their slices again after a start, a join or a return; see fsm.TopUpLeases. It keeps no progress in the
// log: a new leader looks through all budgets once, and writes nothing if none lacks a slice.
type Leases struct {
	Machine *fsm.Machine
	Wall    func(time.Time) int64 // this machine's clock, in Unix milliseconds; nil: the system's
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (d Leases) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	if d.Wall == nil {
		d.Wall = time.Time.UnixMilli
	}
	// An entry replaces a node that it changes. So the pointers also show a change that was undone between two looks.
	var seen, served []*schema.Node
	for pause.ForTick(ctx, leasesPoll) {
		before := seen
		d.Machine.View(func(v *fsm.View) { seen = slices.Clone(v.Nodes()) })
		isSteady := slices.Equal(seen, before) // or a leader that has just died would get slices
		if !isSteady || slices.Equal(seen, served) {
			continue
		}
		if err := d.topUp(ctx, propose); err != nil {
			d.Log.Debug("leases are not topped up yet", "error", err)
			continue
		}
		served = seen
	}
}

// topUp goes through all budgets once.
func (d Leases) topUp(ctx context.Context, propose func(context.Context, fsm.Body) error) error {
	for next := uint64(1); next != 0; {
		began := time.Now()
		var plan fsm.TopUpLeases
		d.Machine.View(func(v *fsm.View) { plan, next = v.PlanTopUp(next, d.Wall(began)) })
		if len(plan.Assignments) > 0 {
			if err := propose(ctx, plan); err != nil {
				return err
			}
		}
		if !pause.For(ctx, max(topUpRest, time.Since(began))) {
			return ctx.Err()
		}
	}
	return nil
}
