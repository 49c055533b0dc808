package main

// cliffBugs let growth or a dead node stop calls without a word, or miscount a customer's users.
var cliffBugs = []bug{
	{
		name:   "count: each user of a customer reads the ledger",
		breaks: "a new default costs users times lines",
		file:   "fsm/ledger/usage_count_pass.go",
		old:    "if len(p) > maxIndexedValues {",
		new:    "if false {",
		test:   "TestACountForACustomersUsersReadsEachLineOnce",
		in:     "fsm",
	},
	{
		name:   "count: a shared pass adds lines that the stored sums have",
		breaks: "a new budget counts a call twice, and refuses too early",
		file:   "fsm/ledger/usage_count_pass.go",
		old:    "return of.Start <= e.At && e.At < of.End",
		new:    "return true",
		test:   "TestACountForACustomersUsersReadsEachLineOnce",
		in:     "fsm",
	},
	{
		name:   "refusals: a 503 for a lease is not listed",
		breaks: "calls fail for a dead node, and Refusals is empty",
		file:   "enforcer/check.go",
		old:    "e.listIfLeaseUnreachable(c, sc, err)",
		new:    "_ = sc",
		test:   "TestACallThatADeadNodesLeaseLeavesUndecidedIsListed",
	},
	{
		name:   "capacity: unknown names are not watched",
		breaks: "all new names come to share one budget, and nobody is warned",
		file:   "fsm/capacity/table.go",
		old:    `n.addOf("entity", names.Entity, own, names.Count)`,
		new:    `n.addOf("entity", names.Entity, own, 0)`,
		test:   "TestTheBoundOfUnknownNamesIsAnnouncedBeforeItIsReached",
		in:     "internal/test/producttest",
	},
}
