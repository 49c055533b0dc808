package credit

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/plan"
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

func TestARefundPaysTheDebitOfAPackThatHasLapsed(t *testing.T) {
	for status, lapse := range map[string]func(*customer){
		"voided 0/0/300/0":  func(c *customer) { c.Void(c.Find("pack"), c.now) },
		"expired 0/300/0/0": func(c *customer) { c.waitUntil(c.now + minute) },
	} {
		for _, lapsesFirst := range []bool{false, true} {
			c := newCustomer(t)
			c.grant(CreditTerms{ID: "pack", Amount: 1000, ExpiresAt: c.now + minute, Price: dollars(10)})
			payer := c.settle(c.now, 600)[0].By
			if lapsesFirst {
				lapse(c)
				c.Arrange()
			}
			c.ReclaimLapsed(c.Find("pack"), 700, c.now)
			c.Debit(DebitTerms{ID: "chargeback", Amount: 700, Grant: "pack"})
			if !lapsesFirst {
				lapse(c)
			}
			c.Debit(DebitTerms{ID: "unrelated", Amount: 50})
			for range 3 {
				c.use(-200)
				c.Refund(payer, 200, 0, c.now)
			}
			c.has(-50, "pack "+status)
			c.equal("debited", c.Find("pack").Debited, 700)
		}
	}
}

func TestOnlyThisPeriodsDebitsLowerWhatARenewingGrantHas(t *testing.T) {
	for _, begin := range []func(*customer){
		func(c *customer) { c.grant(CreditTerms{ID: "monthly", Amount: 100, Renews: monthly}) },
		func(c *customer) { c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100})) },
	} {
		c := newCustomer(t)
		begin(c)
		c.Debit(DebitTerms{ID: "first", Amount: 130})
		c.equal("January's debits", c.LiveDebits(), 130)
		c.waitUntil(day(time.February, 2))
		c.equal("February's debits", c.LiveDebits(), 30)
		c.waitUntil(day(time.March, 2))
		c.equal("March's debits", c.LiveDebits(), 0)
	}
}
