package main

// guessBugs let a guess refuse a call for good, or let a benchmark pass on checks that cost nothing.
var guessBugs = []bug{
	{
		name:   "guesses: a search that has waited does not halve",
		breaks: "small searches are refused while their budget is nearly untouched",
		file:   "client/transport_admission.go",
		old:    "g.waited && g.meter.LatestCallConfirmsUsualTools()",
		new:    "g.waited",
		test:   "TestTheUsualInputOfSearchesRefusesNoCallForGood",
		in:     "enforcer/gateway",
	},
	{
		name:   "guesses: a search halves after large ones",
		breaks: "a burst of large searches exceeds its limit",
		file:   "internal/modelcall/meter/tools.go",
		old:    "now.latestToolInput >= now.toolInput/2",
		new:    "now.latestToolInput > now.toolInput",
		test:   "TestTheUsualInputOfSearchesRefusesNoCallForGood",
		in:     "enforcer/gateway",
	},
	{
		name:   "guesses: the refusal of a search is final",
		breaks: "an SDK does not repeat a call that would be served",
		file:   "client/transport_refusal.go",
		old:    ", why.Detail == meter.LargeToolResults:",
		new:    ":",
		test:   "TestTheUsualInputOfSearchesRefusesNoCallForGood",
		in:     "enforcer/gateway",
	},
	{
		name:   "guesses: checks without a cost meet an objective",
		breaks: "a benchmark passes on credits that it has not used",
		file:   "bench/load_costless.go",
		old:    "rep.Ungoverned += calls",
		new:    "_ = rep",
		test:   "TestChecksWithoutACostDoNotPassOnBudgetsOfMoney",
	},
}
