package duty

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	// RetentionPoll is how often a leader looks for lines to drop. Lines live for a month at least.
	RetentionPoll = time.Minute
	// RetentionCatchUp is how long nothing is dropped after a node is back, or after a new leader
	// has begun. In that time nodes hand on what they recorded meanwhile.
	RetentionCatchUp = 2 * RetentionPoll
	// retentionRest is the pause after each drop, because applying one reads some thousand lines.
	retentionRest = 100 * time.Millisecond
	// maxDropsAtOnce bounds the drops of one account before the next has its turn.
	maxDropsAtOnce = 64
)

// Retention drops ledger lines that need not be kept any longer.
//
// A node that is away may have recorded events and acknowledged them by itself. Once the lines of
// their time are dropped, nobody can tell whether those events were charged before, so they would be
// refused. So nothing is dropped until the node is back and has handed them on, or is removed for good.
type Retention struct {
	Machine *fsm.Machine
	Wall    func(time.Time) int64 // this machine's clock, in Unix milliseconds; nil: the system's
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (r Retention) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	if r.Wall == nil {
		r.Wall = time.Time.UnixMilli
	}
	tick := time.NewTicker(RetentionPoll)
	defer tick.Stop()
	from := time.Now().Add(RetentionCatchUp)
	for {
		select {
		case <-tick.C:
			if r.someoneAway() {
				from = time.Now().Add(RetentionCatchUp)
			} else if !time.Now().Before(from) {
				r.dropDue(ctx, propose)
			}
		case <-ctx.Done():
			return
		}
	}
}

// someoneAway reports whether a node of the cluster does not answer.
func (r Retention) someoneAway() (away bool) {
	r.Machine.View(func(v *fsm.View) {
		away = slices.ContainsFunc(v.Nodes(), func(n *schema.Node) bool { return n.Dead && n.RemovedAt == 0 })
	})
	return away
}

// dropDue proposes the drops that are due. Applying one decides again by the log. So a former
// leader, or one whose clock is ahead, drops nothing too early.
func (r Retention) dropDue(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	var accounts []string
	r.Machine.View(func(v *fsm.View) { accounts = v.RetentionDue() })
	for _, account := range accounts {
		for range maxDropsAtOnce {
			due, err := r.Machine.NextDrop(account, r.Wall(time.Now()))
			if err == nil && due == nil {
				break
			}
			if err == nil {
				err = propose(ctx, *due)
			}
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				r.Log.Warn("ledger lines that are due to be dropped stay", "account", account, "error", err)
				break
			}
			r.Log.Info("ledger lines dropped by retention", "account", account, "through", due.Through)
			select {
			case <-time.After(retentionRest):
			case <-ctx.Done():
				return
			}
		}
	}
}
