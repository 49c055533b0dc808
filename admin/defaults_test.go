package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
)

func requestsADay(each string, limit int) string {
	return fmt.Sprintf(`{%s,"budgets":[{"capability":"requests","limit":%d,"cadence":"day","alert_thresholds":[50]}]}`, each, limit)
}

// wantBalances compares a list's budgets of requests, each as "entity subject used/limit default".
func (p *plane) wantBalances(path string, want ...string) {
	p.t.Helper()
	var list client.List[client.Balance]
	decode(p.t.(*testing.T), p.must("GET", "/v1/accounts/acme/"+path, ""), &list)
	var got []string
	for _, b := range list.Items {
		if b.Capability == fsm.CapRequests {
			got = append(got, strings.Join(strings.Fields(fmt.Sprintf("%s %s %d/%d %s", b.Entity, b.Subject, b.Used, *b.Limit, b.Default)), " "))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		p.t.Errorf("%s: %q, want %q", path, got, want)
	}
}

func TestADefaultForATypeOverTheAPI(t *testing.T) {
	p := newPlane(t)
	p.company()
	p.must("PUT", "/v1/accounts/acme/defaults/all", requestsADay(`"type":"user"`, 10))
	p.must("PUT", "/v1/accounts/acme/defaults/near", requestsADay(`"type":"user","under":"team-b"`, 20))
	alice := p.assignment("alice", "requests")
	one := "/v1/accounts/acme/assignments/" + alice.ID
	p.settle("e1", alice, 4)
	p.must("POST", one+"/raises", `{"amount":5}`)
	p.must("PUT", "/v1/accounts/acme/defaults/all", requestsADay(`"type":"user"`, 11))
	for _, path := range []string{"balances", "tree"} {
		p.wantBalances(path, "alice 4/16 all", "bob 0/11 all", "carol 0/20 near")
	}
	if r := p.call(p.root, "DELETE", one, ""); r.status != 409 {
		t.Errorf("deleting what a default gives: %d %s", r.status, r.body)
	}
	exception := `{"assignments":[{"entity":"alice","capability":"requests","limit":100,"cadence":"day"}]}`
	p.must("PUT", "/v1/accounts/acme/assignments", exception)
	p.wantBalances("balances?entity=alice", "alice 4/105")
	p.must("DELETE", one, "")
	p.must("DELETE", "/v1/accounts/acme/defaults/near", "")
	p.wantBalances("balances", "alice 4/16 all", "bob 0/11 all", "carol 0/11 all")
	p.must("PUT", "/v1/accounts/acme/assignments", exception)
	p.must("DELETE", "/v1/accounts/acme/defaults/all", "")
	p.wantBalances("balances", "alice 4/105")
}

func TestAValueIsFoundRaisedAndForgottenOverTheAPI(t *testing.T) {
	p := newPlane(t)
	p.company()
	const path = "/v1/accounts/acme/defaults/users"
	p.must("PUT", path, requestsADay(`"subject":"end_user","under":"team-a"`, 10))
	spenders := []fsm.Spender{{Entity: "team-a", Subject: "end_user:u-1"}, {Entity: "team-a", Subject: "end_user:u-2"}, {Entity: "team-a", Subject: "end_user:v"}}
	p.apply(fsm.ApplyDefaults{Account: "acme", Spenders: spenders, Called: true})
	if r := p.must("GET", path, ""); r.json["values"] != 3.0 || r.json["max"] != 100_000.0 || r.json["idle_days"] != 35.0 {
		t.Errorf("GET: %s", r.body)
	}
	first := p.must("GET", path+"/subjects?prefix=u-&limit=1", "")
	second := p.must("GET", fmt.Sprint(path, "/subjects?prefix=u-&after=", first.json["next"]), "")
	if got := slices.Concat(first.items("value"), second.items("value")); !slices.Equal(got, []string{"u-1", "u-2"}) {
		t.Errorf("values: %q", got)
	}
	var budget fsm.Assignment
	p.machine.View(func(v *fsm.View) { budget = *v.BudgetsOf("acme", spenders[0])[0] })
	p.settle("e1", budget, 6)
	if r := p.must("GET", "/v1/accounts/acme/alerts?event=budget.threshold_reached", ""); fmt.Sprint(r.items("subject"), r.items("default")) != "[end_user:u-1] [users]" {
		t.Errorf("alerts: %s", r.body)
	}
	p.must("POST", "/v1/accounts/acme/assignments/"+budget.ID+"/raises", `{"amount":5}`)
	p.wantBalances("balances?entity=team-a&subject=end_user:u-1", "team-a end_user:u-1 6/15 users")
	p.must("DELETE", path+"/subjects?value=u-1", "")
	p.wantBalances("balances?entity=team-a&subject=end_user:u-1")
	if r := p.call(p.root, "DELETE", path+"/subjects?value=u-1", ""); r.status != 404 {
		t.Errorf("forgetting it again: %d %s", r.status, r.body)
	}
}

func TestAProjectsAdminHasOnlyTheDefaultsOfTheProject(t *testing.T) {
	w := newWalk(t)
	const path = "/v1/accounts/acme/defaults"
	mine := requestsADay(`"type":"user","under":"search"`, 1)
	w.must("PUT", path+"/imposed", requestsADay(`"subject":"end_user","under":"search"`, 1))
	w.must("PUT", path+"/above", requestsADay(`"subject":"end_user"`, 1))
	admin := w.holding(people.ProjectAdmin, "search")
	if r := w.call(admin, "PUT", path+"/mine", mine); r.status != 200 {
		t.Fatalf("in the project: %d %s", r.status, r.body)
	}
	for _, c := range [][3]string{
		{"PUT", "/above", mine}, {"PUT", "/mine", requestsADay(`"subject":"session"`, 1)}, {"PUT", "/beside", requestsADay(`"type":"user","under":"zebra"`, 1)},
		{"PUT", "/imposed", mine}, {"DELETE", "/imposed"}, {"DELETE", "/imposed/subjects?value=u"}, // the project's own budgets
		{"GET", "/above"}, {"GET", "/above/subjects"}, {"DELETE", "/above"}, {"DELETE", "/above/subjects?value=u"},
	} {
		if r := w.call(admin, c[0], path+c[1], c[2]); r.status != 403 {
			t.Errorf("%s %s: %d %s", c[0], c[1], r.status, r.body)
		}
	}
	if r := w.call(admin, "GET", path, ""); !slices.Equal(r.items("id"), []string{"imposed", "mine"}) {
		t.Errorf("the list: %s", r.body)
	}
	for _, method := range []string{"GET", "DELETE"} {
		if r := w.call(admin, method, path+"/mine", ""); r.status >= 300 {
			t.Errorf("%s in the project: %d %s", method, r.status, r.body)
		}
	}
}

func TestAWrongDefaultIsRefusedByItsField(t *testing.T) {
	p := newPlane(t)
	p.company()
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
		if r := p.call(p.root, "PUT", "/v1/accounts/acme/defaults/d", body); r.status != 400 || r.field() != field {
			t.Errorf("%s: %d %s, want a 400 that names %s", body, r.status, r.body, field)
		}
	}
}

func TestInventedMembersDoNotTakeARealOnesPlace(t *testing.T) {
	f := newFront(t)
	f.invite("ada@acme.test", "auditor", "acme")
	f.must("PUT", "/v1/accounts/acme/defaults/members", requestsADay(`"subject":"member","max":1`, 10))
	for _, name := range []string{"invented", "another", "ada@acme.test"} {
		f.apply(fsm.ApplyDefaults{Account: "acme", Spenders: []fsm.Spender{{Entity: "acme", Subject: "member:" + name}}, Called: true})
	}
	f.wantBalances("balances", "acme member:ada@acme.test 0/10 members", "acme member:invented 0/10 members")
}
