package producttest

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

const (
	firm     = "/v1/accounts/firm"
	kim, lee = "kim@example.test", "lee@example.test"
)

type bookkeeping struct{ *install }

func (b bookkeeping) bill(to, rows string, more object) client.ImportedBill {
	b.t.Helper()
	more["vendor"], more["from"], more["to"] = "claude", "2027-03-01", to
	more["file"] = base64.StdEncoding.EncodeToString([]byte("user_email,model,total_net_spend_usd\n" + rows))
	return decoded[client.ImportedBill](b.do("POST "+firm+"/bill-imports", more))
}

func (b bookkeeping) entry(id string, dollars int64, more object) {
	b.t.Helper()
	more["id"], more["usd"], more["provider"], more["reason"] = id, dollars*1e9, "claude", "x"
	b.do("POST "+firm+"/manual-entries", more)
}

func (b bookkeeping) hasRoom(entity, member string, dollars int64) {
	b.t.Helper()
	for more, want := range []bool{true, false} {
		call := object{"account": "firm", "entities": []string{entity}, "wait_ms": 5000}
		if member != "" {
			call["member"] = member
		}
		call["usage"] = object{"usd": dollars*1e9 + int64(more)}
		if got := b.check(call).Allowed; got != want && dollars+int64(more) > 0 {
			b.t.Errorf("%s %s has not exactly $%d left", entity, member, dollars)
		}
	}
}

func TestBillsAndEntriesCountThroughAYear(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Date(2027, 3, 1, 21, 0, 0, 0, time.UTC)
		b := bookkeeping{newInstall(t, began, schema.LatestVersion)}
		budget := func(dollars int64, every string) object {
			return object{"capability": "usd", "limit": dollars * 1e9, "cadence": every}
		}
		limit := func(entity string, dollars int64, backfill bool) {
			a := budget(dollars, "month")
			a["entity"], a["backfill"] = entity, backfill
			b.do("PUT "+firm+"/assignments", object{"assignments": []object{a}})
		}
		b.do("PUT "+firm, object{"name": "Firm", "timezone": "America/Los_Angeles", "pseudonymize": []string{"member"}})
		b.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
		b.do("PUT "+firm+"/entities", object{"entities": []object{{"id": "web", "type": "team"}, {"id": "data", "type": "team"}}})
		b.do("POST "+firm+"/member-imports", object{"members": []object{{"email": kim, "team": "web"}, {"email": lee, "team": "data"}}})
		b.do("PUT "+firm+"/defaults/all", object{"subject": "member", "budgets": []object{budget(100, "month"), budget(45, "day")}})

		if stops := b.bill("2027-04-01", kim+",m,100\n", object{"dry_run": true}).Stops; len(stops) != 1 || stops[0].Member != kim {
			t.Errorf("the preview stops %+v", stops)
		}
		b.bill("2027-03-10", "octo,m,60\n"+lee+",m,20\n", object{"logins": object{"Octo": kim}})
		b.hasRoom("web", kim, 40)
		daily := budget(500, "day")
		daily["entity"], daily["backfill"] = "firm", true
		b.do("PUT "+firm+"/assignments", object{"assignments": []object{daily}})
		b.hasRoom("firm", "", 500)
		b.hasRoom("data", lee, 45) // a lump is in no day

		b.restartAt(began.AddDate(0, 0, 14), false)
		limit("web", 200, true)
		limit("data", 200, false)
		b.entry("fee", 7, object{"entity": "data"})
		b.bill("2027-03-10", "octo,m,58\n"+lee+",m,15\n", object{})
		b.hasRoom("web", "", 142)
		b.hasRoom("data", "", 193) // it has not counted what is taken back
		b.do("POST "+firm+"/member-imports", object{"members": []object{{"email": kim, "team": "data"}}})
		if x := b.bill("2027-04-01", "octo,m,110\n", object{}); x.Changed != 1 || x.Vanished.USD != 15e9 {
			t.Errorf("a longer lump gives %+v", x)
		}
		b.hasRoom("web", kim, 0)

		for range 2 {
			b.entry("refund", -30, object{"entity": "data"})
			b.hasRoom("data", "", 200)
		}
		b.entry("move", 25, object{"entity": "data", "from_member": kim, "from_entity": "web"})
		b.hasRoom("web", kim, 15)
		b.hasRoom("data", "", 198)
		for _, id := range []string{"refund", "move", "move"} {
			b.do("POST "+firm+"/manual-entries/"+id+"/reverse", nil)
		}
		b.hasRoom("web", "", 90)
		b.hasRoom("data", "", 193)

		for seed := range uint64(6) { // undone in any order, entries leave nothing behind
			dice := rand.New(rand.NewPCG(seed, 0))
			for i := range 4 {
				b.entry(fmt.Sprint("e", seed, "-", i), 2*dice.Int64N(100)-99, object{"entity": "data"})
			}
			for _, i := range dice.Perm(4) {
				b.do(fmt.Sprint("POST ", firm, "/manual-entries/e", seed, "-", i, "/reverse"), nil)
			}
			b.hasRoom("data", "", 193)
		}

		b.comparesOnlyItsCalls()
		change := decoded[client.UsageChange](b.do("GET "+firm+"/usage/change?from=2027-03-01T08:00:00Z&to=2027-04-01T07:00:00Z", nil))
		if last := change.Drivers[len(change.Drivers)-1]; last.ID != "booked" || last.USD != 117e9 || change.USD != 170e9 {
			t.Errorf("the drivers are %+v", change)
		}

		for day, dollars := range map[int]int64{11: 1, 12: 1, 13: 1, 15: 9000} {
			b.entry(fmt.Sprint("seats", day), dollars, object{"entity": "firm", "date": fmt.Sprint("2027-03-", day)})
		}
		time.Sleep(6 * time.Minute)
		if alerts := string(b.do("GET "+firm+"/alerts", nil).body); strings.Contains(alerts, schema.EventSpike) {
			t.Errorf("a fee is a spike: %s", alerts)
		}

		b.restartAt(began.AddDate(1, 0, 0), true)
		time.Sleep(5 * time.Minute)
		closed := b.do("POST "+firm+"/statements", object{"month": "2027-03"}).body
		alerts := b.do("GET "+firm+"/alerts", nil).body
		if x := b.bill("2027-04-01", "octo,m,900\n", object{}); x.Before != 110e9 || len(x.Warnings) != 1 {
			t.Errorf("a year later: %+v", x)
		}
		if after := b.do("GET "+firm+"/alerts", nil).body; string(after) != string(alerts) {
			t.Errorf("an ended period has alerts: %s", after)
		}
		if after := b.do("GET "+firm+"/statements/2027-03", nil).body; string(after) != string(closed) {
			t.Errorf("a closed month has become %s", after)
		}
		b.hasRoom("web", kim, 45)

		b.do("POST "+firm+"/member-imports", object{"members": []object{{"email": lee}}, "remove_missing": true})
		b.do("POST "+firm+"/erasures", object{"subject": "member:" + kim})
		if x := b.bill("2027-04-01", "octo,m,900\n", object{}); x.Unchanged != 1 || x.Unknown.Count != 1 {
			t.Errorf("after an erasure: %+v", x)
		}
		if state := string(b.snapshot()); strings.Contains(state, kim) || strings.Contains(state, "octo") {
			t.Error("the state has an erased person")
		}
		b.verify("firm")

		b.do("PUT "+firm+"/retention", object{"days": 100})
		old := object{"vendor": "claude", "from": "2027-03-01", "to": "2027-04-01", "clear": true}
		if r := b.send(httpCall{method: "POST", target: firm + "/bill-imports", body: old}); r.status != 409 {
			t.Errorf("beyond retention: %d %s", r.status, r.body)
		}
	})
}

func (b bookkeeping) comparesOnlyItsCalls() {
	for provider, dollars := range map[string]int64{"main": 3, "spare": 50} {
		usage, metadata := object{"usd": dollars * 1e9}, object{"provider": provider}
		b.ingest(object{"account": "firm", "id": provider, "entities": []string{"web"}, "model": "m", "usage": usage, "metadata": metadata})
	}
	time.Sleep(time.Second)
	for providers, dollars := range map[string]int{"main": 3, "spare": 50, "": 53} {
		bill := object{"csv": fmt.Sprintf("date,model,cost\n2027-03-01,m,0\n2027-03-15,m,%d\n", dollars), "providers": strings.Fields(providers)}
		if r := decoded[client.Reconciliation](b.do("POST "+firm+"/reconciliations", bill)); r.Beyond != 0 {
			b.t.Errorf("the bill of %q differs: %+v", providers, r.Items)
		}
	}
}
