package routetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestACustomerChangesPlansAndKeepsTheUsage(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for plan, limit := range map[string]int{"free": 100, "pro": 500} {
		p.Must("PUT", "/v1/accounts/acme/policies/"+plan, fmt.Sprintf(`{"budgets":[{"capability":"requests","limit":%d,"cadence":{"every":"day","count":300}}]}`, limit))
	}
	const path = "/v1/accounts/acme/entities/carol/policies"
	p.Must("PUT", path, `{"policies":["free"]}`)
	budget := p.Assignment("carol", "requests")
	p.Settle("e1", budget, 80)
	admintest.SameJSON(t, p.Must("PUT", path, `{"policies":["pro"]}`), `{"policies":["pro"],"warnings":["Entity carol loses free from its policies."]}`)
	r := p.Must("GET", "/v1/accounts/acme/balances?entity=carol", "")
	got := fmt.Sprint(r.Items("assignment"), r.Items("policy"), r.Items("used"), r.Items("available"), r.Items("cadence"))
	if want := "[" + budget.ID + "] [pro] [80] [420] [map[count:300 every:day timezone:UTC]]"; got != want {
		t.Errorf("after the move: %s, want %s", got, want)
	}
	if r := p.Must("GET", "/v1/audit?account=acme&action=entity.policies", ""); len(r.Items("target")) != 2 || r.Items("from")[0] != "map[policies:[free]]" {
		t.Errorf("audit: %s", r.Body)
	}
	for body, field := range map[string]string{`{}`: "policies", `{"policies":["gold"]}`: "policies[0]"} {
		if r := p.Call(p.Root, "PUT", path, body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s", body, r.Status, r.Body)
		}
	}
	admintest.SameJSON(t, p.Must("GET", path, ""), `{"policies":["pro"]}`)
}

func TestAMoveTakesTheRightsOfABinding(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/policies/shared", `{}`)
	w.Must("PUT", "/v1/accounts/acme/policies/lenient", `{"allow_unpriced":true}`)
	admin := w.Holding(people.ProjectAdmin, "search")
	for _, c := range []struct {
		entity, policy string
		want           int
	}{{"alice", "shared", 200}, {"alice", "lenient", 403}, {"zebra", "shared", 403}} {
		if r := w.Call(admin, "PUT", "/v1/accounts/acme/entities/"+c.entity+"/policies", `{"policies":["`+c.policy+`"]}`); r.Status != c.want {
			t.Errorf("%+v: %d %s", c, r.Status, r.Body)
		}
	}
	if r := w.Call(admin, "PUT", "/v1/accounts/acme/policies/shared", `{"name":"Mine"}`); r.Status != 403 {
		t.Errorf("binding a policy gives the right to change it: %d", r.Status)
	}
}

func TestACountIsCheckedAndOneIsNone(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	put := func(cadence string) admintest.Reply {
		return p.Call(p.Root, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"tokens","limit":1,"cadence":`+cadence+`}]}`)
	}
	for _, wrong := range []string{`"hour","count":0`, `"hour","count":1001`, `"hour","count":1.5`, `"year","count":11`, `"never","count":2`} {
		if r := put(`{"every":` + wrong + `}`); r.Status != 400 || r.Field() != "assignments[0].cadence.count" {
			t.Errorf("%s: %d %s", wrong, r.Status, r.Body)
		}
	}
	if r := put(`{"every":"month","count":1}`); !strings.Contains(string(r.Body), p.Assignment("team-a", "tokens").ID) {
		t.Errorf("one month is not the monthly budget: %s", r.Body)
	}
}
