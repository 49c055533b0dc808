package main

// silenceBugs break the rules by which a silent node's leases are freed.
var silenceBugs = []bug{
	{
		name:   "silence: a new leader goes by the time of the death",
		breaks: "an earlier leader may have let the node grant until the election",
		file:   "cluster/membership_silence.go",
		old:    "if watch.look(now) < wait {",
		new:    "if watch.look(now) < 0 {",
		test:   "TestEachLeaderWatchesASilenceForTheWholeWait",
	},
	{
		name:   "silence: a pause counts as watching",
		breaks: "a node that tried in vain to reach the leader loses its leases",
		file:   "cluster/membership_silence.go",
		old:    "now.Sub(w.lastLook) > maxWatchGap",
		new:    "w.lastLook.IsZero()",
		test:   "TestAPauseOfTheLeaderBeginsItsWatchAnew",
	},
	{
		name:   "silence: a dead node that was answered is freed",
		breaks: "its new reservations are given out again",
		file:   "cluster/membership_silence.go",
		old:    "now.Add(-wait))",
		new:    "now)",
		test:   "TestAnAnswerToADeadNodeBeginsItsWaitAnew",
	},
	{
		name:   "silence: a fenced node is answered",
		breaks: "it grants from leases that the next entry frees",
		file:   "cluster/boots.go",
		old:    "if x.isFenced {",
		new:    "if false {",
		test:   "TestAnAnswerToADeadNodeBeginsItsWaitAnew",
	},
	{
		name:   "silence: only a node's first silence frees its leases",
		breaks: "small budgets get 503 after its next death",
		file:   "fsm/node_silence.go",
		old:    "n.FreedAll = false",
		new:    "n.Freed = false",
		test:   "TestASilentNodeLosesItsLeasesAndReturnsAsAMember",
	},
	{
		name:   "silence: freed before cluster version 14",
		breaks: "replicas of the last release keep the leases",
		file:   "fsm/schema/node.go",
		old:    "n.DeadAt != 0 && !s.ClusterVersion().Old(replay.OnlyRemovalsFreeLeases)",
		new:    "n.DeadAt != 0",
		test:   "TestADeathStartsTheWaitToFreeLeasesFromVersion14On",
		in:     "fsm",
	},
}
