package credit

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/plan"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// From Version9 on, each month has the movements of each grant, in credits and in money. Money is in millionths of the
// account's invoice currency. A grant's price is sold when it is granted, and deferred until its credits go:
//
//	INV13  Over all months, a grant's Sold − Earned − Lapsed − TakenBack is the worth of the credits that it still holds.
//
// Money follows from the grant's counters, so nothing that moves credits knows of it. It is booked before a sale changes
// what a credit is worth, before the month turns, and before the credits are stored or read.

// MaxGrantsOfMonth keeps the latest month small, since every change of the credits writes it. A month may have several parts.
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
	Sold      int64 `msgpack:"s,omitempty"`
	Earned    int64 `msgpack:"e,omitempty"` // by usage
	Lapsed    int64 `msgpack:"l,omitempty"` // by expiry
	TakenBack int64 `msgpack:"t,omitempty"` // by voids and debits
}

// Sum returns by how much the movements change what is deferred.
func (r Revenue) Sum() int64 { return r.Sold - r.Earned - r.Lapsed - r.TakenBack }

// Add adds other movements.
func (r *Revenue) Add(o Revenue) {
	r.Sold, r.Earned = saturate.Add(r.Sold, o.Sold), saturate.Add(r.Earned, o.Earned)
	r.Lapsed, r.TakenBack = saturate.Add(r.Lapsed, o.Lapsed), saturate.Add(r.TakenBack, o.TakenBack)
}

// GrantAccount is what movements are booked under. A plan's grant has another after each change of plans.
type GrantAccount struct {
	Grant   string       `msgpack:"g"`
	Plan    string       `msgpack:"p,omitempty"`
	Pricing GrantPricing `msgpack:"k,omitempty"`
}

// GrantMonth has the movements of one account in a month.
type GrantMonth struct {
	GrantAccount
	Credits CreditMovements `msgpack:"c"`
	Money   Revenue         `msgpack:"m"`

	OpenOverage int64 `msgpack:"o,omitempty"` // the change in the worth of overage that is not sold yet; from Version10 on
}

// creditRate is what credits are worth, and where that is booked.
type creditRate struct {
	GrantAccount
	Money   int64 `msgpack:"m,omitempty"`
	Credits int64 `msgpack:"c,omitempty"`
}

func (r creditRate) of(credits int64) int64 { return saturate.Share(r.Money, credits, r.Credits) }

// grantBooks is what the months have of a grant. It is never changed in place.
type grantBooks struct {
	Booked   CreditMovements `msgpack:"b"`
	Withheld int64           `msgpack:"w,omitempty"` // the part of Booked.Voided that a pause keeps, and so is still deferred
	Unearned int64           `msgpack:"u,omitempty"` // the used credits whose payment debits have taken back
	Deferred int64           `msgpack:"d,omitempty"`
	Rate     creditRate      `msgpack:"r"`           // of its latest sale; see sell and sellInPeriod
	Earlier  *creditRate     `msgpack:"e,omitempty"` // of a plan's period before
	Rolled   *creditRate     `msgpack:"o,omitempty"` // of the credits that have rolled over; see plan_rolled_over.go
}

// Movements returns the sums of the grant's whole life.
func (g *CreditGrant) Movements() CreditMovements {
	return CreditMovements{Granted: g.Granted, Used: g.Used, Expired: g.Expired, Voided: g.Voided, Debited: g.Debited}
}

// Minus returns the movements less others.
func (m CreditMovements) Minus(o CreditMovements) CreditMovements {
	return CreditMovements{m.Granted - o.Granted, m.Used - o.Used, m.Expired - o.Expired, m.Voided - o.Voided, m.Debited - o.Debited}
}

// post adds movements to the latest month.
func (x *Change) post(account GrantAccount, credits CreditMovements, money Revenue) {
	if credits == (CreditMovements{}) && money == (Revenue{}) {
		return
	}
	m := x.editMonth(account)
	m.Credits.Add(credits)
	m.Money.Add(x.netOfTotal(account, money))
}

// editMonth makes an account's movements in the latest month the change's own, and returns them.
func (x *Change) editMonth(account GrantAccount) *GrantMonth {
	i := slices.IndexFunc(x.Month.Grants, func(m GrantMonth) bool { return m.GrantAccount == account })
	if i < 0 && len(x.Month.Grants) == MaxGrantsOfMonth {
		x.closeMonth()
	}
	x.Month.Grants = slices.Clone(x.Month.Grants)
	if i < 0 {
		i, x.Month.Grants = len(x.Month.Grants), append(x.Month.Grants, GrantMonth{GrantAccount: account})
	}
	return &x.Month.Grants[i]
}

// BookRevenue books what has become of all grants of the change. Usage must have been drawn.
func (x *Change) BookRevenue() {
	for _, grants := range [...][]CreditGrant{x.Grants, x.Ended} {
		for i := range grants {
			x.bookGrant(&grants[i])
		}
	}
	x.bookOpenOverage()
}

func (x *Change) bookGrant(g *CreditGrant) {
	if !x.KeepsRevenue || g.Books == nil || g.Books.Booked == g.Movements() {
		return
	}
	was, books := g.Books, new(*g.Books)
	books.Booked, books.Withheld = g.Movements(), 0
	for _, l := range x.Leftovers {
		if l.Withheld && l.Period.Grant == int64(g.Seq) {
			books.Withheld += l.Amount
		}
	}
	held := g.Remaining + books.Withheld
	books.Deferred = books.worth(0, held)
	g.Books = books

	credits := books.Booked.Minus(was.Booked)
	takenBack := credits.Debited + credits.Voided - (books.Withheld - was.Withheld)
	money := Revenue{ // usage has come first, and then expiry
		Earned:    books.worth(held+takenBack+credits.Expired, credits.Used),
		Lapsed:    books.worth(held+takenBack, credits.Expired),
		TakenBack: books.worth(held, takenBack),
	}
	switch rounding := was.Deferred + money.Sum() - books.Deferred; {
	case credits.Used != 0:
		money.Earned += rounding
	case credits.Expired != 0:
		money.Lapsed += rounding
	default:
		money.TakenBack += rounding
	}
	x.post(books.Rate.GrantAccount, credits, money)
	debited := books.ownAmong(held, credits.Debited)
	keepsRate := debited < books.Rate.Credits || books.Rolled != nil
	if x.HasOnePrice && g.OfPlan && debited > 0 && keepsRate { // they share in no later price
		books.Rate.Money -= books.Rate.of(debited)
		books.Rate.Credits -= debited
	}
}

// bookLate follows usage of a plan's closed period, or its refund, which is worth what that period's credits were.
// The grant's counters have the amount already.
func (x *Change) bookLate(g *CreditGrant, l *Leftover, used int64) {
	if !x.KeepsRevenue || g.Books == nil || g.Books.Earlier == nil || l.Voided {
		return
	}
	credits, worth := CreditMovements{Used: used, Expired: -used}, g.Books.Earlier.of(used)
	g.Books = new(*g.Books)
	g.Books.Booked.Add(credits)
	x.post(g.Books.Earlier.GrantAccount, credits, Revenue{Earned: worth, Lapsed: -worth})
}

// unearn follows a debit that names a grant, and takes back credits that are spent. Their money was earned, and is gone.
func (x *Change) unearn(g *CreditGrant, spent int64) {
	if !x.KeepsRevenue || g.Books == nil || spent == 0 {
		return
	}
	if g.Books.Rolled != nil { // what the debit has taken of the rest decides which credits are the spent ones
		x.bookGrant(g)
	}
	spent = max(0, min(spent, g.Used-g.Books.Unearned))
	g.Books = new(*g.Books)
	g.Books.Unearned, x.Unearned = g.Books.Unearned+spent, x.Unearned+spent
	worth := g.Books.worth(0, spent)
	x.post(g.Books.Rate.GrantAccount, CreditMovements{}, Revenue{Earned: -worth, TakenBack: worth})
}

// earnAgain follows a grant's payment of debits. As far as it has paid for usage that unearn left unpaid, that is earned.
func (x *Change) earnAgain(g *CreditGrant, paid int64) {
	forUsage := max(0, min(paid, x.Unearned-x.Owed))
	x.Unearned -= forUsage
	if x.KeepsRevenue && g.Books != nil {
		worth := g.Books.worth(g.Remaining, forUsage)
		x.post(g.Books.Rate.GrantAccount, CreditMovements{}, Revenue{Earned: worth, TakenBack: -worth})
	}
}

// sell grants an amount for a price. What the grant still holds moves to the account, and all of it gets one rate.
func (x *Change) sell(g *CreditGrant, amount, price int64, account GrantAccount) {
	if g.Books == nil && g.Granted == 0 && x.KeepsRevenue { // the books of an older grant would lack its past
		g.Books = &grantBooks{}
	}
	x.bookGrant(g)
	held := g.Remaining
	g.Granted, x.Month.Granted = g.Granted+amount, x.Month.Granted+amount
	x.Net, g.Remaining = x.Net+amount, g.Remaining+amount
	if g.Books == nil || !x.KeepsRevenue {
		return
	}
	books := new(*g.Books)
	x.post(books.Rate.GrantAccount, CreditMovements{Granted: -held}, Revenue{Sold: -books.Deferred})
	money := Revenue{Sold: books.Deferred + price}
	books.Booked, books.Deferred = g.Movements(), max(0, money.Sold)
	if g.Remaining == 0 { // a price for credits that are gone, or for none
		books.Deferred, books.Rate.GrantAccount = 0, account
	} else {
		books.Rate = creditRate{GrantAccount: account, Money: books.Deferred, Credits: g.Remaining}
	}
	money.Earned = money.Sold - books.Deferred
	x.post(account, CreditMovements{Granted: g.Remaining}, money)
	g.Books = books
}
