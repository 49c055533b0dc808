package credit

import "slices"

// Position is a snapshot of what a customer had at one time. An operator saves positions before a restore, to find out
// afterwards what the restore has lost; see shortfall.go.
type Position struct {
	// At is the time of the snapshot.
	At int64
	// Balance is the credits that remained, including those that a pause withheld. A negative balance is an overdraft.
	Balance int64
	// Used is the budget's Used.
	Used int64
	// Debits counts the debits ever made.
	Debits uint64
	// Balances has what remained of each live grant, and lists the latest ended grants too.
	Balances []GrantBalance
	// Plan is the state of the customer's plan. It is nil if the customer has never had a plan.
	Plan *PlanPosition

	// LatestDebits lists the most recent debits, so that their repeats can be recognized.
	LatestDebits []PositionDebit
	// LatestRefunds lists the most recent refunds, for the same purpose.
	LatestRefunds []Refund
	// Overages has the overage of the latest periods that had any, by the period's start.
	Overages map[int64]int64

	// Limit is the budget's limit with its raises and without credits, which is the overdraft that it permits.
	Limit int64
	// IsArchived is true if the customer was archived.
	IsArchived bool
}

// GrantBalance is the state of one grant in a Position.
type GrantBalance struct {
	// ID, Priority and OfPlan are copies of the grant's fields.
	ID       string
	Priority int
	OfPlan   bool
	// Renews is true if the grant renews by its own cadence, and not by a plan.
	Renews bool
	// IsVoid is true if the grant was voided.
	IsVoid bool
	// Until is when Remaining expires. It is 0 if the grant has ended.
	Until int64

	// Remaining, Granted and Expired are the grant's amounts. For a paused plan, Remaining is what the grant would
	// hold if the pause ended now.
	Remaining, Granted, Expired int64
}

// PositionDebit is a debit in a Position.
type PositionDebit struct {
	ID     string
	Amount int64
}

// HasHad reports whether a debit in the restored cluster repeats a debit that the position already includes. seq is the
// debit's number in the restored cluster. A repeat may have another id, so the same amount counts as a repeat too.
func (position *Position) HasHad(debit PositionDebit, seq uint64) bool {
	isTooOld := seq+uint64(len(position.LatestDebits)) <= position.Debits
	return isTooOld || slices.ContainsFunc(position.LatestDebits, func(o PositionDebit) bool {
		takesItsPlace := o.Amount == debit.Amount && seq <= position.Debits
		return o.ID == debit.ID || takesItsPlace
	})
}

// PlanPosition is the state of the customer's plan in a Position.
type PlanPosition struct {
	// Plan, Quantity, Paused and OverageLimit are the subscription's settings.
	Plan         string
	Quantity     int64
	Paused       bool
	OverageLimit int64

	// End is the end of the latest period.
	End int64
	// Granted is that period's allowance, including what the end of a pause would add.
	Granted int64
	// NextAllowance is what the next period grants.
	NextAllowance int64
	// RollOver is the most that rolls over into the next period.
	RollOver int64
}

// Position returns a snapshot of the customer's credits. The caller must have called CatchUp with the same time. latest
// lists the most recent grants, whether live or ended.
func (change *Change) Position(at int64, latest []CreditGrant) Position {
	position := Position{At: at, Balance: change.owned(), Used: change.Used, Debits: change.Debits}
	for _, grant := range change.Grants {
		position.Balances = append(position.Balances, GrantBalance{
			ID:        grant.ID,
			Priority:  grant.Priority,
			OfPlan:    grant.OfPlan,
			Renews:    grant.WillRenew() && !grant.OfPlan,
			Until:     grant.Until,
			Remaining: change.ownedOf(&grant),
			Granted:   grant.Granted,
			Expired:   grant.Expired,
		})
	}
	// Ended grants are listed too, so that a repeat of such a grant is not mistaken for a new sale.
	for _, grant := range latest {
		if position.balanceOf(grant.ID) == nil && !IsPlanGrantID(grant.ID) {
			position.Balances = append(position.Balances, GrantBalance{
				ID:       grant.ID,
				Priority: grant.Priority,
				IsVoid:   grant.Ended == CreditVoided,
				Granted:  grant.Granted,
				Expired:  grant.Expired,
			})
		}
	}
	if customerPlan := change.Plan; customerPlan != nil {
		position.Plan = &PlanPosition{
			Plan:          customerPlan.Choice.Plan,
			Quantity:      customerPlan.Choice.Quantity,
			Paused:        customerPlan.Paused,
			OverageLimit:  customerPlan.OverageLimit,
			End:           customerPlan.Period.End,
			Granted:       customerPlan.Period.Granted + change.ungranted(),
			NextAllowance: customerPlan.Next.Grant,
			RollOver:      customerPlan.Next.RollOver,
		}
		if customerPlan.Paused {
			position.Plan.NextAllowance = customerPlan.Choice.Amount()
		}
	}
	return position
}

// ungranted returns what the end of a pause would add to the open period.
func (change *Change) ungranted() int64 {
	if change.Plan == nil || !change.Plan.Paused || !change.Plan.Period.Open {
		return 0
	}
	resumed := change.Plan.Subscription
	request := resumed.Request
	request.Paused = false
	resumed.Set(request, change.Zones, resumed.At)
	return resumed.Take()
}

// owned returns the balance as it would be if a pause ended now.
func (change *Change) owned() int64 {
	return change.NetAmount() - change.Used + change.Withheld() + change.ungranted()
}

// ownedOf returns what would remain of a grant if a pause ended now.
func (change *Change) ownedOf(grant *CreditGrant) int64 {
	if change.Plan != nil && grant.Seq == change.Plan.Grant {
		return grant.Remaining + change.Withheld() + change.ungranted()
	}
	return grant.Remaining
}

// balanceOf returns the position's record of a grant, or nil.
func (position *Position) balanceOf(id string) *GrantBalance {
	if i := slices.IndexFunc(position.Balances, func(balance GrantBalance) bool { return balance.ID == id }); i >= 0 {
		return &position.Balances[i]
	}
	return nil
}

// allowanceLeft returns what remained of the plan's grants.
func (position *Position) allowanceLeft() (sum int64) {
	for _, balance := range position.Balances {
		if balance.OfPlan {
			sum += balance.Remaining
		}
	}
	return sum
}
