package duty

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/notice"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/pause"
)

// lossesPoll is how often a leader looks for lost nodes.
const lossesPoll = 10 * time.Second

// Losses raises the alert node.lost. The log remembers an alert for longer than a loss is recent, so each loss has one.
type Losses struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (d Losses) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for pause.ForTick(ctx, lossesPoll) {
		for _, alert := range d.due(time.Now()) {
			if err := propose(ctx, alert); err != nil && ctx.Err() == nil {
				d.Log.Warn("a lost node is not announced yet", "error", err)
			}
		}
	}
}

func (d Losses) due(now time.Time) (alerts []fsm.Body) {
	d.Machine.View(func(v *fsm.View) {
		for _, loss := range v.Losses(now) {
			a := schema.Alert{Event: schema.EventNodeLost, Target: fmt.Sprint(loss.Node, "/", loss.Num)} // a name can be lost twice
			a.Details, _ = json.Marshal(loss)                                                            // so near a time can be written
			if alert := notice.Announce(v, a, now); alert != nil {
				alerts = append(alerts, alert)
			}
		}
	})
	return alerts
}
