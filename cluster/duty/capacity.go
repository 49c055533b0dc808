package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/capacity"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/internal/pause"
)

// capacityEvery is short, because a launch can fill a default within minutes.
const capacityEvery = 15 * time.Second

// Capacity raises the alerts capacity.low and capacity.full.
type Capacity struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties. While no entry is applied, it looks once an hour, to remind.
func (c Capacity) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	var seenIndex uint64
	var seenAllAt time.Time
	for pause.ForTick(ctx, capacityEvery) {
		index, _ := c.Machine.Applied()
		isHourly := time.Since(seenAllAt) >= time.Hour
		if index == seenIndex && !isHourly {
			continue
		}
		if seenIndex = index; isHourly {
			seenAllAt = time.Now()
		}
		if err := c.announce(ctx, propose, isHourly); err != nil && ctx.Err() == nil {
			c.Log.Warn("limits that are nearly reached are not announced yet", "error", err)
		}
	}
}

func (c Capacity) announce(ctx context.Context, propose func(context.Context, fsm.Body) error, withBilling bool) error {
	near, unread := capacity.Near(c.Machine, withBilling)
	for _, use := range near {
		var alert fsm.Body
		c.Machine.View(func(v *fsm.View) { alert = notice.Announce(v, use.Alert(), time.Now()) })
		if alert == nil {
			continue
		}
		if err := propose(ctx, alert); err != nil {
			return err
		}
	}
	return unread
}
