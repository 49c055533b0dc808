package credit

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// The hazard: a customer who moves onto a plan has had this period's credits already, and has used some of them.
//
// So the first period counts what it replaces:
//
//	a renewing grant of the same length       becomes part of the allowance, and stops renewing
//	a grant that expires with the period      becomes part of the allowance, because it was made for this period's invoice
//	a policy's budget of the same length      gives its usage to the period as the opening usage
//	another billing system                    the request states the opening usage

// earlyInvoice is how long before a period the grant for its invoice may have been made. An older grant counts as a
// pack.
const earlyInvoice = period.DayMS

// RenewsLike reports whether a grant is an allowance with periods of a cadence's length.
func (grant *CreditGrant) RenewsLike(c period.Cadence) bool {
	return grant.Renews != nil && plan.SameLength(*grant.Renews, c)
}

// replaces reports whether the plan's first period takes the place of a grant.
func (customerPlan *CustomerPlan) replaces(grant *CreditGrant) bool {
	endsWithPeriod := grant.Renews == nil && grant.ExpiresAt == customerPlan.Period.End
	isOfInvoice := endsWithPeriod && grant.CreatedAt >= customerPlan.Period.Start-earlyInvoice
	return isOfInvoice || grant.RenewsLike(customerPlan.Cadence)
}

// adoptGrants makes the grants that the first period replaces a part of its allowance.
func (change *Change) adoptGrants() {
	customerPlan := change.Plan
	for _, spent := range slices.Clone(change.Ended) {
		onlySpent := spent.Ended == CreditDepleted && spent.Until > customerPlan.At
		if onlySpent && customerPlan.replaces(&spent) && len(change.Grants) < maxRevived {
			change.revive(&spent)
		}
	}
	// An overdraft counts as usage of the first period, because the allowance will pay it.
	customerPlan.UsedBefore = min(change.Used, change.Drawn)
	for i := range change.Grants {
		grant := &change.Grants[i]
		if !customerPlan.replaces(grant) {
			continue
		}
		grant.Stopped = true
		// A grant that ends just as the plan begins is not adopted.
		if grant.Until > customerPlan.At {
			grant.OfPlan = true
			grant.Until = customerPlan.Period.End
			customerPlan.Period.Granted += grant.Amount
			customerPlan.Adopted += grant.Amount
			customerPlan.UsedBefore -= grant.Amount - grant.Remaining
		}
	}
}

// BeginOpening records the opening usage: what the customer had used of the first period before the plan was set. It
// returns the part that the budget has not counted yet. created is when the budget was made.
func (change *Change) BeginOpening(created, used int64) (uncounted int64) {
	customerPlan := change.EditPlan()
	// A budget that was made within the period has no usage from before it, even if a pack has paid.
	if created >= customerPlan.Period.Start && customerPlan.Period.Seq == 1 {
		customerPlan.UsedBefore = min(customerPlan.UsedBefore, 0)
	}
	customerPlan.Opening = used
	counted := change.Used - customerPlan.UsedBefore
	return max(0, used-counted)
}

// SpendOpening pays the opening usage that BeginOpening has returned, from the plan's grants first.
func (change *Change) SpendOpening(amount int64, line uint64) {
	change.Spend(amount, line, func(of PayerPeriod) bool { return change.Grant(of.Grant).OfPlan }, 0)
	// The customer's earlier system has sent the alerts for this usage.
	change.Thresholds.Reached = change.percentUsed(change.Used)
}
