package main

// toolBugs are planted in the tag of a call's coding tool, and in the alert of a model's retirement.
var toolBugs = []bug{
	{
		name:   "tools: the tag takes one of a call's places",
		breaks: "a coding tool's call with eight tags is refused",
		file:   "fsm/schema/event_subjects.go",
		old:    `if string(other) != SubjectTool {`,
		new:    `if len(other) > 0 {`,
		test:   "TestTheToolTakesNoPlaceOfAnotherSubject",
		in:     "fsm/schema",
	},
	{
		name:   "retirements: a part's reader gets every key",
		breaks: "a project's admin reads the names of another project's keys",
		file:   "admin/internal/ops/alert_retirement.go",
		old:    `return isInPart && mayRead`,
		new:    `return isInPart || may != nil || !mayRead`,
		test:   "TestARetirementIsAnnouncedOnceWithTheReadersKeys",
		in:     "admin/internal/routetest",
	},
	{
		name:   "retirements: only the latest calls count",
		breaks: "a provider for failover retires its model unannounced",
		file:   "admin/internal/ops/alert_retirement_use.go",
		old:    `calls = append(calls, others...)`,
		new:    `_ = others`,
		test:   "TestARetirementIsFoundAtAProviderThatIsRarelyUsed",
		in:     "admin/internal/routetest",
	},
}
