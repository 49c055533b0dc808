package main

// stopBugs keep people from hearing that calls stop, or tell them twice.
var stopBugs = []bug{
	{
		name:   "stops: a cut lets budget.exhausted come again",
		breaks: "people hear twice of one stop",
		file:   "fsm/alert_exhausted.go",
		old:    `is.Level > was.Level &&`,
		new:    `is.Level != was.Level &&`,
		test:   "TestRefusalsAndTheLimitShareOneAlertUntilTheLimitRises",
		in:     "fsm",
	},
	{
		name:   "stops: a rest has no alert",
		breaks: "a vendor does not hear that only a pack would help",
		file:   "fsm/alert_exhausted.go",
		old:    `if isUsedUp && `,
		new:    `if isUsedUp && false && `,
		test:   "TestARestThatStopsCallsIsToldOnceInEachPeriod",
		in:     "internal/test/producttest",
	},
	{
		name:   "stops: the threshold 100 comes twice",
		breaks: "a channel hears twice of one stop",
		file:   "fsm/notice/channel.go",
		old:    `case a.Budget.RepeatsFull:`,
		new:    `case a.Budget.RepeatsFull && false:`,
		test:   "TestAChannelOfThresholdsHearsOfAStopOnce",
		in:     "internal/test/producttest",
	},
	{
		name:   "stops: a preview does not see a rest",
		breaks: "a write stops everybody without an allocation, and does not warn",
		file:   "fsm/machine_sandbox.go",
		old:    `rest := v.Rest(a); rest != nil {`,
		new:    `rest := v.Rest(a); rest != nil && false {`,
		test:   "TestTheCallersThatAWriteStopsAreThoseThatItsPreviewNames",
		in:     "internal/test/producttest",
	},
}
