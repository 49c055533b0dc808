package guarantees

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

func requests(limit int64) []client.Budget {
	return []client.Budget{{Capability: "requests", Limit: &limit, Cadence: client.Cadence{Every: "never"}}}
}

func tokenActsAsAKey(r *rig) {
	t, ctx, issuer := r.T, r.T.Context(), testissuer.New(r.T)
	key := must(r.root.CreateKey(ctx, "acme", client.Key{Name: "ci", Entity: "search"}))(t)
	trust := client.Trust{ID: "ci", Issuer: issuer.URL, Audience: "bursar", Claims: map[string]string{"sub": "repo:acme/*"}, Key: key.ID, Subjects: map[string]string{"job": "run_id"}}
	if made := must(r.root.PutTrust(ctx, "acme", trust))(t); len(made.SigningKeys) != 1 {
		t.Errorf("the trust has the signing keys %v", made.SigningKeys)
	}
	must(r.root.PutDefault(ctx, "acme", client.Default{ID: "jobs", Subject: "job", Budgets: requests(3)}))(t)
	issuer.Down.Store(true) // no node has seen a token yet
	job := func(id string) string { return issuer.Token(testissuer.Claims{"run_id": id}) }

	line := r.line(r.calls(job("1"), http.StatusOK, "Bursar-Subjects", "job=forged,step=lint"))
	if *line.Key != key.ID || line.Subjects["job"] != "1" || line.Subjects["step"] != "lint" {
		t.Errorf("the line has the key %s and the subjects %v", *line.Key, line.Subjects)
	}
	r.calls(job("1"), http.StatusTooManyRequests, "Bursar-Subjects", "job=2")
	token := job("2")
	r.wants(r.send(http.MethodGet, r.gateways[0]+"/v1/models", "", "", "X-Api-Key", token), http.StatusOK, `"data"`)
	r.wants(r.send(http.MethodGet, r.gateways[0]+"/bursar/v1/balance", token, ""), http.StatusOK, `"items"`)
	r.wants(r.send(http.MethodPost, r.gateways[0]+"/bursar/v1/keys", token, "{}"), http.StatusForbidden, "would bypass any budgets on those tags")
	r.wants(r.send(http.MethodGet, "http://"+r.Nodes[0].Admin+"/v1/me", token, ""), http.StatusUnauthorized, "")
	r.wants(r.send(http.MethodPost, "http://"+r.Nodes[0].HTTP+"/v1/check", "", `{"key":"`+token+"~"+key.ID+`"}`, "Authorization", "Bearer "+r.Token), http.StatusOK, "key_unknown")
	r.wants(r.send(http.MethodPost, r.gateways[0]+"/v1/chat/completions", token, chat("cat token: "+token)), http.StatusOK, "")
	if strings.Contains(r.prompt.String(), token) {
		t.Error("the provider has got the token")
	}

	exchange := func(assertion string) response {
		return r.send(http.MethodPost, r.gateways[1]+"/v1/oauth/token", "", `{"grant_type":"urn:ietf:params:oauth:grant-type:jwt-bearer","assertion":"`+assertion+`","federation_rule_id":"ci","organization_id":"acme"}`)
	}
	var exchanged struct {
		Token   string `json:"access_token"`
		Seconds int    `json:"expires_in"`
	}
	if got := exchange(job("3")); json.Unmarshal([]byte(got.body), &exchanged) != nil || exchanged.Seconds <= 0 || exchanged.Seconds > 3600 {
		t.Fatalf("the exchange: %+v", got)
	}
	r.calls(exchanged.Token, http.StatusOK)
	foreign := issuer.Token(testissuer.Claims{"sub": "repo:evil/app", "run_id": "4"})
	r.wants(exchange(foreign), http.StatusUnauthorized, "invalid_grant")
	r.calls(foreign, http.StatusUnauthorized)
	r.wants(r.calls(issuer.Token(testissuer.Claims{"exp": 1}), http.StatusUnauthorized), http.StatusUnauthorized, "it has expired")
	refused := must(r.root.Refusals(ctx, "acme", client.RefusalFilter{Code: "key_unknown"}))(t)
	if len(refused) != 1 || !strings.Contains(*refused[0].Detail, `"repo:evil/app"`) {
		t.Errorf("the refusals are %+v, want one for four tries", refused)
	}

	token = job("5")
	r.calls(token, http.StatusOK)
	other := must(r.root.CreateKey(ctx, "acme", client.Key{Name: "other", Entity: "search"}))(t)
	trust.Key, trust.Subjects = other.ID, nil
	must(r.root.PutTrust(ctx, "acme", trust))(t)
	if line := r.line(r.calls(token, http.StatusOK)); *line.Key != other.ID || len(line.Subjects) != 0 {
		t.Errorf("after the trust has changed, the line has the key %s and the subjects %v", *line.Key, line.Subjects)
	}
	holder := must(client.NewHolder(r.gateways, token))(t)
	defer holder.Close()
	if child := must(holder.CreateChild(ctx, client.ChildKey{TTL: 24 * time.Hour.Milliseconds()}))(t); time.Until(*child.ExpiresAt) > time.Hour {
		t.Errorf("a child key outlasts the token, until %v", child.ExpiresAt)
	}
	must(r.root.DisableKey(ctx, "acme", other.ID))(t)
	r.calls(token, http.StatusUnauthorized)
	must(r.root.EnableKey(ctx, "acme", other.ID))(t)
	r.calls(token, http.StatusOK)
	if err := r.root.DeleteTrust(ctx, "acme", "ci"); err != nil {
		t.Fatal(err)
	}
	r.calls(token, http.StatusUnauthorized)
	entries := must(client.Collect(r.root.AccountAudit(ctx, "acme", client.AuditFilter{Target: "ci"})))(t)
	if !slices.ContainsFunc(entries, func(e client.AuditEntry) bool { return e.Action == "trust.delete" }) || len(entries) != 3 {
		t.Errorf("the audit trail has %+v", entries)
	}
}

func streamOutlivesItsToken(r *rig) {
	t, ctx, issuer := r.T, r.T.Context(), testissuer.New(r.T)
	limit := int64(1e9)
	key := must(r.root.CreateKey(ctx, "acme", client.Key{Name: "stream", Entity: "search", Budgets: []client.Budget{{Capability: "usd", Limit: &limit, Cadence: client.Cadence{Every: "never"}}}}))(t)
	must(r.root.PutTrust(ctx, "acme", client.Trust{ID: "stream", Issuer: issuer.URL, Audience: "bursar", Claims: map[string]string{"sub": "*"}, Key: key.ID}))(t)
	for life := int64(2); ; life *= 2 { // on a busy machine the token may expire before the call
		token := issuer.Token(testissuer.Claims{"exp": time.Now().Unix() + life})
		order := "[[demo out=6000 ttft=" + (time.Duration(life) * time.Second).String() + "]]"
		call := r.send(http.MethodPost, r.gateways[0]+"/v1/chat/completions", token, `{"model":"m","stream":true,"messages":[{"role":"user","content":"`+order+`"}]}`)
		if call.status == http.StatusUnauthorized && life < 30 {
			continue
		}
		if line := r.line(call); line.Usage["output_tokens"] != 6000 {
			t.Errorf("the stream has ended after %v", line.Usage)
		}
		r.calls(token, http.StatusUnauthorized)
		return
	}
}

func ownersTokenMeetsTheirBudget(r *rig) {
	t, ctx, issuer := r.T, r.T.Context(), testissuer.New(r.T)
	trust := client.Trust{ID: "chat", Issuer: issuer.URL, Audience: "bursar", MemberClaim: "email"}
	admin, _ := r.join("pat@acme.test", "project_admin", "search")
	if _, err := admin.PutTrust(ctx, "acme", trust); !errors.Is(err, client.ErrForbidden) {
		t.Errorf("a project's admin trusts an issuer: %v", err)
	}
	owner, _ := r.join("olga@acme.test", "owner", "acme")
	must(owner.PutTrust(ctx, "acme", trust))(t)
	must(owner.PutDefault(ctx, "acme", client.Default{ID: "people", Subject: "member", Budgets: requests(3)}))(t)
	token := func() string { return issuer.Token(testissuer.Claims{"email": "olga@acme.test"}) }
	if line := r.line(r.calls(token(), http.StatusOK, "Bursar-Member", "pat@acme.test")); *line.Member != "olga@acme.test" {
		t.Errorf("the call counts for %s", *line.Member)
	}
	r.calls(token(), http.StatusTooManyRequests)
	if err := owner.DeleteDefault(ctx, "acme", "people"); err != nil {
		t.Fatal(err)
	}
}

func subjectOfATokenGetsABudgetThatResets(r *rig) {
	t, ctx, issuer := r.T, r.T.Context(), testissuer.New(r.T)
	key := must(r.root.CreateKey(ctx, "acme", client.Key{Name: "app", Entity: "search"}))(t)
	must(r.root.PutTrust(ctx, "acme", client.Trust{ID: "app", Issuer: issuer.URL, Audience: "bursar", Claims: map[string]string{"sub": "*"}, Key: key.ID, Subjects: map[string]string{"customer": "sub"}}))(t)
	daily := requests(100)
	daily[0].Cadence.Every = "day"
	must(r.root.PutDefault(ctx, "acme", client.Default{ID: "customers", Subject: "customer", Budgets: daily}))(t)
	r.line(r.calls(issuer.Token(testissuer.Claims{"sub": "u-17"}), http.StatusOK))
	got := r.send(http.MethodGet, "http://"+r.Nodes[0].Admin+"/v1/accounts/acme/defaults/customers/subjects", "", "", "Authorization", "Bearer "+r.Token)
	if r.wants(got, http.StatusOK, "u-17"); !strings.Contains(got.body, `"resets_at":"2`) {
		t.Errorf("the budget never resets: %s", got.body)
	}
}
