package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
)

func TestCreditsOverTheAPI(t *testing.T) {
	p := newPlane(t)
	p.company()
	grants := "/v1/accounts/acme/assignments/" + p.creditBudget("alice") + "/credit-grants"
	expires := time.Now().Add(time.Hour).UTC().Truncate(time.Second)
	pack := fmt.Sprintf(`{"amount":100,"expires_at":%q,"reason":"order 812"}`, expires.Format(time.RFC3339))
	made := p.must("PUT", grants+"/pay_812", pack)
	p.must("PUT", grants+"/pay_812", pack)
	p.must("PUT", grants+"/pay_812", string(made.body)) // a response may be sent back
	wantStatus(t, "another body", p.call(p.root, "PUT", grants+"/pay_812", `{"amount":101}`), 409)
	wantStatus(t, "an expiry in 1970", p.call(p.root, "PUT", grants+"/old", `{"amount":1,"expires_at":"1970-01-01T00:00:00Z"}`), 400)
	wantStatus(t, "an unknown grant", p.call(p.root, "GET", grants+"/none", ""), 404)
	p.must("PUT", grants+"/plan", fmt.Sprintf(`{"amount":30,"priority":0,"renews":{"every":"month","anchor":%q}}`, expires.Add(time.Hour).Format(time.RFC3339)))
	p.settle("e1", p.assignment("alice", "output_tokens"), 90)

	first := p.must("GET", grants+"?limit=1", "")
	second := p.must("GET", fmt.Sprint(grants, "?after=", first.json["next"]), "")
	if got := fmt.Sprint(first.items("status"), second.items("status"), second.items("used"), second.items("remaining"), second.items("priority")); got != "[depleted] [active] [60] [40] [50]" {
		t.Errorf("the grants: %s\n%s", first.body, second.body)
	}
	b := decoded[client.List[client.Balance]](t, p.must("GET", "/v1/accounts/acme/balances?entity=alice&capability=output_tokens", "").body).Items[0]
	if *b.Available != 40 || *b.CreditRemaining != 40 || *b.Overdraft != 0 || b.LowBalance != 50 || *b.NextExpiry != (client.CreditEvent{At: expires, Amount: 40}) || b.NextRenewal.Amount != 30 {
		t.Errorf("the balance: %+v", b)
	}
	if r := p.must("GET", "/v1/accounts/acme/alerts?event=credit.*", ""); !strings.Contains(string(r.body), `"credit_remaining":40`) || fmt.Sprint(r.items("event")) != "[credit.low]" {
		t.Errorf("alerts: %s", r.body)
	}

	p.must("DELETE", grants+"/pay_812", "")
	month := moment(now()).Format("2006-01")
	s := decoded[client.List[client.CreditStatement]](t, p.must("GET", "/v1/accounts/acme/credit-statements?entity=alice&month="+month, "").body).Items
	if len(s) != 1 || s[0].Closing != 0 || s[0].Opening+s[0].Granted != s[0].Used+s[0].Voided {
		t.Errorf("the statement: %+v", s)
	}
	for _, bad := range []string{"2026-13", "2026-1", "9000-01"} {
		wantStatus(t, bad, p.call(p.root, "GET", "/v1/accounts/acme/credit-statements?month="+bad, ""), 400)
	}
}

func TestAnEndUserIsGrantedCreditsBeforeTheFirstCall(t *testing.T) {
	p := newPlane(t)
	p.company()
	const path = "/v1/accounts/acme/defaults/users"
	p.must("PUT", path, `{"subject":"end_user","max":1,"budgets":[{"capability":"requests","limit":0,"cadence":"never","low_balance":2}]}`)
	budget := decoded[client.SubjectValue](t, p.must("PUT", path+"/subjects?value=u-1", "").body).Balances[0]
	p.must("PUT", "/v1/accounts/acme/assignments/"+budget.Assignment+"/credit-grants/trial", `{"amount":9}`)
	again := decoded[client.SubjectValue](t, p.must("PUT", path+"/subjects?value=u-1", "").body).Balances[0]
	if again.Assignment != budget.Assignment || *again.Available != 9 || again.Default != "users" || again.LowBalance != 2 {
		t.Errorf("admitted again: %+v", again)
	}
	wantStatus(t, "one value too many", p.call(p.root, "PUT", path+"/subjects?value=u-2", ""), 409)
	wantStatus(t, "a bad value", p.call(p.root, "PUT", path+"/subjects?value=%00", ""), 400)
	wantStatus(t, "forgetting credits", p.call(p.root, "DELETE", path+"/subjects?value=u-1", ""), 409)
}

func TestCreditsAreGrantedAndSeenOnlyWhereARoleReaches(t *testing.T) {
	w := newWalk(t)
	admin := w.holding(people.ProjectAdmin, "search")
	for _, entity := range []string{"acme", "search"} { // nobody gives themselves credits
		grant := "/v1/accounts/acme/assignments/" + w.creditBudget(entity) + "/credit-grants/pack"
		wantStatus(t, "a grant to "+entity, w.call(admin, "PUT", grant, `{"amount":5}`), 403)
		w.must("PUT", grant, `{"amount":5}`)
	}
	if r := w.call(admin, "GET", "/v1/accounts/acme/credit-statements?capability=output_tokens", ""); fmt.Sprint(r.items("entity")) != "[search]" {
		t.Errorf("a project's admin sees %s", r.body)
	}
}

func TestAnEmbeddedViewSeesItsCreditsAndCannotAddToThem(t *testing.T) {
	p := newPlane(t)
	p.company()
	for _, top := range []string{"team-a", "acme"} {
		grants := "/v1/accounts/acme/assignments/" + p.creditBudget(top) + "/credit-grants"
		view := p.must("POST", "/v1/accounts/acme/embeds", `{"entity":"`+top+`","permissions":["entity:read","assignment:read","assignment:write"]}`).json["token"].(string)
		own := p.call(view, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"alice","capability":"output_tokens","limit":7,"cadence":"never"}]}`)
		if own.status != 200 || !strings.Contains(string(own.body), `"mode":"cap"`) {
			t.Errorf("a budget below the credits of %s: %d %s", top, own.status, own.body)
		}
		p.must("PUT", grants+"/pack", `{"amount":5}`)
		wantStatus(t, "a grant to "+top, p.call(view, "PUT", grants+"/more", `{"amount":5}`), 403)
		chain := string(p.call(view, "GET", "/v1/accounts/acme/entities/"+top+"/chain", "").body)
		if r := p.call(view, "GET", grants, ""); fmt.Sprint(r.items("remaining")) != "[5]" || !strings.Contains(chain, `"credit_remaining":5`) {
			t.Errorf("the view of %s has the grants %s and the chain %s", top, r.body, chain)
		}
	}
}

func TestAKeysBalanceSaysHowToWriteItsCredits(t *testing.T) {
	w := newWalk(t)
	ask := w.holders(t)
	w.must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"credits","unit":"credit","decimals":2}]}`)
	w.must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"search","capability":"credits","limit":0,"cadence":"never"}]}`)
	w.must("PUT", "/v1/accounts/acme/assignments/"+w.assignment("search", "credits").ID+"/credit-grants/pack", `{"amount":5000}`)
	key := w.must("POST", "/v1/accounts/acme/keys", `{"name":"k","entity":"search"}`).json["secret"].(string)
	all := decoded[client.List[client.Allowance]](t, ask(key, "GET", "balance", "").Body).Items
	if !slices.ContainsFunc(all, func(x client.Allowance) bool {
		return x.Capability == "credits" && x.Decimals == 2 && *x.CreditRemaining == 5000
	}) {
		t.Errorf("the balance: %+v", all)
	}
}
