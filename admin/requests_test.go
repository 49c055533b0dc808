package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/fsm"
)

func TestARequestIsApprovedBySomebodyElseAndMakesARaise(t *testing.T) {
	p := newPlane(t)
	p.company()
	lead, boss := p.token(fsm.RoleAdmin, "acme"), p.token(fsm.RoleAdmin, "acme")
	budget := p.assignment("team-a", "tokens").ID
	made := p.call(lead, "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":5000,"reason":"launch week"}`, budget))
	id, _ := made.json["id"].(string)
	if made.status != 200 || !strings.HasPrefix(id, "req_") || made.json["state"] != "pending" || made.json["limit"] != 10000.0 || made.json["until"] == nil {
		t.Fatalf("POST: %d %s", made.status, made.body)
	}
	if r := p.call(lead, "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)); r.status != 409 || !strings.Contains(string(r.body), id) {
		t.Errorf("a second one: %d %s, want a 409 that names the first", r.status, r.body)
	}
	for _, what := range []string{"approve", "deny"} {
		if r := p.call(lead, "POST", requests+"/"+id+"/"+what, ""); r.status != 409 {
			t.Errorf("%s one's own: %d %s", what, r.status, r.body)
		}
	}
	if r := p.call(boss, "POST", requests+"/"+id+"/withdraw", ""); r.status != 409 {
		t.Errorf("withdraw another's: %d %s", r.status, r.body)
	}
	done := p.call(boss, "POST", requests+"/"+id+"/approve", `{"amount":3000}`)
	if done.status != 200 || done.json["state"] != "approved" || done.json["raise"] == nil || done.json["decided_by"] == nil {
		t.Fatalf("approve: %d %s", done.status, done.body)
	}
	if r := p.must("GET", "/v1/accounts/acme/balances?entity=team-a", ""); r.items("limit")[0] != "13000" || r.items("raised")[0] != "3000" {
		t.Errorf("balances: %s", r.body)
	}
	if r := p.must("GET", "/v1/accounts/acme/assignments/"+budget+"/raises", ""); !slices.Equal(r.items("request"), []string{id}) {
		t.Errorf("raises: %s", r.body)
	}
	if r := p.call(boss, "POST", requests+"/"+id+"/deny", ""); r.status != 409 {
		t.Errorf("deny what is approved: %d %s", r.status, r.body)
	}
	for state, want := range map[string][]string{"?state=approved": {id}, "?state=pending": {}, "": {id}} {
		if r := p.must("GET", requests+state, ""); !slices.Equal(r.items("id"), want) {
			t.Errorf("GET %s: %s", state, r.body)
		}
	}
	r := p.must("GET", "/v1/audit?account=acme&action=request.", "")
	outcomes, accepted := r.items("outcome"), []string(nil)
	for i, action := range r.items("action") {
		if outcomes[i] == "ok" {
			accepted = append(accepted, action)
		}
	}
	if !slices.Equal(accepted, []string{"request.approve", "request.create"}) {
		t.Errorf("audit: %s", r.body)
	}
}

func TestARequestIsNotApprovedOnceTheBudgetHasChanged(t *testing.T) {
	p := newPlane(t)
	p.company()
	lead := p.token(fsm.RoleAdmin, "acme")
	budget := p.assignment("team-a", "tokens").ID
	id := p.call(lead, "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":5000}`, budget)).json["id"].(string)
	p.must("POST", "/v1/accounts/acme/assignments/"+budget+"/raises", `{"amount":5000}`)
	if r := p.call(p.root, "POST", requests+"/"+id+"/approve", ""); r.status != 409 || !strings.Contains(string(r.body), "15000") {
		t.Errorf("approve: %d %s, want a 409 with the limits", r.status, r.body)
	}
	if r := p.must("POST", requests+"/"+id+"/deny", `{"reason":"you have it"}`); r.json["state"] != "denied" || r.json["answer"] != "you have it" {
		t.Errorf("deny: %s", r.body)
	}
	if r := p.call(lead, "POST", requests, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)); r.status != 200 {
		t.Errorf("another one: %d %s", r.status, r.body)
	}
}

func TestAnAPIKeyAsksForItsOwnChainAndForNothingElse(t *testing.T) {
	p := newPlane(t)
	p.company()
	key := p.must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"alice"}`)
	secret := key.json["secret"].(string)
	refusal := `{"refusal":{"entity":"team-a","type":"team","capability":"tokens","scope":[],"cadence":{"every":"month","timezone":"UTC"},
		"limit":10000,"used":9000,"reserved":500,"requested":700,"resets_at":"2030-01-01T00:00:00Z"}}`
	made := p.call(secret, "POST", requests, refusal)
	if made.status != 200 || made.json["amount"] != 200.0 || made.json["assignment"] != p.assignment("team-a", "tokens").ID {
		t.Fatalf("POST: %d %s, want the 200 that were missing", made.status, made.body)
	}
	other := fmt.Sprintf(`{"assignment":%q,"amount":1,"until":"2099-01-01T00:00:00Z"}`, p.assignment("team-b", "tokens").ID)
	if r := p.call(secret, "POST", requests, other); r.status != 404 {
		t.Errorf("for another team: %d %s", r.status, r.body)
	}
	p.must("POST", requests, other)
	if r := p.call(secret, "GET", requests, ""); !slices.Equal(r.items("id"), []string{made.json["id"].(string)}) {
		t.Errorf("GET: %s, want its own alone", r.body)
	}
	for _, path := range []string{"/v1/accounts/acme", "/v1/me", "/v1/accounts/acme/balances", "/v1/accounts"} {
		if r := p.call(secret, "GET", path, ""); r.status != 401 {
			t.Errorf("GET %s: %d %s", path, r.status, r.body)
		}
	}
	if r := p.call(secret, "POST", requests+"/"+made.json["id"].(string)+"/withdraw", ""); r.json["state"] != "withdrawn" {
		t.Errorf("withdraw: %d %s", r.status, r.body)
	}
	p.must("DELETE", "/v1/accounts/acme/keys/"+key.json["id"].(string), "")
	if r := p.call(secret, "GET", requests, ""); r.status != 401 {
		t.Errorf("a revoked key: %d %s", r.status, r.body)
	}
}

func TestAnEmbeddedViewReadsItsEntityAndWritesBelowIt(t *testing.T) {
	p := newPlane(t)
	p.company()
	maker := p.token(fsm.RoleAdmin, "acme")
	asked := time.Now().Truncate(time.Second)
	made := p.call(maker, "POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["assignment:read","assignment:write","request:approve"],"ttl_ms":60000}`)
	secret, _ := made.json["token"].(string)
	if ends, _ := time.Parse(time.RFC3339, fmt.Sprint(made.json["expires_at"])); !strings.HasPrefix(secret, "be_") || time.Until(ends) > time.Minute || ends.Sub(asked) < time.Minute {
		t.Fatalf("POST: %d %s", made.status, made.body)
	}
	if r := p.call(secret, "GET", "/v1/accounts/acme/balances", ""); !slices.Equal(r.items("entity"), []string{"team-a", "alice"}) { // bob's budget is in dollars
		t.Errorf("balances: %d %s", r.status, r.body)
	}
	put := `{"assignments":[{"entity":%q,"capability":"requests","limit":5,"cadence":"day"}]}`
	for entity, want := range map[string]int{"alice": 200, "team-a": 403, "carol": 403, "acme": 403} {
		if r := p.call(secret, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(put, entity)); r.status != want {
			t.Errorf("a budget for %s: %d %s, want %d", entity, r.status, r.body, want)
		}
	}
	for _, path := range []string{"/v1/accounts/acme/ledger", "/v1/accounts/acme/keys", "/v1/cluster", "/v1/tokens"} {
		if r := p.call(secret, "GET", path, ""); r.status != 403 && r.status != 404 {
			t.Errorf("GET %s: %d %s", path, r.status, r.body)
		}
	}
	if r := p.call(secret, "POST", "/v1/accounts/acme/embeds", `{"entity":"alice","permissions":["assignment:read"]}`); r.status != 403 {
		t.Errorf("a view that makes a view: %d %s", r.status, r.body)
	}
	if r := p.call(p.token(fsm.RoleAuditor, "acme"), "POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["assignment:write"]}`); r.status != 403 {
		t.Errorf("more than its maker may: %d %s", r.status, r.body)
	}
	tokens := p.must("GET", "/v1/tokens?account=acme", "")
	for _, id := range tokens.items("id") {
		p.must("DELETE", "/v1/tokens/"+id, "")
	}
	if r := p.call(secret, "GET", "/v1/accounts/acme/balances", ""); r.status != 401 {
		t.Errorf("after its maker is gone: %d %s", r.status, r.body)
	}
}

func TestSitesThatMayFrameTheEmbeddedView(t *testing.T) {
	p := newPlane(t)
	if r := p.must("PUT", "/v1/accounts/acme", `{"embed_origins":["https://app.example"]}`); fmt.Sprint(r.json["embed_origins"]) != "[https://app.example]" || r.json["name"] != "Acme" {
		t.Errorf("PUT: %s", r.body)
	}
	for _, origin := range []string{"app.example", "https://app.example/", "https://*", "https://a.example; script-src *", "javascript:alert(1)", ""} {
		if r := p.call(p.root, "PUT", "/v1/accounts/acme", fmt.Sprintf(`{"embed_origins":[%q]}`, origin)); r.status != 400 || r.field() != "embed_origins[0]" {
			t.Errorf("%q: %d %s", origin, r.status, r.body)
		}
	}
	if r := p.must("PUT", "/v1/accounts/acme", `{"embed_origins":[]}`); r.json["embed_origins"] != nil {
		t.Errorf("none: %s", r.body)
	}
}
