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

// lossesPoll is how often a leader looks for lost and silent nodes.
const lossesPoll = 2 * time.Second

// Losses raises the alerts node.lost, node.silent and node.returned. The log remembers an alert for longer than
// fsm.NodeNotice, so each is raised once.
type Losses struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (d Losses) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	for pause.ForTick(ctx, lossesPoll) {
		for _, alert := range d.due(time.Now()) {
			if err := propose(ctx, alert); err != nil && ctx.Err() == nil {
				d.Log.Warn("a lost or silent node is not announced yet", "error", err)
			}
		}
	}
}

func (d Losses) due(now time.Time) (alerts []fsm.Body) {
	d.Machine.View(func(v *fsm.View) {
		announce := func(event, target string, details any) {
			a := schema.Alert{Event: event, Target: target}
			a.Details, _ = json.Marshal(details) // so near a time can be written
			if alert := notice.Announce(v, a, now); alert != nil {
				alerts = append(alerts, alert)
			}
		}
		for _, loss := range v.Losses(now) {
			announce(schema.EventNodeLost, fmt.Sprint(loss.Node, "/", loss.Num), loss) // a name can be lost twice
		}
		for _, silent := range v.SilentNodes(now) {
			target := fmt.Sprint(silent.Node, "/", silent.FreedAt.Unix()) // a node can fall silent twice
			if now.Sub(silent.FreedAt) <= fsm.NodeNotice {
				announce(schema.EventNodeSilent, target, silent)
			}
			if !silent.ReturnedAt.IsZero() {
				announce(schema.EventNodeReturned, target, silent)
			}
		}
	})
	return alerts
}
