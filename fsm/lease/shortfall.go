package lease

import "github.com/bursar-dev/bursar/internal/saturate"

// Shortfall describes a call that a hard budget refused although something was left. A hard budget usually ends that way,
// just short of its limit.
//
// No entry ends a shortfall. Budget.IsShort compares it with the budget's present amounts, so a raise, a grant and a
// correction all count at once, and a new period has no shortfall.
type Shortfall struct {
	// Needed is the amount that the call needed.
	Needed int64
	// Spent is what was used or reserved when the call was refused. Usage beyond Spent comes from a later call.
	Spent int64
}

// Implies reports whether another shortfall adds nothing to this one, in a budget with the given limit. The zero
// Shortfall adds nothing to any.
func (shortfall Shortfall) Implies(other Shortfall, limit int64) bool {
	if other.Needed <= 0 {
		return true
	}
	stillDoesNotFit := shortfall.Needed > max(0, saturate.Sub(limit, shortfall.Spent))
	return stillDoesNotFit && shortfall.Spent == other.Spent && shortfall.Needed <= other.Needed
}

// IsShort reports whether the budget has too little left for a call that it refused, and has allowed no call since.
func (budget *Budget) IsShort() bool {
	shortfall := budget.AlertsSoFar().Shortfall
	if shortfall == nil || !budget.Leased {
		return false
	}
	hasAllowedSince := budget.Used > shortfall.Spent
	spendable := saturate.Sub(budget.Left(), budget.CreditsKept())
	return !hasAllowedSince && spendable < shortfall.Needed
}

// IsNewShortfall reports whether the budget should remember a shortfall.
func (budget *Budget) IsNewShortfall(shortfall Shortfall) bool {
	if hasAllowedSince := budget.Used > shortfall.Spent; hasAllowedSince {
		return false
	}
	var known Shortfall
	if stored := budget.AlertsSoFar().Shortfall; stored != nil {
		known = *stored
	}
	return !known.Implies(shortfall, budget.Limit)
}

// SetShortfall replaces the shortfall that the budget remembers.
func (budget *Budget) SetShortfall(shortfall Shortfall) {
	alerts := budget.AlertsSoFar()
	alerts.Shortfall = &shortfall
	budget.SetAlerts(alerts)
}
