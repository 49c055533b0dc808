package main

// sharedCheckBugs let one check of a shared request harm the others, or count twice.
var sharedCheckBugs = []bug{
	{
		name:   "shared: a check waits for the log",
		breaks: "one caller delays all who share the request",
		file:   "enforcer/check_decide.go",
		old:    "if c.shared && !isFinal(v, p, via) {",
		new:    "if c.shared && !isFinal(v, p, via) && false {",
		test:   "TestASharedCheckWaitsForNoLeader",
		in:     "enforcer",
	},
	{
		name:   "shared: a check waits for a rate limit",
		breaks: "one caller delays all who share the request",
		file:   "enforcer/ratelimit_report.go",
		old:    "if call.shared {",
		new:    "if call.shared && false {",
		test:   "TestASharedCheckDoesNotAskTheLeaderAboutARateLimit",
		in:     "enforcer",
	},
	{
		name:   "shared: a skipped check keeps its permits",
		breaks: "a rate limit counts the call twice",
		file:   "enforcer/ratelimit.go",
		old:    "rate.Return(sc.claims)\n\tpassesProbe :=",
		new:    "if err == ErrWouldWait {\n\t\trate.Spend(sc.claims)\n\t} else {\n\t\trate.Return(sc.claims)\n\t}\n\tpassesProbe :=",
		test:   "TestARateLimitCountsASkippedCheckOnce",
		in:     "enforcer",
	},
	{
		name:   "shared: a skipped check is observed",
		breaks: "the refusals that a policy would cause are counted twice",
		file:   "enforcer/check_observe.go",
		old:    "if c.shared {",
		new:    "if c.shared && false {",
		test:   "TestWhatAnObservedPolicyWouldRefuseOfASkippedCheckCountsOnce",
		in:     "enforcer",
	},
	{
		name:   "shared: one id covers the list",
		breaks: "one caller's release frees the reservations of all",
		file:   "enforcer/server/parse_checks.go",
		old:    "return p.checkIDs[i]",
		new:    "return p.checkIDs[min(i, 1)]",
		test:   "TestEachSharedReservationIsReleasedByItsOwnID",
		in:     "enforcer",
	},
}
