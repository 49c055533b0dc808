package main

// limitMakerBugs make a limit mean something else for one of its makers, or hide a plan's overage.
var limitMakerBugs = []bug{
	{
		name:   "makers: a default's budget starts at zero",
		breaks: "a user gets the limit on top of what they have used",
		file:   "fsm/budget_default_backfill.go",
		old:    `t.createAssignment(tn, a, used)`,
		new:    `t.createAssignment(tn, a, 0)`,
		test:   "TestALimitMeansTheSameWhoeverMadeIt",
		in:     "internal/test/producttest",
	},
	{
		name:   "makers: a default counts usage at another customer",
		breaks: "a customer can work out what another has spent",
		file:   "fsm/budget_default_backfill.go",
		old:    `isOfCustomer := s.Within == "" || slices.Contains(chain, s.Within)`,
		new:    `isOfCustomer := true`,
		test:   "TestADefaultCountsThePeriodWithinThePresentCustomer",
		in:     "internal/test/producttest",
	},
	{
		name:   "makers: overage is reported only in the first period",
		breaks: "the vendor hears of overage from the invoice",
		file:   "fsm/alert_plan.go",
		old:    `b.Credits.OverageReported != period:`,
		new:    `b.Credits.OverageReported == 0:`,
		test:   "TestOverageAndItsPaceAreReportedOnceInEachPeriod",
		in:     "internal/test/producttest",
	},
}
