package routetest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// What happens at the customer c0 is marked: its texts have the word okapi, and its amounts begin with 76543.
var markOfOldCustomer = regexp.MustCompile(`(?i)okapi|76543`)

const markedAmount = 765_430_000

// twoCustomers is a tree in which a user comes from c0 to c1.
type twoCustomers struct {
	*changingTree
	user string
}

func newTwoCustomers(t *testing.T, user string) *twoCustomers {
	x := &twoCustomers{newChangingTree(t), user}
	x.add("u9", "t1") // so that a page of one row has a cursor
	x.limit("u9", `"limit":9`)
	return x
}

// limit gives an entity a monthly budget of tokens, and returns its id.
func (x *changingTree) limit(entity, fields string) string {
	x.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"`+entity+`","capability":"tokens","cadence":"month",`+fields+`}]}`)
	return x.Assignment(entity, "tokens").ID
}

// charge records a call that counts in a budget of tokens.
func (x *changingTree) charge(e schema.Event, entity string) {
	a := x.Assignment(entity, "tokens")
	start, _ := x.Machine.ZoneRules().Period(a.Cadence, x.now)
	e.Charges = []lease.Charge{{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: e.Usage[0].Amount}}
	x.record(e)
}

// markedCall returns a call at c0, and notes a refusal of another.
func (x *twoCustomers) markedCall(names ...string) schema.Event {
	e := x.call(markedAmount, names...)
	e.Model, e.Metadata, e.Pricing = "okapi", map[string]string{"note": "okapi"}, &schema.Pricing{Unpriced: true}
	e.Subjects, _ = schema.NewSubjects(map[string]string{"end_user": "okapi"})
	refusal := enforcer.Refusal{At: x.now, Code: "frozen", Entities: names, Model: "okapi"}
	x.Refusals = append(x.Refusals, enforcer.NodeRefusal{Node: 1, Refusal: refusal})
	return e
}

// tick makes the next entry later than all before it.
func (x *changingTree) tick() {
	x.now = max(x.now, api.Now())
	x.wait(time.Second)
}

func (x *changingTree) fullView(entity string) (token string) {
	all, _ := json.Marshal(people.Permissions)
	return x.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"`+entity+`","capabilities":["usd","tokens","input_tokens","output_tokens","requests"],"permissions":`+string(all)+`}`).JSON["token"].(string)
}

// sweep calls every GET route with the views of c1 and of the user, and fails if a response has a mark. ids has what
// follows a part of a path, such as the budget after assignments.
func (x *twoCustomers) sweep(ids map[string]string) {
	t := x.t
	t.Helper()
	ids["accounts"], ids["entities"] = "acme", x.user
	var paths []string
	for _, op := range (&admintest.Walk{Plane: x.Plane, Victims: ids}).Operations(t) {
		if op.Method != "GET" {
			continue
		}
		for _, query := range op.Queries {
			paths = append(paths, op.Path+"?"+strings.ReplaceAll(query, "zebra-user", x.user))
		}
	}
	for _, path := range x.furtherReads() {
		paths = append(paths, "/v1/accounts/acme/"+path)
	}
	for _, top := range []string{"c1", x.user} {
		token, answered := x.fullView(top), 0
		for _, path := range paths {
			r := x.Call(token, "GET", path, "")
			if r.Status == 200 {
				answered++
			}
			next, _ := r.JSON["next"].(string)
			cursor, _ := base64.RawURLEncoding.DecodeString(next)
			if body := string(r.Body) + string(cursor); hasMark(body) {
				t.Errorf("the view of %s: %s: %d %.700s", top, path, r.Status, body)
			}
		}
		if answered < 100 {
			t.Errorf("the view of %s may make only %d of %d reads", top, answered, len(paths))
		}
	}
}

// randomText matches the ids, hashes and times in which a mark can appear by chance.
var randomText = regexp.MustCompile(`[0-9A-Z]{26}|[0-9a-f]{32,}|"c":\d{13}`)

func hasMark(body string) bool {
	return markOfOldCustomer.MatchString(randomText.ReplaceAllString(body, ""))
}

// furtherReads has the choices of parameters that Walk.Operations does not make.
func (x *twoCustomers) furtherReads() []string {
	paths := []string{"entities/t1/children?period=current", "search?q=e0", "statements/preview?entity=c1&entity_type=user"}
	for _, order := range []string{"asc", "desc"} {
		for _, limit := range []int{1, 100} {
			page := fmt.Sprintf("&order=%s&limit=%d", order, limit)
			for _, by := range []string{"id", "used", "utilization", "limit"} {
				for _, rows := range []string{"rows=entities&capabilities=tokens&entity_types=user", "spendable=true", "subjects=true", "subjects=true&rows=entities&capabilities=tokens"} {
					paths = append(paths, "tree?"+rows+"&sort_by="+by+page)
				}
			}
			for _, by := range []string{"spend", "spend&period=current", "balance", "utilization"} {
				paths = append(paths, "entity-summaries?capability=tokens&entity_type=user&sort_by="+by+page)
			}
		}
	}
	for _, entity := range []string{"c1", "t1", x.user} {
		for _, route := range []string{"usage", "usage/top", "usage/export", "usage/change", "usage/forecast"} {
			path := route + "?capability=tokens&entity=" + entity
			paths = append(paths, path)
			for _, by := range []string{"model", "provider", "entity", "entity&entity_type=user", "subject:end_user", "metadata:note"} {
				paths = append(paths, path+"&group_by="+by, path+"&bucket=hour&group_by="+by)
			}
		}
	}
	return paths
}

// wantRow compares the user's row in the view of c1.
func (x *twoCustomers) wantRow(used, spendable int64) {
	x.t.Helper()
	r := listed[client.EntityRow](x.t, x.viewOf("c1")("tree?rows=entities&capabilities=tokens&subtree="+x.user))[0]
	if r.Used != used || *r.Spendable != spendable {
		x.t.Errorf("the view has %d used and %d to spend, want %d and %d", r.Used, *r.Spendable, used, spendable)
	}
}

// wantUsage compares the user's usage in the reports of the view of c1.
func (x *twoCustomers) wantUsage(want int64) {
	x.t.Helper()
	get := x.viewOf("c1")
	for _, query := range []string{"entity=" + x.user, "entity=c1&group_by=entity&entity_type=user"} {
		var sum, ranked int64
		for _, s := range listed[client.UsageSum](x.t, get("usage?"+query)) {
			sum += s.Usage["tokens"]
		}
		for _, g := range admintest.Decoded[client.Top](x.t, get("usage/top?capability=tokens&"+query)).Items {
			ranked += g.Usage["tokens"]
		}
		if sum != want || ranked != want {
			x.t.Errorf("%s: the view has a sum of %d and a ranking of %d, want %d", query, sum, ranked, want)
		}
	}
}

func TestNoRouteShowsAViewWhatANameUsedElsewhereBeforeItExisted(t *testing.T) {
	t.Parallel()
	for name, beside := range map[string][]string{"at another customer": {"c0"}, "at no customer": nil} {
		for _, isSealed := range suite.Size([]bool{true}, []bool{false, true}) {
			t.Run(fmt.Sprint(name, ", sealed ", isSealed), func(t *testing.T) {
				t.Parallel()
				x := newTwoCustomers(t, "u7")
				e := x.markedCall(append(beside[:len(beside):len(beside)], "u7")...)
				e.Unattributed = beside == nil
				x.record(e)
				x.record(x.call(30, "c1", "u7"))
				x.tick()
				x.add("u7", "t1")
				budget := x.limit("u7", `"limit":10000000000`)
				x.charge(x.call(4, "u7"), "u7")
				if isSealed {
					x.seal()
				}
				x.sweep(map[string]string{"assignments": budget})
				x.wantRow(34, 10_000_000_000-34)
				x.wantUsage(34)
				if r := x.Must("GET", "/v1/accounts/acme/usage?entity=u7", ""); !hasMark(string(r.Body)) {
					t.Errorf("the vendor's report lacks the earlier call: %s", r.Body)
				}
			})
		}
	}
}

func TestAViewNoticesAnEarlyCallThatIsSettledAfterItsFirstRead(t *testing.T) {
	t.Parallel()
	x := newTwoCustomers(t, "u7")
	reserved := x.markedCall("c0", "u7")
	x.tick()
	x.add("u7", "t1")
	x.record(x.call(4, "u7"))
	x.wantUsage(4)
	x.wait(20 * time.Minute)
	x.record(reserved)
	x.wantUsage(4)
}

func TestNoRouteShowsAViewThePastOfAUserWhoHasMoved(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		limit          string
		isDecidedLater bool // the vendor decides the request that is pending at the move
		spendable      int64
	}{
		"with something left": {`"limit":1000000000,"alert_thresholds":[50]`, true, 1_000_000_000 - 4},
		"beyond the limit":    {`"limit":1`, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newTwoCustomers(t, "u0")
			budget := x.limit("u0", c.limit)
			x.charge(x.markedCall("u0"), "u0")
			ask := func(amount int, reason string) string {
				r := x.Call(x.fullView("u0"), "POST", "/v1/accounts/acme/requests", fmt.Sprintf(`{"assignment":%q,"amount":%d,"reason":%q}`, budget, amount, reason))
				if r.Status != 200 {
					t.Fatalf("a request: %d %s", r.Status, r.Body)
				}
				return r.JSON["id"].(string)
			}
			const requests = "/v1/accounts/acme/requests/"
			x.Must("POST", requests+ask(markedAmount, "okapi")+"/deny", `{"reason":"okapi"}`)
			x.Must("POST", requests+ask(2, "okapi")+"/approve", `{}`)
			pending := ask(3, "okapi")
			x.tick()
			x.Must("POST", "/v1/accounts/acme/entities/u0/move", `{"parent":"t1"}`)
			x.parent["u0"] = "t1"
			x.tick()
			view := x.fullView("c1")
			admintest.WantStatus(t, "deciding an earlier request", x.Call(view, "POST", requests+pending+"/deny", `{"reason":"no"}`), 404)
			if c.isDecidedLater {
				admintest.WantStatus(t, "raising the old customer's budget", x.Call(x.Root, "POST", requests+pending+"/approve", `{}`), 409)
				x.Must("POST", requests+pending+"/deny", `{"reason":"okapi"}`)
			}
			x.charge(x.call(4, "u0"), "u0")
			fresh := ask(6, "a launch")

			x.sweep(map[string]string{"assignments": budget, "requests": pending})
			x.wantRow(4, c.spendable)
			if got := listed[client.Request](t, x.Call(view, "GET", "/v1/accounts/acme/requests", "").Body); len(got) != 1 || got[0].ID != fresh {
				t.Errorf("the view has the requests %+v, want %s alone", got, fresh)
			}
			if got := listed[client.Request](t, x.Must("GET", "/v1/accounts/acme/requests", "").Body); len(got) != 4 {
				t.Errorf("the vendor has %d requests, want 4", len(got))
			}
		})
	}
}

func TestNoRouteShowsAViewTheEndUsersThatAnEntityHadElsewhere(t *testing.T) {
	t.Parallel()
	for _, isSealed := range suite.Size([]bool{true}, []bool{false, true}) {
		x := newTwoCustomers(t, "u0")
		const values = "/v1/accounts/acme/defaults/users/subjects"
		x.Must("PUT", "/v1/accounts/acme/defaults/users", `{"under":"u0","subject":"end_user","budgets":[{"capability":"tokens","limit":2000000000,"cadence":"month"}]}`)
		call := func(user string, tokens int64) (budget string) {
			budget = admintest.Decoded[client.SubjectValue](t, x.Must("PUT", values+"?value="+user, "").Body).Balances[0].Assignment
			a, _ := x.Machine.Assignment("acme", budget)
			start, _ := x.Machine.ZoneRules().Period(a.Cadence, x.now)
			e := x.call(tokens, "u0")
			e.Subjects, _ = schema.NewSubjects(map[string]string{"end_user": user})
			e.Charges = []lease.Charge{{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: tokens}}
			x.record(e)
			return budget
		}
		hidden := call("okapi", 9)
		call("an-okapi", 9)
		call("bob", 100)
		x.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"u0","subject":"end_user:okapi2","capability":"tokens","cadence":"month","limit":5}]}`)
		x.tick()
		x.move("u0", "t1")
		x.tick()
		call("bob", 4)
		call("zoe", 30)
		if isSealed {
			x.seal()
		}
		x.sweep(map[string]string{"assignments": hidden, "defaults": "users"})
		get := x.viewOf("c1")
		first := admintest.Decoded[client.List[client.SubjectValue]](t, get("defaults/users/subjects?limit=1"))
		if len(first.Items) != 1 || first.Items[0].Value != "bob" || first.Items[0].Balances[0].Used != 4 || hasMark(*first.Next) {
			t.Errorf("the view's first end user is %+v, want bob with 4", first)
		}
		for _, path := range []string{"defaults", "defaults/users"} {
			if body := string(get(path)); !strings.Contains(body, `"end_user"`) || strings.Contains(body, `"values"`) {
				t.Errorf("the view's %s, which must not count the end users: %s", path, body)
			}
		}
		var ranked []string
		for _, r := range listed[client.TreeRow](t, get("tree?subjects=true&sort_by=used&order=desc&subtree=u0")) {
			ranked = append(ranked, fmt.Sprint(r.Subject, " ", r.Used))
		}
		if got := strings.Join(ranked, ", "); got != "end_user:zoe 30, end_user:bob 4" {
			t.Errorf("the view ranks %s", got)
		}
		if r := x.Call(x.fullView("c1"), "POST", "/v1/accounts/acme/names", `{"ids":["`+hidden+`"]}`); r.Status != 200 || hasMark(string(r.Body)) {
			t.Errorf("the view's names: %d %s", r.Status, r.Body)
		}
		if got := listed[client.SubjectValue](t, x.Must("GET", values, "").Body); len(got) != 5 {
			t.Errorf("the vendor has %d end users, want 5", len(got))
		}
	}
}

func TestNoRouteShowsAViewTheEarlierGrantsAndDebitsOfAUserWhoHasMoved(t *testing.T) {
	t.Parallel()
	x := newTwoCustomers(t, "u0")
	budget := x.CreditBudget("u0")
	path := "/v1/accounts/acme/assignments/" + budget
	x.Must("PUT", path+"/credit-grants/okapi", `{"amount":7,"reason":"okapi"}`)
	x.Must("DELETE", path+"/credit-grants/okapi", "")
	x.Must("PUT", path+"/credit-grants/live", `{"amount":100,"reason":"okapi","price":76543}`)
	x.Must("PUT", path+"/credit-debits/old", `{"amount":10,"reason":"okapi"}`)
	x.tick()
	x.move("u0", "t1")
	for _, grant := range []string{"live", "okapi"} {
		r := x.Call(x.fullView("c1"), "GET", path+"/credit-grants/"+grant, "")
		admintest.WantStatus(t, grant, r, map[string]int{"live": 200, "okapi": 404}[grant])
	}
	x.sweep(map[string]string{"assignments": budget, "credit-grants": "live", "credit-debits": "old"})
	get := x.viewOf("c1")
	if got := listed[client.CreditGrant](t, get("assignments/"+budget+"/credit-grants")); len(got) != 1 || got[0].Remaining != 90 {
		t.Errorf("the view has the grants %+v, want one with 90 left", got)
	}
	if got := listed[client.CreditStatement](t, get("credit-statements")); len(got) > 0 {
		t.Errorf("the view has a statement of a month that began at the old customer: %+v", got)
	}
}

func TestAViewsRefusalsNameNoBudgetOrPolicyAboveItsCustomer(t *testing.T) {
	t.Parallel()
	x := newTwoCustomers(t, "u0")
	x.tick()
	for holder, isNamed := range map[string]bool{"u9": true, "c1": true, "acme": false} {
		budget := &enforcer.Denied{Assignment: x.Assignment("u9", "tokens"), Limit: markedAmount, ResetsAt: schema.Forever}
		budget.Assignment.Entity = holder
		for _, r := range []enforcer.Refusal{{Code: enforcer.CodeBudgetExhausted, DeniedBy: budget}, {Code: "ip_not_allowed", Policy: "okapi", BoundTo: holder}} {
			r.At, r.Entities = x.now, []string{"u9"}
			x.Refusals = []enforcer.NodeRefusal{{Node: 1, Refusal: r}}
			body := x.viewOf("c1")("refusals")
			if len(listed[client.RefusedCheck](t, body)) != 1 || hasMark(string(body)) != isNamed {
				t.Errorf("a refusal by %s: %s", holder, body)
			}
		}
	}
}
