package producttest

// What a schema cannot say about a valid request. A new route needs a line here only if the test asks for one.
//
// $account is the route's account, $new a new id, $digest a new hash, $head that of its ledger,
// and $NAME the id of a new member of the collection ~/NAME.

const ownerPassword = "seven quiet herons wade"

// usualValues are by the name of a field.
var usualValues = map[string]any{
	"account": "$account", "entity": "team", "entities": "team", "parent": "project", "under": "project", "type": "team", "id": "$new",
	"capability": "usd", "capabilities": "usd", "every": "month", "model": "small", "models": "small", "usage": object{"input_tokens": 5},
	"email": "$new@example.test", "member": "kim@example.test", "role": "member", "tier": "project", "permissions": "entity:read",
	"subject": "end_user:u", "events": "budget.*", "policies": "$policies", "sha256": "$digest", "action": "entity:read",
	"percent": "10", "rate": "2", "exchange_rate": "2", "price_factor": "2", "tolerance": "1",
	"url": "https://bursar.invalid/x", "base_url": "https://bursar.invalid/x", "issuer": "https://bursar.invalid/x",
	"plan":     "$policies",
	"password": ownerPassword, "new": ownerPassword,
}

const (
	usualPrices     = `{"input_cost_per_token":0.000001,"output_cost_per_token":0.000002}`
	usualProvider   = `{"base_url":"https://bursar.invalid/x"}`
	usualCostReport = `{"base_url":"https://bursar.invalid/x","admin_key":"x","models":["small"]}`
	usualCaller     = `"account":"$account","entities":["team"],"model":"small","usage":{"input_tokens":5}`
)

// usualFields are added to the required fields of a body, or else of a query.
var usualFields = map[string]string{
	"PUT ~":                            `{"name":"x"}`,
	"PUT /v1/prices":                   `{"small":` + usualPrices + `}`,
	"PATCH /v1/prices":                 `{"small":` + usualPrices + `}`,
	"PUT /v1/prices/overrides/{model}": usualPrices,
	"POST /v1/check":                   `{` + usualCaller + `,"reserve_ttl_ms":1000}`,
	"POST /v1/checks":                  `{"checks":[{` + usualCaller + `}]}`,
	"POST /v1/ingest":                  `{"events":[{"id":"$new",` + usualCaller + `}]}`,
	"POST /v1/edit":                    `{"path":"/v1/accounts/$account","body":{"name":"x"},"only":["name"]}`,
	"POST /v1/preview":                 `{"path":"/v1/accounts/$account","body":{"name":"x"}}`,
	"POST /v1/session":                 `{"email":"owner@example.test"}`,
	"POST ~/adjustments":               `{"event_id":"first","kind":"adjust","id":"$new","reason":"x","usage":{"usd":1}}`,
	"POST ~/bill-imports":              `{"vendor":"claude","from":"2027-01-01","to":"2027-02-01","file":"ZW1haWwsdG90YWxfbmV0X3NwZW5kX3VzZAphQHgsMQo="}`,
	"POST ~/manual-entries":            `{"id":"$new","entity":"team","provider":"x","usd":5,"reason":"x"}`,
	"POST ~/refunds":                   `{"event_id":"prepaid"}`,
	"POST ~/default-simulations":       `{"subject":"end_user"}`,
	"PUT ~/defaults/{id}":              `{"subject":"end_user"}`,
	"PUT ~/channels/{id}":              `{"url":"https://bursar.invalid/x"}`,
	"PUT ~/guardrails/{id}":            `{"url":"https://bursar.invalid/x"}`,
	"POST ~/keys":                      `{"name":"x","entity":"team"}`,
	"POST ~/members":                   `{"email":"$new@example.test","roles":[{"role":"member","entity":"team"}]}`,
	"POST ~/members/{id}/move":         `{"from":"team","to":"project"}`,
	"POST ~/entities/{id}/sync":        `{"entities":[{"id":"$new","type":"user"}]}`,
	"POST ~/member-imports":            `{"members":[{"email":"$new@example.test","team":"team"}]}`,
	"POST ~/requests":                  `{"assignment":"$assignments","amount":5,"until":"2027-03-01T00:00:00Z"}`,
	"POST ~/reconciliations":           `{"csv":"date,model,cost\n2027-01-10,small,1\n"}`,
	"POST ~/retention/exported":        `{"through_seq":1,"hash":"$head"}`,
	"POST ~/assignments/{id}/raises":   `{"until":"2027-03-01T00:00:00Z"}`,
	"POST ~/embeds":                    `{"entity":"team","permissions":["entity:read"]}`,
	"POST ~/explain":                   `{"member":"$members"}`,
	"POST /v1/quote":                   `{"model":"small","usage":{"input_tokens":5}}`,
	"PUT ~/policies/{id}":              `{"allowance":{"capability":"usd","amount":5,"cadence":"month"}}`,
	"PUT ~/entity-plans":               `{"plans":[{"entity":"team","plan":"$policies"}]}`,
	"PUT ~/entities/{id}/plan/total":   `{"total":5}`,
	"GET ~/policies/effective":         `{"entity":"team"}`,
	"PUT /v1/cost-reports/{id}":        usualCostReport,
	"PUT ~/cost-reports/{id}":          usualCostReport,
	"PUT /v1/providers/{id}":           usualProvider,
	"PUT ~/providers/{id}":             usualProvider,
	"PUT /v1/me/password":              `{"old":"` + ownerPassword + `"}`,
	"PUT ~/identity-providers/{id}":    `{"client_secret":"x"}`,
	"PUT ~/trusts/{id}":                `{"key":"$keys","audience":"$account","claims":{"sub":"x"}}`,
}

// comesAfter names a route whose usual request must come first.
var comesAfter = map[string]string{
	"DELETE ~":                                     "POST ~/freeze",
	"PUT ~/entities/{id}/plan/total":               "PUT ~/entities/{id}/plan",
	"GET ~/scim":                                   "PUT ~/scim",
	"DELETE ~/defaults/{id}/subjects":              "PUT ~/defaults/{id}/subjects",
	"PUT ~/assignments/{id}/credit-debits/{debit}": "PUT ~/assignments/{id}/credit-grants/{grant}",
	"GET ~/assignments/{id}/credit-debits/{debit}": "PUT ~/assignments/{id}/credit-grants/{grant}",
}

// notSent matches the routes that would call another server, change the cluster's nodes or time, or need a restore.
const notSent = `(providers|servers|guardrails)/\{id\}/test$|gateway/test$|^POST .*/runs$|/oidc/.*/\{id\}|/cluster/(nodes|reset-time|transfer|compare)`

// neverAccepted matches the routes that need what this test lacks. They get their extremes all the same.
const neverAccepted = `/passkey|/totp|/login|/invitations/|/password/|/me/email|/v1/setup|write-offs|/persons/reset|/backup/segment|/deletions/|/identity-providers/`
