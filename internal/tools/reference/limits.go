package reference

import (
	"fmt"
	constants "go/constant"
	"io/fs"
	"strconv"
	"time"
)

// A limit is a constant that users can meet.
type limit struct {
	what, dir, name string
	format          func(int64) string
}

var limits = []struct {
	heading string
	limits  []limit
}{
	{"The tree and its budgets", []limit{
		{"Levels of a tree", "fsm/schema", "MaxDepth", count},
		{"An id", "fsm/schema", "MaxIDBytes", size},
		{"A display name", "fsm/schema", "MaxNameBytes", size},
		{"Pairs of metadata", "fsm/schema", "MaxMetadataPairs", count},
		{"Keys and values of metadata, together", "fsm/schema", "MaxMetadataBytes", size},
		{"Entity types of a cluster", "fsm/schema", "MaxEntityTypes", count},
		{"Metrics of a cluster", "fsm/schema", "MaxCapabilities", count},
		{"Metrics that follow the cost", "fsm/schema", "MaxDerived", count},
		{"Features with a price in one metric", "fsm", "MaxFeatureRates", count},
		{"Items of one write", "fsm/schema", "MaxBulk", count},
		{"Items of one page of a list", "fsm/ledger", "MaxPage", count},
		{"An amount, in the smallest unit", "fsm/lease", "MaxAmount", count},
		{"Entities in a budget's scope", "fsm/schema", "MaxScope", count},
		{"Model patterns of a budget", "fsm/schema", "MaxModels", count},
		{"Alert thresholds of a budget", "fsm/schema", "MaxThresholds", count},
		{"Raises of a budget at a time", "fsm/schema", "MaxRaises", count},
		{"A reason", "fsm/schema", "MaxReasonBytes", size},
		{"Lines that a new budget counts while a call waits", "fsm", "MaxLinesForCall", count},
		{"Defaults under one entity", "fsm/schema", "MaxDefaults", count},
		{"Budgets of a default", "fsm/schema", "MaxDefaultBudgets", count},
		{"A default's `--max`", "fsm/schema", "MaxValues", count},
		{"Credit grants of a budget that can still be spent", "fsm/credit", "MaxCreditGrants", count},
		{"Budgets that are written for one entity, without those of defaults and policies; [an export](../audit.md#the-export) may bring more", "fsm/schema", "MaxWrittenBudgets", count},
		{"A model pattern of a budget", "fsm/schema", "MaxModelPatternBytes", size},
		{"Types that an entity type lists as parents", "fsm/schema", "MaxParents", count},
		{"Models with a rate of their own in one metric", "fsm/schema", "MaxRateExceptions", count},
		{"Team limits of a default", "fsm", "MaxTeamLimits", count},
		{"Pending budget requests of an account", "fsm/request", "MaxRequests", count},
		{"Future periods for which a customer has paid", "fsm", "maxPrepaid", count},
		{"Live tokens of an account's embedded views", "fsm/embed", "MaxTokens", count},
		{"The life of such a token", "fsm/embed", "MaxTTL", milliseconds},
		{"Origins of an account's embedded views", "fsm/embed", "MaxOrigins", count},
	}},
	{"Checks and events", []limit{
		{"Entities that a call names", "fsm/schema", "MaxCallEntities", count},
		{"Metrics of a call", "fsm/schema", "MaxCallUsage", count},
		{"Budgets that a call charges", "fsm/schema", "MaxCallAssignments", count},
		{"Subjects of a call", "fsm/schema", "MaxSubjects", count},
		{"A subject's name", "fsm/schema", "MaxSubjectNameBytes", size},
		{"A subject's value", "fsm/schema", "MaxSubjectValueBytes", size},
		{"Parts of a call", "client", "MaxParts", count},
		{"A reservation, unless it is extended", "fsm/schema", "MaxReserveTTL", duration},
		{"A reservation that needs no leader", "fsm/schema", "MaxLocalTTL", duration},
		{"A check's wait for a decision", "enforcer", "MaxWait", duration},
		{"Events of one request", "enforcer", "MaxIngestEvents", count},
		{"Checks of one request", "enforcer/server", "maxChecks", count},
		{"The body of a check", "enforcer/server", "maxBodyBytes", size},
		{"The body of an ingest, or of several checks", "enforcer/server", "maxListBodyBytes", size},
		{"The age of an event's `at`", "fsm/schema", "MaxPast", duration},
		{"How far an event's `at` is ahead", "fsm/schema", "MaxFuture", duration},
		{"Corrections of one event", "fsm", "MaxCorrections", count},
		{"JSON values of a body", "enforcer/server", "maxBodyValues", count},
		{"Levels of a body's nesting", "enforcer/server", "maxBodyDepth", count},
		{"A request's headers", "enforcer/server", "maxHeaderBytes", size},
		{"Numbers of an event's `provider_usage`", "client", "MaxProviderUsage", count},
		{"Reasons of an event's `uncertain`", "client", "MaxUncertain", count},
		{"Rate limits that apply to a call", "enforcer/journal", "MaxTies", count},
		{"The parts, alternatives and subjects that a reservation keeps", "enforcer", "maxExtensionBytes", size},
	}},
	{"Requests to the control plane", []limit{
		{"A body", "admin/internal/api", "maxBodyBytes", size},
		{"Its JSON values; other bodies have as many for their size", "admin/internal/api", "maxBodyValues", count},
		{"Entries of one map in it", "admin/internal/api", "maxEntries", count},
		{"Levels of its nesting", "admin/internal/api", "maxJSONDepth", count},
		{"The body of a sign-in, or of another request without a token", "admin/internal/api", "maxAnonymousBodyBytes", size},
		{"The body of a preview", "admin/internal/preview", "maxRequestBytes", size},
		{"The body of an import of members", "admin/internal/members", "maxImportBytes", size},
		{"The body of a SCIM request", "admin/scim", "MaxBodyBytes", size},
		{"That of a SCIM group", "admin/internal/members", "maxGroupBodyBytes", size},
		{"Its JSON values", "admin/internal/members", "maxGroupBodyValues", count},
		{"A SCIM filter", "admin/scim", "maxFilterBytes", size},
		{"Its comparisons", "admin/scim", "maxFilterTerms", count},
		{"Levels of its nesting", "admin/scim", "maxFilterDepth", count},
		{"A request's headers", "admin/internal/api", "maxHeaderBytes", size},
		{"What one write changes, encoded", "fsm/schema", "MaxCommandBytes", size},
		{"Items that an edit lists", "admin/internal/preview", "maxEditItems", count},
		{"Sums of a usage query", "fsm/report", "maxTableSums", count},
		{"Sealed lines that it reads one by one", "fsm/report", "DefaultMaxLines", count},
		{"Hours of a usage query by minute", "fsm/report", "maxMinuteHours", count},
		{"Parts of a revenue report", "admin/internal/ledger", "maxRevenueParts", count},
		{"Calls of a simulation", "admin/internal/keys", "maxSimulated", count},
		{"Its periods", "admin/whatif", "MaxPeriods", count},
		{"Its combinations of spender and period", "admin/whatif", "MaxSums", count},
	}},
	{"Files of the command line", []limit{
		{"A YAML or JSON file of `bursar apply`", "cmd/bursar/apply", "MaxConfiguration", size},
		{"A line of an NDJSON file of `bursar apply`, which may have any number", "cmd/bursar/apply", "maxConfigurationLine", size},
		{"Values that the aliases of a YAML file stand for", "internal/input", "MaxAliased", count},
		{"A line of an exported ledger that is verified", "cmd/bursar/ctl", "maxExportLine", size},
		{"A vendor's usage file", "cmd/bursar/ctl", "maxVendorFileBytes", size},
		{"That file, compressed", "cmd/bursar/ctl", "maxUploadBytes", size},
		{"A sheet of members", "cmd/bursar/ctl", "maxSheetBytes", size},
	}},
	{"Keys and policies", []limit{
		{"Keys of an account, revoked ones included", "fsm/access", "MaxKeys", count},
		{"A rotation's overlap", "fsm/access", "MaxOverlap", duration},
		{"Generations of child keys", "fsm/access", "MaxChildDepth", count},
		{"Live descendants of a key", "fsm/access", "MaxChildren", count},
		{"Budgets of a child key", "fsm/access", "MaxChildBudgets", count},
		{"The life of a child key", "fsm/access", "MaxChildTTL", duration},
		{"Policies of an account", "fsm/access", "MaxPolicies", count},
		{"Policies that are bound to one entity", "fsm/access", "MaxBound", count},
		{"Items of a policy's list", "fsm/access", "MaxListed", count},
		{"Rate limits of a policy", "fsm/access", "MaxRateLimits", count},
		{"Budgets of a policy", "fsm/access", "MaxBudgets", count},
		{"Fallbacks of a policy", "fsm/access", "MaxFallbacks", count},
		{"Guardrails of a policy", "fsm/access", "MaxGuardrails", count},
		{"Bindings that one write makes", "fsm/access", "MaxRebound", count},
		{"A wait for approval", "fsm/access", "MaxWaitForApproval", milliseconds},
		{"Budgets that are made together with a key", "fsm/access", "MaxKeyBudgets", count},
		{"Secrets of a key that are valid at once", "fsm/access", "MaxSecrets", count},
		{"An item of a policy's list", "fsm/access", "MaxPatternBytes", size},
		{"Patterns of such a list with a star before their end", "enforcer/policy", "MaxGlobs", count},
	}},
	{"Gateway", []limit{
		{"A request's body", "client", "MaxAIBody", size},
		{"The body of a chat, a response or an image edit", "client", "MaxFileBody", size},
		{"An uploaded file, or a batch", "enforcer/gateway", "maxUpload", size},
		{"The bodies of all calls under way; [less under a memory limit](../gateway.md#accounts-that-share-a-gateway)", "enforcer/gateway", "maxBodies", size},
		{"A call", "enforcer/gateway", "maxCall", duration},
		{"Fallbacks in a row", "enforcer/gateway", "maxFallbacks", count},
		{"Pairs of `Bursar-Metadata`", "enforcer/gateway", "maxMetadataPairs", count},
		{"Requests of an OpenAI batch", "internal/modelcall/provider", "maxBatchLines", count},
		{"Requests of an Anthropic batch", "internal/modelcall/provider", "maxBatchMessages", count},
		{"Batches in progress, for each account and gateway", "enforcer/gateway", "maxOpenBatches", count},
		{"WebSockets of a gateway", "enforcer/gateway", "maxSockets", count},
		{"A WebSocket's message", "enforcer/gateway/internal/socket", "MaxMessage", size},
		{"A WebSocket's silence", "enforcer/gateway/internal/socket", "MaxIdle", duration},
		{"An MCP message", "enforcer/gateway", "maxMCPMessage", size},
		{"An MCP request", "enforcer/gateway", "maxMCPRequest", duration},
		{"A tool call's wait for approval", "enforcer/gateway", "maxToolWait", duration},
		{"The size of `Bursar-Metadata`", "enforcer/gateway", "maxMetadataBytes", size},
		{"Its pairs on a WebSocket or through Envoy", "enforcer/gateway", "maxCarriedPairs", count},
		{"Parameters of a request, or parts of a form", "internal/modelcall/provider", "maxNames", count},
		{"Levels of a body's nesting", "internal/modelcall/jsonbound", "MaxDepth", count},
		{"Levels of nesting where a body can name stored objects", "internal/modelcall/provider", "maxNesting", count},
		{"Stored objects that a request names", "internal/modelcall/provider", "maxReferences", count},
		{"Models that a request names besides its own", "internal/modelcall/provider", "maxOthers", count},
		{"Choices of a request", "internal/modelcall/provider", "maxChoices", count},
		{"Completions of a request", "internal/modelcall/provider", "maxCompletions", count},
		{"A response without a stream; [often more](../gateway.md#accounts-that-share-a-gateway)", "internal/modelcall/bodies", "UsualResponseLimit", size},
		{"An event of a stream", "internal/modelcall/bodies", "MaxEvent", size},
		{"Parts of a translated response", "enforcer/gateway/internal/translate", "maxParts", count},
		{"Calls that a translated request for embeddings becomes", "enforcer/gateway/internal/translate", "maxBatchParts", count},
		{"Stop sequences that translation applies itself", "enforcer/gateway/internal/translate", "maxOwnStops", count},
		{"One of them", "enforcer/gateway/internal/translate", "maxOwnStopSize", size},
		{"Branches of a union at the root of a translated schema", "enforcer/gateway/internal/translate", "maxBranches", count},
		{"Combinations of model, tools, reasoning and end user in a batch", "enforcer/gateway/internal/batchplan", "maxBatchKinds", count},
		{"The `custom_id` of a batch's request", "internal/modelcall/provider", "maxCustomID", size},
		{"Lanes of a WebSocket", "enforcer/gateway", "maxLanes", count},
		{"Turns that wait in one lane", "enforcer/gateway", "maxLaneTurns", count},
		{"A lane's `stream_id`", "enforcer/gateway", "maxLaneName", size},
		{"Responses and transcriptions in progress in a Realtime session", "enforcer/gateway", "maxSessionCalls", count},
		{"Members of an object in an MCP message", "enforcer/gateway/internal/mcp", "maxOpenNames", count},
		{"A tool's name in an MCP call", "enforcer/gateway/internal/mcp", "maxNameBytes", size},
		{"Tasks that one MCP message names", "enforcer/gateway/internal/mcp", "maxTaskIDs", count},
		{"A message from Envoy", "enforcer/gateway/internal/extproc", "maxMessage", size},
		{"Providers of an account", "fsm/gateway", "MaxProviders", count},
		{"Sinks of an account", "fsm/gateway", "MaxSinks", count},
		{"MCP servers of an account", "fsm/gateway", "MaxMCPServers", count},
		{"Prices of an MCP server", "fsm/gateway", "MaxToolPrices", count},
		{"Guardrails of an account", "fsm/gateway", "MaxGuardrails", count},
		{"A provider's credential", "enforcer/gateway/credential", "maxBytes", size},
		{"Headers of a provider", "internal/modelcall/header", "maxHeaders", count},
		{"Their size", "internal/modelcall/header", "maxHeaderBytes", size},
		{"Entries of a provider's `price_as`", "enforcer/gateway", "maxPriceAs", count},
		{"The id of an MCP server", "fsm/gateway", "MaxServerIDBytes", size},
		{"The name of a tool with a price", "fsm/gateway", "MaxToolNameBytes", size},
		{"The URL of an MCP server or a guardrail", "fsm/gateway", "maxURLBytes", size},
		{"A guardrail's parameters", "fsm/gateway", "maxParamsBytes", size},
	}},
	{"People", []limit{
		{"Members of an account, removed ones included", "fsm/people", "MaxMembers", count},
		{"Rows of a sheet of members", "admin/internal/members", "maxSheetRows", count},
		{"Its cells, up to the last value of each row", "admin/bill", "maxTableCells", count},
		{"Its size unpacked, with merged cells in each of their rows", "admin/internal/members", "maxSheetBytes", size},
		{"A cell that the import uses", "admin/internal/members", "maxCellBytes", size},
		{"Custom roles of an account", "fsm/people", "MaxRoles", count},
		{"Groups of an account", "fsm/people", "MaxGroups", count},
		{"Identity providers of an account", "fsm/people", "MaxProviders", count},
		{"Sign-in sessions of a person; the oldest ends", "fsm/people", "MaxSessions", count},
		{"Passkeys of a person", "fsm/people", "MaxPasskeys", count},
		{"Personal tokens of a person in an account", "fsm/people", "MaxTokens", count},
		{"Logins of a member; the oldest ends", "fsm/access", "MaxLogins", count},
		{"Trusts of an account", "fsm/trust", "MaxTrusts", count},
		{"A trusted token", "client", "MaxTrustedTokenBytes", size},
		{"Subjects with pseudonyms", "fsm", "MaxPseudonymized", count},
		{"Teams that one import creates", "admin/internal/members", "maxNewTeams", count},
		{"Roles of a member", "fsm/people", "MaxGrants", count},
		{"Groups of a member", "fsm/people", "MaxMemberGroups", count},
		{"Addresses that a member has had", "fsm/people", "maxAddresses", count},
		{"A password", "admin/password", "MaxBytes", size},
		{"Domains of an identity provider", "fsm/people", "MaxDomains", count},
		{"Its mappings of groups to roles", "fsm/people", "MaxGroupRoles", count},
		{"Claims of a trust", "fsm/trust", "MaxClaims", count},
		{"A trust's own key set", "fsm/trust", "MaxKeySetBytes", size},
		{"Keys of an issuer", "internal/jwt", "MaxKeys", count},
		{"An issuer's document or key set", "internal/jwt", "maxDocumentBytes", size},
		{"Its JSON values", "internal/jwt", "maxDocumentValues", count},
	}},
	{"Prices, alerts and statements", []limit{
		{"Models of the price book", "fsm/price", "MaxModels", count},
		{"An imported price map", "fsm/price", "MaxMapBytes", size},
		{"Discounts", "fsm", "MaxDiscounts", count},
		{"Alerts that an account keeps", "fsm", "MaxAlerts", count},
		{"Channels of an account", "fsm/notice", "MaxChannels", count},
		{"Recipients of a channel", "fsm/notice", "MaxPeople", count},
		{"Finished deliveries that a channel keeps", "fsm/notice", "MaxDeliveries", count},
		{"All deliveries of a channel whose receiver responds", "fsm/notice", "MaxBacklog", count},
		{"Rows of a statement", "fsm/schema", "MaxStatementRows", count},
		{"Rows of a draft as CSV", "fsm/schema", "MaxExportRows", count},
		{"A statement", "fsm/schema", "MaxStatementBytes", size},
		{"Markups of an account", "fsm/schema", "MaxMarkups", count},
		{"A month's wait for late events", "fsm/schema", "MaxCloseLag", duration},
		{"Cost reports of an account, or of the cluster", "fsm/costreport", "MaxReports", count},
		{"An uploaded bill unpacked, with a pivot table's date and heading for each cost", "admin/internal/ledger", "maxBillBytes", size},
		{"Its lines", "admin/bill", "maxSheetRows", count},
		{"What a bill unpacks to in `bursar reconcile`, as a multiple of its size", "admin/bill", "maxExpansion", count},
		{"Columns of a bill that one amount adds up", "admin/bill", "maxTerms", count},
		{"Cell styles of a workbook", "admin/bill", "maxStyles", count},
		{"A workbook", "admin/bill", "maxWorkbookBytes", size},
		{"Its texts", "admin/bill", "maxStrings", count},
		{"A record of a bill", "admin/bill", "maxRecord", size},
		{"Columns of a bill", "admin/bill", "maxColumns", count},
		{"Combinations of day, model and metric that are reconciled", "admin/bill", "maxCells", count},
		{"Combinations of day, person and model that are booked", "admin/internal/ledger", "maxImportedRows", count},
		{"Reports of booked bills in an account", "fsm/costreport", "MaxBills", count},
		{"Logins that an account maps to members", "fsm/costreport", "MaxLogins", count},
		{"Pages of a cost report", "admin/internal/ledger", "maxCostPages", count},
		{"One of them", "admin/internal/ledger", "maxCostPageBytes", size},
		{"Versions of the price book", "fsm", "MaxPriceVersions", count},
		{"Its names with a star", "fsm/price", "MaxGlobs", count},
		{"A model's name", "fsm/price", "MaxNameBytes", size},
		{"Aliases of a model", "fsm/price", "MaxAliases", count},
		{"Prices of a model", "fsm/price", "maxPrices", count},
		{"Dated changes of a model's prices", "fsm/price", "maxChanges", count},
		{"Patterns of a channel's events", "fsm/notice", "MaxEvents", count},
		{"Channels that the admins of one part of the tree make", "fsm/notice", "MaxChannelsOfPart", count},
		{"A channel's URL", "fsm/notice", "maxURLBytes", size},
		{"Secrets that sign a webhook at once", "fsm/notice", "MaxSecrets", count},
		{"Entities of an account with a buyer", "fsm", "MaxBuyers", count},
	}},
	{"Nodes", []limit{
		{"The round trip between nodes", "enforcer", "MaxRoundTrip", duration},
		{"The difference between clocks", "client", "MaxClockOffset", duration},
		{"How long a node keeps a refusal", "enforcer/refusallog", "retention", duration},
		{"Refusals that a node keeps", "enforcer/refusallog", "maxRecords", count},
		{"Size of the refusals that a node keeps", "enforcer/refusallog", "maxStoredBytes", size},
		{"Refusals that a node writes in a second", "enforcer/refusallog", "maxWritesPerSecond", count},
		{"Size of the refusals that wait in memory to be written", "enforcer/refusallog", "maxQueuedBytes", size},
		{"Connections to a node's data plane", "enforcer/server", "MaxConns", count},
		{"Concurrent ingests at a node", "enforcer/server", "maxIngests", count},
		{"Other concurrent requests at a node", "enforcer", "MaxInFlight", count},
		{"Unsettled events of a node", "enforcer", "maxOutboxEvents", count},
		{"Their size", "enforcer", "maxOutboxBytes", size},
		{"Lines of a segment", "fsm/ledger", "MaxSegmentLines", count},
		{"The bodies of concurrent ingests, and again of other requests", "enforcer/server", "maxInFlightBytes", size},
		{"What those bodies become when they are parsed", "enforcer/server", "treeMemoryBytes", size},
		{"Concurrent requests to a node's control plane", "admin/internal/api", "maxRequests", count},
		{"Their bodies", "admin/internal/api", "receivedMemoryBytes", size},
		{"What those become when they are decoded", "admin/internal/api", "decodedMemoryBytes", size},
		{"Long lists among those requests", "admin/internal/api", "maxStreams", count},
		{"Statements among them", "admin/internal/ledger", "MaxStatements", count},
		{"Drafts among them", "admin/internal/ledger", "MaxDrafts", count},
		{"Previews among them; further ones wait", "admin/internal/preview", "maxPreviews", count},
		{"Imports of members among them", "admin/internal/members", "maxImports", count},
		{"Tests of providers among them", "admin/internal/providers", "maxTrials", count},
	}},
}

// Limits returns the page of sizes, counts and times, each with the value of its constant.
func Limits(source fs.FS) (string, error) {
	d := newDeclarations(source)
	p := newPage("Limits")
	for _, group := range limits {
		var rows [][]string
		for _, l := range group.limits {
			value, ok := constants.Int64Val(constants.ToInt(d.eval(l.dir, d.of(l.dir)[l.name])))
			if !ok {
				d.fail("%s has no constant %s that the reference can read", l.dir, l.name)
			}
			rows = append(rows, []string{l.what, l.format(value)})
		}
		p.block("## " + group.heading)
		p.table([]string{"What", "At most"}, rows)
	}
	return p.String(), d.err
}

func count(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", count(n/1000), n%1000)
}

func size(bytes int64) string {
	switch {
	case bytes%(1<<20) == 0:
		return count(bytes>>20) + " MiB"
	case bytes%(1<<10) == 0:
		return count(bytes>>10) + " KiB"
	}
	return count(bytes) + " bytes"
}

func milliseconds(ms int64) string { return duration(ms * int64(time.Millisecond)) }

func duration(ns int64) string {
	const day = 24 * time.Hour
	switch d := time.Duration(ns); {
	case d > 2*day && d%day == 0:
		return count(int64(d/day)) + " days"
	case d%time.Hour == 0:
		return count(int64(d/time.Hour)) + " h"
	case d%time.Minute == 0:
		return count(int64(d/time.Minute)) + " min"
	case d%time.Second == 0:
		return count(int64(d/time.Second)) + " s"
	default:
		return count(d.Milliseconds()) + " ms"
	}
}
