package main

// purgeBugs each let a purge or a scrub lose what must stay, or keep what must go.
var purgeBugs = []bug{
	{
		name:   "purge: an account's range has the IDs that begin with its own",
		breaks: "purging one account deletes another's ledger",
		file:   "fsm/account_purge.go",
		old:    "append(slices.Clone(lower), 1)",
		new:    "append(slices.Clone(lower), 0xff)",
		test:   "TestAPurgeIsBoundedSurvivesRestartsAndLeavesOthersAlone",
	},
	{
		name:   "purge: commits do not reach the copy of the store",
		breaks: "a scrub loses the entries that are applied meanwhile",
		file:   "fsm/store_scrub.go",
		old:    "if t.copy == nil {",
		new:    "if t.copy == nil || true {",
		test:   "TestARewriteOfTheStoreLosesNothing",
	},
}
