package credit

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/plan"
)

const (
	dollar = 1_000_000
	minute = 60_000
)

var monthly = &period.Cadence{Every: period.EveryMonth}

// day returns the start of a day of 2027.
func day(month time.Month, number int) int64 {
	return time.Date(2027, month, number, 0, 0, 0, 0, time.UTC).UnixMilli()
}

func dollars(n int64) plan.Price { return plan.Price{Millionths: n * dollar, Known: true} }

// customer takes a Change through the steps that log entries would, from 1 January on.
type customer struct {
	*Change
	t   *testing.T
	now int64
}

func newCustomer(t *testing.T) *customer {
	c := &customer{t: t, now: day(time.January, 1)}
	c.Change = (&Credits{Timezone: "UTC"}).Change(period.Newest(), 0, 0)
	c.Rules, c.Version = EntryRules, math.MaxUint8
	c.OpenMonth(c.now)
	c.Arrange()
	return c
}

func (c *customer) grant(terms CreditTerms) { c.Add(terms, c.now) }

// use adds usage without drawing it, as most events do.
func (c *customer) use(amount int64) { c.Used += amount }

func (c *customer) waitUntil(at int64) {
	c.now = at
	c.CatchUp(at)
	c.Draw()
	c.CloseLeftovers()
}

// reserve makes a reservation's row, and returns when its call was admitted.
func (c *customer) reserve(amount int64) (admitted int64) {
	c.held += amount
	c.Hold(c.now, amount)
	return c.now
}

// settle pays for a call that was admitted at a time.
func (c *customer) settle(admitted, amount int64) []Payment {
	c.Draw()
	return c.Spend(amount, 1, func(payer PayerPeriod) bool { return payer.Contains(admitted) }, 0)
}

// reportLate pays for an event of an earlier time that had no reservation.
func (c *customer) reportLate(at, amount int64) {
	c.Draw()
	c.Spend(amount, 1, func(PayerPeriod) bool { return false }, c.LateAt(at, 0, false, c.now))
}

// monthlyPlan returns a request for a plan with one seat.
func monthlyPlan(name string, terms plan.Allowance) plan.Request {
	terms.Cadence = *monthly
	return plan.Request{Choice: plan.Choice{Plan: name, Quantity: 1, Terms: terms}, Anchor: new(day(time.January, 1))}
}

func (c *customer) subscribe(request plan.Request) {
	c.Draw()
	c.FollowStep(c.EditPlan().Set(request, c.Zones, c.now))
}

// books returns the sums of all months.
func (c *customer) books() (sum GrantMonth) {
	c.Draw()
	c.BookRevenue()
	for _, month := range append(slices.Clone(c.Closed), c.Month) {
		for _, grant := range month.Grants {
			sum.Money.Add(grant.Money)
			sum.OpenOverage += grant.OpenOverage
		}
	}
	return sum
}

// has fails unless the balance is as given, and the grants, oldest first, are "id status used/expired/voided/remaining".
func (c *customer) has(balance int64, want ...string) {
	c.t.Helper()
	c.Draw()
	var got []string
	for seq := range c.Made {
		grant := c.Grant(int64(seq + 1))
		got = append(got, fmt.Sprintf("%s %s %d/%d/%d/%d",
			grant.ID, grant.Status(), grant.Used, grant.Expired, grant.Voided, grant.Remaining))
	}
	if c.Net-c.Used != balance || !slices.Equal(got, want) {
		c.t.Fatalf("a balance of %d in %q\nwant %d in %q", c.Net-c.Used, got, balance, want)
	}
}

func (c *customer) equal(what string, got, want int64) {
	c.t.Helper()
	if got != want {
		c.t.Fatalf("%s: %d, want %d", what, got, want)
	}
}
