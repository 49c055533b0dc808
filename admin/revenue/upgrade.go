package revenue

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/credit"
)

// The hazard: an upgrade gives all of a period's credits one price, and the books enter the lower worth of the spent
// credits under the new plan. The old plan has earned that money, so a report by plan takes the difference from there:
//
//	2,000 credits for $20, all used; then 10,000 more, and $60 in all
//
//	            in the books            by plan
//	old plan    sold 20, earned  20     sold 10, earned 10
//	new plan    sold 40, earned −10     sold 50, earned  0
//
// Both sold and earned move, so what each plan defers stays as it is.

// Revalued is the id of the row by plan that has the lower worth of credits which were used in earlier months.
const Revalued = "plan~revalued"

// withUpgradesSettled returns a customer's grants such that no plan which was sold in the month has negative earnings
// because of an upgrade. The sums stay the same. It does not change grants.
func withUpgradesSettled(grants []Grant) []Grant {
	if !slices.ContainsFunc(grants, startsAtALoss) {
		return grants
	}
	grants = slices.Clone(grants)
	for i := range len(grants) {
		next := &grants[i]
		if !startsAtALoss(*next) {
			continue
		}
		for j := range grants {
			former := &grants[j]
			isSameGrant := former.Assignment == next.Assignment && former.Grant == next.Grant
			if isSameGrant && former.Money.Earned > 0 {
				moveEarnings(former, next, min(former.Money.Earned, -next.Money.Earned))
			}
		}
		// A refund or a debit is a true loss of the plan.
		isGivenBack := next.Credits.Used < 0 || next.Credits.Debited > 0
		if next.Money.Earned < 0 && !isGivenBack {
			earlier := Grant{Capability: next.Capability, Assignment: next.Assignment}
			earlier.GrantAccount = credit.GrantAccount{Grant: next.Grant, Plan: Revalued, Pricing: credit.GrantPaid}
			moveEarnings(&earlier, next, -next.Money.Earned)
			grants = append(grants, earlier)
		}
	}
	return grants
}

// startsAtALoss reports whether a plan has negative earnings although it held nothing when the month began.
func startsAtALoss(g Grant) bool {
	isNew := g.OpeningCredits == 0 && g.OpeningMoney == 0 && g.Credits.Granted > 0
	return g.Plan != "" && isNew && g.Money.Earned < 0
}

func moveEarnings(from, to *Grant, money int64) {
	from.Money.Sold -= money
	from.Money.Earned -= money
	to.Money.Sold += money
	to.Money.Earned += money
}
