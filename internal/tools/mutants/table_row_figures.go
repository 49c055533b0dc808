package main

// rowFigureBugs break the figures of the tree's rows and of revenue by plan.
var rowFigureBugs = []bug{
	{
		name:   "row figures: a row has the limit of another period",
		breaks: "a month's usage is shown against a day's limit",
		file:   "admin/internal/budgets/tree_standing.go",
		old:    "case isOfPeriod:",
		new:    "case isOfPeriod || true:",
		test:   "TestARowHasTheLimitOfItsPeriod",
		in:     "admin/internal/routetest",
	},
	{
		name:   "row figures: a row has the utilization of its emptiest budget",
		breaks: "a user near a limit is not found",
		file:   "admin/internal/budgets/tree_standing.go",
		old:    "other.Num, other.Den) > 0",
		new:    "other.Num, other.Den) < 0",
		test:   "TestADailyCapLeavesARowItsBillingPeriod",
		in:     "internal/test/producttest",
	},
	{
		name:   "row figures: a plan's row has the ledger's usage",
		breaks: "a customer is shown usage that its plan never charged",
		file:   "admin/internal/budgets/tree_standing.go",
		old:    "standing{used: plan.Used,",
		new:    "standing{isInLedger: true, used: plan.Used,",
		test:   "TestAFirstPlanChargesNoEarlierUsageAndSaysSo",
		in:     "internal/test/producttest",
	},
	{
		name:   "row figures: an upgrade's new price counts against the new plan",
		breaks: "a plan that nobody has used ranks as the greatest loss",
		file:   "admin/revenue/report.go",
		old:    "if by == ByPlan {",
		new:    "if by == ByPlan && false {",
		test:   "TestAnUpgradeLeavesNoPlanNegative",
		in:     "admin/revenue",
	},
}
