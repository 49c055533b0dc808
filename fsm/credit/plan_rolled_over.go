package credit

import "github.com/bursar-dev/bursar/internal/saturate"

// Credits that have rolled over keep their price, and are spent before the period's own credits. Think of the grant as
// a stack that is spent from the top: the lowest Rate.Credits are the period's own, and those above have rolled over.
//
//	400 roll over at $0.01, and the period has 1,000 for $50
//	500 are used: earned $4 + $5, deferred $45

// worth returns the money of n credits that lie, or have lain, on top of others credits in the stack.
func (books *grantBooks) worth(others, n int64) int64 {
	if books.Rolled == nil {
		return books.Rate.of(n)
	}
	own := books.ownAmong(others, n)
	return books.Rate.of(own) + books.Rolled.of(n-own)
}

// ownAmong returns how many of n credits on top of others credits are the period's own. n may be negative.
func (books *grantBooks) ownAmong(others, n int64) int64 {
	if books.Rolled == nil {
		return n
	}
	return min(others+n, books.Rate.Credits) - min(others, books.Rate.Credits)
}

// keepRolledPrice runs after a period's first sale. It gives the rolled-over credits the money that was deferred before
// the sale, and the new credits the sale's price.
func (grant *CreditGrant) keepRolledPrice(before *grantBooks, amount, price int64) {
	books := new(*grant.Books)
	rolled := grant.Remaining - amount
	books.Rolled = &creditRate{Money: before.Deferred, Credits: rolled}
	books.Rate.Money = price
	books.Rate.Credits = amount
	grant.Books = books
}

// endRolledPrice merges the grant's two rates into one at the end of a period. Credits that roll over a second time get
// that rate.
func (change *Change) endRolledPrice(grant *CreditGrant) {
	if grant.Books == nil || grant.Books.Rolled == nil {
		return
	}
	change.bookGrant(grant)
	books := new(*grant.Books)
	books.Rolled = nil
	if grant.Remaining > books.Rate.Credits {
		books.Rate.Money = books.Deferred
		books.Rate.Credits = grant.Remaining
	}
	grant.Books = books
}

// revalueRolled adds money to the credits that have rolled into the open period.
func (change *Change) revalueRolled(difference int64) {
	grant := change.PlanGrant()
	// Without a rate of their own, the rolled-over credits have the period's rate.
	if grant.Books.Rolled == nil {
		change.revalue(difference)
		return
	}
	change.bookGrant(grant)
	grant.Books = new(*grant.Books)
	grant.Books.Rolled = new(*grant.Books.Rolled)
	grant.Books.Rolled.Money = max(0, saturate.Add(grant.Books.Rolled.Money, difference))
	change.reprice(grant, grant.Books.Rate, difference)
}
