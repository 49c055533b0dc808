package credit

import (
	"testing"
)

func TestADebitTakesTheCreditsThatWouldBeSpentLast(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "promotion", Amount: 100, Priority: 1})
	c.grant(CreditTerms{ID: "pack", Amount: 100, Priority: 50})
	c.Debit(DebitTerms{ID: "first", Amount: 120})
	c.has(80, "promotion active 0/0/0/80", "pack depleted 0/0/0/0")
	c.Debit(DebitTerms{ID: "second", Amount: 100})
	c.equal("owed", c.Owed, 20)
}

func TestAChargebackTakesExpiredCreditsOnceAndForGood(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "disputed", Amount: 100, ExpiresAt: c.now + minute})
	c.grant(CreditTerms{ID: "other", Amount: 500})
	admitted := c.reserve(30)
	c.waitUntil(c.now + minute)
	c.ReclaimLapsed(c.Find("disputed"), 100, c.now)
	c.Debit(DebitTerms{ID: "chargeback", Amount: 100, Grant: "disputed"})
	c.has(500, "disputed expired 0/0/0/0", "other active 0/0/0/500")
	c.settle(admitted, 30)
	c.has(470, "disputed expired 0/0/0/0", "other active 30/0/0/470")
}
