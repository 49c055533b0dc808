package admin

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// contract lists the calls of the contract that this package serves.
var contract = []string{
	"PUT /v1/prices",
	"GET /v1/prices",
	"PATCH /v1/prices",
	"GET /v1/prices/layers",
	"GET /v1/prices/models",
	"PUT /v1/prices/overrides/{model}",
	"DELETE /v1/prices/overrides/{model}",
	"PUT /v1/prices/discounts/{name}",
	"DELETE /v1/prices/discounts/{name}",
	"PUT /v1/prices/refresh",
	"POST /v1/preview",
	"POST /v1/edit",
	"PUT /v1/entity-types",
	"GET /v1/accounts/{account}/defaults",
	"PUT /v1/accounts/{account}/defaults/{id}",
	"GET /v1/accounts/{account}/defaults/{id}",
	"DELETE /v1/accounts/{account}/defaults/{id}",
	"GET /v1/accounts/{account}/defaults/{id}/subjects",
	"DELETE /v1/accounts/{account}/defaults/{id}/subjects",
	"GET /v1/entity-types",
	"PUT /v1/capabilities",
	"GET /v1/capabilities",
	"GET /v1/accounts",
	"PUT /v1/accounts/{account}",
	"GET /v1/accounts/{account}",
	"POST /v1/accounts/{account}/erasures",
	"POST /v1/accounts/{account}/freeze",
	"POST /v1/accounts/{account}/unfreeze",
	"DELETE /v1/accounts/{account}",
	"POST /v1/accounts/{account}/undelete",
	"GET /v1/deletions",
	"GET /v1/deletions/{id}",
	"GET /v1/cluster/scrub",
	"PUT /v1/accounts/{account}/entities",
	"GET /v1/accounts/{account}/entities",
	"GET /v1/accounts/{account}/entities/{id}",
	"GET /v1/accounts/{account}/entities/{id}/children",
	"GET /v1/accounts/{account}/entities/{id}/chain",
	"GET /v1/accounts/{account}/search",
	"POST /v1/accounts/{account}/check",
	"POST /v1/accounts/{account}/entities/{id}/archive",
	"POST /v1/accounts/{account}/entities/{id}/unarchive",
	"POST /v1/accounts/{account}/entities/{id}/move",
	"POST /v1/accounts/{account}/entities/{id}/sync",
	"PUT /v1/accounts/{account}/assignments",
	"GET /v1/accounts/{account}/assignments",
	"GET /v1/accounts/{account}/assignments/{id}",
	"DELETE /v1/accounts/{account}/assignments/{id}",
	"PUT /v1/accounts/{account}/assignments/{id}/guarantee",
	"POST /v1/accounts/{account}/assignments/{id}/raises",
	"GET /v1/accounts/{account}/assignments/{id}/raises",
	"GET /v1/accounts/{account}/assignments/{id}/overspend",
	"DELETE /v1/accounts/{account}/assignments/{id}/raises/{raise}",
	"PUT /v1/accounts/{account}/assignments/{id}/credit-grants/{grant}",
	"GET /v1/accounts/{account}/assignments/{id}/credit-grants",
	"GET /v1/accounts/{account}/assignments/{id}/credit-grants/{grant}",
	"DELETE /v1/accounts/{account}/assignments/{id}/credit-grants/{grant}",
	"POST /v1/accounts/{account}/assignments/{id}/credit-grants/{grant}/end",
	"PUT /v1/accounts/{account}/assignments/{id}/credit-debits/{debit}",
	"GET /v1/accounts/{account}/assignments/{id}/credit-debits",
	"GET /v1/accounts/{account}/assignments/{id}/credit-debits/{debit}",
	"GET /v1/accounts/{account}/credit-statements",
	"PUT /v1/accounts/{account}/defaults/{id}/subjects",
	"POST /v1/accounts/{account}/requests",
	"GET /v1/accounts/{account}/requests",
	"POST /v1/accounts/{account}/requests/{id}/approve",
	"POST /v1/accounts/{account}/requests/{id}/deny",
	"POST /v1/accounts/{account}/requests/{id}/withdraw",
	"GET /v1/accounts/{account}/requests/{id}/spend",
	"POST /v1/accounts/{account}/embeds",
	"POST /v1/accounts/{account}/keys",
	"POST /v1/keys/import",
	"GET /v1/accounts/{account}/trusts",
	"GET /v1/accounts/{account}/trusts/{id}",
	"PUT /v1/accounts/{account}/trusts/{id}",
	"DELETE /v1/accounts/{account}/trusts/{id}",
	"POST /v1/keys/lookup",
	"GET /v1/accounts/{account}/keys",
	"GET /v1/accounts/{account}/keys/{id}",
	"PUT /v1/accounts/{account}/keys/{id}",
	"DELETE /v1/accounts/{account}/keys/{id}",
	"POST /v1/accounts/{account}/keys/{id}/rotate",
	"POST /v1/accounts/{account}/keys/{id}/disable",
	"POST /v1/accounts/{account}/keys/{id}/enable",
	"POST /v1/accounts/{account}/keys/{id}/hand-over",
	"POST /v1/accounts/{account}/keys/{id}/move",
	"POST /v1/accounts/{account}/keys/search",
	"GET /v1/providers",
	"GET /v1/accounts/{account}/model-routes",
	"GET /v1/provider-health",
	"GET /v1/accounts/{account}/provider-health",
	"GET /v1/providers/{id}",
	"PUT /v1/providers/{id}",
	"DELETE /v1/providers/{id}",
	"GET /v1/accounts/{account}/providers",
	"GET /v1/accounts/{account}/providers/{id}",
	"PUT /v1/accounts/{account}/providers/{id}",
	"DELETE /v1/accounts/{account}/providers/{id}",
	"GET /v1/mcp-servers",
	"GET /v1/mcp-servers/{id}",
	"PUT /v1/mcp-servers/{id}",
	"DELETE /v1/mcp-servers/{id}",
	"GET /v1/accounts/{account}/mcp-servers",
	"GET /v1/accounts/{account}/mcp-servers/{id}",
	"PUT /v1/accounts/{account}/mcp-servers/{id}",
	"DELETE /v1/accounts/{account}/mcp-servers/{id}",
	"GET /v1/accounts/{account}/guardrails",
	"GET /v1/accounts/{account}/guardrails/{id}",
	"PUT /v1/accounts/{account}/guardrails/{id}",
	"DELETE /v1/accounts/{account}/guardrails/{id}",
	"POST /v1/mcp-servers/{id}/test",
	"POST /v1/accounts/{account}/mcp-servers/{id}/test",
	"POST /v1/accounts/{account}/guardrails/{id}/test",
	"GET /v1/mcp-server-health",
	"GET /v1/accounts/{account}/mcp-server-health",
	"GET /v1/accounts/{account}/guardrail-health",
	"GET /v1/sink-health",
	"GET /v1/accounts/{account}/sink-health",
	"GET /v1/accounts/{account}/sinks",
	"GET /v1/accounts/{account}/sinks/{id}",
	"PUT /v1/accounts/{account}/sinks/{id}",
	"DELETE /v1/accounts/{account}/sinks/{id}",
	"GET /v1/cost-reports",
	"GET /v1/cost-reports/{id}",
	"PUT /v1/cost-reports/{id}",
	"DELETE /v1/cost-reports/{id}",
	"POST /v1/cost-reports/{id}/runs",
	"GET /v1/cost-reports/{id}/runs",
	"GET /v1/accounts/{account}/cost-reports",
	"GET /v1/accounts/{account}/cost-reports/{id}",
	"PUT /v1/accounts/{account}/cost-reports/{id}",
	"DELETE /v1/accounts/{account}/cost-reports/{id}",
	"POST /v1/accounts/{account}/cost-reports/{id}/runs",
	"GET /v1/accounts/{account}/cost-reports/{id}/runs",
	"POST /v1/providers/{id}/test",
	"POST /v1/accounts/{account}/providers/{id}/test",
	"POST /v1/accounts/{account}/gateway/test",
	"POST /v1/keyset/rotate",
	"GET /v1/accounts/{account}/policies",
	"GET /v1/accounts/{account}/policies/effective",
	"PUT /v1/accounts/{account}/policies/{id}",
	"GET /v1/accounts/{account}/policies/{id}",
	"DELETE /v1/accounts/{account}/policies/{id}",
	"PUT /v1/accounts/{account}/policies/{id}/bindings",
	"GET /v1/accounts/{account}/policies/{id}/bindings",
	"PUT /v1/accounts/{account}/entities/{id}/policies",
	"GET /v1/accounts/{account}/entities/{id}/policies",
	"PUT /v1/accounts/{account}/entities/{id}/plan",
	"GET /v1/accounts/{account}/entities/{id}/plan",
	"GET /v1/accounts/{account}/entities/{id}/plan/periods",
	"PUT /v1/accounts/{account}/entities/{id}/plan/total",
	"GET /v1/accounts/{account}/entities/{id}/plan/totals",
	"GET /v1/accounts/{account}/closed-periods",
	"PUT /v1/accounts/{account}/entity-plans",
	"GET /v1/accounts/{account}/credit-revenue",
	"GET /v1/accounts/{account}/credit-revenue/export",
	"GET /v1/accounts/{account}/roles",
	"PUT /v1/accounts/{account}/roles/{id}",
	"DELETE /v1/accounts/{account}/roles/{id}",
	"GET /v1/accounts/{account}/members",
	"GET /v1/accounts/{account}/member-spend",
	"POST /v1/accounts/{account}/members",
	"GET /v1/accounts/{account}/members/{id}",
	"DELETE /v1/accounts/{account}/members/{id}",
	"PUT /v1/accounts/{account}/members/{id}/roles",
	"POST /v1/accounts/{account}/members/{id}/move",
	"POST /v1/accounts/{account}/member-imports",
	"GET /v1/accounts/{account}/entities/{id}/members",
	"POST /v1/accounts/{account}/members/{id}/suspend",
	"POST /v1/accounts/{account}/members/{id}/end-date",
	"POST /v1/accounts/{account}/members/{id}/resume",
	"POST /v1/accounts/{account}/members/{id}/revoke-keys",
	"POST /v1/accounts/{account}/members/{id}/sign-out",
	"GET /v1/accounts/{account}/members/{id}/activity",
	"GET /v1/accounts/{account}/refusals",
	"GET /v1/accounts/{account}/alerts",
	"GET /v1/accounts/{account}/channels",
	"GET /v1/accounts/{account}/channels/{id}",
	"PUT /v1/accounts/{account}/channels/{id}",
	"DELETE /v1/accounts/{account}/channels/{id}",
	"POST /v1/accounts/{account}/channels/{id}/rotate",
	"POST /v1/accounts/{account}/channels/{id}/test",
	"GET /v1/accounts/{account}/channels/{id}/deliveries",
	"POST /v1/accounts/{account}/channels/{id}/deliveries/{delivery}/replay",
	"POST /v1/accounts/{account}/simulations",
	"POST /v1/accounts/{account}/default-simulations",
	"POST /v1/accounts/{account}/reconciliations",
	"GET /v1/accounts/{account}/me",
	"GET /v1/accounts/{account}/me/weekly-summary",
	"PUT /v1/accounts/{account}/me/weekly-summary",
	"POST /v1/accounts/{account}/explain",
	"GET /v1/accounts/{account}/balances",
	"GET /v1/accounts/{account}/tree",
	"GET /v1/account-summaries",
	"GET /v1/accounts/{account}/entity-summaries",
	"GET /v1/accounts/{account}/ledger",
	"GET /v1/accounts/{account}/ledger/total",
	"GET /v1/accounts/{account}/ledger/verify",
	"GET /v1/accounts/{account}/ledger/segments",
	"GET /v1/accounts/{account}/ledger/write-offs",
	"POST /v1/accounts/{account}/ledger/write-offs",
	"POST /v1/cluster/write-offs",
	"GET /v1/accounts/{account}/retention",
	"PUT /v1/accounts/{account}/retention",
	"POST /v1/accounts/{account}/retention/exported",
	"GET /v1/accounts/{account}/usage",
	"GET /v1/accounts/{account}/usage/cache",
	"GET /v1/accounts/{account}/usage/change",
	"GET /v1/accounts/{account}/usage/export",
	"GET /v1/accounts/{account}/usage/forecast",
	"GET /v1/accounts/{account}/usage/subjects",
	"GET /v1/accounts/{account}/choices/roles",
	"GET /v1/accounts/{account}/choices/groupings",
	"GET /v1/accounts/{account}/choices/key-life",
	"GET /v1/accounts/{account}/team-spend",
	"GET /v1/accounts/{account}/usage/top",
	"GET /v1/accounts/{account}/rejected",
	"GET /v1/rejected",
	"GET /v1/accounts/{account}/unattributed",
	"GET /v1/accounts/{account}/uncertain",
	"GET /v1/uncertain",
	"POST /v1/accounts/{account}/adjustments",
	"POST /v1/accounts/{account}/adjustments/reprice",
	"POST /v1/accounts/{account}/refunds",
	"POST /v1/accounts/{account}/bill-imports",
	"GET /v1/accounts/{account}/bills",
	"POST /v1/accounts/{account}/manual-entries",
	"GET /v1/accounts/{account}/manual-entries",
	"POST /v1/accounts/{account}/manual-entries/{id}/reverse",
	"GET /v1/accounts/{account}/statements",
	"POST /v1/accounts/{account}/statements",
	"GET /v1/accounts/{account}/statements/preview",
	"GET /v1/accounts/{account}/statements/{id}",
	"GET /v1/accounts/{account}/invoice",
	"PUT /v1/accounts/{account}/invoice",
	"GET /v1/accounts/{account}/buyers/{id}",
	"PUT /v1/accounts/{account}/buyers/{id}",
	"GET /v1/audit",
	"GET /v1/audit/verify",
	"PUT /v1/accounts/{account}/scim",
	"GET /v1/accounts/{account}/scim",
	"DELETE /v1/accounts/{account}/scim",
	"POST /v1/accounts/{account}/scim/rotate",
	"GET /v1/accounts/{account}/leavers",
	"GET /v1/accounts/{account}/audit",
	"GET /v1/accounts/{account}/audit/verify",
	"GET /v1/accounts/{account}/audit/checkpoint",
	"POST /v1/tokens",
	"GET /v1/tokens",
	"DELETE /v1/tokens/{id}",
	"GET /v1/me",
	"GET /v1/session",
	"PUT /v1/me/password",
	"POST /v1/me/email",
	"POST /v1/me/email/confirm",
	"POST /v1/me/name",
	"POST /v1/persons/reset",
	"GET /v1/me/sessions",
	"DELETE /v1/me/sessions",
	"DELETE /v1/me/sessions/{id}",
	"GET /v1/me/logins",
	"DELETE /v1/me/logins/{id}",
	"GET /v1/me/login-requests/{code}",
	"POST /v1/me/login-requests/{code}/approve",
	"POST /v1/me/login-requests/{code}/deny",
	"POST /v1/me/tokens",
	"GET /v1/me/tokens",
	"DELETE /v1/me/tokens/{id}",
	"POST /v1/me/totp",
	"POST /v1/me/totp/confirm",
	"DELETE /v1/me/totp",
	"POST /v1/me/passkeys/begin",
	"POST /v1/me/passkeys/finish",
	"GET /v1/me/passkeys",
	"DELETE /v1/me/passkeys/{id}",
	"GET /v1/accounts/{account}/identity-providers",
	"GET /v1/accounts/{account}/identity-providers/{id}",
	"PUT /v1/accounts/{account}/identity-providers/{id}",
	"DELETE /v1/accounts/{account}/identity-providers/{id}",
	"GET /v1/cluster/health",
	"GET /v1/cluster/capacity",
	"POST /v1/accounts/{account}/names",
	"GET /v1/cluster",
	"POST /v1/cluster/nodes/{id}/remove",
	"POST /v1/cluster/nodes/{id}/forfeit",
	"POST /v1/cluster/backup",
	"POST /v1/cluster/backup/state",
	"GET /v1/cluster/backup/segment",
	"GET /v1/cluster/backup",
	"POST /v1/cluster/backup/report",
	"POST /v1/cluster/transfer-leadership",
	"POST /v1/cluster/reset-time",
	"POST /v1/cluster/resume-periods",
	"POST /v1/cluster/compare-balances",
	"GET /v1/accounts/{account}/credit-positions",
	"GET /metrics",
	"GET /healthz",
	"GET /readyz",
	"GET /openapi.json",
}

// signingIn lists the calls of the contract that take no token: those by which one becomes a caller, and the
// key with which outsiders verify.
var signingIn = []string{
	"GET /v1/audit/key",
	"POST /v1/session",
	"DELETE /v1/session",
	"POST /v1/session/passkey/begin",
	"POST /v1/session/passkey/finish",
	"GET /v1/session/oidc/{account}",
	"GET /v1/session/oidc/{account}/{id}",
	"GET /v1/session/oidc/{account}/{id}/callback",
	"POST /v1/setup",
	"POST /v1/invitations/accept",
	"POST /v1/invitations/inspect",
	"POST /v1/password/forgot",
	"POST /v1/password/reset",
}

func TestDocumentNamesEveryCallOfTheContractAndNoOther(t *testing.T) {
	t.Parallel()
	var got []string
	for path, item := range admintest.FetchDocument(t)["paths"].(map[string]any) {
		for method := range item.(map[string]any) {
			got = append(got, strings.ToUpper(method)+" "+path)
		}
	}
	want := slices.Concat(contract, signingIn)
	for _, c := range want {
		if !slices.Contains(got, c) {
			t.Errorf("missing: %s", c)
		}
	}
	for _, g := range got {
		if !slices.Contains(want, g) {
			t.Errorf("not in the contract: %s", g)
		}
	}
}

// The rules that OpenAPI 3.1 tooling trips over first: version, info, unique
// operation ids, declared path parameters, responses, and references that resolve.
func TestDocumentIsValidOpenAPI31(t *testing.T) {
	t.Parallel()
	doc := admintest.FetchDocument(t)
	if v, _ := doc["openapi"].(string); !strings.HasPrefix(v, "3.1.") {
		t.Errorf("openapi = %q, want 3.1.x", v)
	}
	info := doc["info"].(map[string]any)
	if info["title"] == "" || info["version"] == "" {
		t.Errorf("info = %v, want a title and a version", info)
	}
	ids := map[string]string{}
	for path, item := range doc["paths"].(map[string]any) {
		for method, o := range item.(map[string]any) {
			op, name := o.(map[string]any), strings.ToUpper(method)+" "+path
			id, _ := op["operationId"].(string)
			if id == "" || ids[id] != "" {
				t.Errorf("%s: operationId %q is empty or that of %s", name, id, ids[id])
			}
			ids[id] = name
			declared := map[string]bool{}
			params, _ := op["parameters"].([]any)
			for _, p := range params {
				q := p.(map[string]any)
				declared[q["in"].(string)+" "+q["name"].(string)] = true
				if q["in"] == "path" && q["required"] != true {
					t.Errorf("%s: path parameter %v is not required", name, q["name"])
				}
			}
			for part := range strings.SplitSeq(path, "/") {
				if strings.HasPrefix(part, "{") && !declared["path "+strings.Trim(part, "{}")] {
					t.Errorf("%s: %s is not declared", name, part)
				}
			}
			responses := op["responses"].(map[string]any)
			if len(responses) == 0 {
				t.Errorf("%s: no responses", name)
			}
			for status, r := range responses {
				if d, _ := r.(map[string]any)["description"].(string); d == "" {
					t.Errorf("%s: response %s has no description", name, status)
				}
			}
			if strings.HasPrefix(path, "/v1/") && op["security"] == nil {
				t.Errorf("%s: takes no token", name)
			}
		}
	}
	resolveReferences(t, doc, doc, "#")
}

// resolveReferences fails for every $ref below node that leads nowhere.
func resolveReferences(t *testing.T, doc map[string]any, node any, at string) {
	switch n := node.(type) {
	case map[string]any:
		for k, v := range n {
			ref, is := v.(string)
			if k != "$ref" || !is {
				resolveReferences(t, doc, v, at+"/"+k)
				continue
			}
			var target any = doc
			for part := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
				m, _ := target.(map[string]any)
				target = m[part]
			}
			if target == nil {
				t.Errorf("%s: %s leads nowhere", at, ref)
			}
		}
	case []any:
		for _, v := range n {
			resolveReferences(t, doc, v, at+"[]")
		}
	}
}

func TestDocumentStatesTheBoundsThatAreEnforced(t *testing.T) {
	t.Parallel()
	schemas := admintest.FetchDocument(t)["components"].(map[string]any)["schemas"].(map[string]any)
	list := schemas["Entities"].(map[string]any)["properties"].(map[string]any)["entities"].(map[string]any)
	if list["minItems"] != 1.0 || list["maxItems"] != float64(schema.MaxBulk) {
		t.Errorf("entities: minItems %v, maxItems %v, want 1 and %d", list["minItems"], list["maxItems"], schema.MaxBulk)
	}
	limit := schemas["Assignment"].(map[string]any)["properties"].(map[string]any)["limit"].(map[string]any)
	if limit["minimum"] != 0.0 || limit["maximum"] != float64(schema.MaxAmount) {
		t.Errorf("limit: minimum %v, maximum %v, want 0 and %d", limit["minimum"], limit["maximum"], schema.MaxAmount)
	}
	if _, ok := schemas["Cadence"].(map[string]any)["oneOf"]; !ok {
		t.Error("Cadence does not say that it may be a string")
	}
	if types, _ := limit["type"].([]any); !slices.Contains(types, any("null")) {
		t.Errorf("limit is %v, want it nullable", limit["type"])
	}
	if _, ok := schemas["ErrorModel"]; ok {
		t.Error("an error that no call answers is documented")
	}
}

// The zero value is the response with the most nils.
func TestNoTypeOfTheDocumentEncodesANullThatItForbids(t *testing.T) {
	t.Parallel()
	registry := describedAPI().OpenAPI().Components.Schemas
	for name := range registry.Map() {
		zero := reflect.Zero(registry.TypeFromRef("#/components/schemas/" + name))
		var text bytes.Buffer
		var v any
		if err := api.WriteBody(&text, zero.Interface(), nil); err != nil || json.Unmarshal(text.Bytes(), &v) != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if found := admintest.StrayNulls(name, v); found != nil {
			t.Errorf("null at %v", found)
		}
	}
}
