package duty

import (
	"context"
	"log/slog"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/internal/pause"
)

const (
	standInsPoll  = 2 * time.Second
	standInsRetry = time.Minute           // for a group that has failed
	standInsIdle  = 24 * time.Hour        // for one without a price, whose lines may have been dropped by then
	standInsPace  = 20 * time.Millisecond // between two entries, so that calls are settled meanwhile
)

// StandIns corrects the ledger lines that a stand-in has priced, or that lack a price, once their model has its real price.
type StandIns struct {
	Machine *fsm.Machine
	Log     *slog.Logger
}

// Run implements cluster.Config.Duties.
func (s StandIns) Run(ctx context.Context, propose func(context.Context, fsm.Body) error) {
	type changes struct{ versions, revisions uint64 }
	var seen changes
	resting := map[ledger.StandInGroup]time.Time{} // until when, unless the price book changes
	for pause.ForTick(ctx, standInsPoll) {
		var now changes
		s.Machine.View(func(v *fsm.View) { now = changes{uint64(len(v.PriceVersions())), v.PriceEditionAt(0).Revision} })
		if now != seen {
			seen = now
			clear(resting)
		}
		for _, first := range []ledger.StandInGroup{{}, {Unpriced: true}} {
			if err := s.visitGroups(ctx, propose, resting, first); err != nil && ctx.Err() == nil {
				s.Log.Warn("the lines that wait for a price cannot be listed", "error", err)
			}
		}
	}
}

func (s StandIns) visitGroups(
	ctx context.Context, propose func(context.Context, fsm.Body) error, resting map[ledger.StandInGroup]time.Time, after ledger.StandInGroup,
) error {
	for ctx.Err() == nil {
		group, found, err := s.Machine.NextStandInGroup(after)
		if !found {
			return err
		}
		if time.Now().Before(resting[group]) {
			after = group
			continue
		}
		plan, unpriced, err := s.Machine.PlanStandIns(group, ulid.Make().String())
		if err == nil && len(plan.Lines) > 0 {
			err = propose(ctx, plan)
		}
		switch {
		case ctx.Err() != nil:
		case err != nil:
			s.Log.Warn("lines go on waiting for their real price", "account", group.Account, "error", err)
			resting[group] = time.Now().Add(standInsRetry)
		case unpriced:
			resting[group] = time.Now().Add(standInsIdle)
		default: // the group may have more lines
			pause.For(ctx, standInsPace)
		}
	}
	return nil
}
