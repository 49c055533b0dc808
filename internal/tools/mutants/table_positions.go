package main

// positionBugs break what keeps a customer whole through a restore.
var positionBugs = []bug{
	{
		name:   "position: calls since count as a shortfall",
		breaks: "a customer gets its calls for nothing",
		file:   "fsm/credit/shortfall.go",
		old:    "taken := next.Calls + next.Debited",
		new:    "taken := next.Debited",
		test:   "TestAfterARestoreEachCustomerIsWholeOrListed",
		in:     "fsm",
	},
	{
		name:   "position: a sale since hides a shortfall",
		breaks: "a customer is worse off after a restore",
		file:   "fsm/credit/shortfall.go",
		old:    "then -= g.Granted - g.Expired - g.Voided",
		new:    "then -= 0",
		test:   "TestOnlyWhatTheRestoreHasLostIsGivenBack",
		in:     "fsm",
	},
	{
		name:   "position: a second comparison grants again",
		breaks: "a shortfall is given back twice",
		file:   "fsm/credit/shortfall.go",
		old:    "done := s.Returned",
		new:    "done := int64(0)",
		test:   "TestAfterARestoreEachCustomerIsWholeOrListed",
		in:     "fsm",
	},
	{
		name:   "position: a new refund hides a lost one",
		breaks: "a customer is worse off after a restore",
		file:   "fsm/credit_position.go",
		old:    "min(refunded, lostInAll) - repeated",
		new:    "min(refunded, lostInAll, repeated) - repeated",
		test:   "TestOnlyWhatTheRestoreHasLostIsGivenBack",
	},
	{
		name:   "position: a period is named after its budget",
		breaks: "a period is invoiced twice",
		file:   "fsm/plan_read.go",
		old:    `p.Series != "" && p.End > p.Start`,
		new:    "false",
		test:   "TestAPeriodsIDFollowsFromItsCustomerAndStart",
	},
	{
		name:   "position: only repeated sales are replayed",
		breaks: "a finished month loses its revenue",
		file:   "fsm/credit_repeat.go",
		old:    "c.HasRepeats || t.s.version() >= Version11",
		new:    "c.HasRepeats",
		test:   "TestAFinishedMonthKeepsItsRevenueThroughARestore",
	},
}
