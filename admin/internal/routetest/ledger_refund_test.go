package routetest

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// planeWithJob has a customer with 1,000 credits, and a job of $1 that takes 100 from it and from any other budgets.
func planeWithJob(t *testing.T, limited ...string) (p *admintest.Plane, grants string) {
	p = admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"},{"id":"customer"}]}`)
	p.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"credits","unit":"credit","decimals":0,"from_cost":{"rate":"100"}}]}`)
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"shop","type":"project"},{"id":"other","type":"project"},
		{"id":"globex","type":"customer","parent":"shop","metadata":{"stripe_id":"cus_Q7"}}]}`)
	const budget = `{"assignments":[{"entity":%q,"capability":"credits","cadence":"never","limit":%d}]}`
	at := time.Now().UnixMilli()
	job := schema.Event{
		Account: "acme", ID: "job", Entities: []string{"globex"}, Chain: []string{"globex", "shop", "acme"}, At: at, ReceivedAt: at, Node: 1,
		Usage:    []schema.Quantity{{Capability: "credits", Amount: 100}, {Capability: "usd", Amount: 1e9}},
		Metadata: map[string]string{schema.MetadataRate + "credits": "100"},
	}
	for i, entity := range append([]string{"globex"}, limited...) {
		p.Must("PUT", planAccount+"/assignments", fmt.Sprintf(budget, entity, i*5000))
		job.Charges = append(job.Charges, lease.Charge{Budget: lease.BudgetKey{Assignment: p.Assignment(entity, "credits").Num}, Amount: 100})
	}
	grants = "/assignments/" + p.Assignment("globex", "credits").ID + "/credit-grants/"
	p.Must("PUT", planAccount+grants+"pack", `{"amount":1000}`)
	p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{job}}}})
	return p, grants
}

const refundOfJob = `{"event_id":"job"}`

func TestARefundCountsOnceAndLeavesTheCost(t *testing.T) {
	t.Parallel()
	p, grants := planeWithJob(t)
	support := p.Holding(people.Support, "acme")
	var refunds sync.WaitGroup
	for i := range 5 {
		refunds.Go(func() {
			r := p.Call(support, "POST", planAccount+"/refunds", fmt.Sprintf(`{"event_id":"job","reason":"ticket %d"}`, i))
			if fmt.Sprint(r.JSON["refunded"], r.JSON["lapsed"]) != "map[credits:100] <nil>" {
				t.Errorf("refund %d: %s", i, r.Body)
			}
		})
	}
	refunds.Wait()
	admintest.SameJSON(t, p.Must("POST", planAccount+"/refunds", refundOfJob),
		`{"event_id":"job","event_seq":1,"refunded":{"credits":100},"repeated":true}`)
	if usage := p.Must("GET", planAccount+"/ledger", "").Items("usage"); len(usage) != 2 || usage[0] != "map[credits:-100]" {
		t.Errorf("the ledger has %v", usage)
	}
	p.Must("POST", planAccount+"/adjustments", `{"event_id":"job","kind":"adjust","usage":{"usd":3000000000}}`)
	if g := admintest.Decoded[client.CreditGrant](t, p.Must("GET", planAccount+grants+"pack", "").Body); g.Remaining != 1000 {
		t.Errorf("after a refund and a higher cost, %d credits remain", g.Remaining)
	}
}

func TestARefundSaysWhatCannotBeSpent(t *testing.T) {
	t.Parallel()
	p, grants := planeWithJob(t)
	p.Must("DELETE", planAccount+grants+"pack", "")
	admintest.SameJSON(t, p.Must("POST", planAccount+"/refunds", refundOfJob),
		`{"event_id":"job","event_seq":1,"refunded":{"credits":100},"lapsed":{"credits":100}}`)
}

func TestCreditGrantChangesNoLimit(t *testing.T) {
	t.Parallel()
	p, grants := planeWithJob(t, "shop")
	support := p.Holding(people.Support, "acme")
	view := p.Must("POST", planAccount+"/embeds", `{"entity":"shop","permissions":["credit:grant","ledger:read"]}`).JSON["token"].(string)
	limit := "/assignments/" + p.Assignment("shop", "credits").ID
	for i, c := range []struct {
		token, method, path, body string
		status                    int
	}{
		{support, "PUT", grants + "goodwill", `{"amount":5,"price":0}`, 200},
		{support, "PUT", grants + "monthly", `{"amount":5,"renews":"month"}`, 403},
		{support, "PUT", grants + "sale", `{"amount":5,"price":9}`, 403},
		{support, "DELETE", grants + "pack", "", 403},
		{support, "PUT", limit + "/credit-grants/more", `{"amount":5}`, 403},
		{support, "POST", limit + "/raises", `{"amount":5}`, 403},
		{support, "PUT", "/entities/globex/plan", `{"plan":""}`, 403},
		{support, "POST", "/adjustments", `{"event_id":"job","kind":"void"}`, 403},
		{view, "PUT", grants + "own", `{"amount":5}`, 403},
		{view, "POST", "/refunds", refundOfJob, 403},
		{p.Holding(people.ProjectAdmin, "shop"), "POST", "/refunds", refundOfJob, 403},
		{p.Holding(people.ProjectAdmin, "other"), "POST", "/refunds", refundOfJob, 404},
		{support, "POST", "/refunds", refundOfJob, 200},
	} {
		admintest.WantStatus(t, fmt.Sprint("case ", i), p.Call(c.token, c.method, planAccount+c.path, c.body), c.status)
	}
}

func TestACustomRoleNamedSupportKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	p.Must("PUT", planAccount+"/roles/support", `{"tier":"account","permissions":["ledger:read"]}`)
	admintest.WantStatus(t, "support", p.Call(p.Holding(people.Support, "acme"), "POST", planAccount+"/refunds", refundOfJob), 403)
	admintest.WantStatus(t, "an admin", p.Call(p.Holding(people.ProjectAdmin, "shop"), "POST", planAccount+"/refunds", refundOfJob), 200)
}

func TestFinanceReadsTheNameOfACustomersPlan(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	p.Must("PUT", planAccount+"/entities", `{"entities":[{"id":"initech","type":"customer","parent":"shop"}]}`)
	p.Must("PUT", planAccount+"/policies/pro", `{"name":"Professional","allowance":{"capability":"requests","amount":9,"cadence":"month"}}`)
	p.Must("PUT", planAccount+"/entities/initech/plan", `{"plan":"pro"}`)
	r := p.Call(p.Holding(people.Finance, "acme"), "GET", planAccount+"/entity-summaries?entity_type=customer&search=initech", "")
	if got := fmt.Sprint(r.Items("plan_name")); got != "[Professional]" {
		t.Errorf("want the plan's name: %s", r.Body)
	}
}

func TestOnlyAReaderOfEntitiesSearchesTheirMetadata(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	member := p.NewMember("acme", people.Grant{Role: people.Support, Entity: "acme"})
	for want, token := range []string{p.TokenOf("acme", member, "assignment:read"), p.TokenOf("acme", member)} {
		if r := p.Call(token, "GET", planAccount+"/entity-summaries?entity_type=customer&search=CUS_q", ""); len(r.Items("id")) != want {
			t.Errorf("want %d customers: %s", want, r.Body)
		}
	}
}

func TestCreditGrantGivesAndRefundsNothingToItsHolder(t *testing.T) {
	t.Parallel()
	p, _ := planeWithJob(t)
	p.Must("PUT", planAccount, peoplePseudonyms)
	roles := []people.Grant{{Role: people.Support, Entity: "acme"}, {Role: people.Ordinary, Entity: "other"}}
	sam := p.TokenOf("acme", p.NewMember("acme", roles...))
	colleague := p.Holding(people.Support, "acme")
	key := p.Call(sam, "POST", planAccount+"/keys", `{"name":"own","entity":"other"}`).JSON["id"].(string)
	onlyByColleague := func(method, path, body string) {
		t.Helper()
		admintest.WantStatus(t, "sam: "+path, p.Call(sam, method, planAccount+path, body), 403)
		admintest.WantStatus(t, "a colleague: "+path, p.Call(colleague, method, planAccount+path, body), 200)
	}
	for _, holder := range []string{`"acme","subject":"member:tester1@acme.test"`, `"other"`, `"` + key + `"`} {
		r := p.Must("PUT", planAccount+"/assignments", `{"assignments":[{"capability":"credits","cadence":"never","limit":0,"entity":`+holder+`}]}`)
		id := r.JSON["assignments"].([]any)[0].(object)["id"].(string)
		onlyByColleague("PUT", "/assignments/"+id+"/credit-grants/gift", `{"amount":500}`)
	}
	at := time.Now().UnixMilli()
	for member, chain := range map[string][]string{"tester1@acme.test": {"other", "acme"}, "": {key, "other", "acme"}} {
		call := schema.Event{
			Account: "acme", ID: chain[0], Member: member, Entities: chain[:1], Chain: chain, At: at, ReceivedAt: at, Node: 1,
			Usage:   []schema.Quantity{{Capability: "credits", Amount: 100}},
			Charges: []lease.Charge{{Budget: lease.BudgetKey{Assignment: p.Assignment("other", "credits").Num}, Amount: 100}},
		}
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{call}}}})
		onlyByColleague("POST", "/refunds", fmt.Sprintf(`{"event_id":%q}`, call.ID))
	}
}
