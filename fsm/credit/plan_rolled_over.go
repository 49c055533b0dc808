package credit

import "github.com/bursar-dev/bursar/internal/saturate"

// From Version11 on, credits that have rolled over keep their price, and go before the period's own. So of what a plan's
// grant holds, all up to Rate.Credits is the period's own, and the rest has rolled over:
//
//	400 roll over at $0.01, and the period has 1,000 for $50
//	500 are used: earned $4 + $5, deferred $45

// worth returns the money of n credits that the grant holds, or has held, on top of some others.
func (b *grantBooks) worth(others, n int64) int64 {
	if b.Rolled == nil {
		return b.Rate.of(n)
	}
	own := b.ownAmong(others, n)
	return b.Rate.of(own) + b.Rolled.of(n-own)
}

// ownAmong returns how many of n credits on top of some others are the period's own. n may be negative.
func (b *grantBooks) ownAmong(others, n int64) int64 {
	if b.Rolled == nil {
		return n
	}
	return min(others+n, b.Rate.Credits) - min(others, b.Rate.Credits)
}

// keepRolledPrice follows a period's first sale, before which the grant had held credits and deferred money.
func (g *CreditGrant) keepRolledPrice(before *grantBooks, amount, price int64) {
	books, rolled := new(*g.Books), g.Remaining-amount
	books.Rolled = &creditRate{Money: before.Deferred, Credits: rolled}
	books.Rate.Money, books.Rate.Credits = price, amount
	g.Books = books
}

// endRolledPrice leaves the grant one rate at the end of a period. Credits that roll over a second time share it.
func (x *Change) endRolledPrice(g *CreditGrant) {
	if g.Books == nil || g.Books.Rolled == nil {
		return
	}
	x.bookGrant(g)
	books := new(*g.Books)
	books.Rolled = nil
	if g.Remaining > books.Rate.Credits {
		books.Rate.Money, books.Rate.Credits = books.Deferred, g.Remaining
	}
	g.Books = books
}

// revalueRolled adds money to the credits that have rolled into the open period.
func (x *Change) revalueRolled(difference int64) {
	g := x.PlanGrant()
	if g.Books.Rolled == nil { // they share the period's rate, or are all that it has
		x.revalue(difference)
		return
	}
	x.bookGrant(g)
	g.Books = new(*g.Books)
	g.Books.Rolled = new(*g.Books.Rolled)
	g.Books.Rolled.Money = max(0, saturate.Add(g.Books.Rolled.Money, difference))
	x.reprice(g, g.Books.Rate, difference)
}
