package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/internal/pause"
)

// raisesPoll is how often a leader checks whether a raise is over, while the log grows or one ends soon.
const raisesPoll = 100 * time.Millisecond

// Raises ends raises, and renews or expires credit grants, whose time has come. Any log entry does that, so this
// matters only while no other entry comes. It also binds the policies of plans that have changed by the clock, and
// closes the periods that have waited for their usage.
type Raises struct {
	Machine *fsm.Machine
	Wall    func(time.Time) int64 // this machine's clock, in Unix milliseconds; nil: the system's
	Log     *slog.Logger
}

func endsDue(v *fsm.View, at int64) bool { return v.RaisesDue(at) || v.CreditsDue(at) }

// Run implements cluster.Config.Duties.
func (r Raises) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	if r.Wall == nil {
		r.Wall = time.Time.UnixMilli
	}
	var nextBeat time.Time
	for pause.ForTick(ctx, raisesPoll) {
		index, _ := r.Machine.Applied()
		if !time.Now().Before(nextBeat) {
			nextBeat = r.closePeriods(ctx, propose)
		}
		due, soon := false, false
		var next fsm.Body
		r.Machine.View(func(v *fsm.View) {
			now := r.Wall(time.Now())
			due, soon = endsDue(v, now), endsDue(v, now+Horizon.Milliseconds())
			next = v.PlanChanges()
		})
		if next == nil && due {
			next = fsm.Tick{}
		}
		if next == nil {
			if !soon {
				AwaitEntry(ctx, r.Machine, index)
			}
			continue
		}
		if err := propose(ctx, next); err != nil && ctx.Err() == nil {
			r.Log.Warn("raises or credit grants that are over still count", "error", err)
		}
	}
}

// closePeriods proposes an fsm.ClosePeriods if one is needed, and returns when to look again.
func (r Raises) closePeriods(ctx context.Context, propose func(context.Context, fsm.Body) error) time.Time {
	var next fsm.Body
	var more bool
	now := time.Now()
	r.Machine.View(func(v *fsm.View) { next, more = v.PeriodsToClose(r.Wall(now)) })
	if next == nil {
		return now
	}
	if err := propose(ctx, next); err != nil && ctx.Err() == nil {
		r.Log.Warn("plans' periods that have ended are not closed yet", "error", err)
	}
	if more {
		return now
	}
	return now.Add(fsm.CloseBeat * time.Millisecond)
}
