package routetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Somebody who may read a part of an account sees that part in every list, without saying which.
func TestAProjectsAdminSeesHisPart(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"alice","capability":"usd","limit":10000,"cadence":"month"}]}`)
	w.Event("mine", "gpt", "alice", "search", "eng", "acme")
	key := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"alice"}`).JSON["id"].(string)
	w.Must("POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test","roles":[{"role":"project_admin","entity":"search"},{"role":"member","entity":"zebra"}]}`)
	admin := w.Holding(people.ProjectAdmin, "search")
	for _, c := range []struct {
		path, field string
		want        []string
	}{
		{"entities", "id", []string{"alice", key, "search"}},
		{"assignments", "entity", []string{"alice"}},
		{"balances", "entity", []string{"alice"}},
		{"keys", "id", []string{key}},
		{"keys?entity=search", "id", []string{}},
		{"members", "email", []string{"ada@acme.test", "tester1@acme.test"}}, // the second is the admin
		{"ledger", "event_id", []string{"mine"}},
		{"usage?group_by=entity", "events", []string{"1", "1"}}, // of alice and of search
		{"usage", "events", []string{"1"}},
		{"tree", "id", []string{"alice"}},
		{"search?text=search", "id", []string{"search"}},
		{"entities/alice/chain", "id", []string{"acme", "eng", "search", "alice"}},
		{"policies", "id", []string{}},
	} {
		r := w.Call(admin, "GET", "/v1/accounts/acme/"+c.path, "")
		got := r.Items(c.field)
		slices.Sort(got)
		want := slices.Sorted(slices.Values(c.want))
		if r.Status != 200 || !slices.Equal(got, want) {
			t.Errorf("%s: %d %v, want %v\n%s", c.path, r.Status, got, want, r.Body)
		}
	}
	both := w.TokenOf("acme", w.NewMember("acme", people.Grant{Role: people.ProjectAdmin, Entity: "search"}, people.Grant{Role: people.ProjectAdmin, Entity: "zebra"}))
	if r := w.Call(both, "GET", "/v1/accounts/acme/ledger", ""); r.Status != 403 || !strings.Contains(string(r.Body), `setting the filter \"entity\" to one of these: search, zebra`) {
		t.Errorf("the ledger for somebody with two projects: %d %s", r.Status, r.Body)
	}
	member := w.Holding(people.Ordinary, "search")
	if r := w.Call(member, "GET", "/v1/accounts/acme/ledger", ""); r.Status != 403 || !strings.Contains(string(r.Body), "set the member filter to your email address") {
		t.Errorf("the ledger for a member: %d %s", r.Status, r.Body)
	}
}

func TestAMemberMakesKeysForHimselfOnly(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	member := w.Ada(people.Ordinary, "search")
	theirs := w.Must("POST", "/v1/accounts/acme/keys", `{"name":"shared","entity":"search"}`).JSON["id"].(string)
	made := w.Call(member, "POST", "/v1/accounts/acme/keys", `{"name":"mine","entity":"search"}`)
	own, _ := made.JSON["id"].(string)
	if made.Status != 200 || made.JSON["member"] != "mem_test" {
		t.Fatalf("%d %s", made.Status, made.Body)
	}
	for _, c := range []struct {
		method, path, body string
		want               int
	}{
		{"GET", "keys/" + own, "", 200},
		{"GET", "ledger?key=" + own, "", 200},
		{"GET", "ledger/total?key=" + own, "", 200},
		{"GET", "usage?entity=" + own, "", 200},
		{"POST", "keys/" + own + "/rotate", "", 200},
		{"PUT", "keys/" + own, `{"budgets":[{"capability":"usd","limit":9,"cadence":"month"}]}`, 403}, // what it may spend is not his to say
		{"POST", "keys/" + own + "/enable", "", 403},                                                  // nor whether it was rightly disabled
		{"POST", "keys", `{"name":"mine","entity":"search","policies":["zebra-policy"]}`, 403},
		{"POST", "keys", `{"name":"mine","entity":"zebra"}`, 403},
		{"GET", "keys/" + theirs, "", 403},
		{"DELETE", "keys/" + theirs, "", 403},
		{"GET", "ledger", "", 403},
		{"DELETE", "keys/" + own, "", 204},
	} {
		if r := w.Call(member, c.method, "/v1/accounts/acme/"+c.path, c.body); r.Status != c.want {
			t.Errorf("%s %s %s: %d %s, want %d", c.method, c.path, c.body, r.Status, r.Body, c.want)
		}
	}
	if got := w.Call(member, "GET", "/v1/accounts/acme/keys", "").Items("id"); !slices.Equal(got, []string{own}) {
		t.Errorf("he sees the keys %v, want his own", got)
	}
}

// An org's admin makes projects and gives them budgets. He does not reach into them, and nobody below the
// account makes tokens or raises what was given to him.
func TestEachTierDoesItsOwnWork(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	owner, org, project := w.Holding(people.Owner, "acme"), w.Holding(people.OrgAdmin, "eng"), w.Holding(people.ProjectAdmin, "search")
	for _, c := range []struct {
		who, method, path, body string
		want                    int
	}{
		{org, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"chatbot","type":"project","parent":"eng"}]}`, 200},
		{org, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"lab","type":"org"}]}`, 403},
		{org, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"chatbot","capability":"usd","limit":5,"cadence":"month"}]}`, 200},
		{org, "PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"chatbot","capability":"usd","limit":5,"cadence":"month"},{"entity":"eng","capability":"usd","limit":5,"cadence":"month"}]}`, 403},
		{org, "POST", "/v1/accounts/acme/keys", `{"name":"x","entity":"search"}`, 403},
		{org, "GET", "/v1/accounts/acme/usage?entity=search", "", 200},
		{org, "GET", "/v1/accounts/acme/statements/preview", "", 200}, // of his org
		{org, "GET", "/v1/accounts/acme/statements/preview?entity=acme", "", 403},
		{project, "GET", "/v1/accounts/acme/statements/preview", "", 403},
		{org, "POST", "/v1/accounts/acme/entities/alice/move", `{"parent":"zebra"}`, 403},
		{project, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dan","type":"user","parent":"search"},{"id":"bot","type":"user","parent":"dan"}]}`, 200},
		{project, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"dan","type":"user","parent":"search"},{"id":"eve","type":"user","parent":"zebra"}]}`, 403},
		{project, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"search","type":"project","name":"Mine"}]}`, 403},
		{project, "POST", "/v1/accounts/acme/entities/alice/move", `{"parent":"zebra"}`, 403},
		{project, "PUT", "/v1/accounts/acme/policies/strict", `{"concurrent":3}`, 200},
		{project, "PUT", "/v1/accounts/acme/policies/strict/bindings", `{"entities":["search"]}`, 200},
		{project, "PUT", "/v1/accounts/acme/policies/strict/bindings", `{"entities":["search","zebra"]}`, 403},
		{project, "PUT", "/v1/accounts/acme/policies/strict", `{"default":true}`, 403}, // it would count for everybody
		{project, "POST", "/v1/tokens", `{"name":"x","role":"service","account":"acme"}`, 403},
		{owner, "POST", "/v1/tokens", `{"name":"x","role":"admin","account":"acme"}`, 200},
		{owner, "POST", "/v1/tokens", `{"name":"x","role":"admin"}`, 400},
		{owner, "POST", "/v1/tokens", `{"name":"x","role":"admin","account":"globex"}`, 404},
		{owner, "GET", "/v1/tokens", "", 200},
		{owner, "GET", "/v1/audit", "", 200},
		{owner, "PUT", "/v1/prices", `{}`, 403},
		{owner, "GET", "/v1/cluster", "", 403},
	} {
		if r := w.Call(c.who, c.method, c.path, c.body); r.Status != c.want {
			t.Errorf("%s %s %s: %d %s, want %d", c.method, c.path, c.body, r.Status, r.Body, c.want)
		}
	}
	if r := w.Call(org, "POST", "/v1/accounts/acme/explain", `{"member":"`+w.Victims["members"]+`","action":"key:write","entity":"zebra-user"}`); r.Status != 200 {
		t.Errorf("%d %s", r.Status, r.Body)
	} else {
		admintest.SameJSON(t, r, `{"allowed":false,"decided_by":"role","place":{"ok":true,"path":["acme","eng","zebra","zebra-user"]},
			"role":{"ok":false,"needs":"key:write","at":"zebra","held":[{"role":"keeper","entity":"zebra"}],"given_by":["project_admin"]},"status":"invited"}`)
	}
}

func TestMeSaysWhatTheCallerMayDo(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	member := w.Ada(people.Ordinary, "search")
	admintest.SameJSON(t, w.Call(member, "GET", "/v1/me", ""), `{"factors":[],"person":{"email":"ada@acme.test","name":"Ada"},"accounts":[{"account":"acme","member":"mem_test","roles":[{"role":"member","entity":"search"}],
		"permissions":{"search":["request:write","key:own"]},"menus":["home","explore","ledger","refusals","keys","requests"]}]}`)
	if r := w.Must("GET", "/v1/me", ""); r.JSON["token"] == nil {
		t.Errorf("a token: %s", r.Body)
	}
}

// A request may be judged just before its sender is suspended, loses his role or his token, and reach the
// log just after. It must not take effect then.
func TestNothingTakesEffectAfterTheRightToItIsGone(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	ada := f.Join("ada@acme.test")
	id := f.Must("GET", "/v1/accounts/acme/members", "").Items("id")[0]
	f.Must("PUT", "/v1/accounts/acme/members/"+id+"/roles", `{"roles":[{"role":"owner","entity":"acme"}]}`)
	f.Must("POST", "/v1/accounts/acme/members", `{"email":"other@acme.test","roles":[{"role":"owner","entity":"acme"}]}`)
	secret, digest := api.NewToken()
	f.Apply(fsm.PutToken{Token: schema.Token{ID: "tok_brief", Name: "brief", Role: schema.RoleAdmin, Digest: digest}})
	rename := func() admintest.Reply { return ada.Do(0, "PUT", "/v1/accounts/acme", `{"name":"Renamed"}`) }
	if r := rename(); r.Status != 200 {
		t.Fatalf("%d %s", r.Status, r.Body)
	}
	before := func(change fsm.Body) {
		f.Cluster.SetPropose(func() {
			f.Cluster.SetPropose(nil)
			f.Apply(change)
		})
	}
	before(people.Body(people.SetRoles{By: people.Cluster, Account: "acme", Member: id, Grants: []people.Grant{{Role: people.Owner, Entity: "acme"}, {Role: people.Auditor, Entity: "acme"}}}))
	if r := rename(); r.Status != 409 {
		t.Errorf("after a change of his roles: %d %s", r.Status, r.Body)
	}
	if r := rename(); r.Status != 200 {
		t.Errorf("sent again: %d %s", r.Status, r.Body)
	}
	before(fsm.DeleteToken{ID: "tok_brief"})
	if r := f.Call(secret, "PUT", "/v1/accounts/acme", `{"name":"Renamed"}`); r.Status != 403 {
		t.Errorf("after its revocation, a token: %d %s", r.Status, r.Body)
	}
}

// The page of one customer's admin gives no roles in another customer's part, whatever its maker may do there.
func TestAnEmbeddedViewGivesNoRoles(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	secret := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["member:read","member:write"]}`).JSON["token"].(string)
	for _, entity := range []string{"zebra", "search"} {
		r := w.Call(secret, "POST", "/v1/accounts/acme/members", `{"email":"eve@evil.test","roles":[{"role":"project_admin","entity":"`+entity+`"}]}`)
		if r.Status != 403 {
			t.Errorf("a role at %s: %d %s", entity, r.Status, r.Body)
		}
	}
}

// Each of these once got somebody past the limits of his part.
func TestNobodyGetsPastHisPartByADetour(t *testing.T) {
	t.Parallel()
	w := admintest.NewWalk(t)
	w.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"zebra","capability":"output_tokens","limit":5,"cadence":"day"}]}`)
	budget := w.Assignment("zebra", "output_tokens").ID
	project := w.Holding(people.ProjectAdmin, "search")
	w.Call(project, "PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"`+budget+`","type":"user","parent":"search"}]}`)
	w.Must("PUT", "/v1/accounts/acme/roles/clerk", `{"name":"Clerk","tier":"account","permissions":["member:read","member:write"]}`)
	w.Must("PUT", "/v1/accounts/acme/policies/plan", `{"concurrent":3}`)
	w.Must("PUT", "/v1/accounts/acme/policies/plan/bindings", `{"entities":["search"]}`)
	view := w.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"search","permissions":["policy:read","policy:write"]}`).JSON["token"].(string)
	for what, r := range map[string]admintest.Reply{
		"an entity is named like another project's budget":  w.Call(project, "DELETE", "/v1/accounts/acme/assignments/"+budget, ""),
		"a clerk takes the token that removes owners":       w.Call(w.Holding("clerk", "acme"), "PUT", "/v1/accounts/acme/scim", `{"roles":[]}`),
		"a view unbinds the policy that limits its own top": w.Call(view, "PUT", "/v1/accounts/acme/policies/plan/bindings", `{"entities":[]}`),
	} {
		if r.Status != 403 {
			t.Errorf("%s: %d %s", what, r.Status, r.Body)
		}
	}
}

func TestTakingTheLastVisibleRoleSucceeds(t *testing.T) {
	t.Parallel()
	f := admintest.NewFront(t)
	f.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"project"}]}`)
	f.Must("PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"search","type":"project"}]}`)
	admin := f.NewBrowser()
	admin.Must(0, "POST", "/v1/invitations/accept", fmt.Sprintf(`{"token":%q,"password":%q}`, f.Invite("ada@acme.test", "project_admin", "search"), admintest.GoodPassword))
	id := f.Must("POST", "/v1/accounts/acme/members", `{"email":"bob@acme.test","roles":[{"role":"member","entity":"search"}]}`).JSON["id"]
	if r := admin.Must(0, "PUT", fmt.Sprintf("/v1/accounts/acme/members/%s/roles", id), `{"roles":[]}`); r.JSON["email"] != "bob@acme.test" || len(r.JSON["roles"].([]any)) != 0 {
		t.Errorf("%s", r.Body)
	}
}

func TestMeIsTheTokenThatAsks(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	me := p.Call(p.Token(schema.RoleAuditor, "acme"), "GET", "/v1/me", "").JSON["token"].(map[string]any)
	if me["role"] != "auditor" || me["account"] != "acme" || me["token"] != nil {
		t.Errorf("an auditor of acme is told %v", me)
	}
}

func TestMeSaysWhereTheGatewayIs(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	for _, c := range []struct{ configured, host, want string }{
		{"", "node-1:7080", ""},
		{"https://ai.example.com/llm", "node-1:7080", "https://ai.example.com/llm"},
		{"http://10.0.0.1:9060", "localhost:7080", "http://10.0.0.1:9060"},
		{"http://0.0.0.0:9060", "node-1:7080", "http://node-1:9060"},
		{"http://[::]:9060", "bursar.example.com", "http://bursar.example.com:9060"},
		{"http://[::]:9060", "[::1]:7080", "http://[::1]:9060"},
	} {
		config := p.Config()
		config.Outside.GatewayURL = c.configured
		r, w := httptest.NewRequest(http.MethodGet, "http://"+c.host+"/v1/me", nil), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+p.Root)
		admintest.NewHandler(config).ServeHTTP(w, r)
		var me client.Me
		if err := json.Unmarshal(w.Body.Bytes(), &me); err != nil || me.GatewayURL != c.want || !me.Operator {
			t.Errorf("gateway at %q, asked at %s: %s, want %q", c.configured, c.host, w.Body, c.want)
		}
	}
}

func TestAnExplanationJudgesPlaceAndRoleApart(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Apply(fsm.PutAccount{ID: "globex"})
	for _, tok := range []schema.Token{{ID: "tok_admin", Role: schema.RoleAdmin}, {ID: "tok_auditor", Role: schema.RoleAuditor, Account: "acme"}, {ID: "tok_globex", Role: schema.RoleAdmin, Account: "globex"}} {
		_, tok.Digest = api.NewToken()
		p.Apply(fsm.PutToken{Token: tok})
	}
	const path = `"path":["acme","team-a","alice"]`
	for body, want := range map[string]string{
		`{"token":"tok_admin","action":"key:write","entity":"alice"}`: `{"allowed":true,"decided_by":"role","place":{"ok":true,` + path + `},
			"role":{"ok":true,"needs":"key:write","at":"alice","held":[{"role":"admin","entity":"acme"}],"given_by":["root","admin"]}}`,
		`{"token":"tok_auditor","action":"key:write","entity":"alice"}`: `{"allowed":false,"decided_by":"role","place":{"ok":true,` + path + `},
			"role":{"ok":false,"needs":"key:write","at":"alice","held":[{"role":"auditor","entity":"acme"}],"given_by":["root","admin"]}}`,
		`{"token":"tok_globex","action":"key:read","entity":"alice"}`: `{"allowed":false,"decided_by":"place","place":{"ok":false,` + path + `},
			"role":{"ok":true,"needs":"key:read","at":"alice","held":[{"role":"admin","entity":"acme"}],"given_by":["root","admin","auditor"]}}`,
	} {
		admintest.SameJSON(t, p.Must("POST", "/v1/accounts/acme/explain", body), want)
	}
	if r := p.Call(p.Root, "POST", "/v1/accounts/acme/explain", `{"token":"tok_admin","action":"fly","entity":"alice"}`); r.Field() != "action" {
		t.Errorf("%s", r.Body)
	}
}

func TestTokensAreListedWithoutSecrets(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	made := p.Must("POST", "/v1/tokens", `{"name":"gateway","role":"service","account":"acme","expires_at":"2099-01-01T00:00:00Z"}`)
	if !strings.HasPrefix(made.JSON["token"].(string), "bt_") || !strings.HasPrefix(made.JSON["id"].(string), "tok_") {
		t.Errorf("POST: %s", made.Body)
	}
	list := p.Must("GET", "/v1/tokens?account=acme", "")
	if got := list.Items("name"); !slices.Equal(got, []string{"gateway"}) {
		t.Errorf("acme's tokens: %v", got)
	}
	admintest.SameJSON(t, list, `{"items":[{"name":"gateway","role":"service","account":"acme","expires_at":"2099-01-01T00:00:00Z"}],"next":null}`)
	bound := p.Token(schema.RoleAuditor, "acme")
	for _, x := range p.Call(bound, "GET", "/v1/tokens", "").Items("account") {
		if x != "acme" {
			t.Errorf("acme's auditor sees a token of %s", x)
		}
	}
	if r := p.Call(bound, "GET", "/v1/tokens?account=globex", ""); r.Status != 404 {
		t.Errorf("tokens of another account: %d, want 404", r.Status)
	}
}
