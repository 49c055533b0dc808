package credit

import (
	"testing"
	"time"
)

func TestACallPrefersTheGrantsOfItsAdmission(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "pack", Amount: 100, Priority: 50})
	admitted := c.reserve(30)
	c.waitUntil(c.now + minute)
	c.grant(CreditTerms{ID: "promotion", Amount: 100, Priority: 1})
	c.settle(admitted, 30)
	c.has(170, "pack active 30/0/0/70", "promotion active 0/0/0/100")
}

func TestOverlappingLeftoversCoverARowOnce(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "a", Amount: 500, Renews: monthly})
	c.grant(CreditTerms{ID: "b", Amount: 500, Renews: monthly})
	admitted := c.reserve(800)
	c.waitUntil(day(time.February, 1))
	c.equal("covered", c.Covered, 800)
	c.settle(admitted, 800)
	c.has(1000, "a active 500/0/0/500", "b active 300/200/0/500")
}

func TestARefundOfAnEndedPeriodExpires(t *testing.T) {
	c := newCustomer(t)
	c.grant(CreditTerms{ID: "monthly", Amount: 100, Renews: monthly})
	paid := c.settle(c.now, 40)
	c.waitUntil(day(time.February, 1))
	c.settle(c.now, 50)
	c.use(-40)
	c.Refund(paid[0].By, 40, 0, c.now)
	c.has(50, "monthly active 50/100/0/50")
}
