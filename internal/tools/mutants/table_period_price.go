package main

// periodPriceBugs earn a period's money too early.
var periodPriceBugs = []bug{
	{
		name:   "period price: spent credits keep their price",
		breaks: "an upgrade's payment is earned at once",
		file:   "fsm/credit/plan_money.go",
		old:    `case !isFirst || before.Rolled != nil:`,
		new:    `case !isFirst && before.Rolled != nil:`,
		test:   "TestAPeriodEarnsWhatIsUsedAtOnePriceAndDefersTheRest",
		in:     "fsm",
	},
	{
		name:   "period price: it applies before the upgrade",
		breaks: "replicas of two releases differ",
		file:   "fsm/credit_command.go",
		old:    `x.HasOnePrice = t.s.version() >= Version11`,
		new:    `x.HasOnePrice = true`,
		test:   "TestAnUpgradeBeforeVersion11IsBookedAsItWas",
	},
}
