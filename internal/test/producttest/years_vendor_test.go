package producttest

import (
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

func (v *vendorLife) visit() {
	v.closeMonths()
	for _, c := range v.customers {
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
		periods := 1 + c.plan.number(now) - c.plan.number(c.joined)
		if g := decoded[client.CreditGrant](v.do("GET "+c.budget+"/credit-grants/plan", nil)); g.Granted != periods*planCredits {
			v.fail("the plan %v has granted %d in %d periods", c.plan.cadence(), g.Granted, periods)
		}
	}
}
