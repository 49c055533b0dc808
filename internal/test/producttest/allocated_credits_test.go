package producttest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
)

// dividedPlan is a customer with ten seats of 1,000 requests. Each of its teams has one user, and may get an allocation.
type dividedPlan struct {
	*office
	id      string
	plan    object
	admin   string // the token of its embedded view
	serial  int
	history []string
}

var dividedTeams = []string{"sales", "support", "others"}

func newDividedPlan(o *office, id string) *dividedPlan {
	c := &dividedPlan{office: o, id: id, plan: object{"plan": "seats", "quantity": 10}}
	entities := []object{{"id": id, "type": "org"}}
	for _, team := range dividedTeams {
		entities = append(entities, object{"id": id + team, "type": "team", "parent": id})
		entities = append(entities, object{"id": id + team + "-user", "type": "team", "parent": id + team})
	}
	o.put("/entities", object{"entities": entities})
	o.put("/policies/seats", object{"allowance": object{"capability": "requests", "amount": 1000, "cadence": "month"}})
	c.changePlan("anchor", time.Now().Truncate(time.Second))
	c.openView()
	return c
}

func (c *dividedPlan) openView() {
	permissions := []string{"entity:read", "assignment:read", "assignment:write", "usage:read", "alert:read"}
	view := object{"entity": c.id, "capabilities": []string{"requests"}, "permissions": permissions}
	c.admin = decoded[struct{ Token string }](c.do("POST "+officePath+"/embeds", view)).Token
}

func (c *dividedPlan) note(args ...any) { c.history = append(c.history, fmt.Sprintln(args...)) }

func (c *dividedPlan) changePlan(field string, value any) {
	c.note("plan", field, value)
	c.plan[field] = value
	c.put("/entities/"+c.id+"/plan", c.plan)
}

// credit makes one of the credit-grants or credit-debits.
func (c *dividedPlan) credit(kind string, body object) {
	c.note(kind, body)
	c.serial++
	c.put(fmt.Sprint("/assignments/", c.balanceOf("").Assignment, "/", kind, "/n", c.serial), body)
}

func (c *dividedPlan) inView(method, path string, body any) httpReply {
	return c.send(httpCall{method: method, target: officePath + path, body: body, token: c.admin})
}

// allocate returns the status with which the customer's admin is answered.
func (c *dividedPlan) allocate(team string, limit int64, every string) int {
	budget := object{"entity": c.id + team, "capability": "requests", "limit": limit, "cadence": every, "mode": "allocated"}
	reply := c.inView("PUT", "/assignments", object{"assignments": []object{budget}})
	c.note("allocate", team, limit, every, reply.status)
	return reply.status
}

// balanceOf returns the budget of a team, or for "" of the customer. It is nil if there is none.
func (c *dividedPlan) balanceOf(team string) *client.Balance {
	all := decoded[client.List[client.Balance]](c.do("GET "+officePath+"/balances?entity="+c.id+team, nil)).Items
	if len(all) == 0 {
		return nil
	}
	return &all[0]
}

func (c *dividedPlan) call(team string, amount int64) object {
	return object{"account": "office", "entities": []string{c.id + team + "-user"}, "usage": object{"requests": amount}}
}

// record ingests an event without a check, and returns its id.
func (c *dividedPlan) record(team string, amount int64, at time.Time) string {
	c.note("record", team, amount, at)
	c.serial++
	event := c.call(team, amount)
	event["id"] = fmt.Sprint(c.id, "-", c.serial)
	event["at"] = at
	c.ingest(event)
	time.Sleep(time.Second)
	return event["id"].(string)
}

func (c *dividedPlan) ask(team string, amount int64) client.CheckResponse {
	call := c.call(team, amount)
	call["wait_ms"] = 5000
	return c.check(call)
}

func (c *dividedPlan) wantLeft(team string, left int64) {
	c.t.Helper()
	isRefused := left > 0 && !c.ask(team, left).Allowed
	if more := c.ask(team, left+1); isRefused || more.Allowed {
		c.t.Fatalf("%s should have %d left. That is refused: %v, and one more is allowed: %v. After %q", team, left, isRefused, more.Allowed, c.history)
	}
}

func (c *dividedPlan) shortAlerts() (n int) {
	for _, alert := range decoded[client.List[client.Alert]](c.inView("GET", "/alerts?limit=1000", nil)).Items {
		if alert.Event == "credit.allocations_short" {
			n++
		}
	}
	return n
}

// renew lets the plan's period pass while the node is down.
func (c *dividedPlan) renew() {
	c.note("renewal")
	c.restartAt(c.balanceOf("").NextRenewal.At.Add(time.Minute), true)
	c.openView()
}

func TestSalesHasItsPartOfAPlanThroughSalesAndRenewals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice(t)
		downgrade := func(seats int) func(*dividedPlan) {
			return func(c *dividedPlan) {
				c.changePlan("quantity", seats)
				c.renew()
			}
		}
		for i, row := range []struct {
			change        func(*dividedPlan)
			sales, others int64
			alerts        int
		}{
			{func(*dividedPlan) {}, 6000, 4000, 0},
			{func(c *dividedPlan) { c.credit("credit-grants", object{"amount": 5000}) }, 6000, 9000, 0},
			{func(c *dividedPlan) { c.credit("credit-debits", object{"amount": 2000}) }, 6000, 2000, 0},
			{func(c *dividedPlan) { c.credit("credit-debits", object{"amount": 5000}) }, 5000, 0, 1},
			{func(c *dividedPlan) { c.changePlan("overage_limit", 1000) }, 6000, 5000, 0},
			{func(c *dividedPlan) { c.record("others", 4500, time.Now()) }, 5500, 0, 1},
			{downgrade(15), 6000, 9000, 0},
			{downgrade(8), 6000, 2000, 0},
			{downgrade(5), 5000, 0, 1},
		} {
			if i == 5 { // from now on a plan lives in a default's budget
				nothing := object{"capability": "requests", "limit": 0, "cadence": "never"}
				o.put("/defaults/no-plan", object{"type": "org", "budgets": []object{nothing}})
			}
			c := newDividedPlan(o, fmt.Sprint("c", i))
			if tooMuch, fits := c.allocate("sales", 10_001, "month"), c.allocate("sales", 6000, "month"); tooMuch != 409 || fits != 200 {
				t.Fatalf("10,001 and 6,000 of 10,000 get %d and %d", tooMuch, fits)
			}
			if status := c.allocate("sales-user", 10, "day"); status != 409 {
				t.Errorf("a daily allocation within a monthly one gets %d", status)
			}
			row.change(c)
			c.wantLeft("sales", row.sales)
			c.wantLeft("others", row.others)
			if alerts := c.shortAlerts(); alerts != row.alerts {
				t.Errorf("after %q, the admin sees %d alerts, want %d", c.history, alerts, row.alerts)
			}
			if refusal := c.ask("others", 1_000_000); refusal.Code != client.CodeBudgetExhausted {
				t.Errorf("after %q, a large call gets %+v", c.history, refusal)
			}
			c.inView("DELETE", "/assignments/"+c.balanceOf("sales").Assignment, nil)
			c.wantLeft("others", row.sales+row.others)
			if followsDefault := c.balanceOf("").Default != ""; followsDefault != (i >= 5) {
				t.Errorf("the balance of customer %d follows a default: %v", i, followsDefault)
			}
		}
		o.verify("office")
	})
}

// keptAndLeft returns what the allocations have left together, and what the balance has.
func (c *dividedPlan) keptAndLeft() (kept, left int64) {
	for _, team := range dividedTeams {
		if b := c.balanceOf(team); b != nil {
			kept += *b.Available
		}
	}
	return kept, *c.balanceOf("").Available
}

// judge is the oracle. An allocation that the balance covers is never refused for others' usage, and the others are
// refused only for what is set aside.
func (c *dividedPlan) judge() {
	c.t.Helper()
	kept, left := c.keptAndLeft()
	for _, team := range dividedTeams {
		if b := c.balanceOf(team); b != nil {
			c.wantLeft(team, min(*b.Available, left))
		} else {
			c.wantLeft(team, max(0, left-kept))
		}
	}
	if kept > left && c.shortAlerts() == 0 {
		c.t.Fatalf("%d are left of %d that are set aside, and nobody is told. After %q", left, kept, c.history)
	}
}

func TestAnAllocationThatTheBalanceCoversIsNeverRefused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dice := rand.New(rand.NewPCG(*firstSeed, 0))
		c := newDividedPlan(newOffice(t), "globex")
		every := map[string]string{"sales": "month", "support": "minute"}
		amount := func() int64 { return 1 + dice.Int64N(2500) }
		anyTeam := func() string { return dividedTeams[dice.IntN(3)] }
		allocate := func(team string) {
			kept, _ := c.keptAndLeft()
			unspent := *c.balanceOf("").CreditRemaining
			status := c.allocate(team, amount(), every[team])
			if after, _ := c.keptAndLeft(); status != http.StatusConflict && status != http.StatusOK || after > max(kept, unspent) {
				t.Fatalf("%d are set aside of %d, with the status %d. After %q", after, unspent, status, c.history)
			}
		}
		spend := func(team string) { c.record(team, amount(), time.Now()) }
		steps := []func(){
			func() { allocate("sales") },
			func() { allocate("support") },
			func() { spend("sales") },
			func() { spend(anyTeam()) },
			func() { c.record("support", amount(), time.Now().Add(-time.Minute)) },
			func() {
				event := c.record(anyTeam(), amount(), time.Now())
				c.do("POST "+officePath+"/adjustments", object{"id": event, "event_id": event, "kind": "void"})
			},
			func() { c.changePlan("quantity", 4+dice.IntN(12)) },
			func() { c.changePlan("overage_limit", dice.IntN(2)*1000) },
			func() { c.credit("credit-debits", object{"amount": amount()}) },
			func() { c.credit("credit-grants", object{"amount": amount(), "expires_at": time.Now().Add(time.Hour)}) },
			func() { c.changePlan("anchor", time.Now().AddDate(0, 0, 2+dice.IntN(20)).Truncate(time.Second)) },
			func() {
				c.changePlan("paused", true)
				c.judge()
				c.changePlan("paused", false)
			},
			func() { // a period ends by the clock alone, also after a restart
				c.record("support", 1+dice.Int64N(100), time.Now())
				c.note("a minute passes")
				c.restartAt(time.Now().Truncate(time.Minute).Add(50*time.Second), true)
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(61 * time.Second)))
			},
			c.renew,
		}
		allocate("sales")
		allocate("support")
		for _, step := range slices.Concat(dice.Perm(len(steps)), dice.Perm(len(steps)), dice.Perm(len(steps))) {
			if time.Now().Second() > 30 { // so that no period ends while the oracle reads
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(61 * time.Second)))
			}
			c.openView() // it lasts 15 minutes
			steps[step]()
			c.judge()
		}
		c.verify("office")
	})
}
