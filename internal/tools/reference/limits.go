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
		{"Levels of a tree", "fsm", "MaxDepth", count},
		{"An id", "fsm", "MaxIDBytes", size},
		{"A display name", "fsm", "MaxNameBytes", size},
		{"Pairs of metadata", "fsm", "MaxMetadataPairs", count},
		{"Keys and values of metadata, together", "fsm", "MaxMetadataBytes", size},
		{"Entity types of a cluster", "fsm", "MaxEntityTypes", count},
		{"Metrics of a cluster", "fsm", "MaxCapabilities", count},
		{"Metrics that follow the cost", "fsm", "MaxDerived", count},
		{"Features with a price in one metric", "fsm", "MaxFeatureRates", count},
		{"Items of one write", "fsm", "MaxBulk", count},
		{"Items of one page of a list", "fsm", "MaxPage", count},
		{"An amount, in the smallest unit", "fsm/lease", "MaxAmount", count},
		{"Entities in a budget's scope", "fsm", "MaxScope", count},
		{"Model patterns of a budget", "fsm", "MaxModels", count},
		{"Alert thresholds of a budget", "fsm", "MaxThresholds", count},
		{"Raises of a budget at a time", "fsm", "MaxRaises", count},
		{"A reason", "fsm", "MaxReasonBytes", size},
		{"Lines that a new budget counts while a call waits", "fsm", "MaxLinesForCall", count},
		{"Defaults under one entity", "fsm", "MaxDefaults", count},
		{"Budgets of a default", "fsm", "MaxDefaultBudgets", count},
		{"A default's `--max`", "fsm", "MaxValues", count},
		{"Credit grants of a budget that can still be spent", "fsm/credit", "MaxCreditGrants", count},
	}},
	{"Checks and events", []limit{
		{"Entities that a call names", "fsm", "MaxCallEntities", count},
		{"Metrics of a call", "fsm", "MaxCallUsage", count},
		{"Budgets that a call charges", "fsm", "MaxCallAssignments", count},
		{"Subjects of a call", "fsm", "MaxSubjects", count},
		{"A subject's name", "fsm", "MaxSubjectNameBytes", size},
		{"A subject's value", "fsm", "MaxSubjectValueBytes", size},
		{"Parts of a call", "client", "MaxParts", count},
		{"A reservation, unless it is extended", "fsm", "MaxReserveTTL", duration},
		{"A reservation that needs no leader", "fsm", "MaxLocalTTL", duration},
		{"A check's wait for a decision", "enforcer", "MaxWait", duration},
		{"Events of one request", "enforcer", "MaxIngestEvents", count},
		{"Checks of one request", "enforcer/server", "maxChecks", count},
		{"The body of a check", "enforcer/server", "maxBodyBytes", size},
		{"The body of an ingest, or of several checks", "enforcer/server", "maxListBodyBytes", size},
		{"The age of an event's `at`", "fsm", "MaxPast", duration},
		{"How far an event's `at` is ahead", "fsm", "MaxFuture", duration},
		{"Corrections of one event", "fsm", "MaxCorrections", count},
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
		{"Bindings that one write makes or removes", "fsm/access", "MaxRebound", count},
		{"A wait for approval", "fsm/access", "MaxWaitForApproval", milliseconds},
	}},
	{"Gateway", []limit{
		{"A request's body", "client", "MaxAIBody", size},
		{"The body of a chat, a response or an image edit", "client", "MaxFileBody", size},
		{"An uploaded file", "enforcer/gateway", "maxUpload", size},
		{"The bodies of all calls under way; [less under a memory limit](providers.md#accounts-that-share-a-gateway)", "enforcer/gateway", "maxBodies", size},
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
		{"Providers of an account", "fsm/gateway", "MaxProviders", count},
		{"Sinks of an account", "fsm/gateway", "MaxSinks", count},
		{"MCP servers of an account", "fsm/gateway", "MaxMCPServers", count},
		{"Prices of an MCP server", "fsm/gateway", "MaxToolPrices", count},
		{"Guardrails of an account", "fsm/gateway", "MaxGuardrails", count},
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
		{"Rows of a statement", "fsm", "MaxStatementRows", count},
		{"Rows of a draft as CSV", "fsm", "MaxExportRows", count},
		{"A statement", "fsm", "MaxStatementBytes", size},
		{"Markups of an account", "fsm", "MaxMarkups", count},
		{"A month's wait for late events", "fsm", "MaxCloseLag", duration},
		{"Cost reports of an account, or of the cluster", "fsm/costreport", "MaxReports", count},
		{"An uploaded bill unpacked, with a pivot table's date and heading for each cost", "admin/internal/ledger", "maxBillBytes", size},
		{"Its lines", "admin/bill", "maxSheetRows", count},
		{"What a bill unpacks to in `bursar reconcile`, as a multiple of its size", "admin/bill", "maxExpansion", count},
		{"Columns of a bill that one amount adds up", "admin/bill", "maxTerms", count},
		{"Cell styles of a workbook", "admin/bill", "maxStyles", count},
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
		{"Lines of a segment", "fsm", "MaxSegmentLines", count},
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
