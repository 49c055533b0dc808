package routetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

const planAccount = "/v1/accounts/acme"

func allowanceOf(amount int) string {
	return fmt.Sprintf(`{"allowance":{"capability":"requests","amount":%d,"cadence":"month","price":24.99}}`, amount)
}

func planeWithPlan(t *testing.T) *admintest.Plane {
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"globex","type":"team"},{"id":"gil","type":"user","parent":"globex"},
		{"id":"gus","type":"user","parent":"globex"}]}`)
	p.Must("PUT", planAccount+"/policies/pro", allowanceOf(1000))
	return p
}

func putPlan(t *testing.T, p *admintest.Plane, body string) client.EntityPlan {
	t.Helper()
	return admintest.Decoded[client.EntityPlan](t, p.Must("PUT", planAccount+"/entities/globex/plan", body).Body)
}

func TestNothingButThePlanRemovesItsParts(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	budget := "/assignments/" + putPlan(t, p, `{"plan":"pro"}`).Assignment
	for request, body := range map[string]string{
		"DELETE /policies/pro":                         "",
		"PUT /policies/pro":                            strings.Replace(allowanceOf(5), "requests", "tokens", 1),
		"PUT /entities/globex/policies":                `{"policies":[]}`,
		"PUT /assignments":                             `{"assignments":[{"entity":"globex","capability":"requests","cadence":"never","limit":5}]}`,
		"DELETE " + budget:                             "",
		"DELETE " + budget + "/credit-grants/plan~1":   "",
		"POST " + budget + "/credit-grants/plan~1/end": "",
	} {
		method, path, _ := strings.Cut(request, " ")
		admintest.WantStatus(t, request, p.Call(p.Root, method, planAccount+path, body), 409)
	}
	bound := admintest.Decoded[client.Bindings](t, p.Must("PUT", planAccount+"/policies/pro/bindings", `{"entities":["gil"]}`).Body)
	if fmt.Sprint(bound.Entities) != "[gil globex]" || len(bound.Warnings) != 2 {
		t.Errorf("bindings: %+v", bound)
	}
	admintest.SameJSON(t, p.Must("GET", planAccount+"/entities/gil/plan", ""), `{"entity":"gil","plan":"","status":"none","balance":0}`)
}

func TestAPlansWarningsSayWhatItHasLost(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	putPlan(t, p, `{"plan":"pro","price":20,"then":{"plan":"pro","quantity":2,"at":"2099-02-15T12:00:00Z"}}`)
	warnings := putPlan(t, p, `{"plan":"pro"}`).Warnings
	text := strings.Join(warnings, " ")
	namesPrice := strings.Contains(text, "no longer has its own price of 20")
	namesChange := strings.Contains(text, "no longer has the change that was scheduled for ") && strings.Contains(text, "Feb 2099")
	if !namesPrice || !namesChange || strings.Contains(text, "its next change") {
		t.Errorf("the warnings are %q", warnings)
	}
}

func TestAChainSaysWhatLiesBeyondAPlansCredits(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	putPlan(t, p, `{"plan":"pro","overage_limit":200}`)
	embed := p.Must("POST", planAccount+"/embeds", `{"entity":"globex","permissions":["entity:read","assignment:read"]}`)
	for limit, isTooMuch := range map[int]bool{1000: false, 1001: true} {
		const share = `{"assignments":[{"entity":"gil","capability":"requests","cadence":"month","limit":%d}]}`
		p.Must("PUT", planAccount+"/assignments", fmt.Sprintf(share, limit))
		chain := string(p.Call(embed.JSON["token"].(string), "GET", planAccount+"/entities/globex/chain", "").Body)
		hasOverage := strings.Contains(chain, `"overdraft_limit":200`) && strings.Contains(chain, `"beyond_balance":200`)
		if !hasOverage || strings.Contains(chain, `"overassigned":true`) != isTooMuch {
			t.Errorf("with a limit of %d below it, the customer's chain is %s", limit, chain)
		}
	}
}

func TestPlansInBulkAreAllOrNothing(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	const first = `{"plans":[{"entity":"globex","plan":"pro","used":300},{%s}]}`
	for second, field := range map[string]string{
		`"entity":"gil","plan":"gold"`:                               "plan",
		`"entity":"globex","plan":"pro"`:                             "entity",
		`"plan":"pro"`:                                               "entity",
		`"entity":"gil"`:                                             "plan",
		`"entity":"gil","plan":"pro","price":-1`:                     "price",
		`"entity":"gil","plan":"pro","as_of":"2999-01-01T00:00:00Z"`: "as_of",
	} {
		if r := p.Call(p.Root, "PUT", planAccount+"/entity-plans", fmt.Sprintf(first, second)); r.Field() != "plans[1]."+field {
			t.Errorf("%s: %d %s", second, r.Status, r.Body)
		}
	}
	if got := putPlan(t, p, `{"plan":"pro","used":100}`); got.Balance != 900 || got.Period.Used != 100 || got.Period.Price != "24.99" {
		t.Errorf("%+v", got)
	}
}

func TestAPlanTakesOverTheUsageOfAPolicysBudget(t *testing.T) {
	t.Parallel()
	for _, unbindsFirst := range []bool{false, true} {
		p := planeWithPlan(t)
		p.Must("PUT", planAccount+"/policies/old", `{"budgets":[{"capability":"requests","limit":1000,"cadence":"month"}]}`)
		p.Must("PUT", planAccount+"/entities/globex/policies", `{"policies":["old"]}`)
		p.Settle("e1", p.Assignment("globex", "requests"), 300)
		if unbindsFirst {
			p.Must("PUT", planAccount+"/entities/globex/policies", `{"policies":[]}`)
		}
		got := putPlan(t, p, `{"plan":"pro"}`)
		if got.Balance != 700 || got.Period.End.Day() != 1 || (len(got.Warnings) == 0) != unbindsFirst {
			t.Errorf("%+v", got)
		}
	}
}

func TestLimitsBelowACustomerFollowItsBillingDay(t *testing.T) {
	t.Parallel()
	p := planeWithPlan(t)
	limit := func(entity, capability, more string) {
		p.Must("PUT", planAccount+"/assignments", fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":%q,"limit":9,%s}]}`, entity, capability, more))
	}
	limit("gus", "tokens", `"cadence":"month"`)
	for _, day := range []int{17, 5} {
		putPlan(t, p, fmt.Sprintf(`{"plan":"pro","anchor":"2026-01-%02dT09:00:00Z"}`, day))
		limit("gus", "tokens", `"cadence":"month"`)
		limit("gil", "tokens", `"cadence":{"every":"month","anchor":"2026-01-20T00:00:00Z"}`)
		limit("globex", "input_tokens", `"cadence":"month","guarantee_allocations":true`)
		limit("gil", "input_tokens", `"cadence":"month","mode":"allocated"`)
		if day == 17 {
			limit("globex", "output_tokens", `"cadence":"month","subject":"end_user:u-1"`)
			p.Must("PUT", planAccount+"/defaults/seats", `{"under":"globex","type":"user","budgets":[{"capability":"requests","limit":5,"cadence":"month"}]}`)
		} else {
			p.Must("PUT", planAccount+"/defaults/other", `{"subject":"tool","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`) // updates the lists
		}
		days := map[int]int{}
		for _, entity := range []string{"globex", "globex&subject=end_user:u-1", "gil", "gus"} {
			for _, text := range p.Must("GET", planAccount+"/balances?entity="+entity, "").Items("resets_at") {
				if at, err := time.Parse(time.RFC3339, text); err == nil {
					days[at.Day()]++
				}
			}
		}
		if want := map[int]int{1: 1, 20: 1, day: 5}; fmt.Sprint(days) != fmt.Sprint(want) {
			t.Errorf("budgets by the day on which they reset: %v, want %v", days, want)
		}
	}
}

func TestAPlanIsSetAndEditedFromAbove(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	admin := w.Holding(people.ProjectAdmin, "search")
	try := func(path, body string, want int) {
		t.Helper()
		admintest.WantStatus(t, path, w.Call(admin, "PUT", planAccount+path, body), want)
	}
	try("/policies/own", allowanceOf(10), 200)
	try("/entities/search/plan", `{"plan":"own"}`, 403)
	try("/entity-plans", `{"plans":[{"entity":"alice","plan":"own"},{"entity":"zebra","plan":"own"}]}`, 403)
	try("/entities/alice/plan", `{"plan":"own"}`, 200)
	try("/policies/own", allowanceOf(20), 200)
	w.Must("PUT", planAccount+"/entities/search/plan", `{"plan":"","then":{"at":"2999-01-01T00:00:00Z","plan":"own"}}`)
	try("/policies/own", allowanceOf(30), 403)
}
