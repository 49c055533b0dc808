package routetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/internal/outbound"
	"github.com/bursar-dev/bursar/internal/vault"
)

type object = map[string]any

// sample is a resource to write. Flags and choices that full leaves out are filled in from the OpenAPI document.
type sample struct {
	path   string // below /v1
	bulk   string // the field that lists resources
	full   string // the resource with every field
	one    string // what it requires, with one field changed
	only   string // that field
	except string // fields that do not go with the others
}

const (
	jwks     = `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"k1","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}`
	budgets  = `[{"capability":"usd","limit":5000000000,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"enforcement":"soft","alert_thresholds":[80],"models":["gpt-*"]}]`
	party    = `{"name":"Acme Ltd","address":["1 Road"],"tax_id":"GB1","contact":"ap@acme.test"}`
	provider = `{"preset":"openai","kind":"openai","base_url":"https://llm.example/v1","credential":"sk-1","headers":{"X-Org":"7"},"models":["gpt-*"],"aliases":{"fast":"gpt-4o"},"apis":["chat"],
		"websockets":["realtime"],"first_byte_timeout_ms":9000,"price_as":{"a":"b"},"price_factor":"0.9","price_prefix":"p","priority":2,"weight":3,"quirks":{"family":"kimi-k2"}}`
	mcpServer  = `{"url":"https://mcp.example/mcp","credential":"k","headers":{"X-Org":"7"},"prices":{"search":5000000,"*":0},"timeout_ms":9000,"needs_policy":true}`
	costReport = `{"kind":"openai","admin_key":"k","base_url":"https://costs.example/v1","models":["gpt-*"],"providers":["x"],"tolerance":"2.00"}`
)

// samples has every PUT of the OpenAPI document, by its operation.
var samples = map[string]sample{
	"put-account": {path: "accounts/acme", only: "name", one: `{"name":"Other"}`, except: "sign_in",
		full: `{"name":"Acme","timezone":"Asia/Tokyo","detect_subjects":false,"end_user_header":"X-User","member_header":"X-Member","help_text":"Ask us.","help_url":"https://wiki.example/ai","embed_origins":["https://app.example"],"pseudonymize":["member"]}`},
	"put-assignments": {path: "accounts/acme/assignments", bulk: "assignments", only: "limit", except: "default subject low_balance mode guarantee_allocations backfill from_export",
		full: `{"entity":"team-b","capability":"usd","limit":5000000000,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"alert_thresholds":[80],"carry_over":{"max":9,"debt":true},"models":["gpt-*"],"scope":["carol"]}`,
		one:  `{"entity":"team-b","capability":"usd","limit":6000000000,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"models":["gpt-*"],"scope":["carol"]}`},
	"put-guarantee": {path: "accounts/acme/assignments/$budget/guarantee", full: `{}`, only: "guarantee_allocations", one: `{"guarantee_allocations":false}`},
	"put-buyer":     {path: "accounts/acme/buyers/team-a", full: party, only: "name", one: `{"name":"Other"}`},
	"put-channel": {path: "accounts/acme/channels/x", only: "to", one: `{"type":"email","to":["b@acme.test"]}`, except: "url",
		full: `{"type":"email","to":["a@acme.test"],"entity":"team-a","events":["budget.*"]}`},
	"put-cost-report":         {path: "cost-reports/x", full: costReport, only: "models", one: `{"kind":"openai","admin_key":"k","models":["o*"]}`},
	"put-account-cost-report": {path: "accounts/acme/cost-reports/x", full: costReport, only: "models", one: `{"kind":"openai","admin_key":"k","models":["o*"]}`},
	"put-default": {path: "accounts/acme/defaults/x", only: "max", except: "type customer_managed backfill", one: `{"subject":"member","max":8,"budgets":[{"capability":"usd","limit":5000000000,"cadence":"day"}]}`,
		full: `{"subject":"member","under":"team-a","max":7,"idle_days":9,"approval_limits":{"usd":1000000000},
			"team_limits":[{"entity":"alice","capability":"usd","limit":6000000000,"cadence":{"every":"month","timezone":"Asia/Tokyo"},"models":["gpt-*"]}],"budgets":` + budgets + `}`},
	"put-entities": {path: "accounts/acme/entities", bulk: "entities", only: "name", one: `{"id":"dora","type":"user","parent":"team-a","name":"Other"}`,
		full: `{"id":"dora","type":"user","parent":"team-a","name":"Dora","metadata":{"cost_center":"7"},"observe":true}`},
	"put-entity-policies": {path: "accounts/acme/entities/bob/policies", full: `{"policies":["careful"]}`, only: "policies", one: `{"policies":["other"]}`},
	"put-guardrail": {path: "accounts/acme/guardrails/x", only: "timeout_ms", one: `{"type":"http","url":"https://scan.example/","timeout_ms":800}`, except: "region guardrail_id guardrail_version",
		full: `{"type":"http","url":"https://scan.example/","credential":"k","headers":{"X-Org":"7"},"params":{"language":"en"},"providers":["x"],"timeout_ms":900}`},
	"put-identity-provider": {path: "accounts/acme/identity-providers/x", only: "domains", one: `{"issuer":"$issuer","client_id":"c","client_secret":"s","domains":["other.test"]}`,
		full: `{"issuer":"$issuer","client_id":"c","client_secret":"s","domains":["acme.test"],"groups_claim":"teams","roles":[{"group":"g","role":"auditor","entity":"acme"}]}`},
	"put-invoice-settings": {path: "accounts/acme/invoice", only: "due_days", one: `{"due_days":7}`,
		full: `{"buyer":` + party + `,"seller":` + party + `,"capability":"usd","accept_unpriced":true,"close_lag_hours":5,"currency":"EUR","exchange_rate":"0.92","due_days":30,"layout":{"depth":2,"merge_models":true},
			"markups":[{"percent":"10"}],"numbers":{"digits":4,"next":5,"prefix":"A"},"tax":{"name":"VAT","percent":"19"},"tax_note":"Note"}`},
	"put-key": {path: "accounts/acme/keys/$key", only: "name", one: `{"name":"other"}`, except: "own",
		full: `{"name":"ci","entity":"team-a","leads_may_rotate":true,"expires_at":"2099-01-01T00:00:00Z","policies":["careful"],"budgets":` + budgets + `}`},
	"put-mcp-server":         {path: "mcp-servers/x", full: `{"accounts":["acme"],` + mcpServer[1:], only: "timeout_ms", one: `{"url":"https://mcp.example/mcp","timeout_ms":8000}`},
	"put-account-mcp-server": {path: "accounts/acme/mcp-servers/x", full: mcpServer, except: "accounts", only: "timeout_ms", one: `{"url":"https://mcp.example/mcp","timeout_ms":8000}`},
	"put-member-roles":       {path: "accounts/acme/members/$member/roles", full: `{"roles":[{"role":"auditor","entity":"acme"}]}`, only: "roles", one: `{"roles":[{"role":"owner","entity":"acme"}]}`},
	"put-policy": {path: "accounts/acme/policies/x", only: "models.block", one: `{"models":{"block":["o3*"]}}`, except: "allow_unpriced share_objects",
		full: `{"name":"X","budgets":` + budgets + `,"concurrent":3,"fallbacks":[{"from":"a","to":"b"}],"guardrails":["pii"],"ips":{"allow":["10.0.0.0/8"],"block":["10.1.0.0/16"]},
			"members":{"allow":["*@acme.test"],"deny":["a@acme.test"]},"models":{"allow":["gpt-*"],"block":["o1*"]},"tools":{"allow":["a/*"],"block":["a/b"]},"providers":{"allow":["x*"],"block":["xy"]},
			"rate_limits":[{"capability":"requests","limit":60,"every":"minute","burst":9,"per":"member"}],"wait_for_approval_ms":60000,"models_except":["team-a"],"max_key_days":90,
			"allowance":{"capability":"usd","amount":5000000000,"cadence":{"every":"month","count":2,"timezone":"Europe/Berlin"},"roll_over":400,"price":24.99,"overage_price":0.03}}`},
	"put-entity-plan": {path: "accounts/acme/entities/team-b/plan", except: "extend_to", only: "quantity", one: `{"plan":"paid","quantity":5,"entity":"team-b","anchor":"2026-01-17T09:00:00Z"}`,
		full: `{"entity":"team-b","plan":"paid","quantity":3,"anchor":"2026-01-17T09:00:00Z","overage_limit":9,"price":20,"used":1,"as_of":"2026-01-01T00:00:00Z",
			"then":{"at":"2999-01-01T00:00:00Z","plan":"paid","quantity":2,"price":19,"overage_limit":3}}`},
	"put-policy-bindings":  {path: "accounts/acme/policies/careful/bindings", full: `{"entities":["team-a"],"keys":["$key"]}`, only: "entities", one: `{"entities":["team-b"]}`},
	"put-provider":         {path: "providers/x", full: provider, only: "priority", one: `{"kind":"openai","base_url":"https://llm.example/v1","priority":5}`, except: "region project aliases_only gpt_api own_prices"},
	"put-account-provider": {path: "accounts/acme/providers/x", full: provider, only: "priority", one: `{"kind":"openai","base_url":"https://llm.example/v1","priority":5}`, except: "region project aliases_only gpt_api own_prices"},
	"put-retention":        {path: "accounts/acme/retention", full: `{"days":400}`, only: "days", one: `{"days":365}`},
	"put-role":             {path: "accounts/acme/roles/x", full: `{"name":"X","tier":"account","permissions":["key:read"]}`, only: "permissions", one: `{"tier":"account","permissions":["entity:read"]}`},
	"put-directory":        {path: "accounts/acme/scim", full: `{"roles":[{"group":"g","role":"auditor","entity":"acme"}]}`, only: "roles", one: `{"roles":[]}`},
	"put-sink": {path: "accounts/acme/sinks/x", only: "url", one: `{"type":"otlp","url":"https://logs.example/b"}`,
		full: `{"type":"otlp","url":"https://logs.example/a","entity":"team-a","headers":{"X-Org":"7"},"privacy":false,"sample":0.5}`},
	"put-trust": {path: "accounts/acme/trusts/x", only: "audience", one: `{"issuer":"https://ci.example","audience":"b","key":"$key","claims":{"repo":"r"}}`, except: "member_claim entity",
		full: `{"issuer":"https://ci.example","audience":"a","key":"$key","claims":{"repo":"r"},"subjects":{"job":"run_id"},"jwks":` + jwks + `}`},
	"put-capabilities": {path: "capabilities", bulk: "capabilities", only: "from_cost.rate", one: `{"id":"credits","unit":"credit","decimals":2,"from_cost":{"rate":"90"}}`,
		full: `{"id":"credits","unit":"credit","decimals":2,"from_cost":{"rate":"100","exceptions":[{"models":["o*"],"rate":"150"}]},"feature_rates":{"slides":"2.5"}}`},
	"put-entity-types": {path: "entity-types", bulk: "entity_types", full: `{"id":"squad","name":"Squad","parents":["team"]}`, only: "name", one: `{"id":"squad","name":"Other"}`},
}

// withoutSample has the PUTs that replace no fields, and why.
var withoutSample = map[string]string{
	"put-period-total":   "it is a payment, and no setting",
	"put-entity-plans":   "it is put-entity-plan for many, and has no list to read back",
	"put-my-password":    "it is no setting",
	"put-my-summary":     "it is one member's choice, and no setting of the account",
	"put-credit-grant":   "a grant never changes",
	"put-credit-debit":   "a debit never changes",
	"put-subject-value":  "it has no body",
	"put-prices":         "see TestPricesThatAreLostAreNamed",
	"put-price-override": "see TestPricesThatAreLostAreNamed",
	"put-price-discount": "it has one field",
	"put-price-refresh":  "it has one field",
}

// plane is a control plane that can store secrets, with things that the samples refer to.
type plane struct {
	*admintest.Plane
	second *admintest.Plane // another node of the same cluster
	vault  *api.Vault
	ids    *strings.Replacer
}

func newPlane(t testing.TB) plane {
	p := admintest.NewPlane(t)
	file := filepath.Join(t.TempDir(), "master.key")
	if err := os.WriteFile(file, vault.NewMasterKey(), 0o600); err != nil {
		t.Fatal(err)
	}
	master, err := vault.ReadMasterKey(file)
	if err != nil {
		t.Fatal(err)
	}
	c := p.Config()
	c.Vault, c.Outside.PublicURL = api.NewVault(p.Machine, master), "https://bursar.example"
	c.Outside.Allow = outbound.Addresses{netip.MustParsePrefix("127.0.0.0/8")}
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"issuer":"http://%s","authorization_endpoint":"http://%[1]s/auth","token_endpoint":"http://%[1]s/token","jwks_uri":"http://%[1]s/keys"}`, r.Host)
	}))
	admintest.CleanUp(t, issuer.Close)
	p.Server = httptest.NewServer(admintest.NewHandler(c))
	admintest.CleanUp(t, p.Server.Close)
	second := p.Through(t, httptest.NewServer(admintest.NewHandler(c)))
	admintest.CleanUp(t, second.Server.Close)
	p.Company()
	p.Must("PUT", "/v1/capabilities", `{"capabilities":[{"id":"slides","unit":"slide"},{"id":"charts","unit":"chart"}]}`)
	p.Must("PUT", "/v1/accounts/acme/policies/careful", `{}`)
	p.Must("PUT", "/v1/accounts/acme/policies/other", `{}`)
	p.Must("PUT", "/v1/accounts/acme/policies/paid", allowanceOf(1000))
	p.Must("PUT", "/v1/accounts/acme/guardrails/pii", `{"type":"http","url":"https://scan.example/"}`)
	p.Must("PUT", "/v1/accounts/acme/guardrails/toxicity", `{"type":"http","url":"https://scan.example/"}`)
	other := admintest.Decoded[client.Key](t, p.Must("POST", "/v1/accounts/acme/keys", `{"name":"second","entity":"team-a"}`).Body)
	key := admintest.Decoded[client.Key](t, p.Must("POST", "/v1/accounts/acme/keys", `{"name":"first","entity":"team-a"}`).Body)
	p.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	member := p.NewMember("acme", people.Grant{Role: "owner", Entity: "acme"})
	return plane{p, second, c.Vault, strings.NewReplacer("$issuer", issuer.URL, "$second", other.ID, "$key", key.ID, "$member", member, "$budget", p.Assignment("team-a", "tokens").ID)}
}

func writeRequest(t *testing.T, method, path, body string, only ...string) string {
	w := client.Write{Method: method, Path: "/v1/" + path, Only: only}
	if body != "" {
		w.Body = json.RawMessage(body)
	}
	return string(admintest.MustJSON(t, w))
}

func (p plane) preview(t *testing.T, method, path, body string, only ...string) client.Preview {
	t.Helper()
	return admintest.Decoded[client.Preview](t, p.Must("POST", "/v1/preview", writeRequest(t, method, path, body, only...)).Body)
}

// document is the OpenAPI document.
type document object

func (d document) resolve(s object) object {
	for _, choice := range []string{"oneOf", "anyOf"} { // an object or null
		if all, _ := s[choice].([]any); len(all) > 0 && all[0].(object)["$ref"] != nil {
			return d.resolve(all[0].(object))
		}
	}
	if ref, ok := s["$ref"].(string); ok {
		return d.resolve(d["components"].(object)["schemas"].(object)[filepath.Base(ref)].(object))
	}
	return s
}

// schemaOf returns the schema of a sample's resource.
func (d document) schemaOf(op object, s sample) object {
	schema := d.resolve(op["requestBody"].(object)["content"].(object)["application/json"].(object)["schema"].(object))
	if s.bulk != "" {
		schema = d.resolve(schema["properties"].(object)[s.bulk].(object)["items"].(object))
	}
	return schema
}

// fill completes a sample's resource, and returns it with the names of its writable fields.
func fill(t *testing.T, schema object, s sample) (string, []string) {
	full := admintest.Decoded[object](t, []byte(s.full))
	var writable []string
	for name, p := range schema["properties"].(object) {
		p := p.(object)
		if p["readOnly"] == true {
			continue
		}
		choices, _ := p["enum"].([]any)
		switch writable = append(writable, name); {
		case full[name] != nil || slices.Contains(strings.Fields(s.except), name):
		case p["type"] == "boolean":
			full[name] = true
		case len(choices) > 0:
			full[name] = choices[len(choices)-1]
		default:
			t.Errorf("the sample lacks the field %s: add it to full, or to except", name)
		}
	}
	return string(admintest.MustJSON(t, full)), writable
}

// values returns the writable fields of a write's response that are not empty, as JSON by their paths. A list is one value.
func values(t *testing.T, r admintest.Reply, s sample, writable []string) map[string]string {
	resource := admintest.Decoded[object](t, r.Body)
	if s.bulk != "" {
		resource = resource[s.bulk].([]any)[0].(object)
	}
	maps.DeleteFunc(resource, func(name string, _ any) bool {
		return name == "id" || !slices.Contains(writable, name) && name != "credential_set" && name != "header_names"
	})
	all := map[string]string{}
	var add func(path string, value any)
	add = func(path string, value any) {
		if inner, ok := value.(object); ok {
			for name, value := range inner {
				add(api.JoinPath(path, name), value)
			}
		} else if text := string(admintest.MustJSON(t, value)); !isUnset(text) {
			all[path] = text
		}
	}
	add("", resource)
	return all
}

func isUnset(text string) bool { return slices.Contains([]string{"null", `""`, "[]", ""}, text) }

// inList matches the part of a field's name that is within a list of budgets or rate limits.
var inList = regexp.MustCompile(`\[.*`)

// compare fails unless a preview's changes are the difference between two states.
func compare(t *testing.T, preview client.Preview, before, after map[string]string) (changed []string) {
	t.Helper()
	want, got := map[string][2]string{}, map[string][2]string{}
	for _, state := range []map[string]string{before, after} {
		for name := range state {
			if before[name] != after[name] {
				want[name] = [2]string{before[name], after[name]}
			}
		}
	}
	for _, c := range preview.Changes {
		pair := [2]string{}
		for i, raw := range []json.RawMessage{c.From, c.To} {
			if text := string(admintest.MustJSON(t, admintest.Decoded[any](t, raw))); !isUnset(text) {
				pair[i] = text
			}
		}
		if list := inList.ReplaceAllString(c.Field, ""); list != c.Field {
			got[list] = [2]string{before[list], after[list]}
		} else {
			got[c.Field] = pair
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the changes differ (-real +preview):\n%s", diff)
	}
	return slices.Sorted(maps.Keys(want))
}

// body returns the body of a write of a resource.
func (s sample) body(p plane, resource string) string {
	if s.bulk != "" {
		resource = `{"` + s.bulk + `":[` + resource + `]}`
	}
	return p.ids.Replace(resource)
}

// sampleCase is a sample on a plane of its own. Its path, full and one are ready to be sent.
type sampleCase struct {
	plane
	sample
	id       string
	doc      document
	schema   object
	writable []string
}

// eachSample runs a test for every PUT of the OpenAPI document.
func eachSample(t *testing.T, test func(t *testing.T, c sampleCase)) {
	doc := document(admintest.FetchDocument(t))
	for _, item := range doc["paths"].(object) {
		op, _ := item.(object)["put"].(object)
		id, _ := op["operationId"].(string)
		if op == nil || withoutSample[id] != "" {
			continue
		}
		t.Run(id, func(t *testing.T) {
			t.Parallel()
			s, ok := samples[id]
			if !ok {
				t.Fatal("add a sample of this resource")
			}
			c := sampleCase{plane: newPlane(t), sample: s, id: id, doc: doc, schema: doc.schemaOf(op, s)}
			c.full, c.writable = fill(t, c.schema, s)
			c.path, c.full, c.one = c.ids.Replace(s.path), s.body(c.plane, c.full), s.body(c.plane, s.one)
			test(t, c)
		})
	}
}

func TestEveryResourcesPreviewIsItsRealDifferenceAndAnEditChangesOneField(t *testing.T) {
	t.Parallel()
	eachSample(t, func(t *testing.T, c sampleCase) {
		p, s, path, full, one, writable := c.plane, c.sample, c.path, c.full, c.one, c.writable
		if first := p.preview(t, "PUT", path, full); len(first.Changes) == 0 {
			t.Error("the first write has no changes")
		}
		before := values(t, p.Must("PUT", "/v1/"+path, full), s, writable)
		compare(t, p.preview(t, "PUT", path, full), before, before)

		index := p.Cluster.Index
		kept := p.preview(t, "PUT", path, one, s.only)
		if p.Cluster.Index != index {
			t.Error("a preview has written to the log")
		}
		edited := values(t, p.Must("POST", "/v1/edit", writeRequest(t, "PUT", path, one, s.only)), s, writable)
		// A secret is never sent to another address.
		changed := slices.DeleteFunc(compare(t, kept, before, edited), func(name string) bool { return s.only == "url" && name == "header_names" })
		if !slices.Equal(changed, []string{s.only}) {
			t.Errorf("an edit of %s has changed %v", s.only, changed)
		}

		before = values(t, p.Must("PUT", "/v1/"+path, full), s, writable)
		replaced := p.preview(t, "PUT", path, one)
		changed = compare(t, replaced, before, values(t, p.Must("PUT", "/v1/"+path, one), s, writable))
		if len(changed) > 1 && !slices.ContainsFunc(replaced.Warnings, func(w client.WriteWarning) bool { return w.Keepable }) {
			t.Errorf("%v change, and nothing is said to be cleared: %v", changed, replaced.Warnings)
		}
	})
}
