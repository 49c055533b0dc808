package main

// positionBugs break what keeps a customer whole through a restore.
var positionBugs = []bug{
	{
		name:   "position: calls since count as a shortfall",
		breaks: "a customer gets its calls for nothing",
		file:   "fsm/credit/shortfall.go",
		old:    "taken := since.Calls + since.Debited",
		new:    "taken := since.Debited",
		test:   "TestAShortfallCountsLaterCallsAndSalesBack",
	},
	{
		name:   "position: a sale since hides a shortfall",
		breaks: "a customer is worse off after a restore",
		file:   "fsm/credit/shortfall.go",
		old:    "then -= grant.Granted - grant.Expired - grant.Voided",
		new:    "then -= 0",
		test:   "TestAShortfallCountsLaterCallsAndSalesBack",
	},
	{
		name:   "position: a second comparison grants again",
		breaks: "a shortfall is given back twice",
		file:   "fsm/credit/shortfall.go",
		old:    "returned := shortfall.Returned",
		new:    "returned := int64(0)",
		test:   "TestAShortfallCountsLaterCallsAndSalesBack",
	},
	{
		name:   "position: a new refund hides a lost one",
		breaks: "a customer is worse off after a restore",
		file:   "fsm/credit_position_activity.go",
		old:    "min(refunds.Amount, refunds.Lost) - refunds.Repeated",
		new:    "0",
		test:   "TestOnlyWhatTheRestoreHasLostIsGivenBack",
	},
	{
		name:   "position: a new refund to expired credits is given back",
		breaks: "a customer gains credits by a restore, and is not listed",
		file:   "fsm/credit/position_refund.go",
		old:    "if i >= 0 && position.hadLost(",
		new:    "if false && position.hadLost(",
		test:   "TestANewRefundOfExpiredCreditsIsNoShortfall",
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
		old:    "c.HasRepeats || !t.old(replay.RestoresReplayOnlyRepeats)",
		new:    "c.HasRepeats || t.old(replay.RestoresReplayOnlyRepeats) && false",
		test:   "TestAFinishedMonthKeepsItsRevenueThroughARestore",
	},
}
