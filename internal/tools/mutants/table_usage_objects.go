package main

// usageObjectBugs misprice a call that is reported with a library's usage object.
var usageObjectBugs = []bug{
	{
		name:   "usage objects: the input of Converse has the cache",
		breaks: "cached tokens are taken out of the input that is paid in full",
		file:   "internal/modelcall/provider/library.go",
		old:    "r.Endpoint.Dialect = Anthropic // whose input lacks the cache, too",
		new:    "r.Endpoint.Dialect = OpenAI",
		test:   "TestUsageObjectsAreChargedAsTheTableSays",
		in:     "enforcer/server",
	},
	{
		name:   "usage objects: LangChain's short cache is ignored",
		breaks: "tokens that are written to the cache are charged as plain input",
		file:   "internal/modelcall/provider/library.go",
		old:    "short+a.report.n[slotWritten1h]",
		new:    "0*short+a.report.n[slotWritten1h]",
		test:   "TestUsageObjectsAreChargedAsTheTableSays",
		in:     "enforcer/server",
	},
	{
		name:   "usage objects: the AI SDK's raw usage always wins",
		breaks: "a call is charged only its last step",
		file:   "internal/modelcall/provider/library.go",
		old:    "rawIsKnown && raw.covers(&outer)",
		new:    "rawIsKnown",
		test:   "TestUsageObjectsAreChargedAsTheTableSays",
		in:     "enforcer/server",
	},
	{
		name:   "usage objects: an unknown form is accepted",
		breaks: "the call is free",
		file:   "enforcer/server/parse_raw_usage.go",
		old:    "if !isValid || !isKnown {\n\t\tp.problem(field, unknownUsage)",
		new:    "if !isValid || !isKnown {\n\t\t_ = field",
		test:   "TestAUsageObjectOfAnUnknownFormIsRejected",
		in:     "enforcer/server",
	},
	{
		name:   "usage objects: the hash covers what was read",
		breaks: "a retry after an upgrade is a conflict",
		file:   "enforcer/server/parse_raw_usage.go",
		old:    "it.Sent = b.asSent(ev)",
		new:    "_ = b.asSent(ev)",
		test:   "TestAnEventsHashCoversItsUsageObjectInAnyEncoding",
		in:     "enforcer/server",
	},
	{
		name:   "usage objects: an earlier report is charged again",
		breaks: "a call that outlasts its client is charged twice",
		file:   "enforcer/server/parse_raw_usage.go",
		old:    "max(0, amount-charged[metric])",
		new:    "max(0, amount)",
		test:   "TestStatedAmountsAndEarlierReportsCombineWithAUsageObject",
		in:     "enforcer/server",
	},
}
