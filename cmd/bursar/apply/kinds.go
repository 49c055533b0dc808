package apply

import (
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/cmd/bursar/cli"
)

// configuration is a decoded configuration file. Its entries are API types, some of them with extra keys.
type configuration struct {
	EntityTypes  []client.EntityType `json:"entity_types"`
	Capabilities []client.Capability `json:"capabilities" alias:"metrics"`
	serviceEntries
	Accounts     []accountEntry  `json:"accounts"`
	Prices       []priceEntry    `json:"prices"`
	Discounts    []discountEntry `json:"discounts"`
	PriceRefresh *refreshEntry   `json:"price_refresh"`

	marks entryMarks
}

type accountEntry struct {
	client.Account
	Entities    []client.Entity     `json:"entities"`
	Assignments []client.Assignment `json:"assignments" alias:"budgets"`
	Defaults    []defaultEntry      `json:"defaults"`
	Guardrails  []client.Guardrail  `json:"guardrails"`
	Policies    []policyEntry       `json:"policies"`
	Keys        []client.Key        `json:"keys"`
	Roles       []client.Role       `json:"roles"`
	Members     []memberEntry       `json:"members"`
	Trusts      []trustEntry        `json:"trusts"`
	serviceEntries

	Invoice           *client.InvoiceSettings   `json:"invoice"`
	Buyers            map[string]client.Party   `json:"buyers"` // The keys of Buyers are entity IDs.
	Retention         *client.Retention         `json:"retention"`
	Channels          []client.Channel          `json:"channels"`
	Sinks             []client.Sink             `json:"sinks"`
	IdentityProviders []client.IdentityProvider `json:"identity_providers" alias:"identity-providers"`
	SCIM              *client.Directory         `json:"scim"`
	SignIn            *client.SignInRule        `json:"sign_in"`
}

// serviceEntries holds the lists that may appear both at the top level of a file and inside an account.
type serviceEntries struct {
	Providers   []client.Provider   `json:"providers"`
	MCPServers  []client.MCPServer  `json:"mcp_servers"`
	CostReports []client.CostReport `json:"cost_reports"`
}

// Kinds returns all the resource types that a file can configure. Each type comes after the types that it may refer to:
// apply writes in this order, and prunes in reverse. The fields of configuration and accountEntry decide whether a type
// belongs to the cluster, to an account, or to both.
func Kinds() []*kind {
	return []*kind{{
		key: "entity_types", Noun: "entity type", route: "entity-types", previewed: true,
		source:  listOfCluster((*cli.Conn).EntityTypes),
		check:   checkBy((*fileCheck).entityType),
		PutAll:  batchesOfCluster((*cli.Conn).PutEntityTypes),
		omits:   omitIf(isBuiltInType),
		arrange: (*specBuilder).usedTypes,
	}, {
		key: "capabilities", Noun: "capability", route: "capabilities", previewed: true,
		source:  listOfCluster((*cli.Conn).Capabilities),
		PutAll:  batchesOfCluster((*cli.Conn).PutCapabilities),
		omits:   omitIf(func(c *client.Capability) bool { return c.Builtin }),
		arrange: (*specBuilder).usedCapabilities,
	}, {
		key: "accounts", Noun: "account", route: "accounts", previewed: true,
		Declare: change.Of[client.Account],
		check:   checkBy((*fileCheck).accountEntry),
		PutAll:  (*fileWriter).accounts,
	}, {
		key: "entities", Noun: "entity", route: "entities", previewed: true, record: "entities",
		source:  listOf((*cli.Conn).Entities),
		check:   checkBy((*fileCheck).entity),
		PutAll:  batchesOf(putChangedEntities),
		omits:   omitIf(isUnlistedEntity),
		arrange: (*specBuilder).entities,
	}, {
		key: "assignments", Noun: "budget", route: "assignments", previewed: true, record: "budgets",
		source:  listByEntity(budgetsAt),
		name:    budgetName,
		check:   checkBy((*fileCheck).assignment),
		PutAll:  batchesOf(PutBudgets),
		omits:   omitIf(func(a *client.Assignment) bool { return a.Policy != "" || a.Default != "" }),
		arrange: (*specBuilder).budgets,
		others:  (*survey).budgets,
		Place:   "entity",
		keeps:   typed((*survey).keepsBudget),
		remove:  (*cli.Conn).DeleteAssignment,
	}, {
		key: "defaults", Noun: "default", route: "defaults", previewed: true, record: "defaults",
		source: listOf((*cli.Conn).Defaults),
		check:  checkBy((*fileCheck).defaultEntry),
		put:    typed((*fileWriter).defaultEntry),
		export: typed((*specBuilder).defaultEntry),
		Place:  "under",
		keeps:  typed((*survey).keepsDefault),
		remove: (*cli.Conn).DeleteDefault,
	}, {
		key: "invoice", Noun: "invoice settings of", route: "invoice", previewed: true, countAs: "invoice_settings",
		source: oneOf((*cli.Conn).InvoiceSettings),
		put:    putBy((*cli.Conn).PutInvoiceSettings),
		omits:  omitIf(func(s *client.InvoiceSettings) bool { return s.UpdatedAt == nil }),
	}, {
		key: "buyers", Noun: "buyer of", route: "buyers", previewed: true, countAs: "invoice_settings",
		Declare: change.Of[client.Party],
		PutAll:  (*fileWriter).buyers,
		arrange: (*specBuilder).buyers,
	}, {
		key: "guardrails", Noun: "guardrail", route: "guardrails", previewed: true, record: "guardrails",
		source: listOf((*cli.Conn).Guardrails),
		check:  checkBy((*fileCheck).guardrail),
		put:    putBy((*cli.Conn).PutGuardrail),
		keeps:  typed((*survey).keepsGuardrail),
		remove: (*cli.Conn).DeleteGuardrail,
	}, {
		key: "policies", Noun: "policy", route: "policies", previewed: true, record: "policies",
		source: listOf((*cli.Conn).Policies),
		check:  checkBy((*fileCheck).policy),
		put:    typed((*fileWriter).policy),
		export: typed((*specBuilder).policy),
		keeps:  typed((*survey).keepsPolicy),
		remove: (*cli.Conn).DeletePolicy,
	}, {
		// A file gives bindings inside each policy, under the key "bind".
		key: "bindings", Noun: "bindings of policy", route: "bindings", previewed: true,
		Declare: change.Of[client.Bindings],
		others:  (*survey).bindings,
		Place:   "entities",
		remove:  unbind,
	}, {
		key: "keys", Noun: "key", route: "keys", previewed: true, record: "keys",
		source:  listByEntity((*cli.Conn).Keys),
		name:    keyName,
		check:   checkBy((*fileCheck).key),
		put:     typed((*fileWriter).key),
		omits:   omitIf(func(k *client.Key) bool { return !isSharedKey(k) }),
		arrange: (*specBuilder).keys,
		Place:   "entity",
		keeps:   typed((*survey).keepsKey),
		remove:  (*cli.Conn).RevokeKey,
	}, {
		key: "trusts", Noun: "trust", route: "trusts", previewed: true, record: "trusts",
		source: listOf((*cli.Conn).Trusts),
		check:  checkBy((*fileCheck).trust),
		put:    typed((*fileWriter).trust),
		export: typed((*specBuilder).trust),
		remove: (*cli.Conn).DeleteTrust,
	}, {
		key: "roles", Noun: "role", route: "roles", record: "roles",
		source: listOf((*cli.Conn).Roles),
		put:    putBy((*cli.Conn).PutRole),
		omits:  omitIf(func(r *client.Role) bool { return r.Builtin }),
		keeps:  typed((*survey).keepsRole),
		remove: (*cli.Conn).DeleteRole,
	}, {
		key: "members", Noun: "member", route: "members", record: "members", file: exportMembers,
		source: listOf((*cli.Conn).Members),
		name:   nameIn("email"),
		check:  checkBy((*fileCheck).member),
		PutAll: (*fileWriter).members,
		export: typed((*specBuilder).member),
		others: (*survey).members,
	}, {
		key: "providers", Noun: "provider", route: "providers", previewed: true, record: "providers",
		file:   exportServices,
		source: listOf(storedProviders),
		check:  checkBy((*fileCheck).provider),
		put:    typed((*fileWriter).provider),
		remove: (*cli.Conn).PruneProvider,
	}, {
		key: "mcp_servers", Noun: "MCP server", route: "mcp-servers", previewed: true, record: "mcp-servers",
		file:   exportServices,
		source: listOf((*cli.Conn).MCPServers),
		check:  checkBy((*fileCheck).mcpServer),
		put:    putBy((*cli.Conn).PutMCPServer),
		remove: (*cli.Conn).DeleteMCPServer,
	}, {
		key: "cost_reports", Noun: "cost report", route: "cost-reports", previewed: true, record: "cost-reports",
		source: listOf((*cli.Conn).CostReports),
		put:    putBy((*cli.Conn).PutCostReport),
		remove: (*cli.Conn).DeleteCostReport,
	}, {
		key: "prices", Noun: "price", route: "overrides",
		source: sliceOf(priceEntries),
		name:   func(o change.Object) string { return change.Text(o["model"]) },
		check:  checkBy((*fileCheck).price),
		put:    typed((*fileWriter).price),
		normal: normalPrice,
		remove: removeOfCluster((*cli.Conn).DeletePriceOverride),
	}, {
		key: "discounts", Noun: "discount", route: "discounts",
		source: sliceOf(discountEntries),
		name:   nameIn("name"),
		check:  checkBy((*fileCheck).discount),
		put:    typed((*fileWriter).discount),
		normal: normalDiscount,
		remove: removeOfCluster((*cli.Conn).DeletePriceDiscount),
	}, {
		key: "price_refresh", Noun: "price refresh of", route: "refresh",
		source: oneOf(storedRefresh),
		put:    typed((*fileWriter).refresh),
		omits:  omitIf(func(r *refreshEntry) bool { return r.URL == "" }),
	}, {
		key: "retention", Noun: "retention of", route: "retention",
		source: oneOf((*cli.Conn).Retention),
		check:  checkBy((*fileCheck).retention),
		put:    putBy((*cli.Conn).SetRetention),
		omits:  omitIf(func(r *client.Retention) bool { return r.Days == nil && !r.RequireExport }),
	}, {
		key: "channels", Noun: "channel", route: "channels",
		source: listOf((*cli.Conn).Channels),
		put:    typed((*fileWriter).channel),
		normal: normalChannel,
		keeps:  typed((*survey).keepsChannel),
		remove: (*cli.Conn).DeleteChannel,
	}, {
		key: "sinks", Noun: "sink", route: "sinks",
		source: listOf((*cli.Conn).Sinks),
		put:    putBy((*cli.Conn).PutSink),
		remove: (*cli.Conn).DeleteSink,
	}, {
		key: "identity_providers", Noun: "identity provider", route: "identity-providers",
		source: listOf((*cli.Conn).IdentityProviders),
		check:  checkBy((*fileCheck).identityProvider),
		put:    putBy((*cli.Conn).PutIdentityProvider),
		normal: normalIdentityProvider,
		export: typed((*specBuilder).identityProvider),
	}, {
		key: "scim", Noun: "SCIM directory of", route: "scim",
		source: oneOf((*cli.Conn).Directory),
		check:  checkBy((*fileCheck).directory),
		put:    typed((*fileWriter).directory),
		export: typed((*specBuilder).directory),
	}, {
		// A sign-in rule is exported to services.yaml, because the rule may need an identity provider from that file.
		key: "sign_in", Noun: "sign-in rule of", file: exportServices,
		source: oneOf(signInRule),
		put:    typed((*fileWriter).signInRule),
		omits:  omitIf(func(r *client.SignInRule) bool { return r.Require == "" }),
	}}
}
