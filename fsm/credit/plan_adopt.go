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
//	a renewing grant of the same length       it is part of the allowance, and renews no more
//	a grant that expires with the period      likewise: it is an invoice's
//	a policy's budget of the same length      its usage is the opening usage
//	another system                            the request has the opening usage

// earlyInvoice is how long before its period an invoice's grant may have been made. An older one is a pack.
const earlyInvoice = period.DayMS

// RenewsLike reports whether a grant is an allowance with periods of a cadence's length.
func (g *CreditGrant) RenewsLike(c period.Cadence) bool {
	return g.Renews != nil && plan.SameLength(*g.Renews, c)
}

// replaces reports whether the plan's first period takes the place of a grant.
func (p *CustomerPlan) replaces(g *CreditGrant) bool {
	isOfInvoice := g.Renews == nil && g.ExpiresAt == p.Period.End && g.CreatedAt >= p.Period.Start-earlyInvoice
	return isOfInvoice || g.RenewsLike(p.Cadence)
}

// adoptGrants makes the grants that the first period replaces a part of its allowance.
func (x *Change) adoptGrants() {
	p := x.Plan
	for _, spent := range slices.Clone(x.Ended) {
		if spent.Ended == CreditDepleted && spent.Until > p.At && p.replaces(&spent) && len(x.Grants) < maxRevived {
			x.revive(&spent)
		}
	}
	p.UsedBefore = min(x.Used, x.Drawn) // the allowance pays an overdraft
	for i := range x.Grants {
		g := &x.Grants[i]
		if !p.replaces(g) {
			continue
		}
		g.Stopped = true
		if g.Until > p.At { // otherwise it ends as the plan begins
			g.OfPlan, g.Until = true, p.Period.End
			p.Period.Granted, p.Adopted = p.Period.Granted+g.Amount, p.Adopted+g.Amount
			p.UsedBefore -= g.Amount - g.Remaining
		}
	}
}

// BeginOpening notes the opening usage, and returns the part of it that the budget has not counted.
// created is when the budget was made.
func (x *Change) BeginOpening(created, used int64) (uncounted int64) {
	p := x.EditPlan()
	if created >= p.Period.Start && p.Period.Seq == 1 { // all that a pack has paid is of this period, too
		p.UsedBefore = min(p.UsedBefore, 0)
	}
	p.Opening = used
	return max(0, used-(x.Used-p.UsedBefore))
}

// SpendOpening pays the opening usage that BeginOpening has returned, from the plan's grants first.
func (x *Change) SpendOpening(amount int64, line uint64) {
	x.Spend(amount, line, func(of PayerPeriod) bool { return x.Grant(of.Grant).OfPlan }, 0)
	x.Thresholds.Reached = x.percentUsed(x.Used) // the earlier system has sent those alerts
}
