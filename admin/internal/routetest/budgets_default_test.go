package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func requestsADay(each string, limit int) string {
	return fmt.Sprintf(`{%s,"budgets":[{"capability":"requests","limit":%d,"cadence":"day","alert_thresholds":[50]}]}`, each, limit)
}

// wantBalances compares a list's budgets of requests, each as "entity subject used/limit default".
func wantBalances(p *admintest.Plane, path string, want ...string) {
	p.T.Helper()
	var list client.List[client.Balance]
	admintest.Decode(p.T.(*testing.T), p.Must("GET", "/v1/accounts/acme/"+path, ""), &list)
	var got []string
	for _, b := range list.Items {
		if b.Capability == schema.CapRequests {
			got = append(got, strings.Join(strings.Fields(fmt.Sprintf("%s %s %d/%d %s", b.Entity, b.Subject, b.Used, *b.Limit, b.Default)), " "))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		p.T.Errorf("%s: %q, want %q", path, got, want)
	}
}

func TestADefaultForATypeOverTheAPI(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Must("PUT", "/v1/accounts/acme/defaults/all", requestsADay(`"type":"user"`, 10))
	p.Must("PUT", "/v1/accounts/acme/defaults/near", requestsADay(`"type":"user","under":"team-b"`, 20))
	alice := p.Assignment("alice", "requests")
	one := "/v1/accounts/acme/assignments/" + alice.ID
	p.Settle("e1", alice, 4)
	p.Must("POST", one+"/raises", `{"amount":5}`)
	p.Must("PUT", "/v1/accounts/acme/defaults/all", requestsADay(`"type":"user"`, 11))
	for _, path := range []string{"balances", "tree"} {
		wantBalances(p, path, "alice 4/16 all", "bob 0/11 all", "carol 0/20 near")
	}
	if r := p.Call(p.Root, "DELETE", one, ""); r.Status != 409 {
		t.Errorf("deleting what a default gives: %d %s", r.Status, r.Body)
	}
	exception := `{"assignments":[{"entity":"alice","capability":"requests","limit":100,"cadence":"day"}]}`
	p.Must("PUT", "/v1/accounts/acme/assignments", exception)
	wantBalances(p, "balances?entity=alice", "alice 4/105")
	p.Must("DELETE", one, "")
	p.Must("DELETE", "/v1/accounts/acme/defaults/near", "")
	wantBalances(p, "balances", "alice 4/16 all", "bob 0/11 all", "carol 0/11 all")
	p.Must("PUT", "/v1/accounts/acme/assignments", exception)
	p.Must("DELETE", "/v1/accounts/acme/defaults/all", "")
	wantBalances(p, "balances", "alice 4/105")
}

func TestAValueIsFoundRaisedAndForgottenOverTheAPI(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const path = "/v1/accounts/acme/defaults/users"
	p.Must("PUT", path, requestsADay(`"subject":"end_user","under":"team-a"`, 10))
	spenders := []schema.Spender{
		{Entity: "team-a", Subject: "end_user:u-1"}, {Entity: "team-a", Subject: "end_user:u-2"}, {Entity: "team-a", Subject: "end_user:v"},
	}
	p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: spenders, Called: true})
	if r := p.Must("GET", path, ""); r.JSON["values"] != 3.0 || r.JSON["max"] != 100_000.0 || r.JSON["idle_days"] != 35.0 {
		t.Errorf("GET: %s", r.Body)
	}
	first := p.Must("GET", path+"/subjects?prefix=u-&limit=1", "")
	second := p.Must("GET", fmt.Sprint(path, "/subjects?prefix=u-&after=", first.JSON["next"]), "")
	if got := slices.Concat(first.Items("value"), second.Items("value")); !slices.Equal(got, []string{"u-1", "u-2"}) {
		t.Errorf("values: %q", got)
	}
	var budget schema.Assignment
	p.Machine.View(func(v *fsm.View) { budget = *v.BudgetsOf("acme", spenders[0])[0] })
	p.Settle("e1", budget, 6)
	if r := p.Must("GET", "/v1/accounts/acme/alerts?event=budget.threshold_reached", ""); fmt.Sprint(r.Items("subject"), r.Items("default")) != "[end_user:u-1] [users]" {
		t.Errorf("alerts: %s", r.Body)
	}
	p.Must("POST", "/v1/accounts/acme/assignments/"+budget.ID+"/raises", `{"amount":5}`)
	wantBalances(p, "balances?entity=team-a&subject=end_user:u-1", "team-a end_user:u-1 6/15 users")
	p.Must("DELETE", path+"/subjects?value=u-1", "")
	wantBalances(p, "balances?entity=team-a&subject=end_user:u-1")
	if r := p.Call(p.Root, "DELETE", path+"/subjects?value=u-1", ""); r.Status != 404 {
		t.Errorf("forgetting it again: %d %s", r.Status, r.Body)
	}
}

func TestAProjectsAdminHasOnlyTheDefaultsOfTheProject(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	const path = "/v1/accounts/acme/defaults"
	mine := requestsADay(`"type":"user","under":"search"`, 1)
	w.Must("PUT", path+"/imposed", requestsADay(`"subject":"end_user","under":"search"`, 1))
	w.Must("PUT", path+"/above", requestsADay(`"subject":"end_user"`, 1))
	admin := w.Holding(people.ProjectAdmin, "search")
	if r := w.Call(admin, "PUT", path+"/mine", mine); r.Status != 200 {
		t.Fatalf("in the project: %d %s", r.Status, r.Body)
	}
	for _, c := range [][3]string{
		{"PUT", "/above", mine}, {"PUT", "/mine", requestsADay(`"subject":"session"`, 1)}, {"PUT", "/beside", requestsADay(`"type":"user","under":"zebra"`, 1)},
		{"PUT", "/imposed", mine}, {"DELETE", "/imposed"}, {"DELETE", "/imposed/subjects?value=u"}, // the project's own budgets
		{"GET", "/above"}, {"GET", "/above/subjects"}, {"DELETE", "/above"}, {"DELETE", "/above/subjects?value=u"},
	} {
		if r := w.Call(admin, c[0], path+c[1], c[2]); r.Status != 403 {
			t.Errorf("%s %s: %d %s", c[0], c[1], r.Status, r.Body)
		}
	}
	if r := w.Call(admin, "GET", path, ""); !slices.Equal(r.Items("id"), []string{"imposed", "mine"}) {
		t.Errorf("the list: %s", r.Body)
	}
	for _, method := range []string{"GET", "DELETE"} {
		if r := w.Call(admin, method, path+"/mine", ""); r.Status >= 300 {
			t.Errorf("%s in the project: %d %s", method, r.Status, r.Body)
		}
	}
}

func TestAWrongDefaultIsRefusedByItsField(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for body, field := range map[string]string{
		requestsADay(`"type":"user","subject":"member"`, 1):                                            "type",
		requestsADay(`"type":"robot"`, 1):                                                              "type",
		requestsADay(`"type":"user","under":"nobody"`, 1):                                              "under",
		requestsADay(`"type":"user","max":5`, 1):                                                       "max",
		requestsADay(`"subject":"End User"`, 1):                                                        "subject",
		requestsADay(`"subject":"s","idle_days":9999`, 1):                                              "idle_days",
		requestsADay(`"subject":"s"`, -1):                                                              "budgets[0].limit",
		`{"subject":"s","budgets":[]}`:                                                                 "budgets",
		`{"subject":"s","budgets":[{"capability":"usd","limit":1,"cadence":"day","models":["a, b"]}]}`: "budgets[0].models",
	} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme/defaults/d", body); r.Status != 400 || r.Field() != field {
			t.Errorf("%s: %d %s, want a 400 that names %s", body, r.Status, r.Body, field)
		}
	}
}

func TestInventedMembersDoNotTakeARealOnesPlace(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Invite("ada@acme.test", "auditor", "acme")
	f.Must("PUT", "/v1/accounts/acme/defaults/members", requestsADay(`"subject":"member","max":1`, 10))
	for _, name := range []string{"invented", "another", "ada@acme.test"} {
		f.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "acme", Subject: "member:" + name}}, Called: true})
	}
	wantBalances(f.Plane, "balances", "acme member:ada@acme.test 0/10 members", "acme member:invented 0/10 members")
}

func TestAnOmittedCustomerManagedStaysOnlyInPlace(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const path = planAccount + "/defaults/seats"
	const body = `{"type":"user","budgets":[{"capability":"requests","limit":5,"cadence":"day"}]%s}`
	for fields, isKept := range map[string]bool{
		`,"under":"team-a"`:                                  true,
		`,"under":"team-a","customer_managed":false`:         false,
		`,"under":"team-a","approval_limits":{"requests":1}`: false,
		`,"under":"team-b"`:                                  false,
		``:                                                   false,
	} {
		p.Must("PUT", path, fmt.Sprintf(body, `,"under":"team-a","customer_managed":true`))
		d := admintest.Decoded[client.Default](t, p.Must("PUT", path, fmt.Sprintf(body, fields)).Body)
		want := map[bool]string{true: "Customers can still change this default", false: "changes its customer managed from on to off"}[isKept]
		isStated := strings.Contains(fields, "customer_managed")
		if d.CustomerManaged != isKept || strings.Contains(strings.Join(d.Warnings, " "), want) == isStated {
			t.Errorf("with %s it is kept: %t, want %t; warnings %q", fields, d.CustomerManaged, isKept, d.Warnings)
		}
	}
}
