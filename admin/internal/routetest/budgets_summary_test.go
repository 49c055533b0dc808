package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// everyPage follows a list to its end, and returns one field of each item.
func everyPage(p *admintest.Plane, token, path, field string) (all []string) {
	p.T.Helper()
	for after := ""; ; {
		r := p.Call(token, "GET", path+after, "")
		if r.Status != 200 {
			p.T.Fatalf("%s: %d %s", path, r.Status, r.Body)
		}
		all = append(all, r.Items(field)...)
		next, more := r.JSON["next"].(string)
		if !more {
			return all
		}
		after = "&after=" + next
	}
}

// customer gives an entity a monthly budget of tokens, unless limit is 0, and spends some with two models.
func customer(p *admintest.Plane, account, entity string, limit, used int64) {
	p.T.Helper()
	at := time.Now().UnixMilli()
	var charges []lease.Charge
	if limit > 0 {
		p.Must("PUT", "/v1/accounts/"+account+"/assignments", fmt.Sprintf(`{"assignments":[
			{"entity":%[1]q,"capability":"tokens","limit":1,"cadence":"year","enforcement":"soft"},
			{"entity":%[1]q,"capability":"tokens","limit":1,"cadence":"day","models":["o1"]},
			{"entity":%[1]q,"capability":"tokens","limit":99999,"cadence":"never"},
			{"entity":%[1]q,"capability":"tokens","limit":%d,"cadence":"month"}]}`, entity, limit))
		p.Machine.View(func(v *fsm.View) {
			a := v.Assignments(account, entity)[3]
			start, _ := period.Newest().Period(a.Cadence, at)
			charges = []lease.Charge{{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: used / 2}}
		})
	}
	for _, model := range []string{"a", "b"} {
		p.Apply(fsm.Reconcile{Parts: []schema.Part{{Node: 1, Boot: 1, Events: []schema.Event{{
			Account: account, ID: entity + model, Hash: api.TokenDigest(entity + model), Entities: []string{entity}, Chain: slices.Compact([]string{entity, account}),
			Model: model, Usage: []schema.Quantity{{Capability: "tokens", Amount: used / 2}}, At: at, ReceivedAt: at, Node: 1, Charges: charges,
		}}}}})
	}
}

func TestCustomersAreSortedByEachAmountAcrossPages(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	for _, c := range []struct {
		id, name    string
		limit, used int64
	}{{"c-1", "Zeta", 1000, 100}, {"c-10", "ärzte", 100, 120}, {"c-2", "Mono", 0, 500}, {"c-3", "beta", 400, 200}, {"c-4", "Alpha", 200, 100}} {
		p.Must("PUT", "/v1/accounts/"+c.id, fmt.Sprintf(`{"name":%q,"timezone":"Asia/Tokyo"}`, c.name))
		customer(p, c.id, c.id, c.limit, c.used)
		p.Must("PUT", "/v1/accounts/acme/entities", fmt.Sprintf(`{"entities":[{"id":%q,"name":%q,"type":"customer"}]}`, c.id, c.name))
		customer(p, "acme", c.id, c.limit, c.used)
	}
	for _, list := range []string{"/v1/account-summaries?", "/v1/accounts/acme/entity-summaries?", "/v1/accounts/acme/entity-summaries?entity_type=customer&"} {
		for _, c := range []struct{ query, field, want string }{
			{"search=c-", "id", "c-1 c-10 c-2 c-3 c-4"},
			{"search=c-", "spend", "100 120 500 200 100"},
			{"search=c-&sort_by=name", "id", "c-4 c-3 c-2 c-1 c-10"},
			{"search=c-&sort_by=spend&order=desc", "id", "c-2 c-3 c-10 c-1 c-4"},
			{"search=c-&sort_by=balance", "balance", "-20 100 200 900 <nil>"},
			{"search=c-&sort_by=balance&order=desc", "id", "c-1 c-3 c-4 c-10 c-2"},
			{"search=c-&sort_by=utilization&order=desc", "utilization", "1.2 0.5 0.5 0.1 <nil>"},
			{"search=%C3%84R", "id", "c-10"},
		} {
			for _, size := range []int{1, 2, 100} {
				path := fmt.Sprintf("%scapability=tokens&limit=%d&%s", list, size, c.query)
				if got := strings.Join(everyPage(p, p.Root, path, c.field), " "); got != c.want {
					t.Errorf("%s: %s is %s, want %s", path, c.field, got, c.want)
				}
			}
		}
		next := p.Must("GET", list+"limit=1", "").JSON["next"].(string)
		for query, field := range map[string]string{"after=x": "after", "sort_by=spend&after=" + next: "after", "capability=none": "capability"} {
			if r := p.Call(p.Root, "GET", list+query, ""); r.Status != 400 || r.Field() != field {
				t.Errorf("%s%s: %d %s", list, query, r.Status, r.Body)
			}
		}
	}
	if got := everyPage(p, p.Root, "/v1/accounts?limit=1&search=ETA", "id"); !slices.Equal(got, []string{"c-1", "c-3"}) {
		t.Errorf("accounts with ETA: %v", got)
	}
}

func TestSummariesShowOnlyWhatTheCallerMayRead(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/other", `{"name":"Other"}`)
	customer(w.Plane, "acme", "acme", 1000, 100)
	customer(w.Plane, "other", "other", 1000, 200)
	const accounts = "/v1/account-summaries?capability=tokens&sort_by=spend&limit=1"
	if token := w.Token(schema.RoleAuditor, "other"); !slices.Equal(everyPage(w.Plane, token, accounts, "spend"), []string{"200"}) {
		t.Errorf("a token of one account sees %v", everyPage(w.Plane, token, accounts, "id"))
	}
	admin := w.Holding(people.ProjectAdmin, "search")
	if r := w.Call(admin, "GET", accounts, ""); fmt.Sprint(r.Items("id"), r.Items("spend"), r.Items("balance"), r.Items("budget")) != "[acme] [<nil>] [<nil>] [<nil>]" {
		t.Errorf("a project's admin gets the account's name alone: %s", r.Body)
	}
	if got := everyPage(w.Plane, admin, "/v1/accounts/acme/entity-summaries?limit=1", "id"); !slices.Equal(got, []string{"alice"}) {
		t.Errorf("a project's admin sees %v, want what is below the project", got)
	}
	if r := w.Call(admin, "GET", "/v1/accounts/acme/entity-summaries?subtree=zebra", ""); r.Status != 403 {
		t.Errorf("another project: %d %s", r.Status, r.Body)
	}
	view := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["assignment:read"]}`).JSON["token"].(string)
	if r := w.Call(view, "GET", "/v1/accounts/acme/entity-summaries?capability=usd", ""); r.Field() != "capability" {
		t.Errorf("an embedded view without costs, sorted by dollars: %d %s", r.Status, r.Body)
	}
}

func TestASummaryCountsNoDebitAsUsed(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for entity, debit := range map[string]int{"alice": 500, "bob": 1200} {
		budget := "/v1/accounts/acme/assignments/" + p.CreditBudget(entity)
		p.Must("PUT", budget+"/credit-grants/pack", `{"amount":1000}`)
		p.Settle(entity, p.Assignment(entity, "output_tokens"), 100)
		p.Must("PUT", budget+"/credit-debits/back", fmt.Sprintf(`{"amount":%d}`, debit))
	}
	r := p.Must("GET", "/v1/accounts/acme/entity-summaries?entity_type=user&capability=output_tokens&sort_by=balance&limit=2", "")
	if got := fmt.Sprint(r.Items("id"), r.Items("balance"), r.Items("utilization")); got != "[bob alice] [-300 400] [1 0.2]" {
		t.Errorf("ids, balances and utilization: %s", got)
	}
}

func TestCreditsAreMeasuredAgainstTheGrantsThatAreLive(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for entity, c := range map[string]struct {
		grants []int
		used   int64
	}{"alice": {[]int{900, 100}, 925}, "bob": {[]int{100}, 130}, "carol": {[]int{50}, 50}} {
		budget := p.CreditBudget(entity)
		for i, amount := range c.grants {
			p.Must("PUT", fmt.Sprint("/v1/accounts/acme/assignments/", budget, "/credit-grants/g", i), fmt.Sprintf(`{"amount":%d}`, amount))
		}
		p.Settle(entity, p.Assignment(entity, "output_tokens"), c.used)
	}
	r := p.Must("GET", "/v1/accounts/acme/entity-summaries?entity_type=user&capability=output_tokens&sort_by=balance", "")
	if got := fmt.Sprint(r.Items("id"), r.Items("balance"), r.Items("utilization")); got != "[bob carol alice] [-30 0 75] [1 1 0.25]" {
		t.Errorf("ids, balances and utilization: %s", got)
	}
	const tree = "/v1/accounts/acme/tree?capabilities=output_tokens&sort_by=utilization&limit=1"
	if got := fmt.Sprint(everyPage(p, p.Root, tree, "id"), everyPage(p, p.Root, tree, "utilization")); got != "[alice bob carol] [0.25 1 1]" {
		t.Errorf("the tree's ids and utilization: %s", got)
	}
	if got := everyPage(p, p.Root, tree+"&min_utilization=0.9", "id"); !slices.Equal(got, []string{"bob", "carol"}) {
		t.Errorf("about to run out: %v; alice has used 925 of all 1,000, but has most of her last pack", got)
	}
}
