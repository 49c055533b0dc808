package main

// periodPriceBugs earn a period's money too early.
var periodPriceBugs = []bug{
	{
		name:   "plan: a future total follows the present cadence",
		breaks: "what a customer has paid in advance is lost after an extension",
		file:   "fsm/plan_total.go",
		old:    "coming := p.PeriodAt(x.Zones, at)",
		new:    "coming := p.PeriodAt(x.Zones, at)\n\tcoming.Start, coming.End = x.Zones.Period(p.Cadence, at)",
		test:   "TestAPrepaidTotalFindsItsPeriodAfterAChangeOfSchedule",
		in:     "fsm",
	},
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
		file:   "fsm/replay/rules.go",
		old:    "PeriodsHaveSeveralPrices Rule = 11",
		new:    "PeriodsHaveSeveralPrices Rule = 10",
		test:   "TestAnUpgradeBeforeVersion11IsBookedAsItWas",
		in:     "fsm",
	},
}
