package producttest

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestTheCurrencyChangesOnlyUntilSomethingIsSold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newInstall(t, time.Date(2027, 1, 20, 0, 0, 0, 0, time.UTC), schema.LatestVersion)
		in.do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit"}}})
		in.do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "customer"}}})
		grant := func(path, id string, price any) {
			budget := object{"entity": "globex", "capability": "credits", "limit": 0, "cadence": "never"}
			stored := decoded[client.Assignments](in.do("PUT "+path+"/assignments", object{"assignments": []object{budget}}))
			in.do("PUT "+path+"/assignments/"+stored.Assignments[0].ID+"/credit-grants/"+id, object{"amount": 500, "price": price})
		}
		subscribe := func(path string, plan object) { in.do("PUT "+path+"/entities/globex/plan", plan) }
		cases := []struct {
			account string
			isSold  bool
			prepare func(path string)
		}{
			{"no-subscriber", false, func(string) {}},
			{"gift", false, func(path string) { grant(path, "pack", 0) }},
			{"unpriced", false, func(path string) { grant(path, "pack", nil) }},
			{"free-plan", false, func(path string) { subscribe(path, object{"plan": "free"}) }},
			{"pack", true, func(path string) { grant(path, "pack", 50) }},
			{"paid-plan", true, func(path string) { subscribe(path, object{"plan": "pro"}) }},
			{"own-price", true, func(path string) { subscribe(path, object{"plan": "free", "price": 5}) }},
			{"pending-plan", true, func(path string) {
				subscribe(path, object{"plan": "free", "then": object{"at": "2027-12-01T00:00:00Z", "plan": "pro"}})
			}},
		}
		for _, c := range cases {
			path := "/v1/accounts/" + c.account
			in.do("PUT "+path, object{"name": c.account})
			in.do("PUT "+path+"/entities", object{"entities": []object{{"id": "globex", "type": "customer"}}})
			for id, price := range map[string]int{"free": 0, "pro": 25} {
				in.do("PUT "+path+"/policies/"+id, object{"allowance": object{"capability": "credits", "amount": 1000, "cadence": "month", "price": price}})
			}
			c.prepare(path)
		}
		changeTo := func(currency string) {
			t.Helper()
			for _, c := range cases {
				reply := in.send(httpCall{method: "PUT", target: "/v1/accounts/" + c.account + "/invoice", body: object{"currency": currency}})
				status, words := http.StatusOK, "were not converted"
				if c.isSold {
					status, words = http.StatusConflict, "create another account"
				}
				if reply.status != status || !strings.Contains(string(reply.body), words) {
					t.Errorf("%s to %s: %d %s, want %d and %q", c.account, currency, reply.status, reply.body, status, words)
				}
			}
		}
		changeTo("JPY")

		// A gift closes the month of the pack's sale, which is then only in the history.
		in.restartAt(time.Now().Add(45*oneDay), true)
		grant("/v1/accounts/pack", "gift", 0)
		changeTo("EUR")
		in.do("PUT /v1/accounts/pack/invoice", object{"currency": "USD", "due_days": 7})
	})
}
