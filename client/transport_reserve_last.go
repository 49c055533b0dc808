package client

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/internal/modelcall/meter"
)

// The hazard: nothing shows how far a response in one piece has come, and a fast provider finishes before any growth is
// refused. So a call that is admitted at its estimate can be billed its whole output limit, far past the end of a budget.
//
// So such a call gets a lower output limit if a budget could not pay for its own even without other calls' reservations.
// What it has reserved stays as it is.

// limitWait bounds the questions about one call's output limit. Without their answers, the call goes out as it is.
const limitWait = 3 * time.Second

// outputFarFromLimits returns the output tokens that the budgets can surely pay for, by the decision on the call's reservation.
func (g *Governed) outputFarFromLimits() int64 {
	if !g.meter.Budgeted {
		return 0
	}
	asked := &g.settles.request
	estimate := asked.Usage["output_tokens"]
	isHoldNeedless := asked.OutputLimit > estimate && !g.decision.OutputLimitReserved
	if isHoldNeedless && !g.meter.Full() { // the budgets have a thousand times the hold
		return meter.MaxTokens
	}
	return g.decision.Headroom * max(estimate, g.meter.LimitReserved)
}

// limitToWhatIsLeft lowers or adds the output limit of an admitted call without a stream, if the call could cost more than a
// budget has left. payable is output that is known to fit. The error is a *DeniedError.
func (g *Governed) limitToWhatIsLeft(ctx context.Context, payable int64) error {
	if !g.meter.MayOutrunBudget() || payable >= meter.MaxTokens {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limitWait)
	defer cancel()
	var limit int64
	var err error
	if canBeEdited := g.askOwnLimit(ctx) == nil; canBeEdited {
		limit, err = g.payableLimit(ctx, payable)
	}
	if isLower := 0 < limit && limit < g.meter.AskedLimit(); isLower {
		g.meter.LimitOutput(limit)
	} else {
		g.meter.ForgetLimit()
	}
	return err
}

// payableLimit returns the highest limit, up to the one that the call wants, for which every budget has enough unspent.
// It returns 0 if there is none that the request can be given, or no answer.
func (g *Governed) payableLimit(ctx context.Context, payable int64) (int64, error) {
	covered := g.meter.Covered()
	reserved := covered.Output() / g.request.Choices
	limit := g.meter.AskedLimit()
	if limit <= max(reserved, payable/g.request.Choices) {
		return limit, nil
	}
	d, err := g.checkLimit(ctx, limit)
	if err != nil || d.Headroom > 0 {
		return 0, nil
	}
	if j, flushes := g.t.journal().(interface{ Flush(context.Context) error }); flushes {
		_ = j.Flush(ctx) // a response reaches its caller before the budgets have its cost
	}
	descent := meter.Descent{Least: max(reserved, g.meter.LeastLimit())}
	for range maxDescents {
		if d, err = g.checkLimit(ctx, limit); err != nil {
			return 0, nil
		}
		refusal := &DeniedError{Decision: d}
		if !lacksMoney(refusal) {
			return limit, nil
		}
		lower := descent.Below(limit, refusalOf(refusal))
		switch {
		case lower > 0:
			limit = lower
		case limit <= reserved:
			return limit, nil
		case g.request.HasThinkingBudget(): // the limit must stay above that
			return 0, nil
		default:
			return 0, refusal
		}
	}
	return descent.Least, nil
}

// checkLimit asks whether the budgets could pay for the call with an output limit, if no other call ran.
func (g *Governed) checkLimit(ctx context.Context, limit int64) (*CheckResponse, error) {
	c := g.check(g.reserved())
	c.OutputLimit = min(limit*g.request.Choices, meter.MaxTokens)
	return g.t.Client.Check(ctx, c)
}
