package credit

// While its budget is observed, a plan is charged no overage. It counts that overage apart, to know when its limit
// would have refused calls.

// PermittedOverage returns how far the balance may go below zero. It returns 0 for nil.
func (credits *Credits) PermittedOverage() int64 { return credits.PlanOrNil().overage() }

// WaivedOverage returns the permitted overage that the open period has used without being charged. It returns 0 for nil.
func (credits *Credits) WaivedOverage() int64 {
	permitted := credits.PermittedOverage()
	if permitted == 0 || credits.WaivedIn != credits.Plan.Period.Seq {
		return 0
	}
	return min(credits.Waived, permitted)
}

// WaiveOverage adds to WaivedOverage. The credits must have a plan.
func (credits *Credits) WaiveOverage(amount int64) {
	credits.Waived = credits.WaivedOverage() + amount
	credits.WaivedIn = credits.Plan.Period.Seq
}

// PayableAt returns what the credits that a call of the given time could use have left, given the present balance. A call
// of a plan's earlier period is late, and gets nothing of the credits that were granted since. The receiver may be nil.
func (credits *Credits) PayableAt(at, balance int64) (amount int64, isLate bool) {
	if credits == nil {
		return balance, false
	}
	closing := credits.ClosingAt(at)
	if closing == nil && !credits.Plan.wasPreviousAt(at) {
		return balance, false
	}
	for _, leftover := range credits.Leftovers {
		if leftover.Period.Contains(at) && !leftover.Withheld {
			amount += leftover.unclaimed()
		}
	}
	if closing != nil {
		amount += min(balance, closing.RolledOver+closing.PacksLeft)
	}
	return amount, true
}
