package deliver

import (
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
)

// logDropsEvery keeps a flood of alerts from being one of log lines, too.
const logDropsEvery = 10 * time.Second

// reportDrops logs and counts the deliveries that channels have dropped since its last call in this term.
func (r *run) reportDrops() {
	if time.Since(r.dropsSeenAt) < logDropsEvery {
		return
	}
	before, now := r.dropsSeen, map[place]int64{}
	r.Machine.View(func(v *fsm.View) {
		notice.Of(v).Dropped(func(c *notice.Channel, dropped int64) { now[place{c.Account, c.ID}] = dropped })
	})
	r.dropsSeen, r.dropsSeenAt = now, time.Now()
	if before == nil {
		return
	}
	for at, total := range now {
		if fresh := total - before[at]; fresh > 0 {
			r.dropped.Add(float64(fresh))
			r.Log.Warn("some alerts were dropped without being delivered; check whether this alert channel is disabled, failing or backlogged",
				"account", at.account, "channel", at.id, "dropped", fresh, "total", total)
		}
	}
}
