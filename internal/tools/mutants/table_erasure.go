package main

var erasureBugs = []bug{
	{
		name:   "erasure: the budgets of an erased name stay",
		breaks: "the name stays in the state",
		file:   "fsm/privacy_erase.go",
		old:    "t.t.deleteAssignment(tn, r)",
		new:    "_ = r",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "erasure: a new pseudonym is not cached until its tail is written",
		breaks: "one name gets two pseudonyms, and replicas differ",
		file:   "fsm/privacy_pseudonym.go",
		old:    "	c.byKey[string(c.key)] = pseudonym\n",
		new:    "",
		test:   "TestPseudonymsDependOnTheLogAlone",
	},
	{
		name:   "erasure: a caller's ~17 is stored as it is",
		breaks: "a caller's usage counts for somebody else",
		file:   "fsm/privacy_pseudonym.go",
		old:    "!tn.Pseudonyms.Covers(subject) && schema.PseudonymNumber(value) == 0",
		new:    "!tn.Pseudonyms.Covers(subject)",
		test:   "TestPseudonymsDependOnTheLogAlone",
	},
	{
		name:   "erasure: a correction looks for the budgets of a pseudonym",
		breaks: "an end user's budget misses usage",
		file:   "fsm/ledger_correction.go",
		old:    "t.names(tn).Reveal(named)",
		new:    "t.names(tn).Reveal(new(schema.Event))",
		test:   "TestACorrectionChargesTheBudgetOfTheNameBehindAPseudonym",
	},
	{
		name:   "erasure: the sums of both forms of a name count under each",
		breaks: "a report counts usage twice",
		file:   "fsm/report/names.go",
		old:    "&& twin < at.Value {",
		new:    "&& twin == at.Value {",
		test:   "TestReportsAndFiltersAreTheSameWithPseudonyms",
		in:     "admin/internal/routetest",
	},
}
