package credit

import (
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// The hazard: a plan is stored in a budget that never resets, whose limit and usage are sums over its whole life. In its
// second month, 10 of 3,000 credits are stored as 35 of 3,025. So readers take a plan's figures from PlanStanding.

// PlanStanding has the figures of a plan's running period.
type PlanStanding struct {
	// Cadence is the plan's cadence.
	Cadence period.Cadence
	// Start and End bound the running period.
	Start, End int64

	// Used is what the period has paid for. It includes events of an earlier period that arrived after that period
	// closed.
	Used int64
	// Balance is what remains of the allowance, the roll-over and packs. It is negative after overage or a debit.
	Balance int64
	// Overage is the usage that the period's close will invoice.
	Overage int64
	// OverageLimit is how far the balance may go below zero.
	OverageLimit int64
}

// Limit returns what the period can use without overage.
func (standing *PlanStanding) Limit() int64 {
	return max(0, saturate.Add(standing.Used, standing.Balance))
}

// PlanStanding returns the figures of the running period, given the budget's Used. Usage need not have been drawn.
// isOpen is false if no period is running, or if the receiver is nil.
func (credits *Credits) PlanStanding(used int64) (standing PlanStanding, isOpen bool) {
	customerPlan := credits.PlanOrNil()
	if customerPlan == nil || !customerPlan.Period.Open {
		return standing, false
	}
	standing = PlanStanding{
		Cadence:      customerPlan.Cadence,
		Start:        customerPlan.Period.Start,
		End:          customerPlan.Period.End,
		OverageLimit: customerPlan.Overage(),
	}
	standing.Used = credits.PeriodSoFar(customerPlan.Period, used).Used
	standing.Balance = saturate.Sub(credits.Net, used)
	if customerPlan.Period.HadOverage {
		// Owed is added back, because what debits owe is not overage.
		standing.Overage = max(0, saturate.Sub(used, credits.Net+credits.Owed))
	}
	return standing, true
}
