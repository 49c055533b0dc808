package main

// localBugs make ordinary calls wait for another node, or fail where nodes are far apart.
var localBugs = []bug{
	{
		name:   "far: a repeated report draws again",
		breaks: "lost answers empty a bucket, and calls get a false 429",
		file:   "enforcer/rate/bucket.go",
		old:    "unseen := max(0, a.out-max(0, it.Got-it.Used-it.Back))",
		new:    "unseen := int64(0)",
		test:   "TestAReportThatIsRepeatedDrawsItsTokensOnce",
	},
	{
		name:   "far: timeouts ignore the distance",
		breaks: "calls that need the leader fail between regions",
		file:   "enforcer/peer.go",
		old:    "d + exchangeTrips*p.RoundTrip()",
		new:    "d",
		test:   "TestFarNodesDecideWhatOnlyTheLeaderKnows",
	},
	{
		name:   "N11: a node keeps less than one call",
		breaks: "most calls in the second half of a small budget wait for the leader",
		file:   "enforcer/lease_demand.go",
		old:    "min(saturate.Mul(2, n.avg), n.left/(n.nodes+2))",
		new:    "0",
		test:   "TestAsksAreForWhatWaitsAndForWhatIsLow",
	},
	{
		name:   "threshold: an older cluster goes by the live nodes",
		breaks: "replicas of two releases disagree",
		file:   "fsm/lease/lease.go",
		old:    "if roster.old(replay.BudgetsTightenSooner) {",
		new:    "if false {",
		test:   "TestABudgetStaysLeasedDownToOneCallForEachNode",
		in:     "fsm",
	},
	{
		name:   "slices: a budget that never resets keeps them",
		breaks: "more is freed after a lost machine, and can be spent twice",
		file:   "fsm/lease/slice.go",
		old:    "budget.Key.Start != 0 && budget.Credits == nil",
		new:    "true",
		test:   "TestOnlyABudgetThatResetsKeepsItsSlices",
	},
	{
		name:   "credits: slices beyond the free pool",
		breaks: "leases add up to more than the credits",
		file:   "fsm/lease/slice.go",
		old:    "min(slice-budget.LeaseOf(node), budget.Free())",
		new:    "slice-budget.LeaseOf(node)",
		test:   "TestATopUpGivesOnlyWhatIsFree",
	},
	{
		name:   "rate: an idle pool keeps a larger limit",
		breaks: "after a cut, calls get a false 429 for minutes",
		file:   "enforcer/rate/copy.go",
		old:    "p.Limit().Version < c.Limit.Version",
		new:    "false",
		test:   "TestAnIdleNodeKeepsOnlyItsShareOfALimitThatWasCut",
	},
}
