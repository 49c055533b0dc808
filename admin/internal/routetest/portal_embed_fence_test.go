package routetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/test/suite"
)

// viewOf returns a function that reads with an embed token of an entity.
func (x *changingTree) viewOf(entity string) func(path string) []byte {
	const permissions = `"capabilities":["usd","tokens","input_tokens","output_tokens","requests"],"permissions":["entity:read","assignment:read","usage:read","ledger:read","alert:read"]`
	token := x.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"`+entity+`",`+permissions+`}`).JSON["token"].(string)
	return func(path string) []byte {
		x.t.Helper()
		r := x.Call(token, "GET", "/v1/accounts/acme/"+path, "")
		admintest.WantStatus(x.t, path, r, 200)
		return r.Body
	}
}

func listed[T any](t *testing.T, body []byte) []T {
	t.Helper()
	return admintest.Decoded[client.List[T]](t, body).Items
}

func TestAViewCountsOnlyWhatWasChargedWithinItsCustomer(t *testing.T) {
	t.Parallel()
	for seed := range uint64(suite.Size(6, 200)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			x, r := newChangingTree(t), rand.New(rand.NewPCG(seed, 2))
			pick := func(letter string, n int) string { return fmt.Sprint(letter, r.IntN(n)) }
			for i := range 20 * int(seed%2) { // enough to be read together
				x.add(fmt.Sprint("u", 4+i), "t0")
			}
			var events []schema.Event
			for step := range 30 {
				e := x.call(1+r.Int64N(1e6), pick("u", 6-2*int(1-seed%2)))
				switch r.IntN(6) { // the call was reserved before
				case 0:
					x.move(pick("u", 4), pick("t", 4))
				case 1:
					x.move(pick("t", 4), pick("c", 2))
				}
				x.record(e)
				if events = append(events, e); step == 20 && r.IntN(2) == 0 {
					x.seal()
				}
			}
			for _, customer := range []string{"c0", "c1"} {
				want := map[string]int64{}
				for _, e := range events {
					for _, id := range e.Chain {
						if slices.Contains(e.Chain, customer) {
							want[id] += e.Usage[0].Amount
						}
					}
				}
				x.compareView(customer, want)
			}
		})
	}
}

// compareView reads the usage of a customer's entities in every way that its view can.
func (x *changingTree) compareView(customer string, want map[string]int64) {
	t, get := x.t, x.viewOf(customer)
	compare := func(what, id string, got int64) {
		t.Helper()
		if got != want[id] {
			t.Errorf("%s: the view of %s has %d for %s, want %d", what, customer, got, id, want[id])
		}
	}
	const sorted = "tree?rows=entities&capabilities=tokens&sort_by=used&order=desc"
	rows := listed[client.EntityRow](t, get(sorted))
	if first := listed[client.EntityRow](t, get(sorted+"&limit=3")); first[len(first)-1].ID != rows[len(first)-1].ID {
		t.Errorf("a short page ends with %s, want %s", first[len(first)-1].ID, rows[len(first)-1].ID)
	}
	for _, period := range []string{"", "&period=current"} {
		const summaries = "entity-summaries?capability=tokens&entity_type=user&sort_by=spend&order=desc&limit=2"
		for _, s := range listed[client.Summary](t, get(summaries+period)) {
			compare("summaries"+period, s.ID, *s.Spend)
		}
	}
	for i, row := range rows {
		id := row.ID
		if compare("the tree", id, row.Used); i > 8 {
			continue
		}
		chain := listed[client.Kin](t, get("entities/"+id+"/chain"))
		compare("its chain", id, chain[len(chain)-1].ThisMonth["tokens"])
		for _, query := range []string{"&bucket=month", "&group_by=model", "&group_by=provider", "&exact=true", "&group_by=entity&entity_type=user"} {
			var sum int64
			page := admintest.Decoded[client.ListUsageSum](t, get("usage?entity="+id+query))
			for _, s := range append(page.Items, page.Remainder...) {
				sum += s.Usage["tokens"]
			}
			compare("usage"+query, id, sum)
		}
		var charted, lines, exported int64
		top := admintest.Decoded[client.Top](t, get("usage/top?capability=tokens&bucket=day&entity="+id))
		for _, b := range top.Series {
			charted += b.Total
		}
		for _, l := range listed[client.LedgerLine](t, get("ledger?entity="+id)) {
			lines += l.Usage["tokens"]
		}
		for _, line := range strings.Fields(string(get("usage/export?capability=tokens&entity=" + id)))[1:] {
			n, _ := strconv.ParseInt(strings.Split(line, ",")[0], 10, 64)
			exported += n
		}
		compare("the ranking", id, top.Total.Usage["tokens"])
		compare("the chart", id, charted)
		compare("the ledger", id, lines)
		compare("the ledger's total", id, admintest.Decoded[client.LedgerTotal](t, get("ledger/total?entity="+id)).Usage["tokens"])
		var linesByTime int64
		for _, l := range listed[client.LedgerLine](t, get("ledger?sort=time&entity="+id)) {
			linesByTime += l.Usage["tokens"]
		}
		compare("the ledger by time", id, linesByTime)
		compare("the export", id, exported)
		compare("the forecast", id, admintest.Decoded[client.Forecast](t, get("usage/forecast?capability=tokens&entity="+id)).SoFar)
	}
}

func TestABudgetThatAUserBringsAlongCountsOnlyAtTheNewCustomer(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"u0","capability":"tokens","limit":500,"cadence":"month","alert_thresholds":[80]}]}`)
	spend := func(tokens int64) {
		e, a := x.call(tokens, "u0"), x.Assignment("u0", "tokens")
		start, _ := x.Machine.ZoneRules().Period(a.Cadence, x.now)
		e.Charges = []lease.Charge{{Budget: lease.BudgetKey{Assignment: a.Num, Start: start}, Amount: tokens}}
		x.record(e)
	}
	spend(444)
	if alerts := listed[client.Alert](t, x.viewOf("c0")("alerts")); len(alerts) == 0 {
		t.Error("the old customer has no alert")
	}
	x.now = api.Now()
	x.wait(time.Second)
	x.move("u0", "t1")
	spend(4)
	if got, want := describeRows(x.Plane, "&subtree=u0"), "u0 tokens 448/500 496"; got != want {
		t.Errorf("the vendor has %s, want %s", got, want)
	}
	for _, entity := range []string{"c1", "u0"} {
		get := x.viewOf(entity)
		for _, query := range []string{"rows=entities", "spendable=true"} {
			if r := listed[client.EntityRow](t, get("tree?subtree=u0&capabilities=tokens&"+query))[0]; r.Used != 4 || *r.Limit != 500 || *r.Spendable != 496 {
				t.Errorf("%s in the view of %s: %d of %d, and %d to spend; want 4, 500 and 496", query, entity, r.Used, *r.Limit, *r.Spendable)
			}
		}
		if b := listed[client.Balance](t, get("balances?entity=u0"))[0]; b.Used != 4 || *b.Available != 496 {
			t.Errorf("the view of %s has a balance of %d used and %d available, want 4 and 496", entity, b.Used, *b.Available)
		}
		if alerts := listed[client.Alert](t, get("alerts")); len(alerts) > 0 {
			t.Errorf("the view of %s has the old customer's alerts: %+v", entity, alerts)
		}
	}
}

func TestNoStoredSumStandsInForTheDroppedLinesOfAnArrival(t *testing.T) {
	t.Parallel()
	x := newChangingTree(t)
	x.now -= 70 * api.DayMS
	month := time.UnixMilli(x.now).UTC().Format("2006-01")
	for range 32 {
		x.record(x.call(300, "u0"))
		x.record(x.call(7, "u1"))
	}
	x.now = api.Now()
	x.move("u0", "t1")
	x.seal()
	x.Apply(fsm.SetRetention{Account: "acme", Retention: schema.Retention{Days: 90}})
	x.Must("POST", statementsPath, `{"month":"`+month+`"}`)
	x.wait(91 * 24 * time.Hour)
	x.Apply(fsm.DropLines{Account: "acme", Through: 64})
	for _, route := range []string{"usage?", "usage/top?"} {
		body := string(x.viewOf("c1")(route + "capability=tokens&group_by=entity&entity_type=user&entity=c1"))
		if strings.Contains(body, `"u0"`) || !strings.Contains(body, `"u1"`) {
			t.Errorf("%s must have u1 alone: %s", route, body)
		}
	}
}
