package producttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// orchard is an install with a generated tree of customers. Checks and the ledger judge its rows.
type orchard struct {
	*install
	root   *client.Admin
	dice   *rand.Rand
	serial int
	seen   map[string]int // kinds of rows that were judged
}

const (
	orchardAccount = "vendor"
	orchardPath    = "/v1/accounts/" + orchardAccount
	nanoPerCredit  = 10_000_000
)

var orchardMetrics = []string{"credits", "images", "input_tokens", "tokens", "usd"}

func anyOf[T any](dice *rand.Rand, choices ...T) T { return choices[dice.IntN(len(choices))] }

func newOrchard(t *testing.T, dice *rand.Rand) *orchard {
	born := time.Date(2027, 1, 1+dice.IntN(365), 0, dice.IntN(24*60), 0, 0, time.UTC)
	o := &orchard{install: newInstall(t, born, 0), dice: dice, seen: map[string]int{}}
	o.root = must(client.NewAdmin([]string{"http://localhost"}, rootToken, client.WithHTTPClient(&http.Client{Transport: o.install})))
	o.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "project"}, {"id": "customer"}, {"id": "team"}, {"id": "user"}}})
	o.do("PUT /v1/capabilities", object{"capabilities": []object{
		{"id": "credits", "unit": "credit", "from_cost": object{"rate": "100"}, "feature_rates": object{"images": "2.5"}},
		{"id": "images", "unit": "image", "decimals": 1},
	}})
	o.do("PUT "+orchardPath, object{"name": "Vendor", "timezone": anyOf(dice, "America/New_York", "Asia/Kolkata")})
	for plan, amount := range map[string]int{"small": 600, "large": 3000} {
		o.do("PUT "+orchardPath+"/policies/"+plan, object{"allowance": object{"capability": "credits", "amount": amount, "cadence": "month"}})
	}
	o.add("customers", "project", orchardAccount)
	for c := range 3 {
		customer := fmt.Sprint("c", c)
		o.add(customer, "customer", "customers")
		for team := range 2 {
			o.add(fmt.Sprint(customer, "-t", team), "team", customer)
		}
		for user := range 3 {
			o.add(fmt.Sprint(customer, "-u", user), "user", anyOf(dice, customer, customer+"-t0", customer+"-t1"))
		}
	}
	o.do("PUT "+orchardPath+"/entities/c0/plan", object{"plan": "large"})
	o.do("PUT "+orchardPath+"/entities/c1/plan", object{"plan": "small"})
	return o
}

func (o *orchard) add(id, kind, parent string) {
	o.do("PUT "+orchardPath+"/entities", object{"entities": []object{{"id": id, "type": kind, "parent": parent}}})
}

// try makes a write that the generator may have got wrong, as an allocation beyond its pool.
func (o *orchard) try(method, path string, body any) {
	if r := o.send(httpCall{method: method, target: orchardPath + path, body: body}); r.status >= http.StatusInternalServerError {
		o.t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
	}
}

func (o *orchard) entities() []client.Entity {
	return must(client.Collect(o.root.Entities(o.t.Context(), orchardAccount)))
}

func (o *orchard) anyEntity(kinds ...string) string {
	isOther := func(e client.Entity) bool { return len(kinds) > 0 && !slices.Contains(kinds, e.Type) }
	return anyOf(o.dice, slices.DeleteFunc(o.entities(), isOther)...).ID
}

func (o *orchard) anyBudget() object {
	metric, limit := anyOf(o.dice, "credits", "credits", "credits", "images", "tokens", "usd"), int64(o.dice.IntN(1500))
	if metric == "usd" {
		limit *= nanoPerCredit
	}
	b := object{"capability": metric, "limit": limit, "cadence": anyOf(o.dice, "day", "month", "month")}
	switch o.dice.IntN(10) {
	case 0:
		b["enforcement"] = "soft"
	case 1:
		b["limit"] = nil
	case 2:
		b["models"] = []string{"o1"}
	}
	return b
}

func (o *orchard) putBudget(entity string, b, more object) {
	maps.Copy(b, more)
	b["entity"] = entity
	o.try("PUT", "/assignments", object{"assignments": []object{b}})
}

func (o *orchard) putDefault() {
	kind := anyOf(o.dice, "user", "team")
	under := anyOf(o.dice, "customers", "c0")
	o.try("PUT", "/defaults/"+under+"-"+kind, object{"under": under, "type": kind, "budgets": []object{o.anyBudget()}})
}

func (o *orchard) spend(entity string) {
	o.serial++
	usage := object{"usd": o.dice.Int64N(150 * nanoPerCredit), "input_tokens": o.dice.IntN(150)}
	if o.dice.IntN(3) == 0 {
		usage["images"] = o.dice.IntN(300)
	}
	event := object{"account": orchardAccount, "id": fmt.Sprint("e", o.serial), "entities": []string{entity}, "usage": usage}
	if o.dice.IntN(6) == 0 {
		event["at"] = time.Now().Add(-anyOf(o.dice, time.Minute, time.Hour, 2*oneDay))
	}
	o.ingest(event)
}

func (o *orchard) change() {
	o.serial++
	switch o.dice.IntN(16) {
	case 0, 1:
		o.putBudget(o.anyEntity(), o.anyBudget(), nil)
	case 2:
		o.putBudget(o.anyEntity("customer", "project"), o.anyBudget(), object{"scope": []string{o.anyEntity("team")}})
	case 3:
		customer, monthly := o.anyEntity("customer"), object{"capability": "tokens", "cadence": "month"}
		o.putBudget(customer, object{"limit": 2000, "guarantee_allocations": true}, monthly)
		o.putBudget(customer+"-t0", object{"limit": 1000 + o.dice.IntN(900), "mode": "allocated"}, monthly)
	case 4:
		o.putDefault()
	case 5:
		user := o.anyEntity("user")
		o.spend(user)
		o.move(user, o.anyEntity("team", "customer"))
	case 6:
		o.try("POST", "/entities/"+o.anyEntity("team", "user")+anyOf(o.dice, "/archive", "/unarchive"), nil)
	case 7:
		plan := object{"plan": anyOf(o.dice, "small", "large"), "paused": o.dice.IntN(4) == 0, "overage_limit": anyOf(o.dice, 0, 200)}
		o.try("PUT", "/entities/"+anyOf(o.dice, "c0", "c1")+"/plan", plan)
	case 8, 9:
		wallet := []client.Assignment{{Entity: anyOf(o.dice, "c0", "c2", "c2"), Capability: "credits", Limit: new(int64), Cadence: client.Cadence{Every: "never"}}}
		budget := must(o.root.PutAssignments(o.t.Context(), orchardAccount, wallet))[0]
		o.try("PUT", fmt.Sprint("/assignments/", budget.ID, "/credit-grants/g", o.serial), object{"amount": 100 + o.dice.IntN(900)})
	case 10:
		o.try("POST", "/keys", object{"name": "product", "entity": o.anyEntity("customer", "user"), "budgets": []object{o.anyBudget()}})
	case 11:
		keys := must(client.Collect(o.root.Keys(o.t.Context(), orchardAccount, "")))
		if len(keys) > 0 {
			o.try("POST", "/keys/"+anyOf(o.dice, keys...).ID+"/disable", nil)
		}
	default:
		for range 3 {
			o.spend(o.anyEntity("user", "user", "team"))
		}
	}
	time.Sleep(3 * time.Second)
}

// rows follows a query to its end, in pages of any size.
func (o *orchard) rows(token, query string) (all []client.EntityRow) {
	target := fmt.Sprint(orchardPath, "/tree?rows=entities&limit=", anyOf(o.dice, 3, 7, 20, 1000), "&", query)
	for after := ""; ; {
		page := decoded[client.List[client.EntityRow]](o.expect(httpCall{method: "GET", target: target + after, token: token}))
		if all = append(all, page.Items...); page.Next == nil {
			return all
		}
		after = "&after=" + url.QueryEscape(*page.Next)
	}
}

func (o *orchard) allows(entity, metric string, amount int64) client.CheckResponse {
	usage := object{"usd": 0} // tokens without a cost would also need money to be left
	usage[metric] = amount
	return o.check(object{"account": orchardAccount, "entities": []string{entity}, "usage": usage})
}

func describeRow(r *client.EntityRow) string { return r.ID + " " + r.Capability }

func (o *orchard) judgeSpendable(r *client.EntityRow) {
	o.t.Helper()
	if r.Spendable == nil {
		if d := o.allows(r.ID, r.Capability, schema.MaxAmount/2); !d.Allowed {
			o.t.Errorf("nothing limits %s, but a check gets %s", describeRow(r), d.Message)
		}
		return
	}
	if d := o.allows(r.ID, r.Capability, *r.Spendable); *r.Spendable > 0 && !d.Allowed {
		o.t.Errorf("%s can spend %d, but that gets %s", describeRow(r), *r.Spendable, d.Message)
	}
	d := o.allows(r.ID, r.Capability, *r.Spendable+1)
	if d.Allowed {
		o.t.Errorf("%s can spend %d by %+v, but one more is allowed", describeRow(r), *r.Spendable, r.LimitedBy)
	}
	if by := r.LimitedBy; by != nil && *r.Spendable > 0 && d.DeniedBy != nil && d.DeniedBy.Entity != by.Entity {
		// Two budgets may have equally little left. Then the one that is named refuses its own entity, too.
		if o.allows(by.Entity, r.Capability, *r.Spendable+1).Allowed && !by.Unallocated {
			o.t.Errorf("%s is limited by %+v, but is refused by %+v", describeRow(r), by, d.DeniedBy)
		}
	}
}

// judgeQuery compares a random query with the same filters and order applied to all rows.
func (o *orchard) judgeQuery(all []client.EntityRow) {
	o.t.Helper()
	sortBy, order := anyOf(o.dice, "id", "used", "used", "limit", "utilization", "created_at"), anyOf(o.dice, "asc", "desc")
	search, kind, least := anyOf(o.dice, "", "", "-U", "c1"), anyOf(o.dice, "", "", "user"), anyOf(o.dice, int64(0), 0, 2)
	subtree, depth := anyOf(o.dice, orchardAccount, "customers", "c0"), anyOf(o.dice, 32, 32, 2, 1)
	parents := map[string]*string{}
	for _, r := range all {
		parents[r.ID] = r.Parent
	}
	want := slices.DeleteFunc(slices.Clone(all), func(r client.EntityRow) bool {
		up, levels := &r.ID, 0
		for ; up != nil && *up != subtree; up = parents[*up] {
			levels++
		}
		isFound := strings.Contains(strings.ToLower(r.ID+" "+r.Name), strings.ToLower(search))
		isFull := least == 0 || r.Utilization != nil && *r.Utilization >= float64(least)/10
		return up == nil || levels > depth || !isFound || !isFull || kind != "" && r.Type != kind
	})
	slices.SortStableFunc(want, func(a, b client.EntityRow) (c int) {
		comesLast := func(r *client.EntityRow) bool {
			return sortBy == "limit" && r.Limit == nil || sortBy == "utilization" && r.Utilization == nil
		}
		switch {
		case comesLast(&a) && comesLast(&b):
		case comesLast(&a):
			return 1
		case comesLast(&b):
			return -1
		case sortBy == "limit":
			c = cmp.Compare(*a.Limit, *b.Limit)
		case sortBy == "utilization":
			c = cmp.Compare(*a.Utilization, *b.Utilization)
		case sortBy == "used":
			c = cmp.Compare(a.Used, b.Used)
		case sortBy == "created_at":
			c = a.CreatedAt.Compare(*b.CreatedAt)
		default:
			c = cmp.Compare(a.ID, b.ID)
		}
		if order == "desc" {
			return -c
		}
		return c
	})
	query := url.Values{
		"capabilities": {strings.Join(orchardMetrics, ",")}, "sort_by": {sortBy}, "order": {order}, "subtree": {subtree}, "depth": {fmt.Sprint(depth)},
		"search": {search}, "entity_types": {kind}, "min_utilization": {fmt.Sprint("0.", least)},
	}
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	if got := o.rows("", query.Encode()); !slices.EqualFunc(got, want, func(a, b client.EntityRow) bool { return describeRow(&a) == describeRow(&b) }) {
		o.t.Errorf("%s lists\n%v, want\n%v", query.Encode(), namesOfRows(got), namesOfRows(want))
	}
}

func namesOfRows(rows []client.EntityRow) (names []string) {
	for _, r := range rows {
		names = append(names, fmt.Sprint(describeRow(&r), "=", r.Used))
	}
	return names
}

// judgeView compares a view's rows with the vendor's. Nothing above the customer is named, or counts before it is spent.
func (o *orchard) judgeView(all []client.EntityRow) {
	o.t.Helper()
	isInside := func(r client.EntityRow) bool { return r.Type == "customer" || r.Type == "user" }
	top := anyOf(o.dice, slices.DeleteFunc(slices.Clone(all), func(r client.EntityRow) bool { return !isInside(r) })...).ID
	view := client.Embed{Entity: top, Capabilities: []string{"credits"}, Permissions: []string{"entity:read", "assignment:read"}}
	token := must(o.root.Embed(o.t.Context(), orchardAccount, view)).Token
	isVendors := func(by *client.LimitingBudget) bool {
		return by != nil && (by.Entity == orchardAccount || by.Entity == "customers")
	}
	rows := o.rows(token, "")
	for _, r := range rows {
		real := all[slices.IndexFunc(all, func(x client.EntityRow) bool { return describeRow(&x) == describeRow(&r) })]
		got, want := *cmp.Or(r.Spendable, new(schema.MaxAmount)), *cmp.Or(real.Spendable, new(schema.MaxAmount))
		isConcealed := isVendors(real.LimitedBy) && want > 0
		if r.Capability != "credits" || isVendors(r.LimitedBy) || isConcealed && got <= want || !isConcealed && got != want {
			o.t.Errorf("in the view of %s, %s can spend %d by %+v; the vendor sees %d by %+v", top, describeRow(&r), got, r.LimitedBy, want, real.LimitedBy)
		}
	}
	chain := decoded[client.List[client.Kin]](o.expect(httpCall{method: "GET", target: orchardPath + "/entities/" + top + "/chain", token: token})).Items
	own := rows[slices.IndexFunc(rows, func(r client.EntityRow) bool { return r.ID == top })]
	for _, kin := range chain {
		isRight := len(kin.Spending) == 0
		if kin.ID == top && own.Spendable != nil {
			isRight = len(kin.Spending) == 1 && asJSON(kin.Spending[0].Spending) == asJSON(own.Spending)
		}
		if !isRight {
			o.t.Errorf("in the chain of %s, whose row has %s, %s has %s", top, asJSON(own.Spending), kin.ID, asJSON(kin.Spending))
		}
	}
}

func (o *orchard) move(user, parent string) {
	o.try("POST", "/entities/"+user+"/move", object{"parent": parent})
}

func (o *orchard) judge() {
	o.t.Helper()
	all := o.rows("", "capabilities="+strings.Join(orchardMetrics, ","))
	var want []string
	for _, e := range o.entities() {
		for i := 0; i < len(orchardMetrics) && !e.Archived; i++ {
			want = append(want, e.ID+" "+orchardMetrics[i])
		}
	}
	if !slices.EqualFunc(all, want, func(r client.EntityRow, name string) bool { return describeRow(&r) == name }) {
		o.t.Fatalf("the rows are\n%v, want\n%v", namesOfRows(all), want)
	}
	o.judgeFigures(all)
	for range 6 {
		o.judgeQuery(all)
	}
	for range 3 {
		o.judgeView(all)
	}
	for i := range all {
		r := &all[i]
		o.judgeSpendable(r)
		if r.LimitedBy != nil && r.LimitedBy.Entity != r.ID && *r.Spendable > 0 {
			o.seen["limited from above"]++
		}
		if r.Limit == nil && r.Used > 0 {
			o.seen["used without a limit"]++
		}
	}
}

func TestChecksAndTheLedgerAgreeWithTheTreesRows(t *testing.T) {
	eachSeed(t, suite.Size(1, 8), func(t *testing.T, dice *rand.Rand) {
		o := newOrchard(t, dice)
		for range 4 {
			for range 15 {
				o.change()
			}
			if o.judge(); t.Failed() {
				return
			}
			o.restartAt(time.Now().Add(anyOf(dice, time.Hour, oneDay, 20*oneDay, 35*oneDay)), true)
			time.Sleep(20 * time.Second)
		}
		if len(o.seen) < 2 {
			t.Errorf("only these kinds of rows were judged: %v", o.seen)
		}
	})
}

// A plan's period begins within an hour, so the stored sums only bound a row's usage, and a moved user's lines are elsewhere.
func TestRowsAreExactAroundThePeriodsFirstHour(t *testing.T) {
	eachSeed(t, suite.Size(1, 4), func(t *testing.T, dice *rand.Rand) {
		o := newOrchard(t, dice)
		for i := range 40 {
			at := time.Now().Add(anyOf(dice, -time.Minute, 0))
			usage := object{"input_tokens": dice.IntN(1000)}
			o.ingest(object{"account": orchardAccount, "id": fmt.Sprint(i), "at": at, "entities": []string{o.anyEntity("user")}, "usage": usage})
		}
		for range 5 {
			o.move(o.anyEntity("user"), anyOf(dice, "c0", "c1"))
		}
		time.Sleep(3 * time.Second)
		o.judge()
		all := o.rows("", "capabilities="+strings.Join(orchardMetrics, ","))
		for range 40 {
			o.judgeQuery(all)
		}
	})
}

// wantSpendable compares an entity's row of credits with an amount, which is -1 if nothing limits the entity.
func (o *orchard) wantSpendable(token, entity string, amount int64, by string) {
	o.t.Helper()
	r := o.rows(token, "capabilities=credits&depth=0&subtree="+entity)[0]
	got, gotBy := *cmp.Or(r.Spendable, new(int64(-1))), cmp.Or(r.LimitedBy, &client.LimitingBudget{}).Entity
	if got != amount || gotBy != by {
		o.t.Errorf("%s can spend %d by %q, want %d by %q", entity, got, gotBy, amount, by)
	}
}

func TestAPlansRowHasTheUsageThatWasStatedAtItsStart(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		o := newOrchard(t, dice)
		o.do("PUT "+orchardPath+"/entities/c2/plan", object{"plan": "small", "used": 250})
		for _, want := range []int64{250, 0} {
			if r := o.rows("", "capabilities=credits&depth=0&subtree=c2")[0]; r.Used != want || *r.Limit != 600 {
				t.Errorf("%d of %d are used, want %d of 600", r.Used, *r.Limit, want)
			}
			o.restartAt(time.Now().Add(32*oneDay), true)
		}
	})
}

func TestAViewLearnsOfTheVendorsBudgetOnlyOnceItIsSpent(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, dice *rand.Rand) {
		o := newOrchard(t, dice)
		viewOf := func(entity string) string {
			view := client.Embed{Entity: entity, Capabilities: []string{"credits"}, Permissions: []string{"entity:read", "assignment:read"}}
			return must(o.root.Embed(t.Context(), orchardAccount, view)).Token
		}
		use := func(entity string, credits int) {
			o.ingest(object{"account": orchardAccount, "id": entity, "entities": []string{entity}, "usage": object{"credits": credits}})
			time.Sleep(3 * time.Second)
		}
		monthly := object{"capability": "credits", "cadence": "month"}
		o.putBudget("customers", object{"limit": 570}, monthly)
		o.putBudget("c1-u0", object{"limit": 500}, monthly)
		use("c1-u1", 550)
		o.wantSpendable("", "c1-u0", 20, "customers")
		o.wantSpendable(viewOf("c1"), "c1-u0", 50, "c1")
		o.wantSpendable(viewOf("c1-u0"), "c1-u0", 50, "c1")
		o.wantSpendable(viewOf("c2"), "c2", -1, "")
		use("c0-u1", 20)
		o.wantSpendable("", "c1-u0", 0, "customers")
		o.wantSpendable(viewOf("c1-u0"), "c1-u0", 0, "")
		o.wantSpendable(viewOf("c2"), "c2", 0, "")
	})
}

func asJSON(v any) string { return string(must(json.Marshal(v))) }
