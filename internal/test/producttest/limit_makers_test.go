package producttest

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const sellerPath = "/v1/accounts/seller"

// seller is an account that aligns its budgets, and sells requests.
type seller struct {
	*install
	events int
}

func newSeller(t *testing.T, at time.Time) *seller {
	s := &seller{install: newInstall(t, at, schema.LatestVersion)}
	s.do("PUT "+sellerPath, object{"name": "Seller", "timezone": "Asia/Kolkata"})
	s.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "customer"}, {"id": "team"}, {"id": "seat"}}})
	s.put("/policies/big", object{"allowance": object{"capability": "requests", "amount": 10_000, "cadence": "month", "overage_price": 0.02}})
	return s
}

func (s *seller) put(path string, body object) httpReply { return s.do("PUT "+sellerPath+path, body) }

// as makes a request below the account, which may fail. An empty token is the root's.
func (s *seller) as(token, request string, body any) httpReply {
	method, path, _ := strings.Cut(request, " ")
	return s.send(httpCall{method: method, target: sellerPath + path, body: body, token: token})
}

func (s *seller) must(token, request string, body any) httpReply {
	s.t.Helper()
	r := s.as(token, request, body)
	if !r.ok() {
		s.t.Fatalf("%s: %s", request, r.body)
	}
	return r
}

// customer makes one with the teams id-a and id-b, and the seats id-ada and id-ben in the first.
func (s *seller) customer(id string) {
	s.put("/entities", object{"entities": []object{
		{"id": id, "type": "customer"}, {"id": id + "-a", "type": "team", "parent": id}, {"id": id + "-b", "type": "team", "parent": id},
		{"id": id + "-ada", "type": "seat", "parent": id + "-a", "name": "Ada"}, {"id": id + "-ben", "type": "seat", "parent": id + "-a"},
	}})
}

func (s *seller) view(entity string) string {
	rights := []string{"entity:read", "entity:write", "assignment:read", "assignment:write", "policy:read", "policy:write", "request:read", "request:write"}
	return decoded[client.Embed](s.do("POST "+sellerPath+"/embeds", object{"entity": entity, "permissions": rights})).Token
}

func (s *seller) use(n int64, entities ...string) (event string) {
	s.events++
	event = fmt.Sprint("e", s.events)
	s.ingest(object{"id": event, "account": "seller", "entities": entities, "usage": object{"requests": n}})
	time.Sleep(2 * time.Second)
	return event
}

func (s *seller) ask(entity string, n int64) client.CheckResponse {
	return s.check(object{"account": "seller", "entities": []string{entity}, "usage": object{"requests": n}, "wait_ms": 5000, "explain": true})
}

func (s *seller) hasLeft(when, entity string, left int64) {
	s.t.Helper()
	if !s.ask(entity, left).Allowed || s.ask(entity, left+1).Allowed {
		s.t.Fatalf("%s: want exactly %d left for %s, got %+v", when, left, entity, s.ask(entity, 0).Chain)
	}
}

// alerts returns those of an entity with an event, oldest first.
func (s *seller) alerts(entity, event string) []client.Alert {
	all := decoded[client.List[client.Alert]](s.do("GET "+sellerPath+"/alerts?entity="+entity+"&event="+event, nil)).Items
	slices.Reverse(all)
	return all
}

func monthly(entity string, limit any, more ...string) object {
	budget := object{"entity": entity, "capability": "requests", "limit": limit, "cadence": "month"}
	for i := 0; i < len(more); i += 2 {
		budget[more[i]] = more[i+1]
	}
	return object{"assignments": []object{budget}}
}

func eachSeat(under string, limit int64) object {
	return object{"under": under, "type": "seat", "budgets": []object{{"capability": "requests", "limit": limit, "cadence": "month"}}}
}

// One limit is made in each way, before or after the usage, and then deleted and made again. These differences are kept:
//
//	a plan's balance starts at zero                 its credits are sold for the time from its start
//	a plan is not deleted and made again            its cancellation lasts until the period's end
//	a view makes no plan                            only the vendor sells
func TestALimitMeansTheSameWhoeverMadeIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dice := rand.New(rand.NewPCG(*firstSeed, 0))
		s := newSeller(t, time.Date(2027, time.Month(1+dice.IntN(12)), 3+dice.IntN(20), 9, dice.IntN(60), 0, 0, time.UTC))
		limit, anchor := 100+dice.Int64N(900), time.Now().Add(-25*time.Hour).Truncate(time.Second)
		renews := anchor.AddDate(0, 1, 0)
		s.put("/policies/rule", object{"budgets": eachSeat("", limit)["budgets"]})
		s.put("/policies/small", object{"allowance": object{"capability": "requests", "amount": limit, "cadence": "month"}})
		agree := func(when, holder string, used int64, resets time.Time) {
			t.Helper()
			when = holder + " " + when
			s.hasLeft(when, holder, limit-used)
			tree := s.do("GET "+sellerPath+"/tree?rows=entities&capabilities=requests&subtree="+holder, nil)
			rows := decoded[client.List[client.TreeRow]](tree).Items
			row := rows[slices.IndexFunc(rows, func(r client.TreeRow) bool { return r.ID == holder })]
			if row.Used != used || *row.Limit != limit || !row.ResetsAt.Equal(resets) {
				t.Fatalf("%s: want %d of %d until %v in the tree, got %s", when, used, limit, resets, tree.body)
			}
			if link := s.ask(holder, 1).Chain[0]; link.Used != used || *link.Limit != limit || !link.ResetsAt.Equal(resets) {
				t.Fatalf("%s: want %d of %d until %v in the chain, got %+v", when, used, limit, resets, link)
			}
		}
		exhaust := func(holder string, used int64, resets time.Time) {
			t.Helper()
			s.use(limit-used, holder)
			all := s.alerts(holder, schema.EventExhausted)
			if len(all) == 0 || *all[len(all)-1].Used != limit || *all[len(all)-1].Limit != limit || !all[len(all)-1].ResetsAt.Equal(resets) {
				t.Fatalf("%s: want an alert at %d until %v, got %+v", holder, limit, resets, all)
			}
		}
		var holders []string
		for _, way := range []string{"hand", "hand-view", "default", "default-view", "policy", "plan"} {
			for _, isLate := range []bool{false, true} {
				maker, _, byView := strings.Cut(way, "-")
				id, token := fmt.Sprint(way, "-", isLate), ""
				s.customer(id)
				holder := id + "-ada"
				if maker == "plan" {
					holder = id
				} else {
					s.put("/entities/"+id+"/plan", object{"plan": "big", "anchor": anchor})
				}
				if byView {
					token = s.view(id)
				}
				var create, remove func()
				switch maker {
				case "hand":
					var made client.Assignments
					create = func() { made = decoded[client.Assignments](s.must(token, "PUT /assignments", monthly(holder, limit))) }
					remove = func() { s.must(token, "DELETE /assignments/"+made.Assignments[0].ID, nil) }
				case "default":
					create = func() { s.must(token, "PUT /defaults/"+id, eachSeat(id, limit)) }
					remove = func() { s.must(token, "DELETE /defaults/"+id, nil) }
				case "policy":
					create = func() { s.put("/entities/"+holder+"/policies", object{"policies": []string{"rule"}}) }
					remove = func() { s.put("/entities/"+holder+"/policies", object{"policies": []string{}}) }
				case "plan":
					create = func() { s.put("/entities/"+id+"/plan", object{"plan": "small", "anchor": anchor}) }
					remove = func() {}
				}
				used := int64(0)
				if isLate && maker != "plan" {
					used = 1 + dice.Int64N(20)
					s.use(used, holder)
				}
				create()
				agree("when made", holder, used, renews)
				more := 1 + dice.Int64N(20)
				s.use(more, holder)
				remove()
				create()
				agree("when made again", holder, used+more, renews)
				exhaust(holder, used+more, renews)
				holders = append(holders, holder)
			}
		}
		s.restartAt(renews.Add(time.Hour), true)
		for _, holder := range holders {
			s.use(10, holder)
			agree("in the next period", holder, 10, anchor.AddDate(0, 2, 0))
			exhaust(holder, 10, anchor.AddDate(0, 2, 0))
		}
		s.verify("seller")
	})
}

// Seats call and move between customers over days. A default then counts what each has used in its present customer's period.
func TestADefaultCountsThePeriodWithinThePresentCustomer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const limit = 5000
		dice := rand.New(rand.NewPCG(*firstSeed, 1))
		s := newSeller(t, time.Date(2027, 3, 5, 9, 10, 0, 0, time.UTC))
		customers, seats := []string{"x", "y"}, []string{"x-ada", "x-ben", "y-ada", "y-ben"}
		for _, id := range customers {
			s.customer(id)
			s.put("/entities/"+id+"/plan", object{"plan": "big", "anchor": time.Now().Add(10 * time.Minute)})
		}
		s.use(77, "x-ada") // in the hour in which the period begins, but before it
		time.Sleep(11 * time.Minute)
		at, used := map[string]string{}, map[[2]string]int64{}
		type call struct{ id, seat, customer string }
		var calls []call
		for range 8 {
			for _, seat := range seats {
				if at[seat] == "" {
					at[seat] = seat[:1]
				}
				n := 1 + dice.Int64N(50)
				calls = append(calls, call{s.use(n+5, seat), seat, at[seat]})
				used[[2]string{seat, at[seat]}] += n + 5
				if seat != "x-ada" && dice.IntN(4) == 0 {
					at[seat] = customers[dice.IntN(2)]
					s.do("POST "+sellerPath+"/entities/"+seat+"/move", object{"parent": at[seat] + "-a"})
				}
			}
			s.restartAt(time.Now().Add(time.Duration(dice.IntN(600))*time.Minute), true)
		}
		preview := s.do("POST /v1/preview", object{"method": "PUT", "path": sellerPath + "/defaults/x", "body": eachSeat("x-a", 10)})
		if !bytes.Contains(preview.body, []byte("stops_callers")) || bytes.Contains(preview.body, []byte("starts_at_zero")) {
			t.Errorf("the preview does not say whom it stops: %s", preview.body)
		}
		for _, id := range customers {
			s.must(s.view(id), "PUT /defaults/"+id, eachSeat(id+"-a", limit))
		}
		expect := func(when string) {
			for _, seat := range seats {
				s.hasLeft(when, seat, limit-used[[2]string{seat, at[seat]}])
			}
		}
		expect("at first")
		for _, c := range calls { // only a refund of what a budget has counted frees any of it
			stored := decoded[client.List[client.LedgerLine]](s.do("GET "+sellerPath+"/ledger?event_id="+c.id, nil)).Items[0]
			s.do("POST "+sellerPath+"/adjustments", object{"id": "less-" + c.id, "event_id": c.id, "kind": "adjust", "usage": object{"requests": stored.Usage["requests"] - 5}})
			used[[2]string{c.seat, c.customer}] -= 5
		}
		expect("after refunds")
		for _, team := range []string{"x-b", "x-a"} {
			s.do("POST "+sellerPath+"/entities/x-ada/move", object{"parent": team})
			s.use(3, "x-ada")
			used[[2]string{"x-ada", "x"}] += 3
		}
		expect("after a move out and back")

		s.use(40, "x", "x-new")
		unknown := decoded[client.Unattributed](s.do("GET "+sellerPath+"/unattributed", nil)).UnknownNames
		if len(unknown) != 1 || *unknown[0].Entity != "x-new" || unknown[0].Usage["requests"] != 40 {
			t.Errorf("the unknown names are %+v", unknown)
		}
		s.put("/entities", object{"entities": []object{{"id": "x-new", "type": "seat", "parent": "x-a"}}})
		s.hasLeft("after its early call", "x-new", limit-40)

		fresh := eachSeat("x-a", limit)
		fresh["backfill"] = false
		s.must("", "DELETE /defaults/x", nil)
		s.put("/defaults/x", fresh)
		s.hasLeft("without a backfill", "x-ada", limit)
		s.verify("seller")
	})
}

func TestOverageAndItsPaceAreReportedOnceInEachPeriod(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Date(2027, 4, 1, 0, 0, 0, 0, time.UTC)
		s := newSeller(t, began.AddDate(0, 0, 10))
		for id, overage := range map[string]int{"open": 50_000, "capped": 0} {
			s.customer(id)
			s.put("/entities/"+id+"/plan", object{"plan": "big", "anchor": began, "overage_limit": overage})
		}
		for month := 1; month <= 2; month++ {
			for step, want := range [][2]int{{0, 0}, {1, 0}, {1, 0}, {1, 1}, {1, 1}} {
				s.use(3000, "open-ada")
				s.use(2000, "capped-ada")
				pace, overage := s.alerts("open", schema.EventPace), s.alerts("open", schema.EventSoftExceeded)
				if len(pace) != month-1+want[0] || len(overage) != month-1+want[1] {
					t.Fatalf("month %d, after %d: %d alerts of pace and %d of overage", month, 3000*(step+1), len(pace), len(overage))
				}
				forecast := decoded[client.Forecast](s.do("GET "+sellerPath+"/usage/forecast?entity=open&capability=requests", nil)).Plan
				if forecast.Used != int64(3000*(step+1)) || forecast.Limit != 10_000 || (forecast.RunsOutAt != nil) != (step > 0) {
					t.Fatalf("month %d, after %d: the forecast is %+v", month, 3000*(step+1), forecast)
				}
			}
			last := s.alerts("open", schema.EventSoftExceeded)[month-1]
			if *last.Used != 12_000 || *last.Limit != 10_000 || !bytes.Contains(last.Details, []byte(`"overage":2000`)) {
				t.Errorf("month %d: %d of %d, %s", month, *last.Used, *last.Limit, last.Details)
			}
			s.restartAt(began.AddDate(0, month, 10), true)
		}
		pace, overage := s.alerts("capped", schema.EventPace), s.alerts("capped", schema.EventSoftExceeded)
		if len(pace) != 2 || len(overage) > 0 {
			t.Errorf("in two months, a plan without overage has %d alerts of pace and %d of overage", len(pace), len(overage))
		}
	})
}

func TestAViewCapsAndExemptsButLeavesWhatIsTheVendors(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 4, 1, 9, 0, 0, 0, time.UTC))
		s.customer("c")
		s.put("/entities/c/plan", object{"plan": "big"})
		view := s.view("c")
		s.must(view, "PUT /assignments", monthly("c-a", 1000))
		s.must(view, "PUT /defaults/own", eachSeat("c", 100))
		s.must(view, "PUT /assignments", monthly("c-ada", nil, "mode", "cap"))
		s.hasLeft("exempt", "c-ada", 1000)
		for _, seat := range []string{"c-ada", "c-ben"} {
			s.must(view, "PUT /assignments", monthly(seat, 800, "mode", "cap"))
		}
		s.use(800, "c-ada")
		s.hasLeft("capped", "c-ben", 200)

		s.customer("v")
		s.put("/entities/v-b/plan", object{"plan": "big"})
		prepaid := decoded[client.EntityPlan](s.do("GET "+sellerPath+"/entities/v-b/plan", nil)).Assignment
		s.put("/defaults/vendors", eachSeat("v-a", 500))
		exception := decoded[client.Assignments](s.put("/assignments", monthly("v-ben", 700))).Assignments[0].ID
		s.put("/policies/rule", object{"budgets": []object{{"capability": "tokens", "limit": 9, "cadence": "day"}}})
		s.put("/entities/v-a/policies", object{"policies": []string{"rule"}})
		budgetOf := func(entity string) string {
			return decoded[client.List[client.Balance]](s.do("GET "+sellerPath+"/balances?entity="+entity, nil)).Items[0].Assignment
		}
		raise := object{"amount": 1, "until": time.Now().Add(time.Hour)}
		view = s.view("v")
		for _, c := range []struct {
			request string
			body    any
		}{
			{"PUT /assignments/" + prepaid + "/credit-grants/g", object{"amount": 1}},
			{"PUT /assignments/" + prepaid + "/credit-debits/d", object{"amount": 1}},
			{"DELETE /assignments/" + prepaid + "/credit-grants/g", nil},
			{"POST /adjustments", object{"id": "r", "event_id": "e1", "kind": "void"}},
			{"PUT /entities/v-b/plan", object{"plan": "big", "quantity": 2}},
			{"PUT /assignments", monthly("v-b", 0, "cadence", "never", "enforcement", "soft")},
			{"POST /assignments/" + prepaid + "/raises", raise},
			{"DELETE /assignments/" + prepaid, nil},
			{"POST /entities/v-b/archive", nil},
			{"PUT /policies/rule", object{}},
			{"PUT /entities/v-a/policies", object{"policies": []string{}}},
			{"POST /assignments/" + budgetOf("v-a") + "/raises", raise},
			{"PUT /defaults/vendors", eachSeat("v-a", 400)},
			{"DELETE /defaults/vendors", nil},
			{"PUT /defaults/higher", eachSeat("v-a", 501)},
			{"PUT /assignments", monthly("v-ada", 501, "mode", "cap")},
			{"PUT /assignments", monthly("v-ada", nil, "mode", "cap")},
			{"PUT /assignments", monthly("v-ada", 500, "mode", "cap", "enforcement", "soft")},
			{"POST /assignments/" + budgetOf("v-ada") + "/raises", raise},
			{"PUT /assignments", monthly("v-ben", 400, "mode", "cap")},
			{"DELETE /assignments/" + exception, nil},
			{"POST /entities/v-ada/move", object{"parent": "v-b"}},
			{"PUT /assignments", monthly("v", 5, "mode", "cap")},
		} {
			if r := s.as(view, c.request, c.body); r.status != http.StatusForbidden {
				t.Errorf("%s %v: %d %s", c.request, c.body, r.status, r.body)
			}
		}
		s.hasLeft("after all that", "v-ada", 500)
	})
}

func TestResponsesAndAlertsSayWhatPeopleWouldMiss(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 4, 1, 9, 0, 0, 0, time.UTC))
		s.customer("c")
		s.put("/policies/twenty", object{"budgets": eachSeat("", 20)["budgets"]})
		s.put("/entities/c-b/policies", object{"policies": []string{"twenty"}})
		for limit, want := range map[int]int{50: 1, 20: 0, 10: 0} {
			if got := decoded[client.Assignments](s.put("/assignments", monthly("c-b", limit))).Assignments[0].Warnings; len(got) != want {
				t.Errorf("%d beside 20: the warnings are %q", limit, got)
			}
		}
		if got := decoded[client.Default](s.put("/defaults/d", eachSeat("c-b", 50))).Warnings; len(got) != 1 {
			t.Errorf("a default of 50 below 20: the warnings are %q", got)
		}
		s.put("/entities", object{"entities": []object{{"id": "loose", "type": "team"}}})
		s.put("/defaults/none", object{"under": "loose", "type": "team", "budgets": []object{{"capability": "requests", "limit": 0, "cadence": "never"}}})
		s.put("/entities", object{"entities": []object{{"id": "new", "type": "team", "parent": "loose"}}})
		write := object{"method": "PUT", "path": sellerPath + "/assignments", "body": monthly("new", 50)}
		if got := s.do("POST /v1/preview", write); !strings.Contains(string(got.body), "other_limit_applies") {
			t.Errorf("50 a month beside a default of nothing: the preview is %s", got.body)
		}
		if got := decoded[client.Assignments](s.put("/assignments", monthly("new", 50))).Assignments[0].Warnings; len(got) != 1 {
			t.Errorf("50 a month beside a default of nothing: the warnings are %q", got)
		}
		for entity, want := range map[string]int{"loose": 1, "c": 0, "c-ada": 0} {
			if got := decoded[client.Embed](s.do("POST "+sellerPath+"/embeds", object{"entity": entity, "permissions": []string{"entity:read"}})).Warnings; len(got) != want {
				t.Errorf("a token for %s: the warnings are %q", entity, got)
			}
		}

		budget := decoded[client.Assignments](s.put("/assignments", monthly("c-ada", 1000))).Assignments[0].ID
		s.use(600, "c-ada")
		for range 2 {
			s.ask("c-ada", 450)
			time.Sleep(2 * time.Second)
		}
		s.use(400, "c-ada")
		if all := s.alerts("c-ada", schema.EventExhausted); len(all) != 1 || *all[0].Used != 600 {
			t.Errorf("want one alert, for the refusal at 600, got %+v", all)
		}

		for name, want := range map[string]string{"Jane Doe": "Jane Doe", "": "Ada"} {
			embed := object{"entity": "c-ada", "user_name": name, "permissions": []string{"assignment:read", "request:read", "request:write"}}
			token := decoded[client.Embed](s.do("POST "+sellerPath+"/embeds", embed)).Token
			asked := decoded[client.Request](s.must(token, "POST /requests", object{"assignment": budget, "amount": 200}))
			alerts := s.alerts("c-ada", schema.EventRequestMade)
			if asked.ByName != want || alerts[len(alerts)-1].TargetName != want {
				t.Errorf("%q asks: the request names %q, and its alert %q", name, asked.ByName, alerts[len(alerts)-1].TargetName)
			}
			s.must("", "POST /requests/"+asked.ID+"/deny", object{})
		}
	})
}

func TestADefaultCountsThePeriodAlsoWhereAnotherDefaultApplied(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 3, 5, 9, 10, 0, 0, time.UTC))
		for _, id := range []string{"x", "y", "z"} {
			s.customer(id)
		}
		withoutBackfill := func(d object) object {
			d["backfill"] = false
			return d
		}
		s.use(450, "x-ada")
		s.put("/defaults/x-all", withoutBackfill(eachSeat("x", 5000)))
		s.hasLeft("without a backfill", "x-ada", 5000)
		s.put("/defaults/x-a", eachSeat("x-a", 500))
		s.hasLeft("under a nearer default", "x-ada", 50)

		s.put("/defaults/y-a", eachSeat("y-a", 500))
		for _, team := range []string{"y-b", "y-a", "x-a"} {
			s.do("POST "+sellerPath+"/entities/x-ada/move", object{"parent": team})
			s.ask("x-ada", 1)
		}
		s.hasLeft("back from another customer", "x-ada", 50)

		s.put("/defaults/z-all", eachSeat("z", 500))
		s.must(s.view("z"), "PUT /defaults/z-a", withoutBackfill(eachSeat("z-a", 500)))
		s.use(450, "z", "z-new")
		s.put("/entities", object{"entities": []object{{"id": "z-new", "type": "seat", "parent": "z-a"}}})
		s.hasLeft("under a view's default", "z-new", 50)
		s.verify("seller")
	})
}
