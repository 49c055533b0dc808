package main

// periodPriceBugs earn a period's money too early.
var periodPriceBugs = []bug{
	{
		name:   "period price: spent credits keep their price",
		breaks: "an upgrade's payment is earned at once",
		file:   "fsm/credit/plan_money.go",
		old:    "case !isFirst || before.Rolled != nil:",
		new:    "case !isFirst && before.Rolled != nil:",
		test:   "TestAnUpgradeGivesThePeriodOnePrice",
	},
	{
		name:   "period price: it applies before the upgrade",
		breaks: "replicas of two releases differ",
		file:   "fsm/credit_command.go",
		old:    "case version >= Version11:\n\t\treturn credit.CurrentRules",
		new:    "case version >= Version10:\n\t\treturn credit.CurrentRules",
		test:   "TestAnUpgradeBeforeVersion11IsBookedAsItWas",
	},
}
