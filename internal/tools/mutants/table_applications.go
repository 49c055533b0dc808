package main

// applicationBugs let an application that checks its own calls pass a spent budget, or lose usage.
var applicationBugs = []bug{
	{
		name:   "unknown cost: nothing left is enough",
		breaks: "a check without usage passes a spent budget",
		file:   "enforcer/check_unknown.go",
		old:    "t.slot.Remaining() <= 0",
		new:    "t.slot.Remaining() < 0",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "unknown cost: a free model needs money",
		breaks: "a spent budget refuses calls that cost nothing",
		file:   "enforcer/check_unknown.go",
		old:    "case cost.Free, cost.Nano > 0:",
		new:    "case cost.Nano > 0:",
		test:   "TestAnUnknownAmountNeedsSomethingLeft",
	},
	{
		name:   "commit: an unconfirmed event is not queued",
		breaks: "a user who closes the page is not charged",
		file:   "client/reservation_queue.go",
		old:    "case !r.queued:",
		new:    "case r.queued:",
		test:   "TestUnconfirmedCommitsReachTheLedgerOnceWhileTheClientIsOpen",
	},
}
