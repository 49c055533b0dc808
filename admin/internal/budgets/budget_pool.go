package budgets

import (
	"context"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// allocateFromPools keeps the allocations that an embedded view writes to the pools and balances in the view.
func (h *Handlers) allocateFromPools(ctx context.Context, put *fsm.PutAssignments) (err error) {
	who := api.Caller(ctx)
	if who.Actor().Type != fsm.ActorEmbed {
		return nil
	}
	top := who.In(put.Account).Within
	h.Machine().View(func(v *fsm.View) {
		budgets := newBudgetIndex(v, put.Account)
		for i := range put.Items {
			x := &put.Items[i].Assignment
			if x.Mode != schema.Allocated {
				continue
			}
			was := budgets.find(x)
			pool := poolOf(v, x, top, was == nil)
			asksForMore := was == nil || was.Mode != schema.Allocated || x.Unlimited || x.Limit > was.Limit
			switch {
			case pool == nil && asksForMore:
				err = api.Forbidden("You cannot set this amount aside, because none of your teams or customers above %s has a budget in %s to take it from. Create an ordinary budget instead.", message.Entity(x.Entity), message.Metric(x.Capability))
			case pool != nil && !prepaid(v, pool):
				x.Cadence = pool.Cadence
			}
		}
	})
	return err
}

// poolOf returns the nearest limited budget above x, up to the entity top, that measures the same or is a balance. A fresh
// budget needs only the same length of period, so another time zone is no way around the pool.
func poolOf(v *fsm.View, x *schema.Assignment, top string, fresh bool) *schema.Assignment {
	for e := v.Entity(x.Account, x.Entity); x.Subject == "" && e != nil && e.ID != top; e = v.Entity(x.Account, e.Parent) {
		balance := v.BalanceFor(e.Parent, x)
		if balance != nil && balance.SharesCredits {
			return balance
		}
		like := balance
		for _, p := range v.BudgetsOf(x.Account, schema.Spender{Entity: e.Parent}) {
			if p.Capability != x.Capability || p.Unlimited || p.Policy != "" || p.Default != "" || !slices.Equal(p.Scope, x.Scope) || !slices.Equal(p.Models, x.Models) {
				continue
			}
			if prepaid(v, p) {
				continue
			}
			if p.Cadence == x.Cadence {
				return p
			}
			if fresh && p.Cadence.Every == x.Cadence.Every && p.Cadence.Count == x.Cadence.Count {
				like = p
			}
		}
		if like != nil {
			return like
		}
	}
	return nil
}

// prepaid reports whether a budget has credit grants, or is useless without.
func prepaid(v *fsm.View, x *schema.Assignment) bool {
	return x.Cadence.Every == schema.EveryNever && (v.LimitOf(x) == 0 || v.Budget(x, 0).Credits != nil)
}

// addUnallocated says of each pool what is left to allocate. To an embedded view, every budget that can be
// one is a pool, but for a balance.
func (h *Handlers) addUnallocated(ctx context.Context, account string, items []client.Kin) {
	embedded := api.Caller(ctx).Actor().Type == fsm.ActorEmbed
	h.Machine().View(func(v *fsm.View) {
		for _, kin := range items {
			for _, x := range v.BudgetsOf(account, schema.Spender{Entity: kin.ID}) {
				i := slices.IndexFunc(kin.Budgets, func(b client.Balance) bool { return b.Assignment == x.ID })
				if i < 0 || x.Unlimited || x.Policy != "" {
					continue
				}
				if x.SharesCredits {
					addUnallocatedCredits(v, x, &kin.Budgets[i])
				}
				if x.Default != "" || prepaid(v, x) {
					continue
				}
				if left, given := v.Unallocated(x, api.Now()); given > 0 || x.Guarantee || embedded && kin.Children > 0 {
					kin.Budgets[i].Unallocated = &left
					kin.Budgets[i].SetAside = new(v.SetAside(x, api.Now()))
				}
				if rest := v.Rest(x); rest != nil {
					used := v.Budget(rest, kin.Budgets[i].PeriodStart.UnixMilli()).Used
					if embedded {
						used = min(used, kin.Budgets[i].Used) // the pool's known usage
					}
					kin.Budgets[i].UnallocatedUsed = &used
				}
			}
			for i := range kin.Budgets {
				kin.Budgets[i].Allocatable = allocatable(&kin.Budgets[i])
			}
		}
	})
}

// allocatable returns how much a pool can still give, or nil if the budget is no pool.
func allocatable(pool *client.Balance) *int64 {
	if pool.Unallocated == nil {
		return nil
	}
	most := *pool.Unallocated
	if pool.UnallocatedUsed != nil {
		unspent := most + pool.Carried - *pool.UnallocatedUsed
		most = min(most, unspent)
	}
	return new(max(0, most))
}

// addUnallocatedCredits says of a balance that has allocations how many of its credits are not set aside.
func addUnallocatedCredits(v *fsm.View, balance *schema.Assignment, shown *client.Balance) {
	if left, given := v.Unallocated(balance, api.Now()); given > 0 {
		shown.Unallocated = &left
		shown.SetAside = new(v.SetAside(balance, api.Now()))
	}
}

// addAssigned says of each prepaid budget what the shares below it add up to. One within another does not count again.
func (h *Handlers) addAssigned(account string, balances []client.Balance) {
	for i := range balances {
		b := &balances[i]
		if b.CreditRemaining == nil {
			continue
		}
		length := schema.Cadence{Every: schema.EveryMonth}.Normal()
		h.Machine().View(func(v *fsm.View) {
			if billing, found := v.BillingPeriod(account, b.Entity, api.Now()); found {
				length = billing.Cadence
			}
		})
		b.Assigned = new(int64)
		h.Machine().EachEntity(fsm.EntityQuery{Account: account, Part: fsm.PartAt(b.Entity)}, func(v *fsm.View, e *schema.Entity) bool {
			share, counts := shareOf(v, e, b.Capability, length)
			counts = counts && e.ID != b.Entity && !e.Archived
			for up := v.Entity(account, e.Parent); counts && up != nil && up.ID != b.Entity; up = v.Entity(account, up.Parent) {
				_, isWithinShare := shareOf(v, up, b.Capability, length)
				counts = !isWithinShare
			}
			if counts {
				*b.Assigned = saturate.Add(*b.Assigned, share)
			}
			return true
		})
		h.Machine().View(func(v *fsm.View) {
			b.Overassigned = *b.Assigned > creditsPerPeriod(v, account, b)
		})
	}
}

// shareOf returns an entity's lowest limit on all its use of a capability in periods of some length.
func shareOf(v *fsm.View, e *schema.Entity, capability string, length schema.Cadence) (share int64, found bool) {
	share = schema.MaxAmount
	for _, a := range v.BudgetsOf(e.Account, schema.Spender{Entity: e.ID}) {
		limitsAll := a.Capability == capability && !a.Unlimited && len(a.Scope)+len(a.Models) == 0
		if limitsAll && plan.SameLength(a.Cadence, length) {
			share, found = min(share, v.LimitOf(a)), true
		}
	}
	return share, found
}
