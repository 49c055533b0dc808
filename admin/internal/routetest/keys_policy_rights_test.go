package routetest

import (
	"fmt"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/access"
	"github.com/bursar-dev/bursar/fsm/people"
)

const requestsPlan = `{"budgets":[{"capability":"requests","limit":%d,"cadence":"never"}]}`

func TestWhatWasBoundFromAboveIsChangedOnlyFromAbove(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const acme = "/v1/accounts/acme"
	for id, body := range map[string]string{"free": fmt.Sprintf(requestsPlan, 5), "pro": fmt.Sprintf(requestsPlan, 50), "careful": `{"concurrent":1}`, "stored": `{}`,
		"safe": `{"models":{"block":["large"]},"budgets":[{"capability":"requests","limit":9,"cadence":"never"}]}`} {
		w.Must("PUT", acme+"/policies/"+id, body)
	}
	w.Must("PUT", acme+"/entities/search/policies", `{"policies":["free"]}`)
	key := w.Must("POST", acme+"/keys", `{"name":"k","entity":"alice","policies":["careful"]}`).JSON["id"].(string)
	w.Apply(access.Body(access.BindPolicy{Account: "acme", ID: "stored", Entities: []string{"search", "alice"}})) // without an author
	w.Must("PUT", acme+"/entities", `{"entities":[{"id":"crew","type":"user","parent":"search"}]}`)
	w.Must("PUT", acme+"/policies/old", `{"concurrent":1}`)
	w.Apply(access.Body(access.BindPolicy{Account: "acme", ID: "old", Entities: []string{"crew"}}))
	project, org := w.Holding(people.ProjectAdmin, "search"), w.Holding(people.OrgAdmin, "eng")
	for i, c := range []struct {
		who, method, path, body string
		want                    int
	}{
		{project, "PUT", "/entities/search/policies", `{"policies":["pro","stored"]}`, 403},
		{project, "PUT", "/policies/free/bindings", `{"entities":[]}`, 403},
		{project, "PUT", "/policies/free", fmt.Sprintf(requestsPlan, 5000), 403},
		{project, "DELETE", "/policies/free", "", 403},
		{project, "PUT", "/keys/" + key, `{"policies":[]}`, 403},

		// A binding without an author is from just above its entity.
		{project, "PUT", "/entities/search/policies", `{"policies":["free"]}`, 403},
		{project, "PUT", "/entities/alice/policies", `{"policies":[]}`, 200},

		// The entity's admin adds restrictions, and removes those.
		{project, "PUT", "/policies/mine", fmt.Sprintf(requestsPlan, 1), 200},
		{project, "PUT", "/entities/search/policies", `{"policies":["free","stored","mine","pro"]}`, 200},
		{project, "PUT", "/policies/mine", fmt.Sprintf(requestsPlan, 2), 200},
		{project, "DELETE", "/policies/mine", "", 204},

		// Whoever sets the budgets chooses the plan, also one that was bound beforehand, and removes no other rule.
		{org, "PUT", "/entities/search/policies", `{"policies":["pro"]}`, 403},
		{org, "PUT", "/entities/search/policies", `{"policies":["pro","stored"]}`, 200},
		{project, "PUT", "/entities/search/policies", `{"policies":["stored"]}`, 403},
		{org, "PUT", "/entities/eng/policies", `{"policies":["pro"]}`, 403},

		// A plan's other restrictions end only in exchange for another plan from above.
		{w.Root, "PUT", "/entities/alice/policies", `{"policies":["safe"]}`, 200},
		{project, "PUT", "/entities/alice/policies", `{"policies":[]}`, 403},
		{project, "PUT", "/policies/mine", fmt.Sprintf(requestsPlan, 1), 200},
		{project, "PUT", "/entities/alice/policies", `{"policies":["mine"]}`, 403},
		{w.Root, "PUT", "/policies/safe2", `{"models":{"block":["large"]},"budgets":[{"capability":"requests","limit":99,"cadence":"never"}]}`, 200},
		{project, "PUT", "/entities/alice/policies", `{"policies":["safe2"]}`, 200},
		{project, "PUT", "/entities/alice/policies", `{"policies":["mine"]}`, 403},
		{project, "PUT", "/entities/alice/policies", `{"policies":["safe"]}`, 200},
		{project, "PUT", "/entities/alice/policies", `{"policies":[]}`, 403},
		{project, "PUT", "/entities/alice/policies", `{"policies":["free"]}`, 200},

		// An owner who repeats a binding without an author takes it over, and no move leaves it behind.
		{w.Root, "PUT", "/entities", `{"entities":[{"id":"crew2","type":"user","parent":"search"},{"id":"sub","type":"user","parent":"crew"}]}`, 200},
		{project, "POST", "/entities/sub/move", `{"parent":"crew2"}`, 200},
		{project, "POST", "/entities/sub/move", `{"parent":"crew"}`, 200},
		{w.Root, "PUT", "/policies/old/bindings", `{"entities":["crew"]}`, 200},
		{project, "PUT", "/entities/crew/policies", `{"policies":[]}`, 403},
		{project, "POST", "/entities/sub/move", `{"parent":"crew2"}`, 403},
		{w.Root, "PUT", "/policies/old/bindings", `{"entities":["crew","crew2"]}`, 200},
		{project, "POST", "/entities/sub/move", `{"parent":"crew2"}`, 200},
	} {
		if r := w.Call(c.who, c.method, acme+c.path, c.body); r.Status != c.want {
			t.Errorf("step %d, %s %s %s: %d %s, want %d", i, c.method, c.path, c.body, r.Status, r.Body, c.want)
		}
	}
	admintest.SameJSON(t, w.Call(project, "GET", acme+"/policies/pro/bindings", ""), `{"keys":[],"entities":["search"],"locked":["search"]}`)
}

func TestReturningToAPlanKeepsItsUsage(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/policies/free", fmt.Sprintf(requestsPlan, 100))
	const path = "/v1/accounts/acme/entities/carol/policies"
	p.Must("PUT", path, `{"policies":["free"]}`)
	for i, want := range []string{"[30]", "[60]"} {
		p.Settle(fmt.Sprint("e", i), p.Assignment("carol", "requests"), 30)
		p.Must("PUT", path, `{"policies":[]}`)
		p.Must("PUT", path, `{"policies":["free"]}`)
		if got := fmt.Sprint(p.Must("GET", "/v1/accounts/acme/balances?entity=carol", "").Items("used")); got != want {
			t.Errorf("after return %d, used is %s, want %s", i+1, got, want)
		}
	}
	// Neither a plan that was bound beside it nor one that came in between stands in for it.
	p.Must("PUT", "/v1/accounts/acme/policies/pro", fmt.Sprintf(requestsPlan, 1000))
	for i, way := range [][]string{{`"free","pro"`, `"pro"`}, {``, `"pro"`, `"pro","free"`}} {
		p.Settle(fmt.Sprint("f", i), p.Assignment("carol", "requests"), 10)
		for _, policies := range append(way, `"free"`) {
			p.Must("PUT", path, `{"policies":[`+policies+`]}`)
		}
		if got, want := fmt.Sprint(p.Must("GET", "/v1/accounts/acme/balances?entity=carol", "").Items("used")), fmt.Sprint([]int{70 + 10*i}); got != want {
			t.Errorf("after %q, used is %s, want %s", way, got, want)
		}
	}
	if r := p.Must("GET", "/v1/accounts/acme/ledger/verify", ""); r.JSON["valid"] != true {
		t.Errorf("the ledger does not verify: %s", r.Body)
	}
}

func TestTheKeyOfAMemberWhoWasSuspendedFromAboveIsNotHandedOver(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const acme = "/v1/accounts/acme"
	made := w.Call(w.Holding(people.Ordinary, "search"), "POST", acme+"/keys", `{"name":"k","entity":"search"}`)
	key, kim := made.JSON["id"].(string), made.JSON["member"].(string)
	w.Must("POST", acme+"/members/"+kim+"/suspend", "")
	if r := w.Call(w.Holding(people.ProjectAdmin, "search"), "POST", acme+"/keys/"+key+"/hand-over", ""); r.Status != 403 {
		t.Errorf("the project's admin gets %d %s, want 403", r.Status, r.Body)
	}
	w.Must("POST", acme+"/keys/"+key+"/hand-over", "")
}
