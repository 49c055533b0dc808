package producttest

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestAnImportGivesUnpricedCallsTheirDollarsAndTakesNoCredits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const account = "/v1/accounts/acme"
		in := newInstall(t, time.Now(), schema.LatestVersion)
		in.do("PUT "+account, object{"name": "Acme"})
		in.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit", "from_cost": object{"rate": "100"}}}})
		in.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "team"}}})
		teams := []string{"allowed", "closed", "open", "prepaid"}
		for _, team := range teams {
			in.do("PUT "+account+"/entities", object{"entities": []object{{"id": team, "type": "team"}}})
			in.do("PUT "+account+"/assignments", object{"assignments": []object{
				{"entity": team, "capability": "usd", "limit": int64(1e12), "cadence": "never"},
				{"entity": team, "capability": "credits", "limit": 1000, "cadence": "never"},
			}})
		}
		balances := func() []client.Balance {
			return decoded[client.List[client.Balance]](in.do("GET "+account+"/balances", nil)).Items
		}
		for _, b := range balances() {
			if b.Entity == "prepaid" && b.Capability == "usd" {
				in.do("PUT "+account+"/assignments/"+b.Assignment+"/credit-grants/pack", object{"amount": int64(5e9)})
			}
		}
		in.do("PUT "+account+"/policies/lax", object{"allow_unpriced": true})
		in.do("PUT "+account+"/policies/lax/bindings", object{"entities": []string{"allowed"}})
		in.do("PATCH /v1/prices", object{"other": object{"input_cost_per_token": 1}})
		call := func(team string) {
			event := object{"id": team, "account": "acme", "entities": []string{team}, "model": "new", "usage": object{"input_tokens": 2}}
			in.ingest(event)
			time.Sleep(time.Second)
		}
		month := time.Now().UTC().Format("2006-01")
		call("closed")
		in.restartAt(time.Now().Add(34*24*time.Hour), true)
		in.do("POST "+account+"/statements", object{"month": month, "accept_unpriced": true})
		for _, team := range []string{"allowed", "open", "prepaid"} {
			call(team)
		}
		in.do("PUT "+account+"/policies/lax", object{}) // what counts is the policy at the time of the call
		in.do("PATCH /v1/prices", object{"new": object{"input_cost_per_token": 1}})
		time.Sleep(5 * time.Second)

		booked, used := map[string]int64{}, map[string]int64{}
		for _, line := range decoded[client.List[client.LedgerLine]](in.do("GET "+account+"/ledger", nil)).Items {
			booked[line.EventID] += line.Usage["usd"] + line.Usage["credits"]
		}
		for _, b := range balances() {
			used[b.Entity] += b.Used
		}
		if got, want := fmt.Sprint(booked), "map[allowed:0 closed:0 open:2000000000 prepaid:2000000000]"; got != want {
			t.Errorf("the ledger has %s, want %s", got, want)
		}
		if got, want := fmt.Sprint(used), "map[allowed:0 closed:0 open:2000000000 prepaid:0]"; got != want {
			t.Errorf("the budgets have %s, want %s", got, want)
		}
	})
}
