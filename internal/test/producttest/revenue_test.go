package producttest

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestMarginsOfAClosedMonth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := newInstall(t, time.Date(2027, 1, 20, 0, 0, 0, 0, time.UTC), schema.LatestVersion)
		do := func(request string, body any) httpReply {
			return in.do(strings.Replace(request, "~", "/v1/accounts/shop", 1), body)
		}
		do("PUT ~", object{"name": "Shop", "timezone": "Asia/Kolkata"})
		do("PUT ~/invoice", object{"currency": "EUR"})
		do("PUT /v1/capabilities", object{"capabilities": []object{{"id": "credits", "unit": "credit"}}})
		do("PUT /v1/entity-types", object{"entity_types": []object{{"id": "customer"}}})
		do("PUT ~/entities", object{"entities": []object{{"id": "globex", "type": "customer", "name": "=Globex"}, {"id": "initech", "type": "customer"}}})
		do("PUT ~/policies/pro", object{"allowance": object{"capability": "credits", "amount": 1000, "cadence": "month", "price": 25}})
		do("PUT ~/entities/globex/plan", object{"plan": "pro"})
		grant := func(entity, subject string, price any) {
			budget := object{"entity": entity, "subject": subject, "capability": "credits", "limit": 0, "cadence": "never"}
			id := decoded[client.Assignments](do("PUT ~/assignments", object{"assignments": []object{budget}})).Assignments[0].ID
			do("PUT ~/assignments/"+id+"/credit-grants/pack", object{"amount": 500, "price": price})
		}
		grant("globex", "", 20)
		grant("initech", "", nil)
		grant("shop", "end_user:u-1", 0)
		use := func(entity, user, feature string, credits, dollars int64) {
			in.ingest(object{"id": entity + feature, "account": "shop", "entities": []string{entity},
				"subjects": object{"feature": feature, "end_user": user}, "usage": object{"credits": credits, "usd": dollars * 1e9}})
		}
		use("globex", "g", "chat", 1000, 5)
		use("globex", "g", "video", 250, 15)
		use("initech", "i", "search", 100, 1)
		use("shop", "u-1", "chat", 100, 2)
		in.restartAt(time.Now().Add(45*oneDay), true)

		has := func(query, want string) {
			t.Helper()
			r := decoded[client.CreditRevenue](do("GET ~/credit-revenue?"+query, nil))
			var got []string
			for _, x := range append(r.Items, r.Total) {
				got = append(got, fmt.Sprintf("%s %s-%s=%s", x.ID, x.Earned, x.Cost, x.Margin))
			}
			if got := strings.ReplaceAll(strings.Join(got, ", "), ".00", ""); got != want {
				t.Errorf("%s:\n got %s\nwant %s", query, got, want)
			}
		}
		has("month=2027-01&entity=globex", "globex 35-=,  35-=")
		do("PUT ~/invoice", object{"currency": "EUR", "exchange_rate": "1"})
		has("month=2027-01", "end_user:u-1 0-2=-2, initech -1=, globex 35-20=15,  35-23=12")
		has("month=2027-01&by=plan", " 10-7=3, pro 25-16=9,  35-23=12")
		has("month=2027-01&by=feature", "video 7-15=-8, search -1=, chat 28-7=21,  35-23=12")
		has("month=2027-01&limit=1&after=2", "globex 35-20=15,  35-23=12")
		do("PUT ~/invoice", object{"currency": "EUR", "exchange_rate": "0.9"})
		has("month=2027-01&entity=globex", "globex 35-18=17,  35-18=17")
		do("POST ~/statements", object{"month": "2027-01"})
		do("PUT ~/invoice", object{"currency": "EUR", "exchange_rate": "0.5"})
		has("month=2027-01&entity=globex", "globex 35-18=17,  35-18=17")
		const february = "2027-02,globex,'=Globex,EUR,10.00,25.00,0.00,0.00,0.00,35.00,0.00,0.00,known,credits,250,1000,0,0,0,0,0,1250,0.00,0.00\n"
		if sheet := string(do("GET ~/credit-revenue/export?month=2027-02", nil).body); !strings.Contains(sheet, february) {
			t.Errorf("the export lacks %s%s", february, sheet)
		}
		in.verify("shop")
	})
}
