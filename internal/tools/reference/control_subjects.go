package reference

import (
	"slices"
	"strings"
)

// subject is a page of the control plane's reference.
type subject struct {
	// name is the name of the page's file, without a folder or an ending.
	name, title string
	// covers completes the sentence "These routes cover …".
	covers string
	// guide is the page of the manual that explains the subject, without an ending.
	guide string

	// A route belongs to the subject that has a segment of the route's path. Otherwise, the route's tag decides.
	segments, tags []string
}

// subjects are in the order in which a new user meets them.
var subjects = []subject{
	{
		name: "accounts", title: "Accounts", guide: "concepts", tags: []string{"accounts"},
		covers: "accounts, their deletion, the erasure of a person's data, and tokens for the embedded view",
	},
	{
		name: "tokens", title: "Tokens", guide: "people", tags: []string{"tokens"},
		covers: "the access tokens with which programs call both planes",
	},
	{
		name: "catalog", title: "Metrics and entity types", guide: "concepts", tags: []string{"catalog"},
		covers: "the metrics that budgets count, which the API calls capabilities, and the types of entities",
	},
	{
		name: "entities", title: "Entities", guide: "vendor-service", tags: []string{"entities"},
		covers: "an account's tree of teams, projects, customers and users",
	},
	{
		name: "budgets", title: "Budgets", guide: "budgets", tags: []string{"assignments", "budgets"},
		covers: "budgets, which the API calls assignments, with their balances, defaults, temporary raises and requests for more",
	},
	{
		name: "credits", title: "Credits and plans", guide: "credits",
		segments: []string{
			"plan", "entity-plans", "closed-periods", "refunds",
			"credit-grants", "credit-debits", "credit-positions", "credit-statements", "credit-revenue",
		},
		covers: "customers' plans, the credits that are granted, debited and refunded, and the revenue from credits",
	},
	{
		name: "keys", title: "Keys", guide: "keys-and-policies", tags: []string{"keys"},
		covers: "API keys, and the trusts that let a workload use its own JWT in place of a key",
	},
	{
		name: "policies", title: "Policies", guide: "keys-and-policies", tags: []string{"policies"},
		covers: "policies, their bindings to keys and entities, dry runs of checks, and the list of refused calls",
	},
	{
		name: "members", title: "Members", guide: "people", tags: []string{"members"},
		covers: "an account's members, their roles and their spend, and the settings of SCIM",
	},
	{
		name: "signing-in", title: "Signing in", guide: "people", tags: []string{"signing in"}, segments: []string{"oidc"},
		covers: "the first setup, sessions, passwords, passkeys, 2FA, SSO and personal tokens",
	},
	{
		name: "providers", title: "Providers", guide: "providers", tags: []string{"providers"},
		covers: "the providers to which the gateway sends calls, and their health",
	},
	{
		name: "prices", title: "Prices", guide: "prices", tags: []string{"prices"},
		covers: "the prices of models, with overrides and discounts",
	},
	{
		name: "guardrails", title: "Guardrails", guide: "guardrails", segments: []string{"guardrails", "guardrail-health"},
		covers: "the guardrails that scan the texts of calls",
	},
	{
		name: "mcp-servers", title: "MCP servers", guide: "mcp", segments: []string{"mcp-servers", "mcp-server-health"},
		covers: "the MCP servers whose tools the gateway offers",
	},
	{
		name: "alerts", title: "Alerts and sinks", guide: "alerts", tags: []string{"alerts"}, segments: []string{"sinks", "sink-health"},
		covers: "alerts, the channels that deliver alerts, and the sinks that receive a log record for each call",
	},
	{
		name: "usage", title: "Usage reports", guide: "reports", segments: []string{"usage", "groupings"},
		covers: "reports of usage: sums, rankings, forecasts and exports",
	},
	{
		name: "ledger", title: "Ledger", guide: "ledger", tags: []string{"ledger"},
		covers: "the ledger's lines, their corrections, their verification and their retention",
	},
	{
		name: "bills", title: "Providers' bills", guide: "ledger",
		segments: []string{"bills", "bill-imports", "reconciliations", "cost-reports"},
		covers:   "providers' bills and cost reports, and their comparison with the ledger",
	},
	{
		name: "statements", title: "Statements", guide: "close-a-month", tags: []string{"statements"},
		covers: "monthly statements and the settings of invoices",
	},
	{
		name: "audit", title: "Audit", guide: "audit", tags: []string{"audit"},
		covers: "the audit trail and its verification",
	},
	{
		name: "changes", title: "Changes", guide: "configuration", tags: []string{"changes"},
		covers: "edits of single fields, and previews of any write",
	},
	{
		name: "cluster", title: "Cluster", guide: "operations", tags: []string{"cluster", "node"},
		covers: "the cluster's nodes, health and backups",
	},
}

// file returns the path of the subject's page below docs/reference.
func (s subject) file() string { return ControlFolder + "/" + s.name + ".md" }

// subjectOf returns the subject of a route, and reports whether the route has a subject.
func subjectOf(o *operation) (subject, bool) {
	segments := strings.Split(o.path, "/")
	for _, s := range subjects {
		if slices.ContainsFunc(s.segments, func(segment string) bool { return slices.Contains(segments, segment) }) {
			return s, true
		}
	}
	for _, s := range subjects {
		if slices.Contains(s.tags, o.tag()) {
			return s, true
		}
	}
	return subject{}, false
}
