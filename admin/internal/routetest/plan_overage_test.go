package routetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const customersPlan = "/v1/accounts/acme/entities/alice/plan"

func newMeteredCustomer(t *testing.T, terms string) *admintest.Walk {
	w := admintest.NewWalk(t)
	for id, price := range map[string]string{"metered": `,"overage_price":0.02`, "yearly": `,"overage_price":0.01`, "flat": ""} {
		w.Must("PUT", "/v1/accounts/acme/policies/"+id, `{"allowance":{"capability":"tokens","amount":10000,"cadence":"month"`+price+`}}`)
	}
	w.Must("PUT", customersPlan, `{"plan":"metered"`+terms+`}`)
	return w
}

func TestOverageEndsWithItsPrice(t *testing.T) {
	t.Parallel()
	past := time.Now().Add(-time.Minute).Format(time.RFC3339)
	for _, c := range []struct {
		edit string
		want int64
	}{
		{`"only":["plan"],"body":{"plan":"flat"}`, 0},
		{`"from":{"plan":"metered"},"body":{"plan":"flat"}`, 0},
		{`"only":["plan"],"body":{"plan":"yearly"}`, 500},
		{`"only":["quantity"],"body":{"plan":"flat","quantity":2}`, 500},
		{`"only":["plan","overage_limit"],"body":{"plan":"flat","overage_limit":500}`, 500},
		{`"from":{"plan":"metered","overage_limit":500},"body":{"plan":"flat","overage_limit":500}`, 0},
		{`"from":{"plan":"metered"},"body":{"plan":"flat","overage_limit":500}`, 500},
		{`"only":["then"],"body":{"plan":"","then":{"plan":"flat","at":"` + past + `"}}`, 0},
		{`"only":["then"],"body":{"plan":"","then":{"plan":"yearly","at":"` + past + `"}}`, 500},
		{`"only":["then"],"body":{"plan":"","then":{"plan":"flat","overage_limit":70,"at":"` + past + `"}}`, 70},
	} {
		w := newMeteredCustomer(t, `,"overage_limit":500`)
		r := w.Must("POST", "/v1/edit", `{"method":"PUT","path":"`+customersPlan+`",`+c.edit+`}`)
		if got := admintest.Decoded[client.EntityPlan](t, r.Body).OverageLimit; got != c.want {
			t.Errorf("%s leaves an overage limit of %d, want %d", c.edit, got, c.want)
		}
	}
}

func TestOverageEndsWithItsPriceAfterACancellation(t *testing.T) {
	t.Parallel()
	for plan, want := range map[string]int64{"flat": 0, "yearly": 500} {
		w := newMeteredCustomer(t, `,"overage_limit":500`)
		w.Must("PUT", customersPlan, `{"plan":"","overage_limit":500}`)
		r := w.Must("POST", "/v1/edit", `{"method":"PUT","path":"`+customersPlan+`","only":["plan"],"body":{"plan":"`+plan+`"}}`)
		if got := admintest.Decoded[client.EntityPlan](t, r.Body).OverageLimit; got != want {
			t.Errorf("on %s the overage limit is %d, want %d", plan, got, want)
		}
	}
}

func TestOverageWithoutAPriceStaysThroughACancellation(t *testing.T) {
	t.Parallel()
	w := newMeteredCustomer(t, "")
	const bob = "/v1/accounts/acme/entities/bob/plan"
	w.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"bob","type":"user"}]}`)
	w.Must("PUT", bob, `{"plan":"flat","overage_limit":500}`)
	w.Must("PUT", bob, `{"plan":"","overage_limit":500}`)
	r := w.Must("POST", "/v1/edit", `{"method":"PUT","path":"`+bob+`","only":["plan"],"body":{"plan":"flat"}}`)
	if got := admintest.Decoded[client.EntityPlan](t, r.Body).OverageLimit; got != 500 {
		t.Errorf("the overage limit is %d", got)
	}
}

func TestAPlanKeepsItsOveragePriceWhileItsCustomersHaveOverage(t *testing.T) {
	t.Parallel()
	later := time.Now().Add(time.Hour).Format(time.RFC3339)
	for plan, want := range map[string]int{
		`{"plan":"metered"}`:                     200,
		`{"plan":"yearly","overage_limit":500}`:  200,
		`{"plan":"metered","overage_limit":500}`: 409,
		`{"plan":"yearly","overage_limit":500,"then":{"plan":"metered","at":"` + later + `"}}`:                   409,
		`{"plan":"yearly","overage_limit":500,"then":{"plan":"metered","overage_limit":0,"at":"` + later + `"}}`: 200,
	} {
		w := newMeteredCustomer(t, "")
		w.Must("PUT", customersPlan, plan)
		const allowance = `{"allowance":{"capability":"tokens","amount":10000,"cadence":"month","overage_price":`
		w.Must("PUT", "/v1/accounts/acme/policies/metered", allowance+`0}}`)
		if r := w.Call(w.Root, "PUT", "/v1/accounts/acme/policies/metered", allowance+`null}}`); r.Status != want {
			t.Errorf("with %s, taking the price away gets %d: %s", plan, r.Status, r.Body)
		}
	}
}

func TestAPackThatRunsOutDuringAPauseIsReported(t *testing.T) {
	t.Parallel()
	w := newMeteredCustomer(t, "")
	balance := w.Assignment("alice", "tokens")
	w.Must("PUT", "/v1/accounts/acme/assignments/"+balance.ID+"/credit-grants/pack", `{"amount":300}`)
	w.Must("PUT", customersPlan, `{"plan":"metered","paused":true}`)
	w.Settle("all", balance, 300)
	if got := w.Must("GET", "/v1/accounts/acme/alerts?entity=alice&event="+schema.EventExhausted, "").Items("event"); len(got) != 1 {
		t.Errorf("the alerts are %q", got)
	}
}

func TestAPausedPlanIsNotReportedAsUsedUp(t *testing.T) {
	t.Parallel()
	w := newMeteredCustomer(t, "")
	balance := w.Assignment("alice", "tokens")
	w.Settle("some", balance, 200)
	w.Must("PUT", customersPlan, `{"plan":"metered","paused":true}`)
	w.Apply(fsm.NoteRefusal{Budget: lease.BudgetKey{Assignment: balance.Num}, Limit: 200})
	if got := w.Must("GET", "/v1/accounts/acme/alerts?entity=alice&event="+schema.EventExhausted, "").Items("event"); len(got) > 0 {
		t.Errorf("the alerts are %q", got)
	}
}

func TestOverageThatHasEndedIsStillCharged(t *testing.T) {
	t.Parallel()
	w := newMeteredCustomer(t, `,"overage_limit":500`)
	w.Settle("all", w.Assignment("alice", "tokens"), 10_300)
	r := w.Must("POST", "/v1/edit", `{"method":"PUT","path":"`+customersPlan+`","only":["plan"],"body":{"plan":"flat"}}`)
	period := admintest.Decoded[client.EntityPlan](t, r.Body).Period
	if charge, _ := period.OverageCharge.Float64(); period.Overage != 300 || charge != 6 {
		t.Errorf("the period is %+v", period)
	}
}

func TestAPlansPaceIsToldOnceWithOrWithoutOverage(t *testing.T) {
	t.Parallel()
	anchor := fmt.Sprintf(`,"anchor":%q`, time.Now().AddDate(0, 0, -5).Format(time.RFC3339))
	for _, overage := range []string{"", `,"overage_limit":500`} {
		w := newMeteredCustomer(t, anchor+overage)
		for i, step := range []struct {
			used   int64
			alerts int
		}{{200, 0}, {7000, 1}, {1000, 1}} {
			w.Settle(fmt.Sprint("e", i), w.Assignment("alice", "tokens"), step.used)
			if got := w.Must("GET", "/v1/accounts/acme/alerts?entity=alice&event="+schema.EventPace, "").Items("event"); len(got) != step.alerts {
				t.Errorf("%q, step %d: %d alerts, want %d", overage, i, len(got), step.alerts)
			}
		}
	}
}
