package main

// planBugs are planted in changes of plan, periods with a count, and raises with an id.
var planBugs = []bug{
	{
		name:   "plans: a move makes the budget anew",
		breaks: "a customer who changes plans spends the month's budget twice",
		file:   "fsm/access/bind.go",
		old:    "		b.spread.keepUsage()\n",
		new:    "",
		test:   "TestAnEntityKeepsAlikeBudgetsThroughEveryChangeOfPlan",
	},
	{
		name:   "plans: a call is decided while its entity is behind its plan",
		breaks: "INV5: a cut of a plan with many customers does not count",
		file:   "fsm/budget_default_apply.go",
		old:    " || len(v.s.policySteps(tn, sp)) > 0 ||",
		new:    " ||",
		test:   "TestAPlanOfVeryManyEntitiesAppliesToTheNextCall",
		in:     "enforcer",
	},
	{
		name:   "plans: a call is decided before the slots have the plan's new limit",
		breaks: "INV5: a call passes by the old limit after the cut was answered",
		file:   "enforcer/check_levels.go",
		old:    "p != nil && p.Deferred",
		new:    "p != nil && false",
		test:   "TestAPlanOfVeryManyEntitiesAppliesToTheNextCall",
	},
	{
		name:   "plans: a change of the clocks ends a period of several hours",
		breaks: "the night of the change has one budget more",
		file:   "fsm/period/cadence.go",
		old:    "if step > HourMS {",
		new:    "if false {",
		test:   "TestPeriodsWithACount",
	},
	{
		name:   "plans: a leap year's last day is in no span of its zone",
		breaks: "one budget sends every replica into an endless loop",
		file:   "fsm/period/zone.go",
		old:    "if s.until <= at {",
		new:    "if false {",
		test:   "TestPeriodsOfEveryZoneAroundEveryNewYearAndClockChange",
	},
	{
		name:   "plans: a raise with an id is forgotten",
		breaks: "a request that is repeated raises twice",
		file:   "fsm/budget_raise.go",
		old:    "	t.put(key, &asked)\n",
		new:    "",
		test:   "TestARaiseWithAnIDIsMadeOnce",
		in:     "admin/internal/routetest",
	},
}
