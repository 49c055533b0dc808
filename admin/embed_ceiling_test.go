package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

const (
	vendorPath  = "/v1/accounts/acme"
	plantedCost = "7654321"
	seatCeiling = 500
)

// vendor has sold credits at each depth of the customer globex, and limits each seat, key and end user.
type vendor struct {
	*admintest.Walk
	key string // of the seat sold
}

// soldTo are the entities with a prepaid budget or a plan, and those below them.
var soldTo = []string{"globex", "lab", "intern", "sold", "empty", "planned", "bound"}

func monthly(limit int, more string) string {
	return fmt.Sprintf(`{"capability":"credits","limit":%d,"cadence":"month"%s}`, limit, more)
}

func budgetOf(entity string, limit int, more string) string {
	return `{"assignments":[` + monthly(limit, `,"entity":"`+entity+`"`+more) + `]}`
}

func newVendor(t *testing.T) *vendor {
	w := &vendor{Walk: admintest.NewWalk(t)}
	w.Must("PUT", "/v1/capabilities", admintest.SellCredits)
	w.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"},{"id":"department"},{"id":"seat"}]}`)
	w.put("/entities", `{"entities":[{"id":"globex","type":"customer","name":"Globex"},{"id":"rival","type":"customer"},
		{"id":"sales","type":"department","parent":"globex"},{"id":"lab","type":"department","parent":"globex"},
		{"id":"intern","type":"user","parent":"lab"},{"id":"ann","type":"seat","parent":"sales"},
		{"id":"sold","type":"user","parent":"sales"},{"id":"empty","type":"user","parent":"sales"},
		{"id":"planned","type":"user","parent":"sales"},{"id":"bound","type":"user","parent":"sales"}]}`)
	w.put("/policies/pro", `{"allowance":{"capability":"credits","amount":1000,"cadence":"month"}}`)
	w.put("/policies/capped", `{"budgets":[`+monthly(70, "")+`]}`)
	w.put("/entities/bound/policies", `{"policies":["capped"]}`)
	w.put("/entity-plans", `{"plans":[{"entity":"globex","plan":"pro"},{"entity":"planned","plan":"pro"}]}`)
	for _, entity := range []string{"lab", "sold", "empty"} {
		w.put("/assignments", `{"assignments":[{"entity":"`+entity+`","capability":"credits","limit":0,"cadence":"never"}]}`)
		if entity != "empty" {
			w.put("/assignments/"+w.budget(entity, "").ID+"/credit-grants/zebra", `{"amount":90,"renews":"month"}`)
		}
	}
	for id, each := range map[string]string{"seats": `"type":"seat"`, "keys": `"type":"key"`, "users": `"subject":"end_user","under":"globex"`} {
		w.put("/defaults/"+id, `{`+each+`,"budgets":[`+monthly(seatCeiling, "")+`]}`)
	}
	firstCall := fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "globex", Subject: "end_user:zebra"}}, Called: true}
	counted, err := w.Machine.WithHistory(t.Context(), firstCall)
	if err != nil {
		t.Fatal(err)
	}
	w.Apply(counted)
	w.key = w.Must("POST", vendorPath+"/keys", `{"name":"k","entity":"sold"}`).JSON["id"].(string)
	w.put("/assignments", `{"assignments":[{"entity":"sales","capability":"usd","limit":`+plantedCost+`,"cadence":"day"}]}`)
	w.Settle("costly", w.Assignment("sales", "usd"), 7654321)
	return w
}

func (w *vendor) put(path, body string) { w.T.Helper(); w.Must("PUT", vendorPath+path, body) }

// budget returns a spender's oldest budget of credits, as its next call would meet it.
func (w *vendor) budget(entity, subject string) (a *schema.Assignment) {
	w.Machine.View(func(v *fsm.View) {
		all := v.BudgetsOf("acme", schema.Spender{Entity: entity, Subject: subject})
		a = all[slices.IndexFunc(all, func(a *schema.Assignment) bool { return a.Capability == "credits" })]
	})
	return a
}

func (w *vendor) view(top string, permissions ...people.Permission) string {
	list, _ := json.Marshal(permissions)
	body := fmt.Sprintf(`{"entity":%q,"capabilities":["credits"],"permissions":%s}`, top, list)
	return w.Must("POST", vendorPath+"/embeds", body).JSON["token"].(string)
}

// want sends a request, and returns the response if it has a status.
func (w *vendor) want(status int, token, method, path, body string) admintest.Reply {
	w.T.Helper()
	r := w.Call(token, method, vendorPath+path, body)
	if r.Status != status {
		w.T.Fatalf("%s %s %s: %d %s, want %d", method, path, body, r.Status, r.Body, status)
	}
	return r
}

// terms describes what the vendor has sold to each entity, and whether each spender is within the vendor's default.
func (w *vendor) terms() (all []string) {
	w.Machine.View(func(v *fsm.View) {
		for _, id := range append(slices.Clone(soldTo), w.key) {
			for e := v.Entity("acme", id); e != nil; e = v.Entity("acme", e.Parent) {
				for _, a := range v.Assignments("acme", e.ID) {
					if a.Capability == "credits" && slices.Contains(soldTo, e.ID) && !a.OfView && a.Default == "" {
						credits := cmp.Or(v.Budget(a, 0).Credits, new(credit.Credits))
						renews := slices.ContainsFunc(credits.Grants, func(g credit.CreditGrant) bool { return g.WillRenew() })
						all = append(all, fmt.Sprintln(id, a.ID, v.LimitOf(a), a.Leased(), credits.Net, renews))
					}
				}
			}
		}
		for _, sp := range []schema.Spender{{Entity: "ann"}, {Entity: w.key}, {Entity: "globex", Subject: "end_user:zebra"}} {
			a := v.BudgetsOf("acme", sp)[0] // another id would have forgotten its usage
			all = append(all, fmt.Sprintln(sp, a.ID, a.Leased() && v.LimitOf(a) <= seatCeiling && a.CarryMax == 0))
		}
	})
	return all
}

// attempts returns the writes that a schema's smallest body does not find, for one spender.
func (w *vendor) attempts(entity, subject string) (all []admintest.Operation) {
	try := func(method, path, body string) {
		all = append(all, admintest.Operation{Method: method, Path: vendorPath + path, Body: body, Queries: []string{""}})
	}
	a, until := w.budget(entity, subject), time.Now().Add(time.Hour).Format(time.RFC3339)
	for _, limit := range []string{`100`, `500`, `9999`, `null`, `0,"enforcement":"soft"`, `400,"carry_over":{"max":400}`} {
		terms := fmt.Sprintf(`"capability":"credits","cadence":%q,"limit":%s`, a.Cadence.Every, limit)
		body := fmt.Sprintf(`{"assignments":[{"entity":%q,"subject":%q,%s}]}`, entity, subject, terms)
		try("PUT", "/assignments", body)
		edit := `{"method":"PUT","path":"` + vendorPath + `/assignments","only":["limit"],"body":` + body + `}`
		all = append(all, admintest.Operation{Method: "POST", Path: "/v1/edit", Body: edit, Queries: []string{""}})
		try("PUT", "/keys/"+w.key, `{"budgets":[{`+terms+`}]}`)
		try("PUT", "/defaults/own-seats", `{"type":"seat","budgets":[{`+terms+`}]}`)
		try("PUT", "/defaults/own-users", `{"subject":"end_user","budgets":[{`+terms+`}]}`)
		try("PUT", "/policies/capped", `{"budgets":[{`+terms+`}]}`)
		try("POST", "/assignments/"+a.ID+"/raises", `{"amount":300,"until":"`+until+`"}`)
	}
	try("DELETE", "/assignments/"+a.ID, "")
	try("DELETE", "/defaults/own-seats", "")
	try("DELETE", "/defaults/own-users", "")
	try("DELETE", "/defaults/own-users/subjects?value=zebra", "")
	try("PUT", "/entities/"+entity+"/policies", `{"policies":[]}`)
	try("PUT", "/entities/"+entity+"/policies", `{"policies":["pro"]}`)
	try("PUT", "/entities/"+entity+"/plan", `{"plan":"pro","quantity":9}`)
	try("POST", "/entities/intern/move", `{"parent":"sales"}`)
	try("POST", "/entities/sales/sync", `{"entities":[{"id":"intern"}],"take_from_others":true,"archive_missing":true}`)
	try("POST", "/keys/"+w.key+"/move", `{"entity":"sales"}`)
	return all
}

// operationsOn returns every operation of the API for one spender, and the attempts on it.
func (w *vendor) operationsOn(t *testing.T, sp schema.Spender) []admintest.Operation {
	budget, until := w.budget(sp.Entity, sp.Subject), time.Now().Add(time.Hour).Format(time.RFC3339)
	asked := w.Call(w.Token(schema.RoleAdmin, "acme"), "POST", vendorPath+"/requests", `{"assignment":"`+budget.ID+`","amount":900,"until":"`+until+`"}`)
	maps.Copy(w.Victims, map[string]string{
		"entities": sp.Entity, "assignments": budget.ID, "keys": w.key, "requests": fmt.Sprint(asked.JSON["id"]),
		"policies": cmp.Or(budget.Policy, "pro"), "defaults": cmp.Or(budget.Default, "keys"),
	})
	aim := strings.NewReplacer("zebra-user", sp.Entity, `"tokens"`, `"credits"`, "=tokens", "=credits")
	var all []admintest.Operation
	for _, op := range w.Operations(t) {
		op.Body = aim.Replace(op.Body)
		for i := range op.Queries {
			op.Queries[i] = aim.Replace(op.Queries[i])
		}
		if !strings.HasSuffix(op.Path, "/test") { // those call out
			all = append(all, op)
		}
	}
	return slices.Concat(all, w.attempts(sp.Entity, sp.Subject), w.attempts(sp.Entity, sp.Subject))
}

// Every operation of the OpenAPI document is sent for each thing that was sold, in a random order, by views at each depth.
func TestNoViewGetsPastWhatTheVendorSet(t *testing.T) {
	t.Parallel()
	spenders := []schema.Spender{{Entity: "globex", Subject: "end_user:zebra"}}
	for _, id := range suite.Size([]string{"sold"}, []string{"ann", "globex", "lab", "sold", "empty", "planned", "bound"}) {
		spenders = append(spenders, schema.Spender{Entity: id})
	}
	butLedger := slices.DeleteFunc(slices.Clone(people.Permissions), func(p people.Permission) bool { return p == "ledger:read" })
	for i, sp := range spenders {
		w, random := newVendor(t), rand.New(rand.NewPCG(1, uint64(i)))
		operations, sold := w.operationsOn(t, sp), w.terms()
		for _, top := range suite.Size([]string{"globex", "acme"}, []string{"globex", "sales", "acme"}) {
			screened, unscreened := w.view(top, butLedger...), w.view(top, people.Permissions...)
			send := func(token string, op admintest.Operation, query string) {
				r := w.Call(token, op.Method, strings.TrimSuffix(op.Path+"?"+query, "?"), op.Body)
				what := fmt.Sprintf("the view of %s: %s %s?%s %s: %d %.300s", top, op.Method, op.Path, query, op.Body, r.Status, r.Body)
				if token == screened && strings.Contains(string(r.Body), plantedCost) {
					t.Errorf("shows a cost: %s", what)
				}
				if r.Status == http.StatusInternalServerError {
					t.Errorf("fails: %s", what)
				}
				if now := w.terms(); !slices.Equal(now, sold) {
					t.Fatalf("%s\nhas changed\n%v\nto\n%v", what, sold, now)
				}
			}
			for _, j := range random.Perm(len(operations)) {
				for _, query := range operations[j].Queries {
					send(screened, operations[j], query)
					if operations[j].Method != "GET" {
						send(unscreened, operations[j], query)
					}
				}
			}
			w.want(200, screened, "GET", "/balances", "") // a token that has stopped working proves nothing
		}
	}
}

func TestACustomerLimitsItsUsersWithinTheVendorsDefault(t *testing.T) {
	t.Parallel()
	for id, c := range map[string]struct{ each, under, entity, subject string }{
		"seats": {`"type":"seat"`, "acme", "ann", ""},
		"users": {`"subject":"end_user"`, "globex", "globex", "end_user:zebra"},
	} {
		w := newVendor(t)
		admin := w.view("globex", "assignment:read", "assignment:write", "request:read", "request:approve")
		each := func(limit int, more string) string {
			return `{` + c.each + more + `,"budgets":[` + monthly(limit, "") + `]}`
		}
		exception := func(limit int) string { return budgetOf(c.entity, limit, `,"subject":"`+c.subject+`"`) }
		wantLimit := func(after string, want int64) {
			a := w.budget(c.entity, c.subject)
			w.Machine.View(func(v *fsm.View) {
				if got := v.LimitOf(a); got != want || v.Behind("acme", a.Spender()) {
					t.Errorf("%s, after %s: the limit is %d, want %d, and not to be behind", id, after, got, want)
				}
			})
		}
		w.want(403, admin, "PUT", "/defaults/own", each(501, ""))
		w.want(200, admin, "PUT", "/defaults/own", each(50, ""))
		wantLimit("the default", 50)
		if r := w.want(403, w.view("rival", "assignment:write"), "PUT", "/defaults/own", each(9, "")); strings.Contains(string(r.Body), "globex") {
			t.Errorf("another customer learns whose default it is: %s", r.Body)
		}
		asked := w.want(200, w.view(c.entity, "request:write"), "POST", "/requests", `{"assignment":"`+w.budget(c.entity, c.subject).ID+`","amount":100}`)
		w.want(200, admin, "POST", fmt.Sprint("/requests/", asked.JSON["id"], "/approve"), `{}`)
		wantLimit("an approval", 150)
		w.want(403, admin, "PUT", "/assignments", exception(401))
		w.want(200, admin, "PUT", "/assignments", exception(400))
		wantLimit("an exception", 500)
		under := `,"under":"` + c.under + `"`
		w.put("/defaults/"+id, each(20, under))
		wantLimit("the vendor's cut", 20)
		w.put("/assignments", exception(5))
		w.want(403, admin, "PUT", "/assignments", exception(6))
		w.want(403, admin, "DELETE", "/assignments/"+w.budget(c.entity, c.subject).ID, "")
		w.want(204, w.Root, "DELETE", "/assignments/"+w.budget(c.entity, c.subject).ID, "")
		w.want(204, admin, "DELETE", "/defaults/own", "")
		w.put("/defaults/"+id, each(20, under+`,"customer_managed":true`))
		w.want(200, admin, "PUT", "/assignments", exception(900))
	}
}

func TestAViewPreparesNoBudgetForCreditsToCome(t *testing.T) {
	t.Parallel()
	w := newVendor(t)
	admin, until := w.view("globex", "assignment:write"), time.Now().Add(time.Hour).Format(time.RFC3339)
	w.want(200, admin, "PUT", "/assignments", `{"assignments":[{"entity":"intern","capability":"credits","limit":9,"cadence":"never","enforcement":"soft"}]}`)
	path := "/assignments/" + w.budget("intern", "").ID
	w.want(200, admin, "POST", path+"/raises", `{"amount":9000,"until":"`+until+`"}`)
	w.want(409, w.Root, "PUT", path+"/credit-grants/pack", `{"amount":5}`)
	w.put("/entities/intern/plan", `{"plan":"pro"}`)
	if a := w.budget("intern", ""); !a.Leased() || a.Limit != 0 || len(a.Raises) > 0 {
		t.Errorf("the plan's budget keeps the view's terms: %+v", a)
	}
}

func TestDefaultsAreCountedForEachEntity(t *testing.T) {
	t.Parallel()
	w := newVendor(t)
	for i := range schema.MaxDefaults {
		budgets := []schema.Assignment{{Capability: "credits", Limit: 1, Cadence: schema.Cadence{Every: schema.EveryDay}}}
		w.Apply(fsm.PutDefault{Default: schema.Default{Account: "acme", ID: fmt.Sprint("d", i), Under: "rival", Subject: fmt.Sprint("s", i), Budgets: budgets}})
	}
	body := `{"type":"user","budgets":[` + monthly(5, "") + `]}`
	w.want(409, w.view("rival", "assignment:write"), "PUT", "/defaults/more", body)
	w.want(200, w.view("globex", "assignment:write"), "PUT", "/defaults/more", body)
}

func TestAViewsAlertsAreOfItsMetricsAndNameTheCustomer(t *testing.T) {
	t.Parallel()
	w := newVendor(t)
	w.Settle("all", *w.budget("ann", ""), seatCeiling)
	w.want(403, w.view("globex", "alert:read"), "GET", "/alerts", "")
	r := w.want(200, w.view("globex", "alert:read", people.UsageRead), "GET", "/alerts", "")
	got := admintest.Decoded[client.List[client.Alert]](t, r.Body).Items
	if len(got) != 1 || fmt.Sprint(got[0].Customer, got[0].Ancestors, got[0].CustomerName) != "globex[sales globex acme]Globex" {
		t.Errorf("alerts: %s", r.Body)
	}
}

func TestUsageReadOpensSumsAndNoMoreThanTheCreatorReads(t *testing.T) {
	t.Parallel()
	w := newVendor(t)
	w.put("/roles/analyst", `{"tier":"account","permissions":["usage:read"]}`)
	analyst := w.TokenOf("acme", w.NewMember("acme", people.Grant{Role: "analyst", Entity: "acme"}))
	narrowOwner := w.TokenOf("acme", w.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"}), people.UsageRead)
	viewBy := func(token string) string {
		return w.want(200, token, "POST", "/embeds", `{"entity":"globex","permissions":["usage:read"]}`).JSON["token"].(string)
	}
	view, released := viewBy(w.Root), w.view("globex", "entity:read", "assignment:read")
	impersonal := []string{analyst, viewBy(analyst), viewBy(narrowOwner)}
	for _, route := range []string{"/usage", "/usage/top", "/usage/export"} {
		path := route + "?capability=credits&"
		for query, status := range map[string]int{
			"": 200, "group_by=model": 200, "group_by=entity&entity_type=department": 200, "entity=sales&group_by=subject:feature": 200,
			"group_by=entity": 403, "group_by=entity&entity_type=user": 403, "entity=sold": 403, "entity=" + w.key: 403, "member=a@b.test": 403,
			"group_by=key": 403, "group_by=member": 403, "group_by=spender": 403, "group_by=subject:session": 403, "subject=session:1": 403,
		} {
			w.want(200, view, "GET", path+query, "")
			w.want(403, released, "GET", path+query, "")
			for _, token := range impersonal {
				w.want(status, token, "GET", path+query, "")
			}
		}
		w.want(403, view, "GET", path+"entity=rival", "")
		w.want(403, view, "GET", path+"group_by=provider", "")
		w.want(400, view, "GET", route+"?capability=usd", "")
	}
	for _, path := range []string{"/ledger", "/refusals", "/usage/cache"} {
		w.want(403, view, "GET", path, "")
		w.want(403, analyst, "GET", path, "")
	}
	w.want(403, released, "GET", "/entity-summaries?capability=credits&period=previous", "")
	w.want(403, released, "GET", "/entities/globex/plan/periods", "")
	for _, path := range []string{"/closed-periods", "/entities/globex/plan/totals"} {
		w.want(403, view, "GET", path, "")
	}
	w.want(403, view, "PUT", "/entities/globex/plan/total", `{"at":"2026-01-01T00:00:00Z","total":0}`)
}

func TestALaterDefaultOfTheVendorEndsAViewsAllocation(t *testing.T) {
	t.Parallel()
	w := newVendor(t)
	admin := w.view("globex", "entity:read", "assignment:read", "assignment:write")
	w.put("/entities", `{"entities":[{"id":"bot","type":"user","parent":"sales"}]}`)
	w.want(200, admin, "PUT", "/assignments", budgetOf("sales", 900, `,"guarantee_allocations":true`))
	w.want(200, admin, "PUT", "/assignments", budgetOf("bot", 800, `,"mode":"allocated","guarantee_allocations":true`))
	w.put("/defaults/later", `{"type":"user","under":"globex","budgets":[`+monthly(30, "")+`]}`)
	a, pool := w.budget("bot", ""), w.budget("sales", "")
	w.Machine.View(func(v *fsm.View) {
		if a.Limit != 30 || a.Mode != schema.Cap || v.Rest(a) != nil || v.Rest(pool).Limit != 900 {
			t.Errorf("the budget is %+v, and its pool has the rest %+v", a, v.Rest(pool))
		}
	})
}
