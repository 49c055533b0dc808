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
// So a customer's position from before the restore is the judge. The present balance is counted back to that time:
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
	Now     int64
	Calls   int64          // the usage of calls that were made after it
	Refunds []Payment      // new ones of earlier calls, by who has got them back
	Debited int64          // by new debits
	Repeat  int64          // when the latest of its debits was repeated
	Grants  []CreditGrant  // its own, and those that were made after the backup
	Periods []ClosedPeriod // that have ended after it
	Earlier []ClosedPeriod // that have ended between the backup and it

	AfterRenewal    int64 // the part of Calls and Debited that came after the end of its period
	HiddenRefunds   int64 // lost ones that nobody has repeated, and for which new ones are taken
	PayersMayDiffer bool  // see LaterRefunds
	CallsAreGuessed bool  // no journal has them, so Calls may include a refund that nobody has repeated

	Limit      int64 // as in the position, but now
	IsArchived bool
}

// Shortfall compares a customer with its Position.
type Shortfall struct {
	Amount      int64 // negative: it has more than before
	Lots        []Lot // that make up the rest of Amount, in the order in which to grant them
	Returned    int64 // of Amount, by earlier comparisons
	EndsEarlier int64 // what it has, but for a shorter time
	Gained      int64 // also by Returned, if a lost sale is repeated afterwards
	NewOverage  int64 // of earlier periods
	Problems    []Problem
}

// Rest returns the sum of the lots.
func (s *Shortfall) Rest() (sum int64) {
	for _, l := range s.Lots {
		sum += l.Remaining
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

// Shortfall returns what a change that has caught up with next.Now lacks of a position.
func (x *Change) Shortfall(was *Position, next *Activity) Shortfall {
	was = was.withRefunds(next)
	var s Shortfall
	var kept int64 // of what was returned
	taken := next.Calls + next.Debited
	then := x.owned() + x.lostByPeriods(was, next)
	for i := range next.Grants {
		g := &next.Grants[i]
		lot := was.lot(g.ID)
		switch {
		case g.OfPlan || IsPlanGrantID(g.ID): // its period has counted it
		case was.precedes(g):
			then -= g.Granted - g.Expired - g.Voided
			if strings.HasPrefix(g.ID, ReturnedPrefix) {
				s.Returned += g.Amount
				kept += g.Amount - g.Voided
			}
		case lot == nil || lot.Until == 0:
		case g.VoidedAt > was.At:
			taken += g.Voided
		case lot.Until <= next.Now:
			then += lot.lostByClock(g)
		}
	}
	s.Amount = was.Balance - (then + taken)
	if next.CallsAreGuessed {
		kept -= min(next.Calls, kept)
	}
	s.Gained = max(0, kept-s.Amount)
	s.EndsEarlier = max(0, was.notRolledOver(next, next.Calls+next.Debited-next.AfterRenewal))
	if s.Amount > 0 { // a grant that gives it back does not roll over
		s.EndsEarlier = max(0, was.notRolledOver(next, 0))
	}
	for _, p := range next.Earlier {
		s.NewOverage += max(0, p.Overage-was.Overages[p.Start])
	}
	x.divide(&s, was, next, taken)
	s.Problems = x.problems(&s, was, next)
	return s
}

func (x *Change) problems(s *Shortfall, was *Position, next *Activity) (all []Problem) {
	note := func(p Problem, has bool) {
		if has {
			all = append(all, p)
		}
	}
	note(Archived, next.IsArchived && !was.IsArchived)
	note(OtherPlan, x.planDiffers(was, next))
	note(MoreOverage, s.NewOverage > 0)
	mayHaveMissedPayer := next.PayersMayDiffer && s.Amount != 0
	note(LostRefund, next.HiddenRefunds > 0 || mayHaveMissedPayer)
	note(NoRenewal, was.lacksRenewals(next))
	note(LowerLimit, next.Limit < was.Limit)
	note(EarlierExpiry, s.EndsEarlier > 0)
	return all
}

// lostByClock returns by how much a lot's expiry and its renewals have lowered the balance. g is its grant now.
func (l *Lot) lostByClock(g *CreditGrant) int64 {
	renewed := g.Granted - l.Granted
	couldExpire := l.Remaining + renewed // what has expired beyond that, has done so before the position
	if g.Ended == "" {
		couldExpire -= min(renewed, g.Amount)
	}
	return min(g.Expired-l.Expired, couldExpire) - renewed
}

// precedes reports whether a grant is no part of what the customer had, because it has come later.
func (s *Position) precedes(g *CreditGrant) bool {
	isLater := g.CreatedAt > s.At || strings.HasPrefix(g.ID, ReturnedPrefix)
	return isLater && s.lot(g.ID) == nil
}

// lostByPeriods returns by how much renewals and upgrades have lowered the balance since a position.
func (x *Change) lostByPeriods(was *Position, next *Activity) (lost int64) {
	periods := next.Periods
	if p := x.Plan; p != nil && p.Period.Open {
		open := ClosedPeriod{Period: p.Period}
		open.Granted += x.ungranted()
		if was.Plan == nil {
			open.Granted -= p.Adopted
		}
		periods = append(slices.Clip(periods), open)
	}
	at := was.timeAmong(periods)
	for _, p := range periods {
		granted, expired := p.Granted, p.Expired
		if p.End <= at {
			continue
		}
		if isItsPeriod := was.Plan != nil && p.Start <= at; isItsPeriod {
			granted = x.grantedSince(was, p.Granted)
			if !p.Open && was.Plan.Paused { // what it has never granted lapses too
				expired += max(0, was.Plan.Granted-p.Granted)
			}
			// What expires beyond that was never the customer's. A debit that is repeated too late takes other credits for it.
			expired = min(expired, max(0, was.allowanceLeft()+granted-p.RolledOver))
		}
		lost += expired - granted - p.Overage
	}
	return lost
}

// timeAmong returns the position's time, or the start of its period if a repeated write has begun that too late.
func (s *Position) timeAmong(periods []ClosedPeriod) int64 {
	if s.Plan == nil || s.Plan.End <= s.At || len(periods) == 0 {
		return s.At
	}
	own := slices.MinFunc(periods, func(a, b ClosedPeriod) int { return cmp.Compare(a.Start, b.Start) })
	if i := slices.IndexFunc(periods, func(p ClosedPeriod) bool { return p.End == s.Plan.End }); i >= 0 {
		own = periods[i]
	}
	return max(s.At, own.Start)
}

// grantedSince returns how much of what the position's period has granted came later, by an upgrade.
func (x *Change) grantedSince(was *Position, granted int64) int64 {
	p, before := x.Plan, was.Plan
	isSameChoice := p.Choice.Plan == before.Plan && p.Choice.Quantity == before.Quantity
	if p.At <= was.At || isSameChoice { // any more has come from a write that was repeated too late
		return 0
	}
	return max(0, granted-before.Granted)
}

// lacksRenewals reports whether a grant that was to renew is missing, or ends.
func (s *Position) lacksRenewals(next *Activity) bool {
	return slices.ContainsFunc(s.Lots, func(l Lot) bool {
		goesOn := func(g CreditGrant) bool {
			renews := g.WillRenew() || g.Granted > l.Granted
			return g.ID == l.ID && renews
		}
		return l.Renews && !slices.ContainsFunc(next.Grants, goesOn)
	})
}

// notRolledOver returns what the position's period would have passed on to the next, and has not. taken may have been of it.
func (s *Position) notRolledOver(next *Activity, taken int64) int64 {
	for _, p := range next.Periods {
		if s.Plan != nil && p.End == s.Plan.End {
			return min(s.Plan.RollOver, s.allowanceLeft()-taken) - p.RolledOver
		}
	}
	return 0
}

// planDiffers reports whether the plan is not what a position promises.
func (x *Change) planDiffers(was *Position, next *Activity) bool {
	before := was.Plan
	if before == nil {
		return false
	}
	is := x.Position(next.Now, nil).Plan
	if is == nil {
		return true
	}
	is.Granted = before.Granted // the balance has that
	if hasRenewed := was.At < before.End && before.End <= next.Now; !hasRenewed {
		return *is != *before
	}
	keepsDay := slices.ContainsFunc(next.Periods, func(p ClosedPeriod) bool { return p.End == before.End })
	keepsAllowance := x.Plan.Period.Allowance >= before.NextAllowance
	return !keepsDay || !keepsAllowance || is.Paused != before.Paused || is.OverageLimit < before.OverageLimit
}

// divide gives a shortfall to the lots that lack most, the longest-lived first. taken may have been paid by any.
func (x *Change) divide(s *Shortfall, was *Position, next *Activity, taken int64) {
	lots := slices.DeleteFunc(slices.Clone(was.Lots), func(l Lot) bool { return l.Until == 0 })
	slices.SortStableFunc(lots, func(a, b Lot) int { return cmp.Compare(b.Until, a.Until) })
	var had, given int64
	give := func(l Lot, amount int64) {
		if amount <= 0 {
			return
		}
		given += amount
		if l.Until <= next.Repeat { // that debit has taken later credits in their place
			l.Until = x.presentEnd()
		}
		if i := slices.IndexFunc(s.Lots, func(o Lot) bool { return o.Until == l.Until }); i >= 0 {
			s.Lots[i].Remaining += amount
			return
		}
		if l.OfPlan {
			l.Priority = PlanPriority - 1 // the allowance may roll over, so it is spent last
		}
		s.Lots = append(s.Lots, Lot{Priority: l.Priority, Until: l.Until, Remaining: amount})
	}
	for _, l := range lots {
		had += l.Remaining
		lacking := had - x.lasting(was, l.Until)
		give(l, min(lacking, s.Amount)-given)
		if l.Until > next.Now {
			s.EndsEarlier = max(s.EndsEarlier, lacking-taken-given)
		}
	}
	overdraft := Lot{Priority: DefaultCreditPriority, Until: period.Forever}
	if was.Plan != nil && was.Plan.End > was.At {
		overdraft = Lot{OfPlan: true, Until: was.Plan.End}
	}
	give(overdraft, s.Amount-given)
	slices.SortFunc(s.Lots, func(a, b Lot) int { return cmp.Compare(a.Until, b.Until) }) // the first pays an overdraft
	done := s.Returned
	for i := range s.Lots { // an earlier comparison has granted them in this order
		part := min(done, s.Lots[i].Remaining)
		s.Lots[i].Remaining, done = s.Lots[i].Remaining-part, done-part
	}
	s.Lots = slices.DeleteFunc(s.Lots, func(l Lot) bool { return l.Remaining == 0 })
}

// presentEnd returns the end of the open period, or Forever.
func (x *Change) presentEnd() int64 {
	if x.Plan == nil || !x.Plan.Period.Open {
		return period.Forever
	}
	return x.Plan.Period.End
}

// lasting returns what remains of the credits that the customer had at a position's time, and that last until a time.
func (x *Change) lasting(was *Position, until int64) (sum int64) {
	for i := range x.Grants {
		g := &x.Grants[i]
		end := g.Until
		if lot := was.lot(g.ID); g.OfPlan && was.Plan != nil {
			end = was.Plan.End // planDiffers has any other
		} else if lot != nil && lot.Until != 0 {
			end = min(end, lot.Until)
		}
		isOld := g.OfPlan || !was.precedes(g)
		if isOld && end >= until {
			sum += x.ownedOf(g)
		}
	}
	return sum
}
