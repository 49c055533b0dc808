package ctl

import (
	"github.com/bursar-dev/bursar/admin/change"
	"github.com/bursar-dev/bursar/client"
)

// configuration is the file. Its entries are wire types, and some have further keys; see fileReader.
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
	Buyers            map[string]client.Party   `json:"buyers"` // by entity
	Retention         *client.Retention         `json:"retention"`
	Channels          []client.Channel          `json:"channels"`
	Sinks             []client.Sink             `json:"sinks"`
	IdentityProviders []client.IdentityProvider `json:"identity_providers" alias:"identity-providers"`
	SCIM              *client.Directory         `json:"scim"`
	SignIn            *client.SignInRule        `json:"sign_in"`
}

// serviceEntries are what an account and the cluster both can have.
type serviceEntries struct {
	Providers   []client.Provider   `json:"providers"`
	MCPServers  []client.MCPServer  `json:"mcp_servers"`
	CostReports []client.CostReport `json:"cost_reports"`
}

// kinds is the table of all kinds of configuration. Each comes after those that it may refer to: apply writes in this
// order, and prunes in the opposite one. The structs above say whether a kind is the cluster's, an account's, or both.
func kinds() []*kind {
	return []*kind{{
		key: "entity_types", noun: "entity type", route: "entity-types", previewed: true,
		source:  listOfCluster((*Conn).EntityTypes),
		check:   checkBy((*fileCheck).entityType),
		putAll:  batchesOfCluster((*Conn).PutEntityTypes),
		omits:   omitIf(isBuiltInType),
		arrange: (*specBuilder).usedTypes,
	}, {
		key: "capabilities", noun: "capability", route: "capabilities", previewed: true,
		source:  listOfCluster((*Conn).Capabilities),
		putAll:  batchesOfCluster((*Conn).PutCapabilities),
		omits:   omitIf(func(c *client.Capability) bool { return c.Builtin }),
		arrange: (*specBuilder).usedCapabilities,
	}, {
		key: "accounts", noun: "account", route: "accounts", previewed: true,
		declare: change.Of[client.Account],
		check:   checkBy((*fileCheck).accountEntry),
		putAll:  (*fileWriter).accounts,
	}, {
		key: "entities", noun: "entity", route: "entities", previewed: true, record: "entities",
		source:  listOf((*Conn).Entities),
		check:   checkBy((*fileCheck).entity),
		putAll:  batchesOf((*Conn).putChangedEntities),
		omits:   omitIf(isUnlistedEntity),
		arrange: (*specBuilder).entities,
	}, {
		key: "assignments", noun: "budget", route: "assignments", previewed: true, record: "budgets",
		source:  listByEntity((*Conn).budgetsAt),
		name:    budgetName,
		check:   checkBy((*fileCheck).assignment),
		putAll:  batchesOf((*Conn).putBudgets),
		omits:   omitIf(func(a *client.Assignment) bool { return a.Policy != "" || a.Default != "" }),
		arrange: (*specBuilder).budgets,
		others:  (*survey).budgets,
		place:   "entity",
		keeps:   typed((*survey).keepsBudget),
		remove:  (*Conn).DeleteAssignment,
	}, {
		key: "defaults", noun: "default", route: "defaults", previewed: true, record: "defaults",
		source: listOf((*Conn).Defaults),
		check:  checkBy((*fileCheck).defaultEntry),
		put:    typed((*fileWriter).defaultEntry),
		export: typed((*specBuilder).defaultEntry),
		place:  "under",
		keeps:  typed((*survey).keepsDefault),
		remove: (*Conn).DeleteDefault,
	}, {
		key: "invoice", noun: "invoice settings of", route: "invoice", previewed: true, countAs: "invoice_settings",
		source: oneOf((*Conn).InvoiceSettings),
		put:    putBy((*Conn).PutInvoiceSettings),
		omits:  omitIf(func(s *client.InvoiceSettings) bool { return s.UpdatedAt == nil }),
	}, {
		key: "buyers", noun: "buyer of", route: "buyers", previewed: true, countAs: "invoice_settings",
		declare: change.Of[client.Party],
		putAll:  (*fileWriter).buyers,
		arrange: (*specBuilder).buyers,
	}, {
		key: "guardrails", noun: "guardrail", route: "guardrails", previewed: true, record: "guardrails",
		source: listOf((*Conn).Guardrails),
		check:  checkBy((*fileCheck).guardrail),
		put:    putBy((*Conn).PutGuardrail),
		keeps:  typed((*survey).keepsGuardrail),
		remove: (*Conn).DeleteGuardrail,
	}, {
		key: "policies", noun: "policy", route: "policies", previewed: true, record: "policies",
		source: listOf((*Conn).Policies),
		check:  checkBy((*fileCheck).policy),
		put:    typed((*fileWriter).policy),
		export: typed((*specBuilder).policy),
		keeps:  typed((*survey).keepsPolicy),
		remove: (*Conn).DeletePolicy,
	}, {
		key: "bindings", noun: "bindings of policy", route: "bindings", previewed: true, // a file has them in its policies
		declare: change.Of[client.Bindings],
		others:  (*survey).bindings,
		place:   "entities",
		remove:  (*Conn).unbind,
	}, {
		key: "keys", noun: "key", route: "keys", previewed: true, record: "keys",
		source:  listByEntity((*Conn).Keys),
		name:    keyName,
		check:   checkBy((*fileCheck).key),
		put:     typed((*fileWriter).key),
		omits:   omitIf(func(k *client.Key) bool { return !isSharedKey(k) }),
		arrange: (*specBuilder).keys,
		place:   "entity",
		keeps:   typed((*survey).keepsKey),
		remove:  (*Conn).RevokeKey,
	}, {
		key: "trusts", noun: "trust", route: "trusts", previewed: true, record: "trusts",
		source: listOf((*Conn).Trusts),
		check:  checkBy((*fileCheck).trust),
		put:    typed((*fileWriter).trust),
		export: typed((*specBuilder).trust),
		remove: (*Conn).DeleteTrust,
	}, {
		key: "roles", noun: "role", route: "roles", record: "roles",
		source: listOf((*Conn).Roles),
		put:    putBy((*Conn).PutRole),
		omits:  omitIf(func(r *client.Role) bool { return r.Builtin }),
		keeps:  typed((*survey).keepsRole),
		remove: (*Conn).DeleteRole,
	}, {
		key: "members", noun: "member", route: "members", record: "members", file: exportMembers,
		source: listOf((*Conn).Members),
		name:   nameIn("email"),
		check:  checkBy((*fileCheck).member),
		putAll: (*fileWriter).members,
		export: typed((*specBuilder).member),
		others: (*survey).members,
	}, {
		key: "providers", noun: "provider", route: "providers", previewed: true, record: "providers", file: exportServices,
		source: listOf((*Conn).storedProviders),
		check:  checkBy((*fileCheck).provider),
		put:    typed((*fileWriter).provider),
		remove: (*Conn).PruneProvider,
	}, {
		key: "mcp_servers", noun: "MCP server", route: "mcp-servers", previewed: true, record: "mcp-servers", file: exportServices,
		source: listOf((*Conn).MCPServers),
		check:  checkBy((*fileCheck).mcpServer),
		put:    putBy((*Conn).PutMCPServer),
		remove: (*Conn).DeleteMCPServer,
	}, {
		key: "cost_reports", noun: "cost report", route: "cost-reports", previewed: true, record: "cost-reports",
		source: listOf((*Conn).CostReports),
		put:    putBy((*Conn).PutCostReport),
		remove: (*Conn).DeleteCostReport,
	}, {
		key: "prices", noun: "price", route: "overrides",
		source: sliceOf((*Conn).priceEntries),
		name:   func(o change.Object) string { return change.Text(o["model"]) },
		check:  checkBy((*fileCheck).price),
		put:    typed((*fileWriter).price),
		normal: normalPrice,
		remove: removeOfCluster((*Conn).DeletePriceOverride),
	}, {
		key: "discounts", noun: "discount", route: "discounts",
		source: sliceOf((*Conn).discountEntries),
		name:   nameIn("name"),
		check:  checkBy((*fileCheck).discount),
		put:    typed((*fileWriter).discount),
		normal: normalDiscount,
		remove: removeOfCluster((*Conn).DeletePriceDiscount),
	}, {
		key: "price_refresh", noun: "price refresh of", route: "refresh",
		source: oneOf((*Conn).refreshEntry),
		put:    typed((*fileWriter).refresh),
		omits:  omitIf(func(r *refreshEntry) bool { return r.URL == "" }),
	}, {
		key: "retention", noun: "retention of", route: "retention",
		source: oneOf((*Conn).Retention),
		check:  checkBy((*fileCheck).retention),
		put:    putBy((*Conn).SetRetention),
		omits:  omitIf(func(r *client.Retention) bool { return r.Days == nil && !r.RequireExport }),
	}, {
		key: "channels", noun: "channel", route: "channels",
		source: listOf((*Conn).Channels),
		put:    typed((*fileWriter).channel),
		normal: normalChannel,
		keeps:  typed((*survey).keepsChannel),
		remove: (*Conn).DeleteChannel,
	}, {
		key: "sinks", noun: "sink", route: "sinks",
		source: listOf((*Conn).Sinks),
		put:    putBy((*Conn).PutSink),
		remove: (*Conn).DeleteSink,
	}, {
		key: "identity_providers", noun: "identity provider", route: "identity-providers",
		source: listOf((*Conn).IdentityProviders),
		check:  checkBy((*fileCheck).identityProvider),
		put:    putBy((*Conn).PutIdentityProvider),
		normal: normalIdentityProvider,
		export: typed((*specBuilder).identityProvider),
	}, {
		key: "scim", noun: "SCIM directory of", route: "scim",
		source: oneOf((*Conn).Directory),
		check:  checkBy((*fileCheck).directory),
		put:    typed((*fileWriter).directory),
		export: typed((*specBuilder).directory),
	}, {
		key: "sign_in", noun: "sign-in rule of", file: exportServices, // it may need an identity provider
		source: oneOf((*Conn).signInRule),
		put:    typed((*fileWriter).signInRule),
		omits:  omitIf(func(r *client.SignInRule) bool { return r.Require == "" }),
	}}
}
