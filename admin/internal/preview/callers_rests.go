package preview

import (
	"context"
	"fmt"
	"time"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The unallocated rest of a pool is a hard budget for the callers below the pool that have no allocation. A write can stop
// such a caller in two ways: it uses up the rest, or it takes the caller out of an allocation when the rest is used up.

// restCaller is a caller whose calls match the rest of a pool.
type restCaller struct {
	pool   uint64
	caller string
}

// stoppedByRests returns the callers that meet a rest which is used up.
func (r *rulesInEffect) stoppedByRests(v *fsm.View) map[restCaller]bool {
	stopped := map[restCaller]bool{}
	for i := range r.budgets {
		pool := &r.budgets[i]
		if !exhausted(pool.Rest) {
			continue
		}
		for id := range r.callers {
			if v.Within(pool.Account, id, pool.Entity) && v.RestFor(&pool.Assignment, id) != nil {
				stopped[restCaller{pool.Num, id}] = true
			}
		}
	}
	return stopped
}

// renewal is the next renewal of a plan that leaves nothing unallocated.
type renewal struct {
	at        int64
	allowance int64 // with the overage that is permitted
	allocated int64
	hasSpare  bool // packs or credits that roll over may put the stop off
}

// shortRenewals returns the balances whose plans will give no more than is allocated.
func (r *rulesInEffect) shortRenewals(v *fsm.View) map[uint64]renewal {
	short := map[uint64]renewal{}
	for i := range r.budgets {
		pool := &r.budgets[i]
		plan := pool.Current.Credits.PlanOrNil()
		if pool.Rest == nil || pool.Observed || plan == nil || plan.Next.Grant == 0 {
			continue
		}
		next := renewal{at: plan.Next.GrantAt}
		renewed := pool.Current.WithCreditsAt(v.ZoneRules(), next.at)
		next.allowance = saturate.Add(plan.Next.Grant, renewed.Credits.Plan.Overage())
		_, next.allocated = v.Unallocated(&pool.Assignment, next.at)
		next.hasSpare = renewed.Left()-renewed.CreditsKept() > next.allocated
		if next.allowance <= next.allocated {
			short[pool.Num] = next
		}
	}
	return short
}

// compareRests notes the callers that the rest of a pool stops or frees.
func (p *run) compareRests(ctx context.Context, before, after *rulesInEffect) {
	formerly := map[uint64]*fsm.BudgetState{}
	for i := range before.budgets {
		formerly[before.budgets[i].Num] = &before.budgets[i]
	}
	visible := p.visible(ctx, after, "entity:read")
	for _, all := range p.readable(ctx, after.budgets) {
		for _, pool := range all {
			old := formerly[pool.Num]
			if !exhausted(pool) { // otherwise compareBudgets says that all calls stop
				p.compareRest(before, after, old, pool, visible)
			}
			p.warnOfRenewal(before, after, pool)
		}
	}
}

// compareRest is compareRests for one pool that has something left. old is nil if the pool is new.
func (p *run) compareRest(before, after *rulesInEffect, old, pool *fsm.BudgetState, visible []string) {
	wasUsedUp := old != nil && exhausted(old.Rest)
	if !wasUsedUp && !exhausted(pool.Rest) {
		return
	}
	rest := "the " + p.fullName(pool) + " beyond what is set aside"
	byEntity := map[string][]finding{}
	for _, id := range visible {
		was := before.stopped[restCaller{pool.Num, id}]
		is := after.stopped[restCaller{pool.Num, id}]
		switch {
		case !before.callers[id].canCall(), !after.callers[id].canCall():
		case is && !was:
			byEntity[id] = []finding{found("stops_callers", "Calls of "+whoMark+" are refused at once, unless an amount is set aside for them: nothing remains of "+rest+".")}
		case is && exhausted(old):
			byEntity[id] = []finding{found("other_limit_applies", "Calls of "+whoMark+" are still refused, unless an amount is set aside for them: nothing remains of "+rest+".")}
		case was && !is && !exhausted(old):
			byEntity[id] = []finding{found("frees_callers", "Calls of "+whoMark+" are no longer refused by "+rest+".").expected()}
		}
	}
	p.noteTopmost(after, byEntity)
}

// warnOfRenewal notes a balance that the write leaves with nothing unallocated from its plan's next renewal on.
func (p *run) warnOfRenewal(before, after *rulesInEffect, pool *fsm.BudgetState) {
	next, isShort := after.renewals[pool.Num]
	former, wasShort := before.renewals[pool.Num]
	isKnown := wasShort && next.allowance >= former.allowance && next.allocated <= former.allocated
	if !isShort || isKnown {
		return
	}
	when := "from then on"
	if next.hasSpare {
		when = "as soon as the other credits are used"
	}
	const format = "When the plan renews on %s, it gives %s, and %s are set aside. Calls of %s are refused %s, unless an amount is set aside for them. Set less aside to keep them going."
	date := time.UnixMilli(next.at).In(p.scope.Zone).Format(time.DateOnly)
	allowance := p.scope.Amount(pool.Capability, next.allowance)
	allocated := p.scope.Amount(pool.Capability, next.allocated)
	detail := fmt.Sprintf(format, date, allowance, allocated, whoMark, when)
	p.note(found("stops_callers", detail), schema.Spender{Entity: pool.Entity})
}
