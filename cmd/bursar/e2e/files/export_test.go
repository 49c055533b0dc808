package files

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/cmd/bursar/e2e"
	"github.com/bursar-dev/bursar/internal/test/suite"
	"github.com/bursar-dev/bursar/internal/test/testissuer"
)

// writes are requests in which <a|b> is a choice, with the text by which an export shows each. Secrets have "hush".
var writes = [][2]string{
	{"help_text", `PUT / {"help_text":"Ask <Ada|Bo>","refuse_unknown_entities":<true|false>}`},
	{"observe:", `PUT /entities {"entities":[{"id":"shop","type":"project","observe":<true|false>},{"id":"acme","type":"account","name":"Acme","observe":<true|null>}]}`},
	{"assignments:", `PUT /assignments {"assignments":[{"entity":"<web|data>",TERMS<|,"scope":["ops"]|,"subject":"member:ada@example.com">}]}`},
	{"team_limits:", `PUT /defaults/people {"subject":"member","under":"shop","budgets":[{DAILY}],"team_limits":[{"entity":"TEAM",DAILY}]}`},
	{"approval_limits:", `PUT /defaults/<d1|d2> {"type":"key","under":"TEAM","budgets":[{DAILY}],"approval_limits":{"usd":5}}`},
	{"backfill: true", `PUT /defaults/counted {"type":"team","under":"TEAM","budgets":[{"capability":"requests","limit":9,"cadence":"week"}],"backfill":<true|false>}`},
	{"customer_managed:", `PUT /defaults/own {"subject":"end_user","under":"TEAM","budgets":[{TERMS}],"customer_managed":true}`},
	{"models_except:", `PUT /policies/p1 {"models":{"block":["o1*"]},"models_except":["TEAM"],"budgets":[{TERMS}]}`},
	{"max_key_days:", `PUT /policies/p2 {"max_key_days":<30|90>,"forbid_premium_tiers":<true|false>,"default":<true|false>}`},
	{"bind:", `PUT /policies/<p1|p2>/bindings {"keys":[],"entities":["TEAM"]}`},
	{"allowance:", `PUT /policies/pro {"allowance":{"capability":"credits","amount":<100|2500>,"cadence":{"every":"month"},"price":24.99}}`},
	{"every: never", `PUT /entities/TEAM/plan {"plan":"pro"<|,"overage_limit":50>}`},
	{"leads_may_rotate:", `POST /keys {"name":"<ci|bot|cron>","entity":"TEAM","leads_may_rotate":<true|false>,"budgets":[{DAILY}]}`},
	{"trusts:", `PUT /trusts/t {"issuer":"ISSUER","audience":"a","member_claim":"email","entity":"TEAM","jwks":JWKS}`},
	{"guardrails:", `PUT /guardrails/<g1|g2> {"type":"http","url":"LOCAL<|/scan|/scan?code=hush>"<|,"credential":"hush">}`},
	{"markups:", `PUT /invoice {"seller":{"name":"S"},"buyer":{"name":"B"},"markups":[{"entity":"TEAM","percent":"<5|12.5>"}]}`},
	{"buyers:", `PUT /buyers/TEAM {"name":"<Globex|Initech>"}`},
	{"permissions:", `PUT /roles/viewer {"name":"Viewer","tier":"project","permissions":["key:read"<|,"entity:read">]}`},
	{"members:", `POST /members {"email":"<ada|bo>@example.com","roles":[{"role":"member","entity":"TEAM"}]}`},
	{"ends_at:", `POST /members {"email":"<ada|bo>@example.com","roles":[{"role":"viewer","entity":"shop"}],"ends_at":"LATER"}`},
	{"$PROVIDER_", `PUT <|/v1>/providers/<a-b|a_b> {"kind":"openai","base_url":"LOCAL/v1","credential":"hush","models":["m"]}`},
	{"$MCP_", `PUT <|/v1>/mcp-servers/m {"url":"LOCAL/mcp<|?key=hush>","headers":{"X-Key":"hush"},"prices":{"search":5000}}`},
	{"$COST_REPORT_", `PUT <|/v1>/cost-reports/r {"kind":"openai","base_url":"LOCAL/v1","admin_key":"hush","models":["m"]}`},
	{"input_cost_per_token:", `PUT /v1/prices/overrides/own/Llama {"input_cost_per_token":<2e-7|0.123456789012345678>,"output_cost_per_token":0}`},
	{"alias_of:", `PUT /v1/prices/overrides/a-llama {"alias_of":"own/Llama"}`},
	{"discounts:", `PUT /v1/prices/discounts/<anthropic|openai/gpt-*> {"percent":"<10|12.50>"}`},
	{"price_refresh:", `PUT /v1/prices/refresh {"url":"LOCAL/hush/prices.json"}`},
	{"retention:", `PUT /retention {"days":<90|400>,"require_export":<true|false>}`},
	{"type: email", `PUT /channels/mail {"type":"email","to":["ops@example.com"],"entity":"TEAM"<|,"events":["budget.*"]>}`},
	{"type: webhook", `PUT /channels/hook {"type":"webhook","url":"LOCAL/hook<|?token=hush|/123456/hush>"<|,"status":"disabled">}`},
	{"$CHANNEL_CHAT_URL", `PUT /channels/chat {"type":"slack","url":"LOCAL/services/T/B/hush"}`},
	{"sinks:", `PUT /sinks/<s1|s2> {"type":<"http"|"otlp"|"otlp","encoding":"json">,"url":"LOCAL/s","entity":"TEAM","sample":<0|0.000251|0.0079|1>,"privacy":<true|false><|,"headers":{"K":"hush"}>}`},
	{"identity_providers:", `PUT /identity-providers/sso {"issuer":"ISSUER","client_id":"c","client_secret":"hush","domains":["Example.com"],GROUPS}`},
	{"scim:", `PUT /scim {GROUPS}`},
	{"sign_in:", `PUT / {"sign_in":{"require":"<second_factor|oidc>"}}`},
}

// upheavals leave references behind.
var upheavals = []string{
	`POST /entities/TEAM/<archive|archive|unarchive>`,
	`POST /entities/TEAM/move {"parent":"<acme|shop>"}`,
	`DELETE /<policies/p1|defaults/d1|channels/mail|scim|sinks/s1>`,
}

var choice = regexp.MustCompile(`<[^<>]*>`)

func TestAnExportGivesAnEmptyClusterTheSameConfiguration(t *testing.T) {
	seeds := suite.Size(1, 3)
	if e2e.Long() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			exportAndApply(t, rand.New(rand.NewPCG(uint64(seed), 0)))
		})
	}
}

func exportAndApply(t *testing.T, random *rand.Rand) {
	old, local := start(t), httptest.NewServer(http.NotFoundHandler())
	defer local.Close()
	words := strings.NewReplacer(
		"TEAM", "<web|data|ops>", "LOCAL", local.URL, "ISSUER", e2e.Issuer(t), "JWKS", string(testissuer.New(t).JWKS()),
		"LATER", time.Now().AddDate(0, 1, 0).Format(time.RFC3339),
		"DAILY", `"capability":"usd","limit":<1|20000000000>,"cadence":{"every":"day"}`,
		"TERMS", `"capability":"<usd|tokens>","limit":<0|1500|null>,"enforcement":"<hard|soft>",`+
			`"cadence":{"every":"<day|month>"<|,"timezone":"UTC"|,"timezone":"Asia/Tokyo"|,"anchor":"2026-01-15T00:00:00Z">}`,
		"GROUPS", `"roles":[{"group":"g","role":"member","entity":"<web|data|ops>"}]`,
	)
	fill := func(request string) string {
		return choice.ReplaceAllStringFunc(words.Replace(request), func(all string) string {
			options := strings.Split(strings.Trim(all, "<>"), "|")
			return options[random.IntN(len(options))]
		})
	}
	old.apply(0, fill(`
entity_types: [{id: project}, {id: team}]
metrics: [{id: credits, unit: credit}]
accounts:
- id: acme
  name: Acme
  timezone: <UTC|America/Los_Angeles>
  entities: [{id: shop, type: project}, {id: web, type: team, parent: shop}, {id: data, type: team, parent: shop}, {id: ops, type: team, parent: shop}]
  keys: [{name: first, entity: web, leads_may_rotate: true}]
`))
	for _, w := range writes {
		if _, err := old.try(fill(w[1])); err != nil {
			t.Error(err)
		}
	}
	whole := fmt.Sprint(old.export())
	for _, w := range writes {
		if !strings.Contains(whole, w[0]) {
			t.Errorf("the export lacks %q", w[0])
		}
	}
	for range 80 { // some are refused, such as those for an archived team
		request := writes[random.IntN(len(writes))][1]
		if random.IntN(12) == 0 {
			request = upheavals[random.IntN(len(upheavals))]
		}
		old.try(fill(request))
	}

	first, fresh := old.export(), start(t)
	if strings.Contains(whole+fmt.Sprint(first), "hush") {
		t.Errorf("an export has a secret:\n%s\n%s", whole, first)
	}
	for _, name := range []string{"cluster.yaml", "guardrails.yaml", "account.yaml", "services.yaml", "members.yaml"} {
		if first[name] == "" {
			continue
		}
		file := os.Expand(first[name], func(string) string { return local.URL + "/services/T/B/hush" })
		said := fresh.apply(4, file, "--dry-run", "--exit-code") + fresh.apply(0, file)
		if strings.Contains(said, "hush") {
			t.Errorf("applying %s prints a secret:\n%s", name, said)
		}
		if strings.Contains(said, "may fail") {
			t.Errorf("the dry run of %s warns in vain:\n%s", name, said)
		}
		// What has a mask is missing until services.yaml. The dry run and the write have each warned of it.
		if masked := strings.Count(said, "was not created") / 2; name == "account.yaml" && masked > 0 {
			contains(t, fresh.apply(4, file, "--dry-run", "--exit-code"), fmt.Sprintf("Dry run: %d to create, 0 to change", masked))
		} else {
			fresh.hasNoDrift(file)
		}
	}
	if diff := cmp.Diff(first, fresh.export()); diff != "" {
		t.Errorf("(-first +second):\n%s", diff)
	}
	old.apply(0, first["account.yaml"]) // it drops what refers to archived teams
	audited := old.must("GET /audit?limit=1")
	if said := old.apply(0, first["account.yaml"]) + old.apply(0, first["members.yaml"]+"\nmetrics: []"); strings.Contains(said, "warning") {
		t.Errorf("an unchanged file warns:\n%s", said)
	}
	if diff := cmp.Diff(audited, old.must("GET /audit?limit=1")); diff != "" {
		t.Errorf("an unchanged file is audited:\n%s", diff)
	}
	if said := old.apply(0, first["account.yaml"], "--prune=channels,guardrails,sinks,cost_reports", "--dry-run"); strings.Contains(said, "to remove") {
		t.Errorf("an account's own export would prune it:\n%s", said)
	}
	for _, path := range []string{
		"/defaults/people", "/defaults/own", "/policies/p1", "/policies/p2/bindings", "/invoice", "/channels/mail",
		"/sinks/s1", "/trusts/t", "/identity-providers/sso", "/scim",
	} {
		_, missing := old.try("GET " + path)
		_, err := old.try(`POST /v1/edit {"method":"PUT","path":"/v1/accounts/acme` + path + `","from":{},"body":{}}`)
		if missing == nil && err != nil {
			t.Errorf("an edit fails on what it does not name: %v", err)
		}
	}
}

func TestAMoveAndAnArchivingNameTheSettingsThatLoseTheirEffect(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.apply(0, `
entity_types: [{id: project}, {id: team}]
accounts:
- id: acme
  name: Acme
  entities: [{id: shop, type: project}, {id: web, type: team, parent: shop}]
  defaults: [{id: all, subject: member, under: shop, budgets: [usd=5/day], team_limits: [{team: web, metric: usd, limit: 9, cadence: day}]}]
  channels: [{id: mail, type: email, to: [web@example.com], entity: web}]
`)
	_, said, _ := s.run("entity", "move", "acme", "web", "acme")
	contains(t, said, "team_limits of default all (web is no longer below shop)")
	s.MustBursar(0, "default", "set", "acme", "all", "--subject", "member", "--under", "shop", "--budget", "usd=4/day")
	_, said, _ = s.run("entity", "archive", "acme", "web")
	contains(t, said, "entity of channel mail (web is archived)")
}

func TestAnExportLeavesOutAGroupWhoseRoleWasDeleted(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.must(`PUT / {"name":"Acme"}`,
		`PUT /roles/gone {"name":"Gone","tier":"account","permissions":["key:read"]}`,
		`PUT /scim {"roles":[{"group":"a","role":"gone","entity":"acme"},{"group":"board","role":"owner","entity":"acme"}]}`,
		`DELETE /roles/gone`)
	file := s.export()["account.yaml"]
	contains(t, file, "group: board")
	s.apply(0, file)
}

func TestAnExportsMasksKeepURLsAndItsVariablesRestoreThem(t *testing.T) {
	t.Parallel()
	const address = "https://scan.example/hush"
	old, fresh := start(t), start(t)
	old.must(`PUT / {"name":"Acme"}`,
		`PUT /guardrails/pii {"type":"http","url":"`+address+`","credential":"hush"}`,
		`PUT /policies/scan {"guardrails":["pii"]}`)
	files := old.export()
	contains(t, files["account.yaml"], "https://scan.example/…")
	old.hasNoDrift(files["account.yaml"])
	old.apply(0, files["account.yaml"])

	contains(t, fresh.apply(2, files["account.yaml"]), "guardrail pii: This guardrail cannot be created")
	services := os.Expand(files["guardrails.yaml"], func(string) string { return address })
	contains(t, fresh.apply(4, services, "--dry-run", "--exit-code"), "2 to create") // not even the account was written
	fresh.apply(0, services)
	fresh.apply(0, files["account.yaml"])
	for _, s := range []site{old, fresh} {
		s.hasNoDrift(services)
		contains(t, fmt.Sprint(s.must("GET /guardrails/pii")["url"]), address)
		contains(t, fmt.Sprint(s.must("GET /policies/scan")["guardrails"]), "pii")
	}
	if said := old.apply(4, strings.ReplaceAll(services, "hush", "hush2"), "--dry-run", "--exit-code"); strings.Contains(said, "hush") {
		t.Errorf("a dry run prints a token:\n%s", said)
	}
}

func TestAFilesEntryWithAFormerAddressChangesNothing(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.must(`PUT / {"name":"Acme"}`)
	member := s.must(`POST /members {"email":"ada@example.com","roles":[{"role":"finance","entity":"acme"}]}`)["id"].(string)
	root := s.Token
	s.Token = s.must(`PUT /scim {"roles":[]}`)["token"].(string)
	for _, address := range []string{"byron@example.com", "king@example.com"} {
		user := map[string]any{
			"schemas": []string{"urn:ietf:params:scim:schemas:core:2.0:User"}, "userName": address, "emails": []any{map[string]any{"value": address}},
		}
		if status, body, err := s.Ask("PUT", "http://"+s.Nodes[0].Admin+"/scim/v2/Users/"+member, user); status != http.StatusOK {
			t.Fatal(status, string(body), err)
		}
	}
	s.Token = root
	before := s.must("GET /members")
	for _, address := range []string{"ada@example.com", "Byron@example.com"} {
		for _, fields := range []string{"role: owner", "roles: [{role: owner}]", "ends_at: 2020-01-01"} {
			file := fmt.Sprintf("accounts: [{id: acme, members: [{email: %s, %s}]}]", address, fields)
			contains(t, s.apply(0, file), "former address")
			s.hasNoDrift(file)
		}
		_, said, _ := s.run("member", "roles", "acme", address, "--role", "owner")
		contains(t, said, "former address")
	}
	if diff := cmp.Diff(before, s.must("GET /members")); diff != "" {
		t.Errorf("(-before +after):\n%s", diff)
	}
}

func TestAnExportKeepsAPriceOfZero(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.must(`PUT / {"name":"Acme"}`, `PUT /policies/free {"allowance":{"capability":"requests","amount":5,"cadence":"month","price":0}}`)
	s.apply(0, s.export()["account.yaml"])
	contains(t, fmt.Sprint(s.must("GET /policies/free")["allowance"]), "price:0")
}

func TestAnExportSaysThatAnAccountHasNoPseudonyms(t *testing.T) {
	t.Parallel()
	s := start(t)
	s.must(`PUT / {"name":"Acme"}`, `PUT / {"name":"Acme","pseudonymize":[]}`)
	file := s.export()["account.yaml"]
	contains(t, file, "pseudonymize: []")
	s.apply(0, file)
}
