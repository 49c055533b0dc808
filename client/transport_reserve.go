package client

import (
	"context"
	"errors"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

const (
	holdWait    = failover.HoldWait
	longestWait = failover.LongestWait
	holdPoll    = 50 * time.Millisecond // until the next try after the first refusal; later ones take longer
	holdWaits   = 2_000                 // calls of a Transport that may wait at once, shared fairly among accounts
)

// hold is what a call takes from its budgets while it runs.
type hold struct {
	meter.Amount
	parts []Part // of models that may run in addition
}

// reserved returns what the cluster has granted.
func (g *Governed) reserved() hold { return hold{g.meter.Reserved, g.parts} }

// wanted returns what the call should hold before it goes out.
func (g *Governed) wanted() hold {
	h := hold{Amount: g.meter.Wanted()}
	for _, o := range g.request.Others {
		if runs := g.meter.FirstRuns(o); o.Extra && runs > 0 {
			extra := g.other(o)
			extra.Usage = g.meter.Runs(o, runs, &h.Amount)
			h.parts = append(h.parts, extra)
		}
	}
	return h
}

// noWaitingPlace is the Detail of a refusal for which the call would have waited.
const noWaitingPlace = "Too many of the account's requests are already waiting for running requests to end"

// patience is how long a call waits for other calls' reservations.
type patience struct {
	least time.Time
	most  time.Time // while the calls in its way keep being settled

	anew func() CheckRequest // returns the check of each further try; nil: it stays the same
}

// reserve holds what the call needs. After a refusal that waits accepts, it tries again for a while.
func (t *Transport) reserve(ctx context.Context, until patience, account string, c CheckRequest, waits func(*CheckResponse) bool) (*Reservation, error) {
	var used int64
	var settled time.Time
	for try := 0; ; try++ {
		var r *Reservation
		err := t.afterGathered(ctx, account, func() (err error) {
			r, err = t.reserveAfterEnded(ctx, c)
			return err
		})
		denied, ok := errors.AsType[*DeniedError](err)
		if !ok || !waits(denied.Decision) {
			return r, err
		}
		by := denied.Decision.DeniedBy
		hasSettled := try > 0 && by.Used != used
		willSettle := by.OnlyRunningCalls() // a running call gives no sign before its end
		if hasSettled || willSettle {
			settled = time.Now()
		}
		used = by.Used
		keepSettling := time.Since(settled) < holdWait && time.Now().Before(until.most)
		if time.Now().After(until.least) && !keepSettling {
			return r, err
		}
		if try == 0 {
			if !t.waiting.Take(account, 1, holdWaits) {
				denied.Decision.Detail = noWaitingPlace
				return r, err
			}
			defer t.waiting.Give(account, 1)

			var cancel context.CancelFunc
			ctx, cancel = context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(t.interrupted.context(), cancel)()
		}
		if !sleep(ctx, backoff(holdPoll, time.Second, try)) {
			return r, err
		}
		if until.anew != nil {
			c = until.anew()
		}
	}
}

// A response reaches its caller before its settlement frees its place under a concurrency limit, or refunds its estimate to a
// rate limit. So a caller who makes one call after another would be refused for a call that has ended.
const settleWait = 2 * time.Second // for the settlements that this process has under way

// endedElsewhere are the pauses for a settlement of another gateway, or for one whose stream has yet to close.
var endedElsewhere = [...]time.Duration{0, 10 * time.Millisecond, 30 * time.Millisecond, 60 * time.Millisecond}

// reserveAfterEnded reserves, and takes a refusal by such a limit only once the calls that have ended are settled.
func (t *Transport) reserveAfterEnded(ctx context.Context, c CheckRequest) (*Reservation, error) {
	for try := 0; ; try++ {
		r, err := t.Client.reserveUntil(ctx, t.Client.waitUntil(), c, aiHoldTTL)
		denied, ok := errors.AsType[*DeniedError](err)
		if !ok {
			return r, err
		}
		settlementMayHelp := denied.Decision.ConcurrencyLimited || denied.Decision.EstimateLimited
		if !settlementMayHelp || try == len(endedElsewhere) || !sleep(ctx, endedElsewhere[try]) {
			return r, err
		}
		if j, ok := t.journal().(interface{ Flush(context.Context) error }); ok {
			settled, cancel := context.WithTimeout(ctx, settleWait)
			late := j.Flush(settled) != nil && settled.Err() != nil
			if cancel(); late {
				return r, err
			}
		}
	}
}

// onlyHeld reports whether a budget would have room for a call if running calls held nothing. They hold
// more than they will use, so the refusal would be false a moment later.
func onlyHeld(d *CheckResponse) bool {
	by := d.DeniedBy
	return d.Code == CodeBudgetExhausted && by != nil && by.Used+by.Standing+by.Requested <= by.Limit
}

// keptOutByRunningCalls reports whether a budget would have room for a call without the holds of gateways' running calls.
func keptOutByRunningCalls(d *CheckResponse) bool {
	return onlyHeld(d) && d.DeniedBy.OnlyRunningCalls()
}

// OnlyRunningCalls reports whether the budget would have room for the call without what running calls hold at their output
// limits. Most of that comes back when they end.
func (by *Denial) OnlyRunningCalls() bool {
	lasting := by.Reserved - by.OutputLimits
	return by.OutputLimits > 0 && by.Used+lasting+by.Requested <= by.Limit
}
