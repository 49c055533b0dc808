package routetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func TestARequestIsApprovedBySomebodyElseAndMakesARaise(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	lead, boss := p.Token(schema.RoleAdmin, "acme"), p.Token(schema.RoleAdmin, "acme")
	budget := p.Assignment("team-a", "tokens").ID
	made := p.Call(lead, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":5000,"reason":"launch week"}`, budget))
	id, _ := made.JSON["id"].(string)
	if made.Status != 200 || !strings.HasPrefix(id, "req_") || made.JSON["state"] != "pending" || made.JSON["limit"] != 10000.0 || made.JSON["until"] == nil {
		t.Fatalf("POST: %d %s", made.Status, made.Body)
	}
	if r := p.Call(lead, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)); r.Status != 409 || !strings.Contains(string(r.Body), "already asked for 5,000 tokens more") {
		t.Errorf("a second one: %d %s, want a 409 that names the first", r.Status, r.Body)
	}
	for _, what := range []string{"approve", "deny"} {
		if r := p.Call(lead, "POST", admintest.RequestsPath+"/"+id+"/"+what, ""); r.Status != 409 {
			t.Errorf("%s one's own: %d %s", what, r.Status, r.Body)
		}
	}
	if r := p.Call(boss, "POST", admintest.RequestsPath+"/"+id+"/withdraw", ""); r.Status != 409 {
		t.Errorf("withdraw another's: %d %s", r.Status, r.Body)
	}
	done := p.Call(boss, "POST", admintest.RequestsPath+"/"+id+"/approve", `{"amount":3000}`)
	if done.Status != 200 || done.JSON["state"] != "approved" || done.JSON["raise"] == nil || done.JSON["decided_by"] == nil {
		t.Fatalf("approve: %d %s", done.Status, done.Body)
	}
	if r := p.Must("GET", "/v1/accounts/acme/balances?entity=team-a", ""); r.Items("limit")[0] != "13000" || r.Items("raised")[0] != "3000" {
		t.Errorf("balances: %s", r.Body)
	}
	if r := p.Must("GET", "/v1/accounts/acme/assignments/"+budget+"/raises", ""); !slices.Equal(r.Items("request"), []string{id}) {
		t.Errorf("raises: %s", r.Body)
	}
	if r := p.Call(boss, "POST", admintest.RequestsPath+"/"+id+"/deny", ""); r.Status != 409 {
		t.Errorf("deny what is approved: %d %s", r.Status, r.Body)
	}
	for state, want := range map[string][]string{"?state=approved": {id}, "?state=pending": {}, "": {id}} {
		if r := p.Must("GET", admintest.RequestsPath+state, ""); !slices.Equal(r.Items("id"), want) {
			t.Errorf("GET %s: %s", state, r.Body)
		}
	}
	r := p.Must("GET", "/v1/audit?account=acme&action=request.", "")
	outcomes, accepted := r.Items("outcome"), []string(nil)
	for i, action := range r.Items("action") {
		if outcomes[i] == "ok" {
			accepted = append(accepted, action)
		}
	}
	if !slices.Equal(accepted, []string{"request.approve", "request.create"}) {
		t.Errorf("audit: %s", r.Body)
	}
}

func TestARequestIsNotApprovedOnceTheBudgetHasChanged(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	lead := p.Token(schema.RoleAdmin, "acme")
	budget := p.Assignment("team-a", "tokens").ID
	id := p.Call(lead, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":5000}`, budget)).JSON["id"].(string)
	p.Must("POST", "/v1/accounts/acme/assignments/"+budget+"/raises", `{"amount":5000}`)
	if r := p.Call(p.Root, "POST", admintest.RequestsPath+"/"+id+"/approve", ""); r.Status != 409 || !strings.Contains(string(r.Body), "15000") {
		t.Errorf("approve: %d %s, want a 409 with the limits", r.Status, r.Body)
	}
	if r := p.Must("POST", admintest.RequestsPath+"/"+id+"/deny", `{"reason":"you have it"}`); r.JSON["state"] != "denied" || r.JSON["answer"] != "you have it" {
		t.Errorf("deny: %s", r.Body)
	}
	if r := p.Call(lead, "POST", admintest.RequestsPath, fmt.Sprintf(`{"assignment":%q,"amount":1}`, budget)); r.Status != 200 {
		t.Errorf("another one: %d %s", r.Status, r.Body)
	}
}

func TestAnAPIKeyAsksForItsOwnChainAndForNothingElse(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	key := p.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"alice"}`)
	secret := key.JSON["secret"].(string)
	refusal := `{"refusal":{"entity":"team-a","type":"team","capability":"tokens","scope":[],"cadence":{"every":"month","timezone":"UTC"},
		"limit":10000,"used":9000,"reserved":500,"requested":700,"resets_at":"2030-01-01T00:00:00Z"}}`
	made := p.Call(secret, "POST", admintest.RequestsPath, refusal)
	if made.Status != 200 || made.JSON["amount"] != 200.0 || made.JSON["assignment"] != p.Assignment("team-a", "tokens").ID {
		t.Fatalf("POST: %d %s, want the 200 that were missing", made.Status, made.Body)
	}
	other := fmt.Sprintf(`{"assignment":%q,"amount":1,"until":"2099-01-01T00:00:00Z"}`, p.Assignment("team-b", "tokens").ID)
	if r := p.Call(secret, "POST", admintest.RequestsPath, other); r.Status != 404 {
		t.Errorf("for another team: %d %s", r.Status, r.Body)
	}
	p.Must("POST", admintest.RequestsPath, other)
	if r := p.Call(secret, "GET", admintest.RequestsPath, ""); !slices.Equal(r.Items("id"), []string{made.JSON["id"].(string)}) {
		t.Errorf("GET: %s, want its own alone", r.Body)
	}
	for _, path := range []string{"/v1/accounts/acme", "/v1/me", "/v1/accounts/acme/balances", "/v1/accounts"} {
		if r := p.Call(secret, "GET", path, ""); r.Status != 401 {
			t.Errorf("GET %s: %d %s", path, r.Status, r.Body)
		}
	}
	if r := p.Call(secret, "POST", admintest.RequestsPath+"/"+made.JSON["id"].(string)+"/withdraw", ""); r.JSON["state"] != "withdrawn" {
		t.Errorf("withdraw: %d %s", r.Status, r.Body)
	}
	p.Must("DELETE", "/v1/accounts/acme/keys/"+key.JSON["id"].(string), "")
	if r := p.Call(secret, "GET", admintest.RequestsPath, ""); r.Status != 401 {
		t.Errorf("a revoked key: %d %s", r.Status, r.Body)
	}
}

func TestAnEmbeddedViewReadsItsEntityAndWritesBelowIt(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	maker := p.Token(schema.RoleAdmin, "acme")
	asked := time.Now().Truncate(time.Second)
	made := p.Call(maker, "POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["assignment:read","assignment:write","request:approve"],"ttl_ms":60000}`)
	secret, _ := made.JSON["token"].(string)
	if ends, _ := time.Parse(time.RFC3339, fmt.Sprint(made.JSON["expires_at"])); !strings.HasPrefix(secret, "be_") || time.Until(ends) > time.Minute || ends.Sub(asked) < time.Minute {
		t.Fatalf("POST: %d %s", made.Status, made.Body)
	}
	if r := p.Call(secret, "GET", "/v1/accounts/acme/balances", ""); !slices.Equal(r.Items("entity"), []string{"team-a", "alice"}) { // bob's budget is in dollars
		t.Errorf("balances: %d %s", r.Status, r.Body)
	}
	put := `{"assignments":[{"entity":%q,"capability":"requests","limit":5,"cadence":"day"}]}`
	for entity, want := range map[string]int{"alice": 200, "team-a": 403, "carol": 403, "acme": 403} {
		if r := p.Call(secret, "PUT", "/v1/accounts/acme/assignments", fmt.Sprintf(put, entity)); r.Status != want {
			t.Errorf("a budget for %s: %d %s, want %d", entity, r.Status, r.Body, want)
		}
	}
	for _, path := range []string{"/v1/accounts/acme/ledger", "/v1/accounts/acme/keys", "/v1/cluster", "/v1/tokens"} {
		if r := p.Call(secret, "GET", path, ""); r.Status != 403 && r.Status != 404 {
			t.Errorf("GET %s: %d %s", path, r.Status, r.Body)
		}
	}
	if r := p.Call(secret, "POST", "/v1/accounts/acme/embeds", `{"entity":"alice","permissions":["assignment:read"]}`); r.Status != 403 {
		t.Errorf("a view that makes a view: %d %s", r.Status, r.Body)
	}
	if r := p.Call(p.Token(schema.RoleAuditor, "acme"), "POST", "/v1/accounts/acme/embeds",
		`{"entity":"team-a","permissions":["assignment:write"]}`); r.Status != 403 {
		t.Errorf("more than its maker may: %d %s", r.Status, r.Body)
	}
	tokens := p.Must("GET", "/v1/tokens?account=acme", "")
	for _, id := range tokens.Items("id") {
		p.Must("DELETE", "/v1/tokens/"+id, "")
	}
	if r := p.Call(secret, "GET", "/v1/accounts/acme/balances", ""); r.Status != 401 {
		t.Errorf("after its maker is gone: %d %s", r.Status, r.Body)
	}
}

func TestSitesThatMayFrameTheEmbeddedView(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	if r := p.Must("PUT", "/v1/accounts/acme", `{"embed_origins":["https://app.example"]}`); fmt.Sprint(r.JSON["embed_origins"]) != "[https://app.example]" || r.JSON["name"] != "Acme" {
		t.Errorf("PUT: %s", r.Body)
	}
	for _, origin := range []string{"app.example", "https://app.example/", "https://*", "https://a.example; script-src *", "javascript:alert(1)", ""} {
		if r := p.Call(p.Root, "PUT", "/v1/accounts/acme", fmt.Sprintf(`{"embed_origins":[%q]}`, origin)); r.Status != 400 || r.Field() != "embed_origins[0]" {
			t.Errorf("%q: %d %s", origin, r.Status, r.Body)
		}
	}
	if r := p.Must("PUT", "/v1/accounts/acme", `{"embed_origins":[]}`); r.JSON["embed_origins"] != nil {
		t.Errorf("none: %s", r.Body)
	}
}
