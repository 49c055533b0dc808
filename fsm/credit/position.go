package credit

import "slices"

// Position is what a customer had at one time.
type Position struct {
	At      int64
	Balance int64  // with what a pause withholds; negative: an overdraft
	Used    int64  // of the budget
	Debits  uint64 // how many there have been
	Lots    []Lot
	Plan    *PlanPosition // nil: it has never had one

	LatestDebits  []PositionDebit
	LatestRefunds []Refund
	Overages      map[int64]int64 // of its latest periods that have had some, by their starts

	Limit      int64 // the budget's own, with its raises: a permitted overdraft
	IsArchived bool
}

// Lot is a grant in a Position.
type Lot struct {
	ID       string
	Priority int
	OfPlan   bool
	Renews   bool // by itself
	IsVoid   bool
	Until    int64 // when Remaining expires; 0: the grant has ended

	Remaining, Granted, Expired int64
}

// PositionDebit is a debit in a Position.
type PositionDebit struct {
	ID     string
	Amount int64
}

// HasHad reports whether a debit of the restored cluster, with its number, repeats one of the position's. People may give
// a repeat another id.
func (s *Position) HasHad(d PositionDebit, seq uint64) bool {
	isTooOld := seq+uint64(len(s.LatestDebits)) <= s.Debits
	return isTooOld || slices.ContainsFunc(s.LatestDebits, func(o PositionDebit) bool {
		takesItsPlace := o.Amount == d.Amount && seq <= s.Debits
		return o.ID == d.ID || takesItsPlace
	})
}

// PlanPosition is a plan in a Position.
type PlanPosition struct {
	Plan         string
	Quantity     int64
	Paused       bool
	OverageLimit int64

	End           int64 // of the latest period
	Granted       int64 // in that period, also once a pause ends
	NextAllowance int64
	RollOver      int64 // the most that stays then
}

// Position returns that of a change which has caught up with a time. latest are some of its grants, live or not.
func (x *Change) Position(at int64, latest []CreditGrant) Position {
	s := Position{At: at, Balance: x.owned(), Used: x.Used, Debits: x.Debits}
	for _, g := range x.Grants {
		s.Lots = append(s.Lots, Lot{
			ID: g.ID, Priority: g.Priority, OfPlan: g.OfPlan, Renews: g.WillRenew() && !g.OfPlan, Until: g.Until,
			Remaining: x.ownedOf(&g), Granted: g.Granted, Expired: g.Expired,
		})
	}
	for _, g := range latest { // so that a repeat of one is not taken for a new sale
		if s.lot(g.ID) == nil && !IsPlanGrantID(g.ID) {
			s.Lots = append(s.Lots, Lot{ID: g.ID, Priority: g.Priority, IsVoid: g.Ended == CreditVoided, Granted: g.Granted, Expired: g.Expired})
		}
	}
	if p := x.Plan; p != nil {
		s.Plan = &PlanPosition{
			Plan: p.Choice.Plan, Quantity: p.Choice.Quantity, Paused: p.Paused, OverageLimit: p.OverageLimit,
			End: p.Period.End, Granted: p.Period.Granted + x.ungranted(), NextAllowance: p.Next.Grant, RollOver: p.Next.RollOver,
		}
		if p.Paused {
			s.Plan.NextAllowance = p.Choice.Amount()
		}
	}
	return s
}

// ungranted returns what the end of a pause would add to the open period.
func (x *Change) ungranted() int64 {
	if x.Plan == nil || !x.Plan.Paused || !x.Plan.Period.Open {
		return 0
	}
	resumed := x.Plan.Subscription
	request := resumed.Request
	request.Paused = false
	resumed.Set(request, x.Zones, resumed.At)
	return resumed.Take()
}

func (x *Change) owned() int64 { return x.NetAmount() - x.Used + x.Withheld() + x.ungranted() }

func (x *Change) ownedOf(g *CreditGrant) int64 {
	if x.Plan != nil && g.Seq == x.Plan.Grant {
		return g.Remaining + x.Withheld() + x.ungranted()
	}
	return g.Remaining
}

func (s *Position) lot(id string) *Lot {
	if i := slices.IndexFunc(s.Lots, func(l Lot) bool { return l.ID == id }); i >= 0 {
		return &s.Lots[i]
	}
	return nil
}

func (s *Position) allowanceLeft() (sum int64) {
	for _, l := range s.Lots {
		if l.OfPlan {
			sum += l.Remaining
		}
	}
	return sum
}
