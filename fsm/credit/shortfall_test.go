package credit

import (
	"testing"
)

// This is the example in shortfall.go.

func TestAShortfallCountsLaterCallsAndSalesBack(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "kept", Amount: 1000})
	saved := c.Position(c.now, nil)
	saved.Balance += 500
	saved.Balances = append(saved.Balances, GrantBalance{ID: "lost", Until: saved.Balances[0].Until, Remaining: 500})
	c.waitUntil(c.now + minute)
	c.use(300)
	c.grant(CreditTerms{ID: "later", Amount: 200})

	shortfall := c.Shortfall(&saved, &Activity{Now: c.now, Calls: 300, Grants: c.Grants})
	c.equal("shortfall", shortfall.Amount, 500)
	c.equal("to give back", shortfall.Rest(), 500)

	c.grant(CreditTerms{ID: ReturnedPrefix + "1", Amount: 500})
	shortfall = c.Shortfall(&saved, &Activity{Now: c.now, Calls: 300, Grants: c.Grants})
	c.equal("to give back a second time", shortfall.Rest(), 0)
}

func TestANewRefundOfExpiredCreditsIsNoShortfall(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "trial", Amount: 100, ExpiresAt: c.now + minute})
	paid := c.settle(c.now, 40)
	c.waitUntil(c.now + 2*minute)
	saved := c.Position(c.now, c.Ended)
	c.use(-40)
	c.Refund(paid[0].By, 40, 0, c.now)
	c.equal("shortfall", c.Shortfall(&saved, &Activity{Now: c.now, Refunds: paid, Grants: c.Ended}).Amount, 0)
}
