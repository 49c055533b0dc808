package credit

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/plan"
)

func TestRolledOverCreditsAreEarnedAtTheirOwnPrice(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("cheap", plan.Allowance{Amount: 1000, RollOver: 400, Price: dollars(10)}))
	c.use(600)
	dear := monthlyPlan("dear", plan.Allowance{Amount: 900, RollOver: 400, Price: dollars(45)})
	c.subscribe(dear) // It has fewer credits, so it begins in February.
	c.waitUntil(day(time.February, 1))
	c.use(500)
	c.equal("earned", c.books().Money.Earned, (6+4+5)*dollar)
}

func TestAnUpgradeGivesThePeriodOnePrice(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("small", plan.Allowance{Amount: 2000, Price: dollars(20)}))
	c.use(2000)
	c.subscribe(monthlyPlan("large", plan.Allowance{Amount: 12000, Price: dollars(60)}))
	c.equal("earned", c.books().Money.Earned, 10*dollar)
	c.equal("deferred", c.books().Money.Sum(), 50*dollar)
}

func TestOverageIsOpenUntilItIsSold(t *testing.T) {
	c := newCustomer(t)
	request := monthlyPlan("pro", plan.Allowance{Amount: 100, OveragePrice: plan.UnitPrice{Price: dollars(1)}})
	request.OverageLimit = 500
	c.subscribe(request)
	c.use(130)
	c.equal("open overage", c.books().OpenOverage, 30*dollar)
	c.waitUntil(day(time.February, 1))
	c.equal("open overage", c.books().OpenOverage, 0)
	c.equal("earned", c.books().Money.Earned, 30*dollar)
}
