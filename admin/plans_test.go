package admin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/fsm/people"
)

func TestACustomerChangesPlansAndKeepsTheUsage(t *testing.T) {
	p := newPlane(t)
	p.company()
	for plan, limit := range map[string]int{"free": 100, "pro": 500} {
		p.must("PUT", "/v1/accounts/acme/policies/"+plan, fmt.Sprintf(`{"budgets":[{"capability":"requests","limit":%d,"cadence":{"every":"day","count":300}}]}`, limit))
	}
	const path = "/v1/accounts/acme/entities/carol/policies"
	p.must("PUT", path, `{"policies":["free"]}`)
	budget := p.assignment("carol", "requests")
	p.settle("e1", budget, 80)
	sameJSON(t, p.must("PUT", path, `{"policies":["pro"]}`), `{"policies":["pro"]}`)
	r := p.must("GET", "/v1/accounts/acme/balances?entity=carol", "")
	got := fmt.Sprint(r.items("assignment"), r.items("policy"), r.items("used"), r.items("available"), r.items("cadence"))
	if want := "[" + budget.ID + "] [pro] [80] [420] [map[count:300 every:day timezone:UTC]]"; got != want {
		t.Errorf("after the move: %s, want %s", got, want)
	}
	if r := p.must("GET", "/v1/audit?account=acme&action=entity.policies", ""); len(r.items("target")) != 2 || r.items("from")[0] != "map[policies:[free]]" {
		t.Errorf("audit: %s", r.body)
	}
	for body, field := range map[string]string{`{}`: "policies", `{"policies":["gold"]}`: "policies[0]"} {
		if r := p.call(p.root, "PUT", path, body); r.status != 400 || r.field() != field {
			t.Errorf("%s: %d %s", body, r.status, r.body)
		}
	}
	sameJSON(t, p.must("GET", path, ""), `{"policies":["pro"]}`)
}

func TestAMoveTakesTheRightsOfABinding(t *testing.T) {
	w := newWalk(t)
	w.must("PUT", "/v1/accounts/acme/policies/shared", `{}`)
	w.must("PUT", "/v1/accounts/acme/policies/lenient", `{"allow_unpriced":true}`)
	admin := w.holding(people.ProjectAdmin, "search")
	for _, c := range []struct {
		entity, policy string
		want           int
	}{{"alice", "shared", 200}, {"alice", "lenient", 403}, {"zebra", "shared", 403}} {
		if r := w.call(admin, "PUT", "/v1/accounts/acme/entities/"+c.entity+"/policies", `{"policies":["`+c.policy+`"]}`); r.status != c.want {
			t.Errorf("%+v: %d %s", c, r.status, r.body)
		}
	}
	if r := w.call(admin, "PUT", "/v1/accounts/acme/policies/shared", `{"name":"Mine"}`); r.status != 403 {
		t.Errorf("binding a policy gives the right to change it: %d", r.status)
	}
}

func TestACountIsCheckedAndOneIsNone(t *testing.T) {
	p := newPlane(t)
	p.company()
	put := func(cadence string) reply {
		return p.call(p.root, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"team-a","capability":"tokens","limit":1,"cadence":`+cadence+`}]}`)
	}
	for _, wrong := range []string{`"hour","count":0`, `"hour","count":1001`, `"hour","count":1.5`, `"year","count":11`, `"never","count":2`} {
		if r := put(`{"every":` + wrong + `}`); r.status != 400 || r.field() != "assignments[0].cadence.count" {
			t.Errorf("%s: %d %s", wrong, r.status, r.body)
		}
	}
	if r := put(`{"every":"month","count":1}`); !strings.Contains(string(r.body), p.assignment("team-a", "tokens").ID) {
		t.Errorf("one month is not the monthly budget: %s", r.body)
	}
}
