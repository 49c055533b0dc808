package duty

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	defaultsPoll = 2 * time.Second // how often a leader looks for accounts whose defaults have changed
	idlePoll     = time.Hour       // how often it looks for idle values in all accounts
)

// Defaults brings the budgets of spenders that make no calls in line with their defaults, and forgets idle
// values of subjects. That keeps lists current and memory small. It also finishes the counts of new budgets
// that take too long for a call or a write. No decision waits for it.
type Defaults struct {
	Machine *fsm.Machine
	Wall    func(time.Time) int64 // this machine's clock, in Unix milliseconds; nil: the system's
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (d Defaults) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	if d.Wall == nil {
		d.Wall = time.Time.UnixMilli
	}
	var counts sync.WaitGroup
	defer counts.Wait()
	counts.Go(func() { d.finishCounts(ctx, propose) })
	var done map[string]uint64 // by account: the change up to which it is tidy
	var began time.Time
	for {
		select {
		case <-pause.Tick(defaultsPoll):
		case <-ctx.Done():
			return
		}
		if time.Since(began) >= idlePoll {
			done, began = map[string]uint64{}, time.Now()
		}
		var changed map[string]uint64
		d.Machine.View(func(v *fsm.View) { changed = v.DefaultsChanged() })
		for account, index := range changed {
			tidy, isKnown := done[account]
			if isKnown && tidy == index {
				continue
			}
			tops := []string{account}
			if isKnown && tidy < index {
				d.Machine.View(func(v *fsm.View) { tops = v.LeftBehind(account, tidy) })
			}
			err := d.Machine.TidyAndBackfill(ctx, account, tops, d.Wall(time.Now()), func(b fsm.Body) error {
				whole, err := d.Machine.WithHistory(ctx, b)
				if err != nil {
					return err
				}
				return propose(ctx, whole)
			})
			switch {
			case ctx.Err() != nil:
				return
			case err != nil:
				d.Log.Warn("lists may show budgets as they were before their default changed", "account", account, "error", err)
			default:
				done[account] = index
			}
		}
	}
}

// finishCounts gives new budgets the earlier usage that they still lack, until ctx ends.
func (d Defaults) finishCounts(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for {
		select {
		case <-pause.Tick(defaultsPoll):
		case <-ctx.Done():
			return
		}
		var uncounted []fsm.ApplyDefaults
		d.Machine.View(func(v *fsm.View) { uncounted = v.Uncounted(0, schema.BackfillRunning) })
		for _, c := range uncounted {
			err := d.Machine.Backfill(ctx, c, func(b fsm.Body) error { return propose(ctx, b) })
			if err != nil && ctx.Err() == nil {
				d.Log.Warn("new budgets still lack the earlier usage of their periods", "account", c.Account, "error", err)
			}
		}
	}
}
