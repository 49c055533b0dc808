package routetest

import (
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// newSignUpRig is a syncRig with the plans free and pro, and the company's own team research.
func newSignUpRig(t *testing.T) syncRig {
	r := newSyncRig(t)
	r.Must("PUT", "/v1/accounts/acme/policies/free", `{"allowance":{"capability":"tokens","amount":100,"cadence":"month"}}`)
	r.Must("PUT", "/v1/accounts/acme/policies/pro", `{"allowance":{"capability":"tokens","amount":900,"cadence":"month"}}`)
	r.Must("PUT", acmeEntities, `{"entities":[{"id":"research","type":"team"},{"id":"rae","type":"user","parent":"research"}]}`)
	return r
}

func TestASignUpIsOneCallThatIsSafeToRepeat(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	backend := r.Token(schema.RoleBackend, "acme")
	const body = `{"plan":"free","name":"Hooli","entities":[{"id":"h-ann","type":"user","parent":"h-ops"},{"id":"h-ops","type":"team"}]}`
	admintest.WantStatus(t, "a dry run", r.inert(backend, "hooli", `{"dry_run":true,`+body[1:]), 200)

	first := r.Call(backend, "POST", acmeEntities+"/hooli/sync", body)
	got := admintest.Decoded[client.SyncChanges](t, first.Body)
	if !slices.Equal(got.Created, []string{"h-ann", "h-ops", "hooli"}) || got.Plan != "free" {
		t.Fatalf("the sign-up gets %d %s", first.Status, first.Body)
	}
	if tree, _ := r.state(); tree["hooli"].Type != "customer" || tree["hooli"].Name != "Hooli" || tree["h-ops"].Parent != "hooli" {
		t.Errorf("the tree has %+v and %+v", tree["hooli"], tree["h-ops"])
	}
	if plan := r.Must("GET", acmeEntities+"/hooli/plan", ""); plan.JSON["balance"] != 100.0 {
		t.Errorf("the plan is %s, want a balance of 100", plan.Body)
	}
	for _, later := range []string{"free", "pro", ""} {
		admintest.WantStatus(t, "the change to "+later, r.Call(backend, "PUT", acmeEntities+"/hooli/plan", `{"plan":"`+later+`"}`), 200)
		repeat := r.inert(backend, "hooli", body)
		if got := admintest.Decoded[client.SyncChanges](t, repeat.Body); repeat.Status != 200 || got.Plan != later {
			t.Errorf("a repeat after the change to %q gets %d %s", later, repeat.Status, repeat.Body)
		}
	}
}

func TestARefusedSignUpLeavesNothing(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	const team = `"entities":[{"id":"h-ops","type":"team"}]`
	r.refused(r.Root, "hooli", `"plan":"gold",`+team, 400, "plan")
	r.refused(r.Root, "hooli", `"plan":"free","anchor":"1969-01-01T00:00:00Z",`+team, 400, "anchor")
	r.refused(r.Root, "hooli", `"plan":"free","parent":"nowhere",`+team, 400, "parent")
	r.refused(r.Root, "hooli", `"plan":"free","entities":[{"id":"h-ann","type":"user"}]`, 400, "entities[0].parent")
	r.refused(r.Root, "hooli", `"plan":"free","entities":[{"id":"hooli","type":"customer"}]`, 400, "entities[0].id")
	r.refused(r.Root, "hooli", `"plan":"free","parent":"research","take_from_others":true,"entities":[{"id":"research"}]`, 400, "entities[0].id")
	r.refused(r.Root, "globex", `"plan":"free","archive_missing":true`, 400, "entities")
	r.refused(r.Root, "globex", `"name":"Globex",`+team, 400, "plan")
	r.refused(r.Root, "research", `"plan":"free"`, 409, "cannot be signed up")
	r.refused(r.Root, "acme", `"plan":"free"`, 409, "cannot be signed up")
	view := r.Must("POST", "/v1/accounts/acme/embeds", `{"entity":"globex","permissions":["entity:write","assignment:write"]}`).JSON["token"].(string)
	r.refused(view, "globex", `"plan":"pro"`, 403)
}

func TestASignUpLeavesAloneATeamThatTakesItsIDMeanwhile(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	backend := r.Token(schema.RoleBackend, "acme")
	r.Cluster.SetPropose(func() {
		r.Cluster.SetPropose(nil)
		r.Must("PUT", acmeEntities, `{"entities":[{"id":"hooli","type":"team"}]}`)
		// With credits, the team could take a plan, so only the caller's rights refuse the sign-up.
		r.Must("PUT", "/v1/accounts/acme/assignments/"+r.CreditBudget("hooli")+"/credit-grants/gift", `{"amount":500}`)
	})
	admintest.WantStatus(t, "the sign-up", r.Call(backend, "POST", acmeEntities+"/hooli/sync", `{"plan":"free"}`), 403)
	if tree, _ := r.state(); tree["hooli"].Type != "team" {
		t.Errorf("the tree has %+v, want the team", tree["hooli"])
	}
	r.Machine.View(func(v *fsm.View) {
		if v.PlanOf("acme", "hooli") != nil {
			t.Error("the team has got a plan")
		}
	})
}

func TestASignUpWarnsOfEarlierUsage(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	(&admintest.Walk{Plane: r.Plane}).Event("early", "gpt", "globex", "acme")
	got := r.sync("globex", `"plan":"free"`)
	if !strings.Contains(strings.Join(got.Warnings, " "), "before its first plan") || len(got.Created) > 0 {
		t.Errorf("got %+v, want only a warning of the earlier usage", got)
	}
}

func TestABackendTokenManagesCustomersAndNothingElse(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	backend := r.Token(schema.RoleBackend, "acme")
	r.sync("globex", `"plan":"free"`)
	prepaid := "/assignments/" + r.Must("GET", acmeEntities+"/globex/plan", "").JSON["assignment"].(string)
	limit := func(entity, mode string) string {
		return `{"assignments":[{"entity":"` + entity + `","capability":"requests","limit":5,"cadence":"day","mode":"` + mode + `"}]}`
	}
	r.Must("PUT", "/v1/accounts/acme/assignments", limit("acme", "cap"))
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{"PUT", "/entities", `{"entities":[{"id":"hooli","type":"customer"},{"id":"h-ops","type":"team","parent":"hooli"}]}`, 200},
		{"POST", "/entities/bo/move", `{"parent":"ops"}`, 200},
		{"POST", "/keys", `{"name":"k","entity":"ada"}`, 200},
		{"PUT", "/assignments", limit("ada", "cap"), 200},
		{"PUT", prepaid + "/credit-grants/pack", `{"amount":5}`, 200},
		{"PUT", prepaid + "/credit-debits/dispute", `{"amount":1}`, 200},
		{"GET", "/policies/pro", "", 200},
		{"GET", "/closed-periods", "", 200},
		{"GET", "/tree?subtree=globex", "", 200},
		{"GET", "/usage?entity=globex", "", 200},
		{"POST", "/embeds", `{"entity":"globex","permissions":["assignment:write","request:approve"]}`, 200},

		{"PUT", "/policies/pro", `{}`, 403},
		{"PUT", "/entities", `{"entities":[{"id":"x","type":"team"}]}`, 403},
		{"PUT", "/entities", `{"entities":[{"id":"research","type":"customer"}]}`, 403},
		{"POST", "/entities/x/sync", `{"plan":"free","parent":"research"}`, 403},
		{"POST", "/entities/research/sync", `{"plan":"free"}`, 403},
		{"POST", "/entities/globex/sync", `{"take_from_others":true,"entities":[{"id":"research"}]}`, 403},
		{"POST", "/entities/research/move", `{"parent":"globex"}`, 404},
		{"POST", "/entities/ada/move", `{"parent":"research"}`, 403},
		{"GET", "/entities/research", "", 404},
		{"POST", "/keys", `{"name":"k","entity":"rae"}`, 403},
		{"POST", "/keys", `{"name":"k","entity":"ada","own":true}`, 400},
		{"PUT", "/assignments", limit("initech", "allocated"), 403},
		{"GET", "/tree", "", 403},
		{"GET", "/usage", "", 403},
		{"GET", "/members", "", 403},
		{"GET", "/providers", "", 403},
		{"POST", "/embeds", `{"entity":"research","permissions":["entity:read"]}`, 403},
		{"POST", "/embeds", `{"entity":"globex","permissions":["policy:write"]}`, 403},
	} {
		admintest.WantStatus(t, c.method+" "+c.path+" "+c.body, r.Call(backend, c.method, "/v1/accounts/acme"+c.path, c.body), c.status)
	}
	admintest.WantStatus(t, "prices", r.Call(backend, "GET", "/v1/prices", ""), 403)
	if ids := r.Call(backend, "GET", acmeEntities, "").Items("id"); !slices.Contains(ids, "dan") || slices.Contains(ids, "research") {
		t.Errorf("the backend lists %v, want only what is of customers", ids)
	}
}

func TestABackendTokenLearnsNoBudgetAboveItsCustomers(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	backend := r.Token(schema.RoleBackend, "acme")
	r.sync("globex", `"plan":"pro"`)
	r.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"acme","capability":"tokens","limit":777,"cadence":"month"}]}`)
	r.Must("PUT", "/v1/accounts/acme/policies/own", `{"budgets":[{"capability":"requests","limit":31337,"cadence":"month"}]}`)
	r.Must("PUT", "/v1/accounts/acme/policies/own/bindings", `{"entities":["acme"]}`)
	for path, ofAccount := range map[string]string{
		"/tree?subtree=globex&rows=entities":  `"spendable":777`,
		"/tree?subtree=globex&spendable=true": `"spendable":777`,
		"/entities/globex/chain":              `"spendable":777`,
		"/policies/effective?entity=globex":   `"limit":31337`,
	} {
		if got := r.Must("GET", "/v1/accounts/acme"+path, ""); !strings.Contains(string(got.Body), ofAccount) {
			t.Errorf("%s: the operator gets %s, want %s", path, got.Body, ofAccount)
		}
		got := r.Call(backend, "GET", "/v1/accounts/acme"+path, "")
		if got.Status != 200 || strings.Contains(string(got.Body), ofAccount) {
			t.Errorf("%s: the backend gets %d %s, want no %s", path, got.Status, got.Body, ofAccount)
		}
	}
	tree := r.Call(backend, "GET", "/v1/accounts/acme/tree?subtree=globex&rows=entities&depth=0", "")
	if body := string(tree.Body); !strings.Contains(body, `"spendable":900`) || strings.Contains(body, `"requests"`) {
		t.Errorf("the backend gets %s, want only the plan's 900 tokens", body)
	}
}

func TestABackendTokenIsNotShownAsAnOwner(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	got := r.Call(r.Token(schema.RoleBackend, "acme"), "GET", "/v1/me", "")
	if me := admintest.Decoded[client.Me](t, got.Body); len(me.Accounts) != 1 || len(me.Accounts[0].Roles) > 0 {
		t.Errorf("got %s, want one account and no member's role", got.Body)
	}
}

func TestABackendTokenOutlivesItsCreator(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	r.Holding(people.Owner, "acme") // the last owner cannot be suspended
	creator := r.NewMember("acme", people.Grant{Role: people.Owner, Entity: "acme"})
	ofCreator := r.TokenOf("acme", creator)
	create := func(role string) string {
		made := r.Call(ofCreator, "POST", "/v1/tokens", `{"name":"x","role":"`+role+`","account":"acme"}`)
		admintest.WantStatus(t, "a new "+role+" token", made, 200)
		return made.JSON["token"].(string)
	}
	backend, admin := create("backend"), create("admin")
	r.Must("POST", "/v1/accounts/acme/members/"+creator+"/suspend", "")
	admintest.WantStatus(t, "the admin token", r.Call(admin, "GET", acmeEntities+"/globex", ""), 401)
	admintest.WantStatus(t, "the backend token", r.Call(backend, "POST", acmeEntities+"/hooli/sync", `{"plan":"free"}`), 200)
}

func TestANarrowedTokenHasOnlyItsPermissions(t *testing.T) {
	t.Parallel()
	r := newSignUpRig(t)
	create := func(fields string) admintest.Reply {
		return r.Call(r.Root, "POST", "/v1/tokens", `{"name":"x",`+fields+`}`)
	}
	for _, scope := range []string{`"role":"root"`, `"role":"admin","account":"acme"`, `"role":"auditor"`, `"role":"backend","account":"acme"`} {
		token, _ := create(scope + `,"permissions":["entity:read"]`).JSON["token"].(string)
		admintest.WantStatus(t, scope+" reads", r.Call(token, "GET", acmeEntities+"/ada", ""), 200)
		admintest.WantStatus(t, scope+" writes", r.Call(token, "POST", acmeEntities+"/ada/archive", ""), 403)
		admintest.WantStatus(t, scope+" reads keys", r.Call(token, "GET", "/v1/accounts/acme/keys", ""), 403)
		admintest.WantStatus(t, scope+" reads the cluster", r.Call(token, "GET", "/v1/cluster", ""), 403)
		admintest.WantStatus(t, scope+" makes a token", r.Call(token, "POST", "/v1/tokens", `{"name":"x","role":"service","account":"acme"}`), 403)
	}
	for fields, field := range map[string]string{
		`"role":"backend"`:                                                  "account",
		`"role":"admin","permissions":[]`:                                   "permissions",
		`"role":"service","permissions":["entity:read"]`:                    "permissions",
		`"role":"admin","permissions":["entity:eat"]`:                       "permissions[0]",
		`"role":"auditor","permissions":["entity:write"]`:                   "permissions[0]",
		`"role":"backend","account":"acme","permissions":["provider:read"]`: "permissions[0]",
	} {
		if got := create(fields); got.Status != 400 || got.Field() != field {
			t.Errorf("%s: %d %s, want 400 for %s", fields, got.Status, got.Body, field)
		}
	}
}

func TestSignUpsAndNarrowedTokensWaitForTheUpgrade(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlaneAt(t, schema.Version13)
	p.Must("PUT", "/v1/entity-types", `{"entity_types":[{"id":"customer"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/free", `{"allowance":{"capability":"tokens","amount":100,"cadence":"month"}}`)
	admintest.WantStatus(t, "a sign-up", p.Call(p.Root, "POST", acmeEntities+"/hooli/sync", `{"plan":"free"}`), 409)
	admintest.WantStatus(t, "a backend token", p.Call(p.Root, "POST", "/v1/tokens", `{"name":"x","role":"backend","account":"acme"}`), 409)
	admintest.WantStatus(t, "a narrowed token", p.Call(p.Root, "POST", "/v1/tokens", `{"name":"x","role":"admin","permissions":["key:read"]}`), 409)
}
