package main

// reportBugs break the rules by which reports add up.
var reportBugs = []bug{
	{
		name:   "reports: a piece of a rebuild is applied again",
		breaks: "old lines count twice by provider",
		file:   "fsm/ledger_rollup_rebuild.go",
		old:    "c.Through != tn.mark.notBrokenDown(tn.ledgerSeq) ||",
		new:    "",
		test:   "TestBreakdownsAreTheSumsOfTheLinesThroughAnUpgrade",
	},
	{
		name:   "reports: sums are read before they are rebuilt",
		breaks: "a report leaves out the lines of an earlier release",
		file:   "fsm/ledger_rollup_breakdown.go",
		old:    "return len(earlier) == 0 && next == 0, err",
		new:    "return len(earlier) >= 0 || next == 0, err",
		test:   "TestBreakdownsAreTheSumsOfTheLinesThroughAnUpgrade",
	},
	{
		name:   "reports: dropped lines leave no gap",
		breaks: "their spend is shown as that of no provider",
		file:   "fsm/ledger_rollup_rebuild.go",
		old:    "if from <= k.Dropped {",
		new:    "if from == 0 {",
		test:   "TestBreakdownsAreTheSumsOfTheLinesThroughAnUpgrade",
	},
	{
		name:   "reports: a correction closes no doubt",
		breaks: "a call stays uncertain after its review",
		file:   "fsm/ledger_correction.go",
		old:    "t.countOpenDoubts(tn, &x.event.line, -1)",
		new:    "",
		test:   "TestBreakdownsAreTheSumsOfTheLinesThroughAnUpgrade",
	},
	{
		name:   "reports: a page repeats the last one's remainder",
		breaks: "the calls without a member count twice",
		file:   "fsm/report/groups.go",
		old:    "span.From++",
		new:    "span.From += 0",
		test:   "TestEveryGroupingTableAndExportHasTheLedgersTotal",
		in:     "admin/internal/routetest",
	},
}
