package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	childrenPoll = 2 * time.Second // how often a leader looks for child keys to remove
	maxSweeps    = 256             // entries after one look
)

// Children removes child keys that have ended. Making a child does that for its own family, so this
// matters for keys that make no more.
type Children struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (c Children) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for {
		select {
		case <-pause.Tick(childrenPoll):
		case <-ctx.Done():
			return
		}
		if err := c.sweep(ctx, time.Now().UnixMilli(), propose); err != nil && ctx.Err() == nil {
			c.Log.Warn("child keys that have ended are still kept", "error", err)
		}
	}
}

func (c Children) sweep(ctx context.Context, now int64, propose func(context.Context, fsm.Body) error) error {
	var due []access.SweepChildren
	c.Machine.View(func(v *fsm.View) { due = access.Of(v).Sweeps(now, maxSweeps) })
	for _, sweep := range due {
		if err := propose(ctx, access.Body(sweep)); err != nil {
			return err
		}
	}
	return nil
}
