package main

// attentionBugs sign people out, or show them the wrong problems and requests.
var attentionBugs = []bug{
	{
		name:   "attention: a node that is behind refuses what it does not know",
		breaks: "a restart signs open consoles out",
		file:   "admin/internal/api/state.go",
		old:    "if a.ready == nil || a.ready() == nil {",
		new:    "if true {",
		test:   "TestANodeThatIsBehindSignsNobodyOut",
		in:     "admin",
	},
	{
		name:   "attention: a refusal outlives its limit",
		breaks: "the Overview shows an old limit beside the new one",
		file:   "admin/internal/attention/refusal.go",
		old:    " && decision.Denied.Limit == p.DeniedBy.Limit",
		new:    "",
		test:   "TestABudgetsRefusalStaysOnlyWhileTheCallWouldBeRefusedAgain",
		in:     "admin/internal/routetest",
	},
	{
		name:   "attention: any role gives a new hire a lead",
		breaks: "a lead raises the budgets of another team's members",
		file:   "fsm/request/approvers.go",
		old:    "return []string{team}",
		new:    "return []string{team, m.Grants[len(m.Grants)-1].Entity}",
		test:   "TestTheLeadOfANewHireWithoutAKeyDecidesTheirRequest",
		in:     "admin/internal/routetest",
	},
}
