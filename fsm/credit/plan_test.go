package credit

import (
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/plan"
)

func TestLeasesEndWhenARenewalLowersTheLimit(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("large", plan.Allowance{Amount: 1000}))
	c.subscribe(monthlyPlan("small", plan.Allowance{Amount: 100}))
	c.equal("expires", c.Expires, day(time.February, 1))
}

func TestARunningCallDrawsOnRollOverBeforeAPack(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100, RollOver: 100}))
	c.grant(CreditTerms{ID: "pack", Amount: 100, Priority: 50})
	admitted := c.reserve(60)
	c.waitUntil(day(time.February, 1))
	c.settle(admitted, 60)
	c.has(240, "plan~1 active 60/0/0/140", "pack active 0/0/0/100")
}

func TestWhatADebitOwesIsNotOverage(t *testing.T) {
	c := newCustomer(t)
	request := monthlyPlan("pro", plan.Allowance{Amount: 100})
	request.OverageLimit = 500
	c.subscribe(request)
	c.use(130)
	c.Draw()
	c.Debit(DebitTerms{ID: "chargeback", Amount: 50})
	c.waitUntil(day(time.February, 1))
	c.equal("overage", c.Closing[0].Overage, 30)
	c.equal("balance", c.Net-c.Used, 50)
}

func TestALongPauseKeepsTheAllowance(t *testing.T) {
	c := newCustomer(t)
	request := monthlyPlan("pro", plan.Allowance{Amount: 100})
	c.subscribe(request)
	request.Paused = true
	c.subscribe(request)
	c.has(0, "plan~1 depleted 0/0/100/0")
	c.waitUntil(day(time.January, 20))
	request.Paused = false
	c.subscribe(request)
	c.has(100, "plan~1 active 0/0/0/100")
}

func TestOpeningUsageThatTheBudgetHasCountedDoesNotCountAgain(t *testing.T) {
	c := newCustomer(t)
	created := c.now
	c.grant(CreditTerms{ID: "monthly", Amount: 100, Renews: monthly})
	c.use(30)
	c.waitUntil(day(time.January, 10))
	c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100}))
	c.equal("uncounted", c.BeginOpening(created, 45), 15)
}

func TestBudgetsBelowAnAlignedPlanFollowAnExtension(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100}))
	c.EditPlan().Aligned = true
	c.ExtendPeriod(day(time.February, 15))
	c.FollowStep(plan.Step{})
	c.equal("anchor", c.Plan.CadenceBelow().Anchor, day(time.February, 15))
}

func TestLateUsageDrawsOnTheExpiredCreditsThatNoRowCountsOn(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100}))
	c.reserve(70)
	c.waitUntil(day(time.February, 1) + minute)
	c.reportLate(day(time.January, 31), 50)
	c.has(80, "plan~1 active 50/70/0/80")
}

func TestLateUsageDoesNotDrawOnWithheldCredits(t *testing.T) {
	c := newCustomer(t)
	request := monthlyPlan("pro", plan.Allowance{Amount: 100})
	c.subscribe(request)
	c.waitUntil(day(time.January, 10))
	request.Paused = true
	c.subscribe(request)
	c.reportLate(day(time.January, 5), 30)
	c.has(-30, "plan~1 depleted 0/0/100/0")
}

func TestAPeriodWaitsDuringARestore(t *testing.T) {
	c := newCustomer(t)
	c.subscribe(monthlyPlan("pro", plan.Allowance{Amount: 100}))
	c.IsRestoring = true
	c.waitUntil(day(time.February, 1))
	c.equal("periods written", int64(len(c.Periods)), 0)
	c.reportLate(day(time.January, 31), 30)
	c.FinishPeriods(func(*ClosingPeriod) bool { return true })
	c.equal("used in January", c.Periods[0].Used, 30)
}
