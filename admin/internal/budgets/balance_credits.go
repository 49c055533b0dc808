package budgets

import (
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// overdraftLimit returns how far the balance of a budget with credits may go below zero.
func overdraftLimit(b *lease.Budget) int64 {
	if b.Credits == nil || b.Unlimited {
		return 0
	}
	if b.Limit == 0 { // debits may have taken the limit further down than it shows
		return 0
	}
	credited := saturate.Add(b.Credits.NetAmount(), b.CreditsKept())
	return max(0, saturate.Sub(b.Limit, credited))
}

// addBeyondBalance says how much of what an entity can spend is not covered by the entity's own credits.
func addBeyondBalance(kin *client.Kin) {
	for i := range kin.Spending {
		spending := &kin.Spending[i]
		at := slices.IndexFunc(kin.Budgets, func(b client.Balance) bool {
			return b.CreditRemaining != nil && b.Capability == spending.Capability
		})
		if at < 0 {
			continue
		}
		b := &kin.Budgets[at]
		credits := saturate.Add(*b.CreditRemaining, b.CreditKept)
		held := saturate.Add(b.Reserved, b.InDoubt)
		freeCredits := max(0, credits-held)
		beyond := max(0, *spending.Spendable-freeCredits)
		// The two amounts were read apart, so a call that ended between the reads must not look like overage.
		spending.BeyondBalance = min(beyond, b.OverdraftLimit)
	}
}

// creditsPerPeriod returns what a budget with credits has for one period: a plan's allowance with its rollover, or else
// the next renewal, or else the balance.
func creditsPerPeriod(v *fsm.View, account string, shown *client.Balance) int64 {
	for _, a := range v.BudgetsOf(account, schema.Spender{Entity: shown.Entity}) {
		if a.ID != shown.Assignment {
			continue
		}
		b := cloneBudget(v.Budget(a, 0)).WithCreditsAt(v.ZoneRules(), api.Now())
		if customerPlan := b.Credits.PlanOrNil(); customerPlan != nil && customerPlan.Period.Open {
			return saturate.Add(customerPlan.Period.Granted, customerPlan.RolledIn)
		}
	}
	if shown.NextRenewal != nil {
		return shown.NextRenewal.Amount
	}
	return *shown.CreditRemaining
}
