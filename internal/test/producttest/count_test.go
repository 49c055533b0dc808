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
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cluster"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// limitWay is one way to limit requests. Each limit applies to the probe: a call of the key k1, which belongs to kim in web.
type limitWay struct {
	name   string
	report string // the filters of the usage report that shows what the limit counts
	path   string
	body   func(budget object) object
	models bool // the budget is only for the model large
}

const (
	probeMember  = "ada@example.com"
	probeEndUser = "u1"
	byProvider   = "group_by=provider"
)

func byHand(fields object) func(object) object {
	return func(budget object) object {
		maps.Copy(budget, fields)
		return object{"assignments": []object{budget}}
	}
}

func withBudgets(fields object) func(object) object {
	return func(budget object) object {
		fields["budgets"] = []object{budget}
		return fields
	}
}

func limitWays(key string) []limitWay {
	const member, endUser = "member=" + probeMember, "subject=end_user:" + probeEndUser
	allowance := object{"capability": "credits", "amount": 1_000_000, "cadence": "week"}
	return []limitWay{
		{"an entity", "entity=web", "/assignments", byHand(object{"entity": "web"}), false},
		{"a model", "entity=web&model=large", "/assignments", byHand(object{"entity": "web"}), true},
		{"a scope", "entity=kim", "/assignments", byHand(object{"entity": "web", "scope": []string{"kim"}}), false},
		{"one end user", "entity=kim&" + endUser, "/assignments", byHand(object{"entity": "kim", "subject": "end_user:" + probeEndUser}), false},
		{"one member of a key", "entity=" + key + "&" + member, "/assignments", byHand(object{"entity": key, "subject": "member:" + probeMember}), false},
		{"a provider", byProvider, "/assignments", byHand(object{"entity": "a", "subject": "bursar_provider:first"}), false},
		{"a key", "entity=" + key, "/keys/" + key, withBudgets(object{"name": "k1"}), false},
		{"a policy", "entity=kim&model=large", "/policies/rule", withBudgets(object{}), true},
		{"each user", "entity=kim", "/defaults/d", withBudgets(object{"type": "user"}), false},
		{"each key's model", "entity=" + key + "&model=large", "/defaults/d", withBudgets(object{"type": "key"}), true},
		{"each member", member, "/defaults/d", withBudgets(object{"subject": "member"}), false},
		{"each member of a project", "entity=web&" + member, "/defaults/d", withBudgets(object{"subject": "member", "under": "web"}), false},
		{"each end user", endUser + "&model=large", "/defaults/d", withBudgets(object{"subject": "end_user"}), true},
		{"each end user of a project", "entity=web&" + endUser, "/defaults/d", withBudgets(object{"subject": "end_user", "under": "web"}), false},
		{"a plan", "entity=web", "/policies/plan", withBudgets(object{"allowance": allowance}), false},
	}
}

// randomLedger makes the calls of a test, at random nodes.
type randomLedger struct {
	*tenant
	t      *testing.T
	dice   *rand.Rand
	events []string // that have not been corrected
	made   int
}

func (l *randomLedger) post(node, path string, body, out any) {
	response := must(l.nodes[node].Load().RoundTrip(newRequest(http.MethodPost, path, rootToken, body)))
	if err := json.NewDecoder(response.Body).Decode(out); err != nil || response.StatusCode >= http.StatusBadRequest {
		l.t.Errorf("%s at %s: %d, %v", path, node, response.StatusCode, err)
	}
}

func (l *randomLedger) one(of ...string) string { return of[l.dice.IntN(len(of))] }

func (l *randomLedger) probe(requests int64) client.CheckRequest {
	return client.CheckRequest{
		Account: "a", Key: l.keys["k1"].Secret, Model: "large", Member: probeMember, Usage: client.Usage{"requests": requests},
		Subjects: client.Subjects{"end_user": probeEndUser, client.SubjectProvider: "first"}, WaitMS: new(int64(10_000)),
	}
}

// event returns a random event that is at most so old.
func (l *randomLedger) event(age time.Duration) client.Event {
	l.made++
	e := client.Event{
		ID: fmt.Sprint("e", l.made), Account: "a", Model: l.one("large", "small"), Usage: client.Usage{"requests": 1 + l.dice.Int64N(9)},
		Member: l.one(probeMember, "Ada@Example.com", "bob@example.com", ""), Subjects: client.Subjects{"end_user": l.one(probeEndUser, "u2")},
		At: time.Now().Add(-time.Duration(l.dice.Int64N(int64(age)))),
	}

	e.Metadata = map[string]string{"provider": l.one("first", "second")}
	if caller := l.one("k1", "k1", "kim", "lee", "max"); caller == "k1" {
		e.Key = l.keys["k1"].Secret
	} else {
		e.Entities = []string{caller}
	}
	return e
}

func (l *randomLedger) ingest(node string, events ...client.Event) {
	var out client.IngestResponse
	if l.post(node, "/v1/ingest", client.IngestRequest{Events: events}, &out); out.Accepted != len(events) {
		l.t.Errorf("of %d events: %+v", len(events), out)
	}
}

// refund voids some earlier calls, and lowers others.
func (l *randomLedger) refund(calls int) {
	for _, id := range l.events[:calls] {
		body := object{"id": "r-" + id, "event_id": id, "kind": "void"}
		if l.dice.IntN(2) == 0 {
			body["kind"], body["usage"] = "adjust", object{"requests": 1}
		}
		l.insist(http.MethodPost, l.path("/adjustments"), body, nil)
	}
	l.events = l.events[calls:]
}

// reported returns the requests that the usage report has since a time.
func (l *randomLedger) reported(filters string, since time.Time) (sum int64) {
	times := url.Values{"from": {since.Format(time.RFC3339)}, "to": {time.Now().Add(time.Hour).Format(time.RFC3339)}, "exact": {"true"}}
	var report client.ListUsageSum
	l.insist(http.MethodGet, l.path("/usage?bucket=month&"+filters+"&"+times.Encode()), nil, &report)
	for _, row := range report.Items {
		if filters != byProvider || *cmp.Or(row.Group["provider"], new("")) == "first" {
			sum += row.Usage["requests"]
		}
	}
	return sum
}

// during has calls run at every node while f does: some are reserved before it and settled after it, and others are on
// their way to the ledger.
func (l *randomLedger) during(f func()) {
	var running sync.WaitGroup
	var endings []client.Event
	for _, node := range nodeNames {
		check := l.probe(5)
		check.ReserveTTLMS = 30_000
		delete(check.Subjects, client.SubjectProvider)
		var d client.CheckResponse
		l.post(node, "/v1/check", check, &d)
		e := l.event(1)
		endings = append(endings, client.Event{ID: e.ID, Account: "a", Key: check.Key, Reservation: d.Reservation, Usage: client.Usage{"requests": 3}, Metadata: e.Metadata})
		for i := range 6 {
			e := l.event(1)
			running.Go(func() {
				time.Sleep(time.Duration(i) * latency)
				l.ingest(node, e)
			})
		}
	}
	f()
	running.Wait()
	for i, node := range nodeNames {
		l.ingest(node, endings[i])
	}
}

func TestEveryNewLimitLeavesWhatTheReportDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRun()
		r.sealing = cluster.Sealing{After: time.Second, IDWindow: time.Second}
		if r.start() {
			makeEveryLimit(&randomLedger{tenant: r.tenant("a"), t: t, dice: rand.New(rand.NewPCG(*firstSeed, 2))})
		}
		r.stop()
		if t.Failed() || len(r.violations) > 0 {
			t.Error(describe(Result{Violations: r.violations, Log: r.log.String()}))
		}
	})
}

func makeEveryLimit(l *randomLedger) {
	const age = 40 * time.Hour
	l.createKey(newStep("key", "k1", "kim"))
	l.insist(http.MethodPut, l.path("/policies/rule"), object{}, nil)
	l.insist(http.MethodPut, l.path("/policies/rule/bindings"), object{"entities": []string{"kim"}}, nil)
	for round := range 8 {
		var events []client.Event
		for range 50 {
			events = append(events, l.event(age))
			l.events = append(l.events, events[len(events)-1].ID)
		}
		l.ingest(l.one(nodeNames...), events...)
		if round == 5 {
			l.await("lines are sealed", func() bool {
				var ledgers []fsm.LedgerExtent
				l.nodes[adminNode].Load().machine.View(func(v *fsm.View) { ledgers = v.Ledgers() })
				return slices.ContainsFunc(ledgers, func(x fsm.LedgerExtent) bool { return x.Sealed >= 256 })
			})
		}
	}
	time.Sleep(time.Second)
	l.dice.Shuffle(len(l.events), func(i, j int) { l.events[i], l.events[j] = l.events[j], l.events[i] })
	l.refund(20)

	for _, way := range limitWays(l.id("k1")) {
		limit := 10_000 + l.dice.Int64N(1000)
		start := time.Now().Add(-time.Duration(l.dice.Int64N(int64(age)))).Truncate(time.Second)
		budget := object{"capability": "requests", "limit": limit, "cadence": object{"every": "month", "anchor": start}}
		if way.models {
			budget["models"] = []string{"large"}
		}
		l.during(func() {
			l.insist(http.MethodPut, l.path(way.path), way.body(budget), nil)
			if way.path == "/policies/plan" {
				l.insist(http.MethodPut, l.path("/entities/web/plan"), object{"plan": "plan"}, nil)
			}
		})
		l.refund(15)
		time.Sleep(time.Second)
		left := limit - l.reported(way.report, start)
		for _, node := range nodeNames {
			var all, more client.CheckResponse
			l.post(node, "/v1/check", l.probe(left), &all)
			l.post(node, "/v1/check", l.probe(left+1), &more)
			if !all.Allowed || more.Allowed {
				l.t.Errorf("%s, at %s: want exactly %d of %d left, got %v", way.name, node, left, limit, all.Remaining)
			}
		}
		var verified client.LedgerVerification
		if l.insist(http.MethodGet, l.path("/ledger/verify"), nil, &verified); !verified.Valid {
			l.t.Errorf("%s: %+v", way.name, verified)
		}
		l.liftLimit(way)
	}
}

func (l *randomLedger) liftLimit(way limitWay) {
	switch {
	case strings.HasPrefix(way.path, "/defaults/"):
		l.insist(http.MethodDelete, l.path(way.path), nil, nil)
	case way.path == "/policies/rule":
		l.insist(http.MethodPut, l.path(way.path), object{}, nil)
	default:
		own := slices.DeleteFunc(list[client.Assignment](l.tenant, "/assignments"), func(a client.Assignment) bool { return a.Policy != "" || a.Capability != "requests" })
		for _, a := range own {
			l.insist(http.MethodDelete, l.path("/assignments/"+a.ID), nil, nil)
		}
	}
}

func TestAPreviewNamesTheEndUsersThatANewDefaultStops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 3, 5, 9, 10, 0, 0, time.UTC))
		s.customer("x")
		s.customer("y")
		for i, c := range [][2]any{{"x-ada", 12}, {"x-ada", 9}, {"y-ada", 50}} {
			s.ingest(object{"id": fmt.Sprint("e", i), "account": "seller", "entities": []any{c[0]}, "usage": object{"requests": c[1]}, "subjects": object{"end_user": fmt.Sprint("u-", i)}})
		}
		time.Sleep(2 * time.Second)
		for under, want := range map[string][]string{"x": {"u-0"}, "seller": {"u-0", "u-2"}} {
			body := object{"subject": "end_user", "under": under, "budgets": eachSeat("", 10)["budgets"]}
			preview := string(s.do("POST /v1/preview", object{"method": "PUT", "path": sellerPath + "/defaults/d", "body": body}).body)
			for _, user := range []string{"u-0", "u-1", "u-2"} {
				if strings.Contains(preview, user) != slices.Contains(want, user) {
					t.Errorf("under %s, want %v stopped, got %s", under, want, preview)
				}
			}
		}
	})
}

// A user who has moved gets a budget that says nothing of the former customer, whoever makes it.
func TestANewBudgetCountsOnlyThePresentCustomer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newSeller(t, time.Date(2027, 3, 5, 9, 10, 0, 0, time.UTC))
		s.customer("x")
		s.customer("y")
		s.put("/policies/rule", object{"budgets": eachSeat("", 500)["budgets"]})
		for _, seat := range []string{"x-ada", "x-ben"} {
			s.use(444, seat)
			s.do("POST "+sellerPath+"/entities/"+seat+"/move", object{"parent": "y-a"})
			s.use(4, seat)
		}
		s.put("/assignments", monthly("x-ada", 500))
		s.put("/entities/x-ben/policies", object{"policies": []string{"rule"}})
		s.hasLeft("by hand", "x-ada", 496)
		s.hasLeft("by a policy", "x-ben", 496)
		s.verify("seller")
	})
}

func TestANewBudgetOfAStoredDefaultCountsItsPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newCappedTenant(t, schema.Version12)
		budgets := []object{{"capability": "requests", "limit": 100, "cadence": "day"}}
		x.do("PUT "+markedPath+"/defaults/users", object{"subject": "end_user", "budgets": budgets})
		call := func(usd int) object {
			return object{"account": "acme", "entities": []string{"hooli"}, "subjects": object{"end_user": "u"}, "usage": object{"usd": usd}}
		}
		event := call(8)
		event["id"] = "earlier"
		x.ingest(event)
		x.version = schema.LatestVersion
		x.restartAt(time.Now().Add(time.Minute), true)
		budgets = append(budgets, object{"capability": "usd", "limit": 10, "cadence": "month"})
		x.do("PUT "+markedPath+"/defaults/users", object{"subject": "end_user", "budgets": budgets})
		if fits, exceeds := x.check(call(2)), x.check(call(3)); !fits.Allowed || exceeds.Allowed {
			t.Errorf("with 2 of 10 left, 2 get %s and 3 get %s", fits.Code, exceeds.Code)
		}
	})
}
