package routetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/plan"
)

// The owner's plans free and basic block a model, and trial does not. The project's admin has the plan mine.
func TestNoSequenceOfAnAdminsPlansEndsTheOwnersRestriction(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	admin := p.Holding(people.ProjectAdmin, "shop")
	const terms = `{"allowance":{"capability":"requests","amount":5,"cadence":"month"}%s}`
	p.Must("PUT", planAccount+"/policies/trial", fmt.Sprintf(terms, ""))
	for _, id := range []string{"free", "basic"} {
		p.Must("PUT", planAccount+"/policies/"+id, fmt.Sprintf(terms, `,"models":{"block":["large"]}`))
	}
	admintest.WantStatus(t, "mine", p.Call(admin, "PUT", planAccount+"/policies/mine", fmt.Sprintf(terms, "")), 200)
	then := func(first, second string, year int) string {
		return fmt.Sprintf(`{"plan":%s,"then":{"plan":%s,"at":"%d-01-01T00:00:00Z"}}`, first, second, year)
	}
	dice, plans := rand.New(rand.NewPCG(1, 0)), []string{`"free"`, `"basic"`, `"mine"`, `""`}
	for i, owners := range []string{`{"plan":"free"}`, then(`"trial"`, `"free"`, 2900), `{"plan":"basic"}`, `{"plan":"trial"}`} {
		p.Must("PUT", planAccount+"/entities", fmt.Sprintf(`{"entities":[{"id":"c%d","type":"customer","parent":"shop"}]}`, i))
		path := fmt.Sprintf("%s/entities/c%d/plan", planAccount, i)
		admintest.WantStatus(t, "the admin comes first", p.Call(admin, "PUT", path, `{"plan":"basic"}`), 200)
		p.Must("PUT", path, owners)
		admintest.WantStatus(t, "the admin repeats "+owners, p.Call(admin, "PUT", path, owners), 200)
		for step := range 40 {
			first, second := dice.IntN(len(plans)), dice.IntN(len(plans))
			if step == 0 { // while the owner's own write still stands
				first = slices.Index(plans, `"mine"`)
			}
			body := then(plans[first], plans[second], 2901)
			if first == second {
				body = `{"plan":` + plans[first] + `}`
			}
			want := 200
			if leaves := max(first, second) > 1; leaves && owners != `{"plan":"trial"}` {
				want = 403
			}
			admintest.WantStatus(t, body+" after "+owners, p.Call(admin, "PUT", path, body), want)
		}
	}
}

func TestAPlanWithoutAnAuthorStaysChangeable(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	p.Must("PUT", planAccount+"/policies/free", `{"allowance":{"capability":"requests","amount":5,"cadence":"month"},"models":{"block":["large"]}}`)
	p.Apply(fsm.PutPlans{Account: "acme", Items: []fsm.PlanPut{{Entity: "globex", Request: plan.Request{Choice: plan.Choice{Plan: "free", Quantity: 1}}}}})
	r := p.Call(p.Holding(people.ProjectAdmin, "shop"), "PUT", planAccount+"/entities/globex/plan", `{"plan":""}`)
	admintest.WantStatus(t, "the admin cancels", r, 200)
}
