package producttest

import (
	"fmt"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/client"
)

const planCredits = 1000

// vendorLife has customers whose allowance renews, and who buy packs that expire.
type vendorLife struct {
	*accountLife
	customers []*customerLife
}

type customerLife struct {
	id, budget string
	plan       schedule
	joined     time.Time
	moved      time.Time       // from its grant onto a plan; zero: not yet
	planUsed   map[int64]int64 // by period
	packs      []creditPack    // the first to expire first
}

type creditPack struct {
	left    int64
	expires time.Time
}

func newVendorLife(l *life, zone *time.Location, plans []schedule) *vendorLife {
	v := &vendorLife{accountLife: newAccountLife(l, "vendor", "credits", zone)}
	l.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit"}}})
	for _, plan := range plans {
		c := &customerLife{id: "per-" + plan.every, plan: plan, joined: time.Now(), planUsed: map[int64]int64{}}
		c.budget = v.addBudget(c.id, 0, "never")
		v.do("PUT "+c.budget+"/credit-grants/plan", object{"amount": planCredits, "priority": 1, "renews": plan.cadence()})
		v.customers = append(v.customers, c)
	}
	return v
}

func (c *customerLife) balance() int64 {
	c.packs = slices.DeleteFunc(c.packs, func(p creditPack) bool { return !p.expires.After(time.Now()) })
	left := planCredits - c.planUsed[c.plan.number(time.Now())]
	for _, p := range c.packs {
		left += p.left
	}
	return left
}

func (c *customerLife) spend(amount int64) {
	period := c.plan.number(time.Now())
	paid := min(amount, planCredits-c.planUsed[period])
	c.planUsed[period] += paid
	for i := range c.packs {
		part := min(amount-paid, c.packs[i].left)
		c.packs[i].left -= part
		paid += part
	}
}

// moveOntoPlan must not change the balance or the billing day, however often it is done.
func (v *vendorLife) moveOntoPlan(c *customerLife) {
	cadence := c.plan.cadence()
	delete(cadence, "anchor")
	v.do("PUT /policies/"+c.id, object{"allowance": object{"capability": "credits", "amount": planCredits, "cadence": cadence}})
	v.do("PUT /entities/"+c.id+"/plan", object{"plan": c.id})
	if c.moved.IsZero() {
		c.moved = time.Now()
	}
}

// checkPeriods compares the latest closed periods with what was spent in them.
func (v *vendorLife) checkPeriods(c *customerLife) {
	const most = 5
	rows := decoded[client.List[client.PlanPeriod]](v.do(fmt.Sprint("GET /entities/", c.id, "/plan/periods?limit=", most), nil)).Items
	present := c.plan.number(time.Now())
	if want := min(most, present-c.plan.number(c.moved)); int64(len(rows)) != want {
		v.fail("the plan %v lists %d closed periods, want %d", c.plan.cadence(), len(rows), want)
	}
	for i, row := range rows {
		if period := present - 1 - int64(i); c.plan.number(row.Start) != period || row.Expired != planCredits-c.planUsed[period] {
			v.fail("the plan %v has closed %+v, and %d were used of it", c.plan.cadence(), row, c.planUsed[period])
		}
	}
}

func (v *vendorLife) visit() {
	v.closeMonths()
	for _, c := range v.customers {
		if isOld := time.Since(c.joined) > 400*oneDay; isOld && v.rand.IntN(8) == 0 {
			v.moveOntoPlan(c)
		}
		if v.rand.IntN(5) == 0 {
			p := creditPack{500, time.Now().Add(time.Duration(1+v.rand.IntN(365)) * oneDay).Truncate(time.Minute)}
			v.do("PUT "+c.budget+"/credit-grants/"+v.newID(), object{"amount": p.left, "expires_at": p.expires})
			c.packs = append(c.packs, p)
			slices.SortStableFunc(c.packs, func(a, b creditPack) int { return a.expires.Compare(b.expires) })
		}
		left := c.balance()
		amount := min(left, 1+v.rand.Int64N(planCredits))
		v.call(c.id, left, amount)
		c.spend(amount)
	}
	balances, now := v.balances(), time.Now()
	for _, c := range v.customers {
		b := balances[c.budget]
		if *b.CreditRemaining != c.balance() || !c.plan.endsAt(now, b.NextRenewal.At) {
			v.fail("the plan %v renews at %v, and has %d, want %d", c.plan.cadence(), b.NextRenewal.At, *b.CreditRemaining, c.balance())
		}
		if !c.moved.IsZero() {
			v.checkPeriods(c)
			continue
		}
		periods := 1 + c.plan.number(now) - c.plan.number(c.joined)
		if g := decoded[client.CreditGrant](v.do("GET "+c.budget+"/credit-grants/plan", nil)); g.Granted != periods*planCredits {
			v.fail("the plan %v has granted %d in %d periods", c.plan.cadence(), g.Granted, periods)
		}
	}
}
