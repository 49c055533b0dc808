package credit

import (
	"testing"
)

func TestGrantsPayByPriorityThenExpiryThenAge(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "old", Amount: 10, Priority: 50})
	c.grant(CreditTerms{ID: "new", Amount: 10, Priority: 50})
	c.grant(CreditTerms{ID: "dated", Amount: 10, Priority: 50, ExpiresAt: c.now + minute})
	c.grant(CreditTerms{ID: "first", Amount: 10, Priority: 10})
	c.use(15)
	c.has(25, "old active 0/0/0/10", "new active 0/0/0/10", "dated active 5/0/0/5", "first depleted 10/0/0/0")
	c.use(10)
	c.has(15, "old active 5/0/0/5", "new active 0/0/0/10", "dated depleted 10/0/0/0", "first depleted 10/0/0/0")
}

func TestUsageIsPaidBeforeItsGrantExpires(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "paid", Amount: 500})
	c.grant(CreditTerms{ID: "trial", Amount: 100, ExpiresAt: c.now + minute})
	c.use(60)
	c.waitUntil(c.now + minute)
	c.use(7)
	c.has(493, "paid active 7/0/0/493", "trial expired 60/40/0/0")
}

func TestTheNextGrantPaysAnOverdraft(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "a", Amount: 100})
	c.use(130)
	c.has(-30, "a depleted 100/0/0/0")
	c.grant(CreditTerms{ID: "b", Amount: 20})
	c.grant(CreditTerms{ID: "c", Amount: 50, ExpiresAt: c.now + minute})
	c.waitUntil(c.now + minute)
	c.has(0, "a depleted 100/0/0/0", "b depleted 20/0/0/0", "c expired 10/40/0/0")
}
