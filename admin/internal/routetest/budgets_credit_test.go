package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestCreditsOverTheAPI(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	grants := "/v1/accounts/acme/assignments/" + p.CreditBudget("alice") + "/credit-grants"
	expires := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	pack := fmt.Sprintf(`{"amount":100,"expires_at":%q,"reason":"order 812"}`, expires.Format(time.RFC3339))
	made := p.Must("PUT", grants+"/pay_812", pack)
	p.Must("PUT", grants+"/pay_812", pack)
	p.Must("PUT", grants+"/pay_812", string(made.Body)) // a response may be sent back
	admintest.WantStatus(t, "another body", p.Call(p.Root, "PUT", grants+"/pay_812", `{"amount":101}`), 409)
	admintest.WantStatus(t, "an expiry in 1970", p.Call(p.Root, "PUT", grants+"/old", `{"amount":1,"expires_at":"1970-01-01T00:00:00Z"}`), 400)
	admintest.WantStatus(t, "an unknown grant", p.Call(p.Root, "GET", grants+"/none", ""), 404)
	p.Must("PUT", grants+"/plan", fmt.Sprintf(`{"amount":30,"priority":0,"renews":{"every":"month","anchor":%q}}`, expires.Add(time.Hour).Format(time.RFC3339)))
	p.Settle("e1", p.Assignment("alice", "output_tokens"), 90)

	first := p.Must("GET", grants+"?limit=1", "")
	second := p.Must("GET", fmt.Sprint(grants, "?after=", first.JSON["next"]), "")
	if got := fmt.Sprint(first.Items("status"), second.Items("status"), second.Items("used"), second.Items("remaining"), second.Items("priority")); got != "[depleted] [active] [60] [40] [50]" {
		t.Errorf("the grants: %s\n%s", first.Body, second.Body)
	}
	b := admintest.Decoded[client.List[client.Balance]](t, p.Must("GET", "/v1/accounts/acme/balances?entity=alice&capability=output_tokens", "").Body).Items[0]
	if *b.Available != 40 || *b.CreditRemaining != 40 || *b.Overdraft != 0 || b.LowBalance != 50 || *b.NextExpiry != (client.CreditEvent{At: expires, Amount: 40}) || b.NextRenewal.Amount != 30 {
		t.Errorf("the balance: %+v", b)
	}
	if r := p.Must("GET", "/v1/accounts/acme/alerts?event=credit.*", ""); !strings.Contains(string(r.Body), `"credit_remaining":40`) || fmt.Sprint(r.Items("event")) != "[credit.low]" {
		t.Errorf("alerts: %s", r.Body)
	}

	p.Must("DELETE", grants+"/pay_812", "")
	month := api.Moment(api.Now()).Format("2006-01")
	s := admintest.Decoded[client.List[client.CreditStatement]](t, p.Must("GET", "/v1/accounts/acme/credit-statements?entity=alice&month="+month, "").Body).Items
	if len(s) != 1 || s[0].Closing != 0 || s[0].Opening+s[0].Granted != s[0].Used+s[0].Voided {
		t.Errorf("the statement: %+v", s)
	}
	for _, bad := range []string{"2026-13", "2026-1", "9000-01"} {
		admintest.WantStatus(t, bad, p.Call(p.Root, "GET", "/v1/accounts/acme/credit-statements?month="+bad, ""), 400)
	}
}

func TestAnEndUserIsGrantedCreditsBeforeTheFirstCall(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	const path = "/v1/accounts/acme/defaults/users"
	p.Must("PUT", path, `{"subject":"end_user","max":1,"budgets":[{"capability":"requests","limit":0,"cadence":"never","low_balance":2}]}`)
	budget := admintest.Decoded[client.SubjectValue](t, p.Must("PUT", path+"/subjects?value=u-1", "").Body).Balances[0]
	p.Must("PUT", "/v1/accounts/acme/assignments/"+budget.Assignment+"/credit-grants/trial", `{"amount":9}`)
	again := admintest.Decoded[client.SubjectValue](t, p.Must("PUT", path+"/subjects?value=u-1", "").Body).Balances[0]
	if again.Assignment != budget.Assignment || *again.Available != 9 || again.Default != "users" || again.LowBalance != 2 {
		t.Errorf("admitted again: %+v", again)
	}
	admintest.WantStatus(t, "one value too many", p.Call(p.Root, "PUT", path+"/subjects?value=u-2", ""), 409)
	admintest.WantStatus(t, "a bad value", p.Call(p.Root, "PUT", path+"/subjects?value=%00", ""), 400)
	admintest.WantStatus(t, "forgetting credits", p.Call(p.Root, "DELETE", path+"/subjects?value=u-1", ""), 409)
}

func TestCreditsAreGrantedAndSeenOnlyWhereARoleReaches(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	admin := w.Holding(people.ProjectAdmin, "search")
	for _, entity := range []string{"acme", "search"} { // nobody gives themselves credits
		grant := "/v1/accounts/acme/assignments/" + w.CreditBudget(entity) + "/credit-grants/pack"
		admintest.WantStatus(t, "a grant to "+entity, w.Call(admin, "PUT", grant, `{"amount":5}`), 403)
		w.Must("PUT", grant, `{"amount":5}`)
	}
	if r := w.Call(admin, "GET", "/v1/accounts/acme/credit-statements?capability=output_tokens", ""); fmt.Sprint(r.Items("entity")) != "[search]" {
		t.Errorf("a project's admin sees %s", r.Body)
	}
}

func TestAnEmbeddedViewSeesItsCreditsAndCannotAddToThem(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	for _, top := range []string{"team-a", "acme"} {
		grants := "/v1/accounts/acme/assignments/" + p.CreditBudget(top) + "/credit-grants"
		view := p.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"`+top+`","permissions":["entity:read","assignment:read","assignment:write"]}`).JSON["token"].(string)
		own := p.Call(view, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"alice","capability":"output_tokens","limit":7,"cadence":"never"}]}`)
		if own.Status != 200 || !strings.Contains(string(own.Body), `"mode":"cap"`) {
			t.Errorf("a budget below the credits of %s: %d %s", top, own.Status, own.Body)
		}
		p.Must("PUT", grants+"/pack", `{"amount":5}`)
		admintest.WantStatus(t, "a grant to "+top, p.Call(view, "PUT", grants+"/more", `{"amount":5}`), 403)
		chain := string(p.Call(view, "GET", "/v1/accounts/acme/entities/"+top+"/chain", "").Body)
		if r := p.Call(view, "GET", grants, ""); fmt.Sprint(r.Items("remaining")) != "[5]" || !strings.Contains(chain, `"credit_remaining":5`) {
			t.Errorf("the view of %s has the grants %s and the chain %s", top, r.Body, chain)
		}
	}
}

func TestAKeysBalanceSaysHowToWriteItsCredits(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	ask := w.Holders(t)
	w.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"credits","unit":"credit","decimals":2}]}`)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","capability":"credits","limit":0,"cadence":"never"}]}`)
	w.Must("PUT", "/v1/accounts/acme/assignments/"+w.Assignment("search", "credits").ID+"/credit-grants/pack", `{"amount":5000}`)
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).JSON["secret"].(string)
	all := admintest.Decoded[client.List[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items
	if !slices.ContainsFunc(all, func(x client.Allowance) bool {
		return x.Capability == "credits" && x.Decimals == 2 && *x.CreditRemaining == 5000
	}) {
		t.Errorf("the balance: %+v", all)
	}
}

func TestEndsAndDebitsOverTheAPI(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	budget := "/v1/accounts/acme/assignments/" + p.CreditBudget("alice")
	plan := p.Must("PUT", budget+"/credit-grants/plan", `{"amount":30,"renews":{"every":"year","count":10}}`)
	preview := func(method, path, body string) string {
		return string(p.Must("POST", "/v1/preview", fmt.Sprintf(`{"method":%q,"path":%q%s}`, method, budget+path, body)).Body)
	}
	if got := preview("POST", "/credit-grants/plan/end", ""); !strings.Contains(got, `"field":"ends_at"`) {
		t.Errorf("the preview of an end: %s", got)
	}
	if got := preview("PUT", "/credit-debits/dp_1", `,"body":{"amount":50}`); !strings.Contains(got, `"resource":"credit_debit"`) || !strings.Contains(got, `"code":"stops_callers"`) {
		t.Errorf("the preview of a debit: %s", got)
	}
	if ended := p.Must("POST", budget+"/credit-grants/plan/end", ""); ended.JSON["ends_at"] != plan.JSON["renews_at"] || ended.JSON["renews_at"] != nil || ended.JSON["status"] != "active" {
		t.Errorf("ended: %s", ended.Body)
	}
	made := p.Must("PUT", budget+"/credit-debits/dp_1", `{"amount":50,"reason":"chargeback 812"}`)
	p.Must("PUT", budget+"/credit-debits/dp_1", string(made.Body))
	p.Must("PUT", budget+"/credit-debits/dp_2", `{"amount":1,"grant":"plan"}`)
	admintest.WantStatus(t, "another body", p.Call(p.Root, "PUT", budget+"/credit-debits/dp_1", `{"amount":51}`), 409)
	admintest.WantStatus(t, "an unknown debit", p.Call(p.Root, "GET", budget+"/credit-debits/none", ""), 404)
	first := p.Must("GET", budget+"/credit-debits?limit=1", "")
	second := p.Must("GET", fmt.Sprint(budget, "/credit-debits?after=", first.JSON["next"]), "")
	month, trail := p.Must("GET", "/v1/accounts/acme/credit-statements", ""), p.Must("GET", "/v1/accounts/acme/audit?action=credit_debit.put&outcome=ok", "")
	got := fmt.Sprint(first.Items("id"), second.Items("id"), month.Items("closing"), p.Must("GET", budget+"/credit-grants", "").Items("debited"), len(trail.Items("action")))
	if got != "[dp_2] [dp_1] [-21] [30] 2" {
		t.Errorf("debits, closing balance, debited of the grant and audit entries: %s", got)
	}
}

func TestABudgetThatNeverResetsHasNoZone(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	put := func(entity, zone string) client.Assignment {
		body := fmt.Sprintf(`{"assignments":[{"entity":%q,"capability":"output_tokens","limit":0,"cadence":{"every":"never","timezone":%q}}]}`, entity, zone)
		return admintest.Decoded[client.Assignments](t, p.Must("PUT", "/v1/accounts/acme/assignments", body).Body).Assignments[0]
	}
	if first, again := put("alice", "Asia/Tokyo"), put("alice", "Europe/Berlin"); first.ID != again.ID || first.Cadence.Timezone != "UTC" {
		t.Errorf("%+v, and with another zone %+v", first, again)
	}
	inBerlin := schema.Assignment{
		ID: "asg_old", Entity: "bob", Capability: "output_tokens", Cadence: schema.Cadence{Every: schema.EveryNever, Timezone: "Europe/Berlin"},
	}
	p.Apply(fsm.PutAssignments{Account: "acme", Items: []fsm.AssignmentPut{{Assignment: inBerlin}}})
	if got := put("bob", "UTC"); got.ID != "asg_old" {
		t.Errorf("beside a budget that was stored with a zone: %+v", got)
	}

	const path = "/v1/accounts/acme/defaults/users"
	budgetsAfter := func(zone string) []client.Balance {
		p.Must("PUT", path, fmt.Sprintf(`{"subject":"end_user","budgets":[{"capability":"output_tokens","limit":0,"cadence":{"every":"never","timezone":%q}}]}`, zone))
		return admintest.Decoded[client.SubjectValue](t, p.Must("PUT", path+"/subjects?value=u-1", "").Body).Balances
	}
	p.Apply(fsm.PutDefault{Default: schema.Default{Account: "acme", ID: "users", Subject: "end_user", Budgets: []schema.Assignment{inBerlin}}})
	paid := budgetsAfter("UTC")[0].Assignment
	p.Must("PUT", "/v1/accounts/acme/assignments/"+paid+"/credit-grants/pack", `{"amount":9}`)
	for _, step := range []string{"edited", "made anew"} {
		if got := budgetsAfter("Asia/Tokyo"); len(got) != 1 || got[0].Assignment != paid {
			t.Errorf("the default was %s with another zone: %+v", step, got)
		}
		p.Must("DELETE", path, "")
	}
}
