package admin

import (
	"strings"
	"testing"

	"github.com/oklog/ulid/v2"

	"github.com/bursar-dev/bursar/admin/internal/admintest"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// roleCase is one route with the status each kind of token is answered. The
// last two are bound to accounts: acme, which is in the path, and globex, which is not.
type roleCase struct {
	method, path, body                                                              string
	service, auditor, admin, root, acmeService, acmeAuditor, acmeAdmin, globexAdmin int
}

// roleMatrix has a row for every route that takes a token. {x} in a path is made anew for each cell.
var roleMatrix = []roleCase{
	{"PUT", "/v1/entity-types", `{"entity_types":[{"id":"team"}]}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/preview", `{"method":"PUT","path":"/v1/accounts/acme/retention","body":{"days":null}}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/edit", `{"method":"PUT","path":"/v1/accounts/acme/retention","body":{"days":null},"only":["days"]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/entity-types", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"PUT", "/v1/capabilities", `{"capabilities":[{"id":"images","unit":"image","decimals":0}]}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/capabilities", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"PUT", "/v1/prices", `{"gpt":{"input_cost_per_token":1}}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"PATCH", "/v1/prices", `{"gpt":{"input_cost_per_token":1}}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"PUT", "/v1/prices/overrides/m", `{"input_cost_per_token":1}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"DELETE", "/v1/prices/overrides/none", "", 403, 403, 404, 404, 403, 403, 403, 403},
	{"PUT", "/v1/prices/discounts/openai", `{"percent":"10"}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"DELETE", "/v1/prices/discounts/none", "", 403, 403, 404, 404, 403, 403, 403, 403},
	{"PUT", "/v1/prices/refresh", `{"url":""}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/prices/layers", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"GET", "/v1/prices/models", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"GET", "/v1/prices", "", 403, 200, 200, 200, 403, 200, 200, 200},

	{"GET", "/v1/accounts", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"PUT", "/v1/accounts/acme", `{"name":"Acme"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/erasures", `{"subject":"end_user:u-17"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/freeze", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/unfreeze", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme", "", 403, 403, 409, 409, 403, 403, 403, 403},
	{"POST", "/v1/accounts/acme/undelete", "", 403, 403, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/deletions", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/deletions/acme", "", 403, 404, 404, 404, 403, 403, 403, 403},
	{"GET", "/v1/cluster/scrub", "", 403, 200, 200, 200, 403, 403, 403, 403},

	{"PUT", "/v1/accounts/acme/entities", `{"entities":[{"id":"team-a","type":"team"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/entities", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/children", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/chain", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/search?text=a", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/names", `{"ids":["alice"]}`, 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/cluster/health", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"POST", "/v1/accounts/acme/entities/bob/archive", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/entities/bob/unarchive", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/entities/carol/move", `{"parent":"team-a"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/entities/alice/sync", `{"entities":[{"id":"alice-lab","type":"team"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},

	{"PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"alice","capability":"usd","limit":5,"cadence":"day"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"PUT", "/v1/accounts/acme/defaults/{default}", `{"subject":"end_user","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/defaults", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/defaults/{default}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/defaults/{default}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/defaults/{default}/subjects", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/defaults/{default}/subjects?value=a", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/assignments", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/assignments/{assignment}/guarantee", `{"guarantee_allocations":true}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/assignments/{assignment}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"POST", "/v1/accounts/acme/assignments/{assignment}/raises", `{"amount":1}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/raises", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/overspend", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/assignments/{assignment}/raises/{raise}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"PUT", "/v1/accounts/acme/assignments/{assignment}/credit-grants/{grant}", `{"amount":1}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/credit-grants", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/credit-grants/{grant}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/assignments/{assignment}/credit-grants/{grant}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"POST", "/v1/accounts/acme/assignments/{assignment}/credit-grants/{grant}/end", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"PUT", "/v1/accounts/acme/assignments/{assignment}/credit-debits/{debit}", `{"amount":1}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/credit-debits", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/assignments/{assignment}/credit-debits/{debit}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/credit-statements", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/defaults/{default}/subjects?value=a", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/requests", `{"refusal":{"entity":"bob","type":"user","capability":"usd","scope":[],"cadence":"year","limit":5,"used":5,"reserved":0,"requested":1,"resets_at":null}}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/requests", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/requests/{request}/spend", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/requests/{request}/approve", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/requests/{request}/deny", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/requests/{request}/withdraw", "", 403, 403, 409, 409, 403, 403, 409, 404},
	{"POST", "/v1/accounts/acme/embeds", `{"entity":"team-a","permissions":["assignment:read"]}`, 403, 403, 200, 200, 403, 403, 200, 404},

	{"POST", "/v1/accounts/acme/keys", `{"name":"ci","entity":"alice"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/trusts", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/trusts/{id}", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"PUT", "/v1/accounts/acme/trusts/{id}", `{"issuer":"https://login.acme.test","audience":"","member_claim":"email"}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"DELETE", "/v1/accounts/acme/trusts/{id}", "", 403, 403, 404, 404, 403, 403, 404, 404},
	{"POST", "/v1/keys/import", `{"account":"acme","sha256":"` + strings.Repeat("ab", 32) + `","name":"ci","entity":"nobody"}`, 403, 403, 400, 400, 403, 403, 403, 403},
	{"POST", "/v1/keys/lookup", `{"sha256":["` + strings.Repeat("ab", 32) + `"]}`, 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/keys", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/keys/{key}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/keys/{key}", `{"name":"ci"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/keys/{key}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"POST", "/v1/accounts/acme/keys/{key}/rotate", `{"overlap_ms":1000}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/keys/{key}/disable", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/keys/{key}/enable", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/keys/{key}/hand-over", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/keys/{key}/move", `{"entity":"acme"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/keys/search", `{"text":"abcd"}`, 403, 200, 200, 200, 403, 200, 200, 404},

	{"GET", "/v1/accounts/acme/policies", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/policies/effective?entity=alice", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/policies/{policy}", `{"name":"Strict"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/policies/{policy}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/policies/{policy}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"PUT", "/v1/accounts/acme/policies/{policy}/bindings", `{"entities":["alice"]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/policies/{policy}/bindings", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/entities/alice/policies", `{"policies":[]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"PUT", "/v1/accounts/acme/entities/alice/plan", `{"plan":""}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"PUT", "/v1/accounts/acme/entity-plans", `{"plans":[{"entity":"alice","plan":""}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/plan", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/plan/periods", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/entities/alice/plan/total", `{"at":"2026-01-01T00:00:00Z","total":1}`, 403, 403, 409, 409, 403, 403, 409, 404},
	{"GET", "/v1/accounts/acme/entities/alice/plan/totals", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/closed-periods", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/credit-revenue", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/credit-revenue/export", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/policies", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/reconciliations", `{"csv":"d,c\n2026-01-01,1","map":["date=d","cost=c"]}`, 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/simulations", `{}`, 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/default-simulations", `{"subject":"member","budget":{"capability":"usd","limit":5,"cadence":"day"}}`, 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/check", `{"entities":["alice"]}`, 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/explain", `{"token":"tok_nobody","action":"key:read","entity":"alice"}`, 403, 404, 404, 404, 403, 404, 404, 404},
	{"GET", "/v1/accounts/acme/me", "", 403, 404, 404, 404, 403, 404, 404, 404}, // an access token is no member
	{"GET", "/v1/accounts/acme/me/weekly-summary", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"PUT", "/v1/accounts/acme/me/weekly-summary", `{"subscribed":true}`, 403, 403, 404, 404, 403, 403, 404, 404},
	{"GET", "/v1/accounts/acme/roles", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/roles/{role}", `{"tier":"project","permissions":["key:read"]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/roles/{role}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/member-spend", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/members", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/members", `{"email":"ada@acme.test"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/members/{member}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/members/{member}/activity", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/members/{member}/roles", `{"roles":[{"role":"auditor","entity":"acme"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/members/{member}/move", `{"from":"team-b","to":"team-a"}`, 403, 403, 409, 409, 403, 403, 409, 404}, // he is in neither
	{"POST", "/v1/accounts/acme/member-imports", `{"dry_run":true,"members":[{"email":"new@acme.test","team":"team-a"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/entities/alice/members", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/members/{member}/suspend", "", 403, 403, 409, 409, 403, 403, 409, 404}, // he has not accepted yet
	{"POST", "/v1/accounts/acme/members/{member}/end-date", `{"ends_at":null}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/members/{member}/resume", "", 403, 403, 409, 409, 403, 403, 409, 404},
	{"POST", "/v1/accounts/acme/members/{member}/sign-out", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/members/{member}/revoke-keys", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/members/{member}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/refusals", "", 403, 200, 200, 200, 403, 200, 200, 404},

	{"GET", "/v1/accounts/acme/alerts", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/channels", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/channels/{channel}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/channels/{channel}", `{"type":"email","to":["ada@acme.test"]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/channels/{channel}/rotate", `{}`, 403, 403, 409, 409, 403, 403, 409, 404}, // only webhooks have a secret
	{"POST", "/v1/accounts/acme/channels/{channel}/test", "", 403, 403, 409, 409, 403, 403, 409, 404},     // it is disabled
	{"GET", "/v1/accounts/acme/channels/{channel}/deliveries", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/channels/{channel}/deliveries/{delivery}/replay", "", 403, 403, 404, 404, 403, 403, 404, 404}, // there is none
	{"DELETE", "/v1/accounts/acme/channels/{channel}", "", 403, 403, 204, 204, 403, 403, 204, 404},

	{"GET", "/v1/accounts/acme/model-routes", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/provider-health", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/provider-health", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/providers", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/providers/{provider}", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"PUT", "/v1/providers/{provider}", `{"kind":"demo"}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"DELETE", "/v1/providers/{provider}", "", 403, 403, 204, 204, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/providers", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/providers/{provider}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/providers/{provider}", `{"kind":"demo"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/providers/{provider}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/mcp-servers", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/mcp-servers/{server}", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"PUT", "/v1/mcp-servers/{server}", `{"url":"https://example.com/mcp"}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"DELETE", "/v1/mcp-servers/{server}", "", 403, 403, 204, 204, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/mcp-servers", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/mcp-servers/{server}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/mcp-servers/{server}", `{"url":"https://example.com/mcp"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/mcp-servers/{server}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"POST", "/v1/mcp-servers/{server}/test", `{"mcp_server":{"url":"ftp://nowhere"}}`, 403, 403, 400, 400, 403, 403, 403, 403},
	{"POST", "/v1/accounts/acme/mcp-servers/{server}/test", `{"mcp_server":{"url":"ftp://nowhere"}}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"POST", "/v1/accounts/acme/guardrails/{sink}/test", `{"guardrail":{"type":"http"}}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"GET", "/v1/mcp-server-health", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/mcp-server-health", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/sink-health", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/sink-health", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/guardrail-health", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/guardrails", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/guardrails/{sink}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/guardrails/{sink}", `{"type":"http","url":"https://example.com/calls"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/guardrails/{sink}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/sinks", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/sinks/{sink}", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/sinks/{sink}", `{"type":"http","url":"https://example.com/calls"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"DELETE", "/v1/accounts/acme/sinks/{sink}", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/cost-reports", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/cost-reports/{id}", "", 403, 404, 404, 404, 403, 403, 403, 403},
	{"PUT", "/v1/cost-reports/{id}", `{"kind":"openai"}`, 403, 403, 400, 400, 403, 403, 403, 403},
	{"DELETE", "/v1/cost-reports/{id}", "", 403, 403, 404, 404, 403, 403, 403, 403},
	{"POST", "/v1/cost-reports/{id}/runs", "", 403, 403, 404, 404, 403, 403, 403, 403},
	{"GET", "/v1/cost-reports/{id}/runs", "", 403, 404, 404, 404, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/cost-reports", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/cost-reports/{id}", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"PUT", "/v1/accounts/acme/cost-reports/{id}", `{"kind":"openai"}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"DELETE", "/v1/accounts/acme/cost-reports/{id}", "", 403, 403, 404, 404, 403, 403, 404, 404},
	{"POST", "/v1/accounts/acme/cost-reports/{id}/runs", "", 403, 403, 404, 404, 403, 403, 404, 404},
	{"GET", "/v1/accounts/acme/cost-reports/{id}/runs", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"POST", "/v1/providers/{provider}/test", `{"provider":{"kind":"demo"}}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/accounts/acme/providers/{provider}/test", `{"provider":{"kind":"demo"}}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/gateway/test", `{"key":"none","model":"demo"}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"POST", "/v1/keyset/rotate", "", 403, 403, 503, 503, 403, 403, 403, 403}, // this node has no master key

	{"GET", "/v1/accounts/acme/balances", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/credit-positions", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/tree", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/account-summaries", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"GET", "/v1/accounts/acme/entity-summaries", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/ledger", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/ledger/total", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/ledger/verify", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/ledger/segments", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/ledger/write-offs", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/ledger/write-offs", `{"segment":"acme/x","reason":"lost"}`, 403, 403, 404, 404, 403, 403, 404, 404},
	{"POST", "/v1/cluster/write-offs", `{"segment":"state.rows/x","reason":"lost"}`, 403, 403, 404, 404, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/retention", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/retention", `{"days":400}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/retention/exported", `{"through_seq":9}`, 403, 403, 409, 409, 403, 403, 409, 404},
	{"GET", "/v1/accounts/acme/usage", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/export", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/cache", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/change", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/forecast", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/subjects", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/choices/roles", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/choices/groupings", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/choices/key-life", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/team-spend", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/usage/top", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/rejected", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/unattributed", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/uncertain", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/uncertain", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/cluster/capacity", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/rejected", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/accounts/acme/adjustments", `{"event_id":"evt-1","kind":"adjust","usage":{"usd":1},"dry_run":true}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/adjustments/reprice", `{"model":"gpt"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/accounts/acme/bill-imports", `{"vendor":"claude"}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"GET", "/v1/accounts/acme/bills", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/manual-entries", `{"id":"e"}`, 403, 403, 400, 400, 403, 403, 400, 404},
	{"GET", "/v1/accounts/acme/manual-entries", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/manual-entries/{id}/reverse", "", 403, 403, 404, 404, 403, 403, 404, 404},
	{"POST", "/v1/accounts/acme/refunds", `{"event_id":"evt-1"}`, 403, 403, 409, 409, 403, 403, 409, 404},

	{"GET", "/v1/accounts/acme/invoice", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/invoice", `{"close_lag_hours":1}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/buyers/alice", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"PUT", "/v1/accounts/acme/buyers/alice", `{"name":"Alice Ltd"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/statements", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/statements/preview", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/statements", `{"month":"2026-01"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/statements/2026-01", "", 403, 200, 200, 200, 403, 200, 200, 404},

	{"GET", "/v1/audit", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"GET", "/v1/audit/verify", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"PUT", "/v1/accounts/acme/scim", `{"roles":[{"group":"eng","role":"auditor","entity":"acme"}]}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/scim", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"POST", "/v1/accounts/acme/scim/rotate", "", 403, 403, 200, 200, 403, 403, 200, 404},
	{"GET", "/v1/accounts/acme/leavers", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/audit", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"DELETE", "/v1/accounts/acme/scim", "", 403, 403, 204, 204, 403, 403, 204, 404},
	{"GET", "/v1/accounts/acme/audit/verify", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/audit/checkpoint", "", 403, 503, 503, 503, 403, 503, 503, 404}, // the node has no master key

	{"GET", "/v1/me", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"GET", "/v1/tokens", "", 403, 200, 200, 200, 403, 200, 200, 200},
	{"POST", "/v1/tokens", `{"name":"x","role":"root"}`, 403, 403, 403, 200, 403, 403, 403, 403},
	{"POST", "/v1/tokens", `{"name":"x","role":"admin"}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/tokens", `{"name":"x","role":"service","account":"acme"}`, 403, 403, 200, 200, 403, 403, 200, 404},
	{"POST", "/v1/tokens", `{"name":"x","role":"root","account":"acme"}`, 403, 403, 403, 200, 403, 403, 403, 403},
	{"DELETE", "/v1/tokens/{root-token}", "", 403, 403, 403, 204, 403, 403, 404, 404},
	{"DELETE", "/v1/tokens/{admin-token}", "", 403, 403, 204, 204, 403, 403, 404, 404},
	{"DELETE", "/v1/tokens/{acme-token}", "", 403, 403, 204, 204, 403, 403, 204, 404},

	// What people sign in with is their own affair: no access token may touch it.
	{"GET", "/v1/session", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"POST", "/v1/persons/reset", `{"email":"nobody@acme.test"}`, 403, 403, 404, 404, 403, 403, 403, 403},
	{"POST", "/v1/me/email", `{"email":"x"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/email/confirm", `{"token":"x"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/name", `{"name":"x"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"PUT", "/v1/me/password", `{"new":"x"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/me/sessions", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/sessions", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/sessions/{id}", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/me/logins", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/logins/{id}", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/me/login-requests/{code}", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/login-requests/{code}/approve", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/login-requests/{code}/deny", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/tokens", `{"name":"x","account":"acme","permissions":["key:read"]}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/me/tokens", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/tokens/{id}", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/totp", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/totp/confirm", `{"code":"1"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/totp", `{"code":"1"}`, 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/passkeys/begin", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"POST", "/v1/me/passkeys/finish", "{}", 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/me/passkeys", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"DELETE", "/v1/me/passkeys/{id}", "", 403, 403, 403, 403, 403, 403, 403, 403},
	{"GET", "/v1/accounts/acme/identity-providers", "", 403, 200, 200, 200, 403, 200, 200, 404},
	{"GET", "/v1/accounts/acme/identity-providers/{id}", "", 403, 404, 404, 404, 403, 404, 404, 404},
	{"PUT", "/v1/accounts/acme/identity-providers/{id}", `{"issuer":"https://login.acme.test","client_id":"x","client_secret":"x"}`, 403, 403, 503, 503, 403, 403, 503, 404}, // this node has no master key
	{"DELETE", "/v1/accounts/acme/identity-providers/{id}", "", 403, 403, 404, 404, 403, 403, 404, 404},

	{"GET", "/v1/cluster", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/nodes/n2/remove", "", 403, 403, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/nodes/n2/forfeit", `{"charge":true}`, 403, 403, 200, 200, 403, 403, 403, 403},
	{"GET", "/v1/cluster/backup", "", 403, 200, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/backup/report", `{"location":"/backups"}`, 403, 403, 403, 204, 403, 403, 403, 403},
	{"POST", "/v1/tokens", `{"name":"x","role":"backup"}`, 403, 403, 403, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/backup", "", 403, 403, 403, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/backup/state", "", 403, 403, 403, 200, 403, 403, 403, 403},
	{"GET", "/v1/cluster/backup/segment?ledger=acme&through=1", "", 403, 403, 403, 404, 403, 403, 403, 403},
	{"POST", "/v1/cluster/compare-balances", "{}", 403, 403, 400, 400, 403, 403, 403, 403},
	{"POST", "/v1/cluster/resume-periods", "", 403, 403, 200, 200, 403, 403, 403, 403},
	{"POST", "/v1/cluster/reset-time", `{"now":"2001-01-01T00:00:00Z"}`, 403, 403, 400, 400, 403, 403, 403, 403},
	{"POST", "/v1/cluster/transfer-leadership", "", 403, 403, 200, 200, 403, 403, 403, 403},
}

// target replaces the {x} of a path by something made for this call.
func target(p *admintest.Plane, path string) string {
	token := func(role schema.Role, account string) string {
		_, digest := api.NewToken()
		id := "tok_" + ulid.Make().String()
		p.Apply(fsm.PutToken{Token: schema.Token{ID: id, Name: "target", Role: role, Account: account, Digest: digest}})
		return id
	}
	switch {
	case strings.Contains(path, "{default}"):
		p.Must("PUT", "/v1/accounts/acme/defaults/users", `{"subject":"end_user","budgets":[{"capability":"usd","limit":5,"cadence":"day"}]}`)
		p.Apply(fsm.ApplyDefaults{Account: "acme", Spenders: []schema.Spender{{Entity: "acme", Subject: "end_user:a"}}, Called: true})
		return strings.ReplaceAll(path, "{default}", "users")
	case strings.Contains(path, "{grant}/end"):
		id := p.CreditBudget("carol")
		p.Must("PUT", "/v1/accounts/acme/assignments/"+id+"/credit-grants/plan", `{"amount":1,"renews":"month"}`)
		return strings.NewReplacer("{assignment}", id, "{grant}", "plan").Replace(path)
	case strings.Contains(path, "{debit}"):
		id := p.CreditBudget("carol")
		p.Must("PUT", "/v1/accounts/acme/assignments/"+id+"/credit-grants/pack", `{"amount":1}`)
		p.Must("PUT", "/v1/accounts/acme/assignments/"+id+"/credit-debits/dispute", `{"amount":1}`)
		return strings.NewReplacer("{assignment}", id, "{debit}", "dispute").Replace(path)
	case strings.Contains(path, "{grant}"):
		id := p.CreditBudget("carol")
		p.Must("PUT", "/v1/accounts/acme/assignments/"+id+"/credit-grants/pack", `{"amount":1}`)
		return strings.NewReplacer("{assignment}", id, "{grant}", "pack").Replace(path)
	case strings.Contains(path, "{assignment}"):
		r := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"carol","capability":"requests","limit":5,"cadence":"day"}]}`)
		id := r.JSON["assignments"].([]any)[0].(map[string]any)["id"].(string)
		if strings.Contains(path, "{raise}") {
			raise := p.Must("POST", "/v1/accounts/acme/assignments/"+id+"/raises", `{"amount":1}`)
			path = strings.ReplaceAll(path, "{raise}", raise.JSON["id"].(string))
		}
		return strings.ReplaceAll(path, "{assignment}", id)
	case strings.Contains(path, "{request}"):
		r := p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"carol","capability":"requests","limit":5,"cadence":"day"}]}`)
		budget := r.JSON["assignments"].([]any)[0].(map[string]any)["id"].(string)
		asked := p.Call(p.Token(schema.RoleAdmin, "acme"), "POST", "/v1/accounts/acme/requests", `{"amount":1,"assignment":"`+budget+`"}`)
		return strings.ReplaceAll(path, "{request}", asked.JSON["id"].(string))
	case strings.Contains(path, "{policy}"):
		id := "p" + ulid.Make().String()
		p.Must("PUT", "/v1/accounts/acme/policies/"+id, `{}`)
		return strings.ReplaceAll(path, "{policy}", id)
	case strings.Contains(path, "{role}"):
		id := "r" + ulid.Make().String()
		p.Must("PUT", "/v1/accounts/acme/roles/"+id, `{"tier":"project","permissions":["key:read"]}`)
		return strings.ReplaceAll(path, "{role}", id)
	case strings.Contains(path, "{member}"):
		r := p.Must("POST", "/v1/accounts/acme/members", `{"email":"`+ulid.Make().String()+`@acme.test"}`)
		return strings.ReplaceAll(path, "{member}", r.JSON["id"].(string))
	case strings.Contains(path, "{provider}"):
		path = strings.ReplaceAll(path, "{provider}", "p"+ulid.Make().String())
		p.Must("PUT", strings.TrimSuffix(path, "/test"), `{"kind":"demo"}`)
		return path
	case strings.Contains(path, "{server}"):
		path = strings.ReplaceAll(path, "{server}", "s1")
		p.Must("PUT", strings.TrimSuffix(path, "/test"), `{"url":"https://example.com/mcp"}`)
		return path
	case strings.Contains(path, "{sink}"):
		path = strings.ReplaceAll(path, "{sink}", "s1") // an account has room for few
		p.Must("PUT", strings.TrimSuffix(path, "/test"), `{"type":"http","url":"https://example.com/calls"}`)
		return path
	case strings.Contains(path, "{channel}"):
		p.Must("PUT", "/v1/accounts/acme/channels/c1", `{"type":"email","to":["ada@acme.test"],"status":"disabled"}`)
		return strings.NewReplacer("{channel}", "c1", "{delivery}", "dlv_0").Replace(path)
	case strings.Contains(path, "{key}"):
		r := p.Must("POST", "/v1/accounts/acme/keys", `{"name":"target","entity":"alice"}`)
		return strings.ReplaceAll(path, "{key}", r.JSON["id"].(string))
	case strings.HasSuffix(path, "/scim"):
		p.Must("PUT", path, `{}`)
	case strings.Contains(path, "{root-token}"):
		return strings.ReplaceAll(path, "{root-token}", token(schema.RoleRoot, ""))
	case strings.Contains(path, "{admin-token}"):
		return strings.ReplaceAll(path, "{admin-token}", token(schema.RoleAdmin, ""))
	case strings.Contains(path, "{acme-token}"):
		return strings.ReplaceAll(path, "{acme-token}", token(schema.RoleService, "acme"))
	}
	return path
}

func TestRolesMayDoWhatTheMatrixSays(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	p.Company()
	p.Apply(fsm.PutAccount{ID: "globex"})
	p.Apply(fsm.DeadNode{Node: 2}) // so that it can be forfeited
	p.Settle("evt-1", p.Assignment("bob", "usd"), 1)
	p.Used("evt-2", "2026-01-15T00:00:00Z", "gpt", 1)
	p.Must("PUT", "/v1/accounts/acme/assignments", `{"assignments":[{"entity":"bob","capability":"usd","limit":5,"cadence":"year"}]}`)
	secrets := []string{
		p.Token(schema.RoleService, ""), p.Token(schema.RoleAuditor, ""), p.Token(schema.RoleAdmin, ""), p.Root,
		p.Token(schema.RoleService, "acme"), p.Token(schema.RoleAuditor, "acme"), p.Token(schema.RoleAdmin, "acme"), p.Token(schema.RoleAdmin, "globex"),
	}
	names := []string{"service", "auditor", "admin", "root", "acme's service", "acme's auditor", "acme's admin", "globex's admin"}
	codes := map[int]string{401: "unauthorized", 403: "forbidden", 404: "not_found"}
	covered := map[string]bool{}
	for _, c := range roleMatrix {
		covered[c.method+" "+c.path] = true
		want := []int{c.service, c.auditor, c.admin, c.root, c.acmeService, c.acmeAuditor, c.acmeAdmin, c.globexAdmin}
		for i, secret := range secrets {
			r := p.Call(secret, c.method, target(p, c.path), c.body)
			if r.Status != want[i] || codes[r.Status] != "" && r.JSON["code"] != codes[r.Status] {
				t.Errorf("%s %s %s as %s: %d %s, want %d", c.method, c.path, c.body, names[i], r.Status, r.Body, want[i])
			}
			if r.Header.Get("Bursar-Index") == "" {
				t.Errorf("%s %s as %s: no Bursar-Index", c.method, c.path, names[i])
			}
		}
		for _, secret := range []string{"", "bt_unknown"} {
			r := p.Call(secret, c.method, c.path, c.body)
			if r.Status != 401 || r.JSON["code"] != "unauthorized" || r.Header.Get("WWW-Authenticate") != "Bearer" {
				t.Errorf("%s %s with token %q: %d %s, want 401", c.method, c.path, secret, r.Status, r.Body)
			}
		}
	}
	if len(covered) < 31 {
		t.Errorf("the matrix covers %d routes", len(covered))
	}
}

// Every route that takes a token stands in the matrix.
func TestMatrixCoversTheContract(t *testing.T) {
	t.Parallel()
	rows := map[string]bool{}
	for _, c := range roleMatrix {
		path := strings.NewReplacer("deletions/acme", "deletions/{id}", "?text=a", "", "?value=a", "", "?ledger=acme&through=1", "", "{default}", "{id}", "discounts/none", "discounts/{name}", "discounts/openai", "discounts/{name}", "overrides/none", "overrides/{model}", "overrides/m", "overrides/{model}",
			"accounts/acme", "accounts/{account}", "/entities/alice", "/entities/{id}", "/buyers/alice", "/buyers/{id}", "/entities/bob", "/entities/{id}", "/entities/carol", "/entities/{id}",
			"{request}", "{id}", "{assignment}", "{id}", "{role}", "{id}", "{member}", "{id}", "{key}", "{id}", "{policy}", "{id}", "{provider}", "{id}", "{server}", "{id}", "{sink}", "{id}", "{channel}", "{id}", "?entity=alice", "", "nodes/n2", "nodes/{id}", "statements/2026-01", "statements/{id}", "{root-token}", "{id}", "{admin-token}", "{id}", "{acme-token}", "{id}").Replace(c.path)
		rows[c.method+" "+path] = true
	}
	for _, c := range contract {
		if strings.Contains(c, "/v1/") && !rows[c] {
			t.Errorf("no row for %s", c)
		}
	}
}

func TestABackupTokenCanDoNothingElse(t *testing.T) {
	t.Parallel()
	p := admintest.NewPlane(t)
	token := p.Must("POST", "/v1/tokens", `{"name":"nightly","role":"backup"}`).JSON["token"].(string)
	opens := map[string]int{"POST /v1/cluster/backup": 200, "POST /v1/cluster/backup/report": 204,
		"POST /v1/cluster/backup/state": 200, "GET /v1/cluster/backup/segment?ledger=acme&through=1": 404}
	fill := strings.NewReplacer("{account}", "acme", "{", "", "}", "")
	for _, c := range append(roleMatrix[:len(roleMatrix):len(roleMatrix)], roleCase{method: "POST", path: "/console/session"}, roleCase{method: "GET", path: "/v1/nothing"}) {
		want, open := opens[c.method+" "+c.path]
		if !open {
			want = 403
		}
		admintest.WantStatus(t, c.method+" "+c.path, p.Call(token, c.method, fill.Replace(c.path), c.body), want)
	}
	if r := p.Call(p.Root, "POST", "/v1/tokens", `{"name":"x","role":"backup","account":"acme"}`); r.Field() != "account" {
		t.Errorf("a backup token of one account: %d %s", r.Status, r.Body)
	}
}
