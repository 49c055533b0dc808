package main

// voiceBugs mislead the client of a Realtime session whose response is canceled for lack of budget.
var voiceBugs = []bug{
	{
		name:   "voice: the refusal that cuts a response ends its session",
		breaks: "a session ends although its budget has money, or is told to retry although the budget is spent",
		file:   "enforcer/gateway/realtime_call.go",
		old:    "case r != nil && onlyReserved(why):",
		new:    "case r != nil && onlyReserved(nil):",
		test:   "TestASessionWhoseResponseIsCutEndsOnlyIfItsBudgetIsSpent",
	},
	{
		name:   "voice: a session goes on without a word about its cut response",
		breaks: "its client cannot tell why the response was canceled",
		file:   "enforcer/gateway/realtime_call.go",
		old:    "s.wasCut.Store(true)",
		new:    "s.wasCut.Store(false)",
		test:   "TestASessionWhoseResponseIsCutEndsOnlyIfItsBudgetIsSpent",
	},
}
