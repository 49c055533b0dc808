package main

// repeatBugs let a repeated request take effect twice, or a deleted limit leave somebody unlimited.
var repeatBugs = []bug{
	{
		name:   "idempotency: another node does not recognize a repeat",
		breaks: "a repeated request is served again",
		file:   "admin/internal/api/idempotency.go",
		old:    "if a.hasTakenEffect(write) {",
		new:    "if false {",
		test:   "TestARepeatedCreationTakesEffectOnce",
		in:     "admin/internal/routetest",
	},
	{
		name:   "exemption: it outlives the limit that stood in for it",
		breaks: "removing a person's limit leaves them unlimited",
		file:   "fsm/budget_put.go",
		old:    "t.endExemptions(tn, a)",
		new:    "_ = a",
		test:   "TestAnExemptionEndsWithTheLastLimitThatStoodInForIt",
		in:     "fsm",
	},
}
