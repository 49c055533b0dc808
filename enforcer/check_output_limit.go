package enforcer

import (
	"context"
	"time"

	"github.com/bursar-dev/bursar/enforcer/room"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: a response in one piece is lost as a whole if its reservation cannot grow. A burst of such calls, each admitted
// at its estimate, spends the budget and answers nobody.
//
// So a check may give its call's output limit. The budgets then reserve output up to that limit. What this adds to the
// estimate is the call's padding:
//
//	check: output 300, limit 1,000    holds 1,000, of which 700 are padding
//	growth by 500                     holds 1,000, of which 200 are padding
//	expiry                            charges 800
//
// Invariant: only budgets see the padding. Policies, rate limits and the event on expiry see the estimate.
//
// The reservation is marked as that of a running call, also while it has no padding. A refusal says how much such calls
// hold, because to wait for them is worth it.
//
// Far from its budgets' limits a call gets no padding, because a burst at generous limits would outgrow the node's leases.

// farTurnsAtLimit is how many times a budget must be able to pay for all its running calls at their limits. So a burst
// that takes a budget from far to spent can cut at most a fiftieth of its calls for each node.
const farTurnsAtLimit = 50

// MaxOutputLimit bounds Call.OutputLimit.
const MaxOutputLimit int64 = 1 << 32

const capReasoning = "reasoning_tokens"

// EstimatesOutput reports whether a call has output tokens, and states no total that more of them would leave as it is.
func (c *Call) EstimatesOutput() bool {
	output, _ := givenOf(c.Usage, schema.CapOutputTokens)
	_, statesCost := usdOf(c.Usage)
	_, statesTokens := givenOf(c.Usage, schema.CapTokens)
	return output > 0 && !statesCost && !statesTokens
}

// padOutput has a check that was matched at its estimate ask the budgets for its output limit, unless those are far.
// A strict policy and full reservations have rules of their own. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) padOutput(c *Call, d *Decision, sc *scratch, now int64) error {
	if c.OutputLimit == 0 || c.ReserveTTL == 0 || d.Strict || d.FullHold {
		return nil
	}
	estimate, _ := givenOf(c.Usage, schema.CapOutputTokens)
	if estimate == 0 {
		return nil
	}
	sc.place(e, now)
	if sc.isFar((c.OutputLimit+estimate-1)/estimate, now) {
		return nil
	}
	c.limited = true
	sc.unpadded = sc.unpadded[:0]
	for _, t := range sc.targets {
		sc.unpadded = append(sc.unpadded, unpadded{t.item, t.amount})
	}
	if estimate >= c.OutputLimit {
		return nil
	}
	return e.matchAtLimit(c, sc)
}

// matchAtLimit pads a call that has been matched at its estimate, and matches it again.
func (e *Enforcer) matchAtLimit(c *Call, sc *scratch) error {
	c.padTo(c.OutputLimit)
	sc.usage, sc.targets = sc.usage[:0], sc.targets[:0]
	clear(sc.seen)
	if err := e.readUsage(c, sc); err != nil {
		return err
	}
	return sc.match(e)
}

// asksAboutLimit reports whether a check is no call, and only asks whether the budgets could pay for an output limit.
func (c *Call) asksAboutLimit() bool { return c.OutputLimit > 0 && c.ReserveTTL == 0 }

// judgeLimit answers such a check. Reservations do not count, so it is refused only if a hard budget has too little unspent.
// Errors: as padOutput.
func (e *Enforcer) judgeLimit(ctx context.Context, c *Call, d *Decision, sc *scratch, at time.Time) error {
	if err := e.matchAtLimit(c, sc); err != nil {
		return err
	}
	sc.place(e, e.now())
	if d.Headroom = sc.budgetHeadroom(e.now()); d.Headroom == 0 {
		if c.shared {
			return ErrWouldWait
		}
		// The caller's last call may have been settled at another node. Without a leader, the replica is the best answer.
		_ = e.awaitLog(ctx, at, at.Add(e.tripWait(c)))
		sc.place(e, e.now())
	}
	for i := range sc.targets {
		t := &sc.targets[i]
		v, p := t.slot.judgeNow(t.amount, viaNothing)
		if v >= refused && t.amount > saturate.Sub(p.limit, p.used) {
			e.deny(c, d, sc, t, p, v, e.now())
			return nil
		}
	}
	d.Allowed = true
	return nil
}

// unpadded is what a call asks of a budget by its estimate.
type unpadded struct {
	item   *planItem
	amount int64
}

// amountWithoutPadding returns what a call with a reserved output limit would charge a target by its estimate.
func (sc *scratch) amountWithoutPadding(t *target) int64 {
	for _, u := range sc.unpadded {
		if u.item == t.item {
			return u.amount
		}
	}
	return t.amount
}

// estimateFor is amountWithoutPadding for the budget of a refusal.
func (sc *scratch) estimateFor(refused *Row) int64 {
	for i := range sc.targets {
		if t := &sc.targets[i]; t.slot.key.Assignment == refused.Assignment.Num {
			return sc.amountWithoutPadding(t)
		}
	}
	return 0
}

// isFar reports whether the hard budgets would be ample if this call and all running ones took so many times their reservations.
func (sc *scratch) isFar(times, now int64) bool {
	for i := range sc.targets {
		t := &sc.targets[i]
		kind, unit := t.slot.Kind(), t.item.unit
		isHard := kind == room.Leased || kind == room.Tight
		if !isHard || unit == unitRequests || unit == unitInput {
			continue
		}
		hasFullHeadroom := t.slot.headroom(saturate.Mul(t.amount, times), now) == maxHeadroomCalls
		if !hasFullHeadroom || t.slot.Remaining()/farTurnsAtLimit < saturate.Mul(t.slot.reservedAnywhere(), times) {
			return false
		}
	}
	return true
}

// isLimited reports whether a row's check has had its output limit reserved, and its call still runs.
func isLimited(row *schema.Reservation) bool {
	if row.Lapsed || !hasFlag(row.Caller, callerExtended) {
		return false
	}
	var c Call
	caller(row.Caller).read(&c)
	return c.limited
}

// explainHolds tells a refused plain check what running calls hold. It cannot wait for them as a gateway's call does, so it is
// asked to retry if only they are in its way.
func (e *Enforcer) explainHolds(c *Call, d *Decision) {
	by := &d.Denied
	isPlainCheck := len(c.OnExpiry) == 0 && !c.stands && c.growth == nil
	onlyReserved := d.Requested <= saturate.Sub(by.Limit, by.Used)
	if !isPlainCheck || !onlyReserved {
		return
	}
	d.OutputLimits = min(by.Reserved, e.heldOn(lease.BudgetKey{Assignment: by.Assignment.Num, Start: by.Start}, isLimited))
	if d.onlyRunningCalls() {
		d.RetryAfter = concurrentRetry
	}
}

// onlyRunningCalls reports whether the refused call would fit without the holds of running calls. Most of those come back.
func (d *Decision) onlyRunningCalls() bool {
	lasting := d.Denied.Reserved - d.OutputLimits
	return d.OutputLimits > 0 && d.Requested <= d.Denied.Limit-d.Denied.Used-lasting
}

// padTo raises the call's output to a limit.
func (c *Call) padTo(limit int64) {
	output, _ := givenOf(c.Usage, schema.CapOutputTokens)
	c.padding = max(0, limit-output)
	c.addOutput(c.padding)
}

// unpad lowers the call's output to its estimate. It returns the limit that the call was padded to, or 0.
func (c *Call) unpad() (limit int64) {
	if c.padding == 0 {
		return 0
	}
	limit, _ = givenOf(c.Usage, schema.CapOutputTokens)
	c.addOutput(-c.padding)
	c.padding = 0
	return limit
}

// addOutput changes the call's output, and its reasoning if it has any.
func (c *Call) addOutput(tokens int64) {
	for i := range c.Usage {
		u := &c.Usage[i]
		reasons := string(u.Capability) == capReasoning && u.Amount > 0
		if reasons || string(u.Capability) == schema.CapOutputTokens {
			u.Amount = max(0, u.Amount+tokens)
		}
	}
}
