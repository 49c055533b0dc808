package main

// defaultBugs are planted in default budgets and subjects.
var defaultBugs = []bug{
	{
		name:   "defaults: a call is decided while its entity is behind",
		breaks: "INV5: a newcomer has no budget, and a cut of the default does not count",
		file:   "enforcer/check_levels.go",
		old:    "		at.ready = behind\n",
		new:    "		at.ready = 0\n",
		test:   "TestAFirstCallTakesOneEntry",
	},
	{
		name:   "defaults: a call is decided before the slots have the new limit",
		breaks: "INV5: a call passes by the old limit after the cut was answered",
		file:   "enforcer/check_levels.go",
		old:    "at.ready = v.Index()",
		new:    "at.ready = 0",
		test:   "TestACutOfADefaultCountsBeforeTheSlotsShowIt",
	},
	{
		name:   "defaults: a change does not reach compiled levels",
		breaks: "INV5: known spenders keep the old limit",
		file:   "fsm/budget_default.go",
		old:    "	t.changes.account(tn.ID)\n",
		new:    "",
		test:   "TestAChangedDefaultAppliesToTheNextCall",
		in:     "enforcer",
	},
	{
		name:   "defaults: an early event does not wait for its subject's budget",
		breaks: "the event charges nothing to the subject, which can spend that again",
		file:   "enforcer/ingest_early.go",
		old:    "if err == nil && len(behind) > 0 {",
		new:    "if err == nil && len(behind) > 1<<20 {",
		test:   "TestAnEventIsAFirstCallAlsoWithoutALeader",
	},
	{
		name:   "defaults: an idle value is forgotten under a reservation",
		breaks: "its next call gets a whole budget beside the one that is held",
		file:   "enforcer/check_subjects.go",
		old:    "case value.IdleFrom <= now || v.Behind(ap.id, sp):",
		new:    "case v.Behind(ap.id, sp):",
		test:   "TestACallKeepsAnIdleValue",
	},
	{
		name:   "defaults: a value is forgotten in a period in which it has spent",
		breaks: "it spends its limit twice",
		file:   "fsm/budget_subject.go",
		old:    "if b.Used > 0 &&",
		new:    "if false &&",
		test:   "TestAValueIsKeptWhileItsSpendOrItsExceptionCounts",
	},
}
