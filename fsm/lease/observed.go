package lease

import "github.com/bursar-dev/bursar/internal/saturate"

// This file has the arithmetic of a budget that is only observed; see fsm/entity_observe.go.

// LeftIfEnforced returns what an observed budget would have left if it had been charged its permitted overage.
func (budget *Budget) LeftIfEnforced() int64 {
	return saturate.Sub(budget.Left(), budget.Credits.WaivedOverage())
}

// Payable returns what a budget that never resets can pay of a call from the given time, without overage or debt.
// isLate is true if the plan's period of that time has ended.
func (budget *Budget) Payable(at int64) (amount int64, isLate bool) {
	beyondBalance := budget.Credits.Added() - budget.Credits.NetAmount()
	balance := max(0, saturate.Sub(budget.Left(), beyondBalance))
	return budget.Credits.PayableAt(at, balance)
}

// WouldRefuse reports whether a hard limit has no room for a call from the given time.
func (budget *Budget) WouldRefuse(amount, at int64) bool {
	if budget.Unlimited || budget.Open {
		return false
	}
	payable, isLate := budget.Payable(at)
	if !isLate {
		return amount > budget.LeftIfEnforced()
	}
	// What a period has left is known until it closes, apart from its overage.
	closing := budget.Credits.ClosingAt(at)
	return closing != nil && !closing.HadOverage && amount > payable
}

// ExcuseExcess keeps an amount that is about to be charged from adding to the period's debt.
func (budget *Budget) ExcuseExcess(amount int64) {
	debt := max(0, budget.Used-max(budget.Limit, budget.Allowed))
	if used := saturate.Add(budget.Used, amount); used > budget.Limit {
		budget.Allowed = max(budget.Allowed, used-debt)
	}
}
