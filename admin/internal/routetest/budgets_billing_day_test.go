package routetest

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	monthlyTokens = `"budgets":[{"capability":"tokens","limit":%d,"cadence":"month"}]`
	on17th        = `{"plan":"pro","anchor":"2026-01-17T09:00:00Z"}`
)

func TestLimitsFromBeforeTheUpgradeKeepTheirPeriodsUntilTheyAreAligned(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlaneAt(t, schema.Version10)
	p.Company()
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"globex","type":"team"},{"id":"gil","type":"user","parent":"globex"}]}`)
	write := func(limit int) {
		budgets := fmt.Sprintf(monthlyTokens, limit)
		p.Must("PUT", planAccount+"/policies/pro", `{"allowance":{"capability":"requests","amount":9,"cadence":"month"},`+budgets+`}`)
		p.Must("PUT", planAccount+"/defaults/seats", `{"type":"user",`+budgets+`}`)
		putPlan(t, p, on17th)
	}
	expect := func(entity string, day int, used int64) string {
		t.Helper()
		reply := p.Must("GET", planAccount+"/balances?capability=tokens&entity="+entity, "")
		all := admintest.Decoded[client.List[client.Balance]](t, reply.Body).Items
		if len(all) != 1 || all[0].ResetsAt.Day() != day || all[0].Used != used {
			t.Fatalf("want one limit with %d used until day %d, got %s", used, day, reply.Body)
		}
		return all[0].Assignment
	}
	write(100)
	holders := []string{"globex", "gil"}
	for _, entity := range holders {
		p.Settle(entity, p.Assignment(entity, "tokens"), 30)
	}
	p.Apply(fsm.Upgrade{To: schema.Version11})
	write(100)
	write(200)
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"gus","type":"user","parent":"globex"}]}`)
	expect("gus", 17, 0)
	for _, entity := range holders {
		p.Must("DELETE", planAccount+"/assignments/"+expect(entity, 1, 30), "")
		write(300)
		admintest.WantStatus(t, "an aligned limit", p.Call(p.Root, "DELETE", planAccount+"/assignments/"+expect(entity, 17, 30), ""), 409)
	}
}

func TestANewKeysLimitsFollowTheBillingDay(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	putPlan(t, p, on17th)
	p.Must("PUT", planAccount+"/defaults/keys", `{"type":"key",`+fmt.Sprintf(monthlyTokens, 5)+`}`)
	p.Must("PUT", planAccount+"/policies/capped", `{`+fmt.Sprintf(monthlyTokens, 7)+`}`)
	key := p.Must("POST", planAccount+"/keys", `{"name":"app","entity":"globex","policies":["capped"],`+fmt.Sprintf(monthlyTokens, 9)+`}`)
	reply := p.Must("GET", planAccount+"/balances?entity="+admintest.Decoded[client.Key](t, key.Body).ID, "")
	all := admintest.Decoded[client.List[client.Balance]](t, reply.Body).Items
	if len(all) != 2 || all[0].ResetsAt.Day() != 17 || all[1].ResetsAt.Day() != 17 {
		t.Errorf("want the exception and the policy's limit on the 17th, got %s", reply.Body)
	}
}

func TestAnAllocationBelowACustomerFollowsItsPool(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	putPlan(t, p, on17th)
	const limit = `{"assignments":[{"capability":"tokens","limit":9,%s}]}`
	p.Must("PUT", planAccount+"/assignments", fmt.Sprintf(limit, `"entity":"globex","cadence":{"every":"month","anchor":"2026-01-20T00:00:00Z"}`))
	p.Must("PUT", planAccount+"/assignments", fmt.Sprintf(limit, `"entity":"gil","cadence":"month","mode":"allocated"`))
	if part, pool := p.Assignment("gil", "tokens"), p.Assignment("globex", "tokens"); part.Cadence != pool.Cadence {
		t.Errorf("the allocation has %+v, and its pool %+v", part.Cadence, pool.Cadence)
	}
}
