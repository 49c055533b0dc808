package credit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
)

// The hazard: after a restore, people repeat the lost writes. Any write that they forget, or that cannot count from its
// time, may leave a customer with less.
//
// So each customer is compared with a Position from before the restore. The present balance is counted back to the
// position's time:
//
//	before the restore                                      1,500
//	now                                                       900
//	calls since                                           +   300
//	a pack that was sold since                            −   200
//	so then, after the restore                              1,000, which is 500 short

// ReturnedPrefix begins the id of a grant that gives back what a restore has lost.
const ReturnedPrefix = "restore-"

// Activity is what the restored cluster knows of the time after a Position.
type Activity struct {
	// Now is the time of the comparison.
	Now int64
	// Calls is the usage of the calls that were made after the position.
	Calls int64
	// Refunds lists the new refunds of earlier calls, by the payer that got each refund.
	Refunds []Payment
	// Debited is the sum of the new debits.
	Debited int64
	// Repeat is when the last of the position's debits was repeated.
	Repeat int64
	// Grants has the present state of the position's grants, and of the grants that were made after the backup.
	Grants []CreditGrant
	// Periods lists the periods that have ended after the position.
	Periods []ClosedPeriod
	// Earlier lists the periods that have ended between the backup and the position.
	Earlier []ClosedPeriod

	// AfterRenewal is the part of Calls and Debited that came after the end of the position's period.
	AfterRenewal int64
	// HiddenRefunds is the sum of the lost refunds that nobody has repeated, and that new refunds may be mistaken for.
	HiddenRefunds int64
	// PayersMayDiffer is a copy of LaterRefunds.PayersMayDiffer.
	PayersMayDiffer bool
	// CallsAreGuessed is true if no journal lists the calls. Calls may then include a refund that nobody has repeated.
	CallsAreGuessed bool

	// Limit and IsArchived are the present values of the Position's fields.
	Limit      int64
	IsArchived bool
}

// Shortfall is the result of comparing a customer's credits with a Position.
type Shortfall struct {
	// Amount is what the customer lacks. It is negative if the customer has more than before.
	Amount int64
	// Balances lists the grants that would give back the rest of Amount, in the order in which to make them.
	Balances []GrantBalance
	// Returned is the part of Amount that earlier comparisons have given back.
	Returned int64
	// EndsEarlier counts the credits that the customer still has, but that expire sooner than before.
	EndsEarlier int64
	// Gained is what the customer has beyond the position. Returned credits count if the lost sale was repeated
	// afterwards.
	Gained int64
	// NewOverage is the overage that earlier periods have now, and did not have before the restore.
	NewOverage int64
	// Problems lists the losses that credits cannot make up for.
	Problems []Problem
}

// Rest returns what is still to be given back.
func (shortfall *Shortfall) Rest() (sum int64) {
	for _, balance := range shortfall.Balances {
		sum += balance.Remaining
	}
	return sum
}

// Problem says why credits do not make a customer whole. The values are those of the API.
type Problem string

// The problems of a customer whose budget exists.
const (
	Archived      Problem = "archived"
	OtherPlan     Problem = "other_plan"
	MoreOverage   Problem = "more_overage"
	LostRefund    Problem = "lost_refund"
	NoRenewal     Problem = "no_renewal"
	LowerLimit    Problem = "lower_limit"
	EarlierExpiry Problem = "earlier_expiry"
)

// Shortfall compares the credits with a position from before a restore. The caller must have called CatchUp with
// since.Now.
func (change *Change) Shortfall(saved *Position, since *Activity) Shortfall {
	saved = saved.withRefunds(since)
	var shortfall Shortfall
	// kept is the part of the returned credits that was not voided again.
	var kept int64
	// taken is what calls, debits and voids have rightly taken since the position.
	taken := since.Calls + since.Debited
	// then becomes the present balance, without the grants, renewals and expiries since the position.
	then := change.owned() + change.lostByPeriods(saved, since)
	for i := range since.Grants {
		grant := &since.Grants[i]
		balance := saved.balanceOf(grant.ID)
		switch {
		case grant.OfPlan || IsPlanGrantID(grant.ID):
			// lostByPeriods has counted the plan's grants.
		case saved.precedes(grant):
			then -= grant.Granted - grant.Expired - grant.Voided
			if strings.HasPrefix(grant.ID, ReturnedPrefix) {
				shortfall.Returned += grant.Amount
				kept += grant.Amount - grant.Voided
			}
		case balance == nil || balance.Until == 0:
			// The grant was not live at the position's time.
		case grant.VoidedAt > saved.At:
			taken += grant.Voided
		case balance.Until <= since.Now:
			then += balance.lostByClock(grant)
		}
	}
	shortfall.Amount = saved.Balance - (then + taken)
	if since.CallsAreGuessed {
		kept -= min(since.Calls, kept)
	}
	shortfall.Gained = max(0, kept-shortfall.Amount)
	shortfall.EndsEarlier = max(0, saved.notRolledOver(since, since.Calls+since.Debited-since.AfterRenewal))
	// The grant that gives a shortfall back does not roll over.
	if shortfall.Amount > 0 {
		shortfall.EndsEarlier = max(0, saved.notRolledOver(since, 0))
	}
	for _, closed := range since.Earlier {
		shortfall.NewOverage += max(0, closed.Overage-saved.Overages[closed.Start])
	}
	change.divide(&shortfall, saved, since, taken)
	shortfall.Problems = change.problems(&shortfall, saved, since)
	return shortfall
}

func (change *Change) problems(shortfall *Shortfall, saved *Position, since *Activity) (all []Problem) {
	note := func(p Problem, has bool) {
		if has {
			all = append(all, p)
		}
	}
	note(Archived, since.IsArchived && !saved.IsArchived)
	note(OtherPlan, change.planDiffers(saved, since))
	note(MoreOverage, shortfall.NewOverage > 0)
	mayHaveMissedPayer := since.PayersMayDiffer && shortfall.Amount != 0
	note(LostRefund, since.HiddenRefunds > 0 || mayHaveMissedPayer)
	note(NoRenewal, saved.lacksRenewals(since))
	note(LowerLimit, since.Limit < saved.Limit)
	note(EarlierExpiry, shortfall.EndsEarlier > 0)
	return all
}

// lostByClock returns by how much a grant's expiries and renewals have lowered the balance since the position. grant is
// the grant's present state.
func (balance *GrantBalance) lostByClock(grant *CreditGrant) int64 {
	renewed := grant.Granted - balance.Granted
	// Anything that has expired beyond couldExpire did so before the position.
	couldExpire := balance.Remaining + renewed
	if grant.Ended == "" {
		couldExpire -= min(renewed, grant.Amount)
	}
	return min(grant.Expired-balance.Expired, couldExpire) - renewed
}

// precedes reports whether the position is older than a grant, so that the grant is no part of what the customer had.
func (position *Position) precedes(grant *CreditGrant) bool {
	isLater := grant.CreatedAt > position.At || strings.HasPrefix(grant.ID, ReturnedPrefix)
	return isLater && position.balanceOf(grant.ID) == nil
}

// lostByPeriods returns by how much renewals and upgrades have lowered the balance since a position.
func (change *Change) lostByPeriods(saved *Position, since *Activity) (lost int64) {
	periods := since.Periods
	if customerPlan := change.Plan; customerPlan != nil && customerPlan.Period.Open {
		open := ClosedPeriod{Period: customerPlan.Period}
		open.Granted += change.ungranted()
		if saved.Plan == nil {
			open.Granted -= customerPlan.Adopted
		}
		periods = append(slices.Clip(periods), open)
	}
	at := saved.timeAmong(periods)
	for _, closed := range periods {
		granted := closed.Granted
		expired := closed.Expired
		if closed.End <= at {
			continue
		}
		containsPosition := saved.Plan != nil && closed.Start <= at
		if containsPosition {
			granted = change.grantedSince(saved, closed.Granted)
			// The allowance that a pause has kept from being granted is lost too.
			if !closed.Open && saved.Plan.Paused {
				expired += max(0, saved.Plan.Granted-closed.Granted)
			}
			// No more can be lost than the customer had. More expires only if a debit was repeated too late, and
			// that debit takes other credits instead.
			expired = min(expired, max(0, saved.allowanceLeft()+granted-closed.RolledOver))
		}
		lost += expired - granted - closed.Overage
	}
	return lost
}

// timeAmong returns the position's time. If a repeated write has begun the position's period only after that time,
// timeAmong returns the period's start instead.
func (position *Position) timeAmong(periods []ClosedPeriod) int64 {
	if position.Plan == nil || position.Plan.End <= position.At || len(periods) == 0 {
		return position.At
	}
	own := slices.MinFunc(periods, func(a, b ClosedPeriod) int { return cmp.Compare(a.Start, b.Start) })
	if i := slices.IndexFunc(periods, func(p ClosedPeriod) bool { return p.End == position.Plan.End }); i >= 0 {
		own = periods[i]
	}
	return max(position.At, own.Start)
}

// grantedSince returns how much of granted, the allowance of the position's period, an upgrade has added after the
// position.
func (change *Change) grantedSince(saved *Position, granted int64) int64 {
	customerPlan := change.Plan
	before := saved.Plan
	isSameChoice := customerPlan.Choice.Plan == before.Plan && customerPlan.Choice.Quantity == before.Quantity
	// Without an upgrade, any difference comes from a write that was repeated too late.
	if customerPlan.At <= saved.At || isSameChoice {
		return 0
	}
	return max(0, granted-before.Granted)
}

// lacksRenewals reports whether a grant that was going to renew is now missing, or no longer renews.
func (position *Position) lacksRenewals(since *Activity) bool {
	return slices.ContainsFunc(position.Balances, func(balance GrantBalance) bool {
		goesOn := func(grant CreditGrant) bool {
			renews := grant.WillRenew() || grant.Granted > balance.Granted
			return grant.ID == balance.ID && renews
		}
		return balance.Renews && !slices.ContainsFunc(since.Grants, goesOn)
	})
}

// notRolledOver returns what the position's period should have rolled over and did not. taken is the usage that may
// have come out of the period's allowance since the position.
func (position *Position) notRolledOver(since *Activity, taken int64) int64 {
	for _, closed := range since.Periods {
		if position.Plan != nil && closed.End == position.Plan.End {
			return min(position.Plan.RollOver, position.allowanceLeft()-taken) - closed.RolledOver
		}
	}
	return 0
}

// planDiffers reports whether the customer's plan is other than the position leads one to expect.
func (change *Change) planDiffers(saved *Position, since *Activity) bool {
	before := saved.Plan
	if before == nil {
		return false
	}
	present := change.Position(since.Now, nil).Plan
	if present == nil {
		return true
	}
	// Granted is not compared, because the balance already shows a difference in it.
	present.Granted = before.Granted
	hasRenewed := saved.At < before.End && before.End <= since.Now
	if !hasRenewed {
		return *present != *before
	}
	keepsDay := slices.ContainsFunc(since.Periods, func(closed ClosedPeriod) bool { return closed.End == before.End })
	keepsAllowance := change.Plan.Period.Allowance >= before.NextAllowance
	return !keepsDay || !keepsAllowance || present.Paused != before.Paused || present.OverageLimit < before.OverageLimit
}

// divide splits a shortfall into grants that expire when the lost credits would have, the longest-lived first. taken is
// the usage since the position, which any of the grants may have paid.
func (change *Change) divide(shortfall *Shortfall, saved *Position, since *Activity, taken int64) {
	balances := slices.DeleteFunc(slices.Clone(saved.Balances), func(balance GrantBalance) bool { return balance.Until == 0 })
	slices.SortStableFunc(balances, func(a, b GrantBalance) int { return cmp.Compare(b.Until, a.Until) })
	// had is what the customer had in the grants so far, and given is how much of the shortfall has been assigned.
	var had, given int64
	give := func(balance GrantBalance, amount int64) {
		if amount <= 0 {
			return
		}
		given += amount
		// A repeated debit has taken later credits in place of these, so they must last as long as the open period.
		if balance.Until <= since.Repeat {
			balance.Until = change.presentEnd()
		}
		if i := slices.IndexFunc(shortfall.Balances, func(o GrantBalance) bool { return o.Until == balance.Until }); i >= 0 {
			shortfall.Balances[i].Remaining += amount
			return
		}
		if balance.OfPlan {
			// The allowance may roll over and the returned credits may not, so the returned credits pay first.
			balance.Priority = PlanPriority - 1
		}
		shortfall.Balances = append(shortfall.Balances, GrantBalance{
			Priority:  balance.Priority,
			Until:     balance.Until,
			Remaining: amount,
		})
	}
	for _, balance := range balances {
		had += balance.Remaining
		lacking := had - change.lasting(saved, balance.Until)
		give(balance, min(lacking, shortfall.Amount)-given)
		if balance.Until > since.Now {
			shortfall.EndsEarlier = max(shortfall.EndsEarlier, lacking-taken-given)
		}
	}
	// What no grant accounts for is an overdraft that the restore has caused.
	overdraft := GrantBalance{Priority: DefaultCreditPriority, Until: period.Forever}
	if saved.Plan != nil && saved.Plan.End > saved.At {
		overdraft = GrantBalance{OfPlan: true, Until: saved.Plan.End}
	}
	give(overdraft, shortfall.Amount-given)
	// The grant that expires first is made first, because the first grant pays any overdraft.
	slices.SortFunc(shortfall.Balances, func(a, b GrantBalance) int { return cmp.Compare(a.Until, b.Until) })
	returned := shortfall.Returned
	// Earlier comparisons have made the grants in this order, so what they returned comes off the front.
	for i := range shortfall.Balances {
		part := min(returned, shortfall.Balances[i].Remaining)
		shortfall.Balances[i].Remaining -= part
		returned -= part
	}
	shortfall.Balances = slices.DeleteFunc(shortfall.Balances, func(balance GrantBalance) bool { return balance.Remaining == 0 })
}

// presentEnd returns the end of the open period, or Forever.
func (change *Change) presentEnd() int64 {
	if change.Plan == nil || !change.Plan.Period.Open {
		return period.Forever
	}
	return change.Plan.Period.End
}

// lasting returns what remains of the credits that the customer had at the position's time, counting only credits that
// last at least until the given time.
func (change *Change) lasting(saved *Position, until int64) (sum int64) {
	for i := range change.Grants {
		grant := &change.Grants[i]
		end := grant.Until
		balance := saved.balanceOf(grant.ID)
		if grant.OfPlan && saved.Plan != nil {
			// If the period now ends at another time, planDiffers reports that.
			end = saved.Plan.End
		} else if balance != nil && balance.Until != 0 {
			end = min(end, balance.Until)
		}
		isOld := grant.OfPlan || !saved.precedes(grant)
		if isOld && end >= until {
			sum += change.ownedOf(grant)
		}
	}
	return sum
}
