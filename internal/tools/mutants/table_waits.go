package main

// waitBugs let a call spend by old rules after a wait, or spend what nobody wants or counts.
var waitBugs = []bug{
	{
		name:   "waits: a tool call keeps its server",
		breaks: "a call that has waited is charged the old price",
		file:   "enforcer/gateway/mcp.go",
		old:    "if err := x.read(); err != nil {\n\t\treturn err\n\t}",
		new:    "old := x.server\n\tif err := x.read(); err != nil {\n\t\treturn err\n\t}\n\tx.server = cmp.Or(old, x.server)",
		test:   "TestAToolCallThatHasWaitedGoesByThePresentSettings",
		in:     "enforcer/gateway",
	},
	{
		name:   "waits: a cancellation ends no wait",
		breaks: "a tool call that its client has given up runs, and is charged",
		file:   "enforcer/gateway/mcp_cancel.go",
		old:    "c.cancel(errCancelled)",
		new:    "_ = c",
		test:   "TestOnlyItsOwnCancellationEndsAWaitingToolCall",
		in:     "enforcer/gateway",
	},
	{
		name:   "waits: a cancellation stays at its gateway",
		breaks: "a tool call that was cancelled at another gateway runs, and is charged",
		file:   "enforcer/gateway/mcp_cancel.go",
		old:    "q.Cancel = true",
		new:    "q.Cancel = false",
		test:   "TestAWaitingToolCallThatIsCancelledAtAnotherGatewayDoesNotRun",
		in:     "enforcer/gateway",
	},
	{
		name:   "waits: a tool call waits as long as a model call",
		breaks: "it runs after its client's timeout",
		file:   "enforcer/gateway/mcp.go",
		old:    "withApproval(&x.call, maxToolWait,",
		new:    "withApproval(&x.call, maxModelWait,",
		test:   "TestAToolCallStopsWaitingBeforeItsClientGivesUp",
		in:     "enforcer/gateway",
	},
	{
		name:   "waits: a free call's scan is no request",
		breaks: "a rate limit does not bound what a scanning service bills",
		file:   "enforcer/gateway/guardrails.go",
		old:    "client.Usage{\"requests\": 1}",
		new:    "client.Usage{\"requests\": 0}",
		test:   "TestAFreeCallThatCausesAScanCountsAsARequest",
		in:     "enforcer/gateway",
	},
}
