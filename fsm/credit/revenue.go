package credit

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// Each month has the movements of each grant, in credits and in money. Money is in millionths of the
// account's invoice currency. A grant's price is sold when it is granted, and deferred until its credits go:
//
//	INV13  Over all months, a grant's Sold − Earned − Lapsed − TakenBack is the worth of the credits that it still holds.
//
// Money is derived from a grant's counters, so the code that moves credits need not know about money. The money is
// booked before a sale changes what a credit is worth, before the month ends, and before the credits are stored or read.

// MaxGrantsOfMonth keeps the latest month small, because every change of the credits writes it. A month with more
// grants is stored in several parts.
const MaxGrantsOfMonth = 16

// GrantPricing says what is known of a grant's price.
type GrantPricing uint8

// The pricings.
const (
	GrantUnpriced GrantPricing = iota
	GrantFree
	GrantPaid
)

func pricingOf(p plan.Price) GrantPricing {
	switch {
	case !p.Known:
		return GrantUnpriced
	case p.Millionths == 0:
		return GrantFree
	}
	return GrantPaid
}

// Revenue has the movements of deferred money.
type Revenue struct {
	// Sold is the price of the credits that were granted.
	Sold int64 `msgpack:"s,omitempty"`
	// Earned is the worth of the credits that were used.
	Earned int64 `msgpack:"e,omitempty"`
	// Lapsed is the worth of the credits that have expired.
	Lapsed int64 `msgpack:"l,omitempty"`
	// TakenBack is the worth of the credits that were voided or debited.
	TakenBack int64 `msgpack:"t,omitempty"`
}

// Sum returns by how much the movements change what is deferred.
func (r Revenue) Sum() int64 { return r.Sold - r.Earned - r.Lapsed - r.TakenBack }

// Add adds other movements.
func (r *Revenue) Add(o Revenue) {
	r.Sold = saturate.Add(r.Sold, o.Sold)
	r.Earned = saturate.Add(r.Earned, o.Earned)
	r.Lapsed = saturate.Add(r.Lapsed, o.Lapsed)
	r.TakenBack = saturate.Add(r.TakenBack, o.TakenBack)
}

// GrantAccount is the key under which movements are booked. A plan's grant gets a new key whenever the customer changes
// plans.
type GrantAccount struct {
	Grant   string       `msgpack:"g"`
	Plan    string       `msgpack:"p,omitempty"`
	Pricing GrantPricing `msgpack:"k,omitempty"`
}

// GrantMonth has one month's movements under one GrantAccount.
type GrantMonth struct {
	GrantAccount
	Credits CreditMovements `msgpack:"c"`
	Money   Revenue         `msgpack:"m"`

	// OpenOverage is the change in the worth of overage that is not sold yet. It is zero in older records.
	OpenOverage int64 `msgpack:"o,omitempty"`
}

// HasMoney reports whether any money has moved in the month.
func (month *CreditMonth) HasMoney() bool {
	return slices.ContainsFunc(month.Grants, func(grant GrantMonth) bool {
		return grant.Money != (Revenue{}) || grant.OpenOverage != 0
	})
}

// HasPrice reports whether the customer has agreed to pay more than 0, now or later. It returns false for nil.
func (customerPlan *CustomerPlan) HasPrice() bool {
	if customerPlan == nil {
		return false
	}
	costsMoney := func(choice *plan.Choice) bool {
		return choice.SeatPrice().Millionths > 0 || choice.Terms.OveragePrice.Millionths > 0
	}
	willCostMoney := customerPlan.Then != nil && costsMoney(&customerPlan.Then.Choice)
	isPrepaid := slices.ContainsFunc(customerPlan.Prepaid, func(p PrepaidPeriod) bool { return p.Total.Millionths > 0 })
	return costsMoney(&customerPlan.Choice) || willCostMoney || isPrepaid
}

// creditRate says that Credits credits are worth Money, and under which account they are booked.
type creditRate struct {
	GrantAccount
	Money   int64 `msgpack:"m,omitempty"`
	Credits int64 `msgpack:"c,omitempty"`
}

// of returns the worth of a number of credits.
func (rate creditRate) of(credits int64) int64 {
	return saturate.Share(rate.Money, credits, rate.Credits)
}

// grantBooks records how much of a grant has been booked in the months. It is never changed in place.
type grantBooks struct {
	// Booked is the grant's counters at the last booking.
	Booked CreditMovements `msgpack:"b"`
	// Withheld is the part of Booked.Voided that a pause keeps back. Its money is still deferred.
	Withheld int64 `msgpack:"w,omitempty"`
	// Unearned counts the credits that were used, and that a debit has then taken back. Their money is no longer earned.
	Unearned int64 `msgpack:"u,omitempty"`
	// Deferred is the worth of the credits that the grant still holds.
	Deferred int64 `msgpack:"d,omitempty"`
	// Rate is the rate of the grant's latest sale; see sell and sellInPeriod.
	Rate creditRate `msgpack:"r"`
	// Earlier is the rate of the plan's previous period, which applies to late usage.
	Earlier *creditRate `msgpack:"e,omitempty"`
	// Rolled is the rate of the credits that have rolled over; see plan_rolled_over.go.
	Rolled *creditRate `msgpack:"o,omitempty"`
}

// Movements returns the sums of the grant's whole life.
func (grant *CreditGrant) Movements() CreditMovements {
	return CreditMovements{
		Granted: grant.Granted,
		Used:    grant.Used,
		Expired: grant.Expired,
		Voided:  grant.Voided,
		Debited: grant.Debited,
	}
}

// Minus returns the movements less others.
func (m CreditMovements) Minus(o CreditMovements) CreditMovements {
	return CreditMovements{
		Granted: m.Granted - o.Granted,
		Used:    m.Used - o.Used,
		Expired: m.Expired - o.Expired,
		Voided:  m.Voided - o.Voided,
		Debited: m.Debited - o.Debited,
	}
}

// post adds movements to the latest month.
func (change *Change) post(account GrantAccount, credits CreditMovements, money Revenue) {
	if credits == (CreditMovements{}) && money == (Revenue{}) {
		return
	}
	month := change.editMonth(account)
	month.Credits.Add(credits)
	month.Money.Add(change.netOfTotal(account, money))
}

// editMonth returns an account's movements in the latest month, as a copy that the change may modify.
func (change *Change) editMonth(account GrantAccount) *GrantMonth {
	i := slices.IndexFunc(change.Month.Grants, func(month GrantMonth) bool { return month.GrantAccount == account })
	if i < 0 && len(change.Month.Grants) == MaxGrantsOfMonth {
		change.closeMonth()
	}
	change.Month.Grants = slices.Clone(change.Month.Grants)
	if i < 0 {
		i = len(change.Month.Grants)
		change.Month.Grants = append(change.Month.Grants, GrantMonth{GrantAccount: account})
	}
	return &change.Month.Grants[i]
}

// BookRevenue books the movements of every grant in the change, and the open overage. Usage must have been drawn.
func (change *Change) BookRevenue() {
	for _, grants := range [...][]CreditGrant{change.Grants, change.Ended} {
		for i := range grants {
			change.bookGrant(&grants[i])
		}
	}
	change.bookOpenOverage()
}

// bookGrant books a grant's movements since its last booking, in credits and in money.
func (change *Change) bookGrant(grant *CreditGrant) {
	if !change.keepsRevenue() || grant.Books == nil || grant.Books.Booked == grant.Movements() {
		return
	}
	was := grant.Books
	books := new(*grant.Books)
	books.Booked = grant.Movements()
	books.Withheld = 0
	for _, leftover := range change.Leftovers {
		if leftover.Withheld && leftover.Period.Grant == int64(grant.Seq) {
			books.Withheld += leftover.Amount
		}
	}
	held := grant.Remaining + books.Withheld
	books.Deferred = books.worth(0, held)
	grant.Books = books

	credits := books.Booked.Minus(was.Booked)
	takenBack := credits.Debited + credits.Voided - (books.Withheld - was.Withheld)
	// The credits have left the top of the stack in this order: used, expired, taken back. See plan_rolled_over.go.
	money := Revenue{
		Earned:    books.worth(held+takenBack+credits.Expired, credits.Used),
		Lapsed:    books.worth(held+takenBack, credits.Expired),
		TakenBack: books.worth(held, takenBack),
	}
	// What rounding leaves over goes to one of the movements, so that INV13 holds exactly.
	rounding := was.Deferred + money.Sum() - books.Deferred
	switch {
	case credits.Used != 0:
		money.Earned += rounding
	case credits.Expired != 0:
		money.Lapsed += rounding
	default:
		money.TakenBack += rounding
	}
	change.post(books.Rate.GrantAccount, credits, money)
	debited := books.ownAmong(held, credits.Debited)
	keepsRate := debited < books.Rate.Credits || books.Rolled != nil
	// Debited credits leave the rate, so that they get no share of a later price.
	if change.hasOnePrice() && grant.OfPlan && debited > 0 && keepsRate {
		books.Rate.Money -= books.Rate.of(debited)
		books.Rate.Credits -= debited
	}
}

// bookLate books late usage of a plan's ended period at that period's rate. used is negative for a refund. The grant's
// counters must include the amount already.
func (change *Change) bookLate(grant *CreditGrant, leftover *Leftover, used int64) {
	if !change.keepsRevenue() || grant.Books == nil || grant.Books.Earlier == nil || leftover.Voided {
		return
	}
	credits := CreditMovements{Used: used, Expired: -used}
	worth := grant.Books.Earlier.of(used)
	grant.Books = new(*grant.Books)
	grant.Books.Booked.Add(credits)
	change.post(grant.Books.Earlier.GrantAccount, credits, Revenue{Earned: worth, Lapsed: -worth})
}

// unearn handles a debit that takes back credits which the named grant has already spent. Their money moves from earned
// to taken back.
func (change *Change) unearn(grant *CreditGrant, spent int64) {
	if !change.keepsRevenue() || grant.Books == nil || spent == 0 {
		return
	}
	// Book first: what the debit has taken of the remaining credits decides the rate of the spent credits.
	if grant.Books.Rolled != nil {
		change.bookGrant(grant)
	}
	spent = max(0, min(spent, grant.Used-grant.Books.Unearned))
	grant.Books = new(*grant.Books)
	grant.Books.Unearned += spent
	change.Unearned += spent
	worth := grant.Books.worth(0, spent)
	change.post(grant.Books.Rate.GrantAccount, CreditMovements{}, Revenue{Earned: -worth, TakenBack: worth})
}

// earnAgain runs after a grant has paid for debits. The part that pays for usage which unearn has left unpaid counts as
// earned.
func (change *Change) earnAgain(grant *CreditGrant, paid int64) {
	forUsage := max(0, min(paid, change.Unearned-change.Owed))
	change.Unearned -= forUsage
	if change.keepsRevenue() && grant.Books != nil {
		worth := grant.Books.worth(grant.Remaining, forUsage)
		change.post(grant.Books.Rate.GrantAccount, CreditMovements{}, Revenue{Earned: worth, TakenBack: -worth})
	}
}

// sell adds an amount to a grant for a price. The credits that the grant still holds move to the same account, and old
// and new credits get one rate.
func (change *Change) sell(grant *CreditGrant, amount, price int64, account GrantAccount) {
	// Only a new grant gets books, because the books of an older grant would lack its past.
	if grant.Books == nil && grant.Granted == 0 && change.keepsRevenue() {
		grant.Books = &grantBooks{}
	}
	change.bookGrant(grant)
	held := grant.Remaining
	grant.Granted += amount
	change.Month.Granted += amount
	change.Net += amount
	grant.Remaining += amount
	if grant.Books == nil || !change.keepsRevenue() {
		return
	}
	books := new(*grant.Books)
	change.post(books.Rate.GrantAccount, CreditMovements{Granted: -held}, Revenue{Sold: -books.Deferred})
	money := Revenue{Sold: books.Deferred + price}
	books.Booked = grant.Movements()
	books.Deferred = max(0, money.Sold)
	if grant.Remaining == 0 {
		// No credits remain for which the price could be deferred, so all of it is earned.
		books.Deferred = 0
		books.Rate.GrantAccount = account
	} else {
		books.Rate = creditRate{GrantAccount: account, Money: books.Deferred, Credits: grant.Remaining}
	}
	money.Earned = money.Sold - books.Deferred
	change.post(account, CreditMovements{Granted: grant.Remaining}, money)
	grant.Books = books
}
