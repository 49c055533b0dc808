package main

// authorityBugs let a key spend what is not its own, or a role undo what was set from above.
var authorityBugs = []bug{
	{
		name:   "authority: nodes do not hear of a suspension",
		breaks: "a suspended member goes on spending through an application",
		file:   "fsm/people/member.go",
		old:    "if old.isStopped() != m.isStopped() {",
		new:    "if false {",
		test:   "TestACallThatNamesASuspendedOrRemovedMemberIsRefused",
		in:     "enforcer",
	},
	{
		name:   "authority: a prepaid key charges whom it names",
		breaks: "one customer spends another's credits",
		file:   "enforcer/check_named.go",
		old:    "return !sc.prepaidApartFrom(e, from)",
		new:    "return true",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "authority: named_entities refuses nothing",
		breaks: "a call that names a stranger passes",
		file:   "enforcer/check_named.go",
		old:    "sc.namesRefusedBy = enforced",
		new:    "sc.namesRefusedBy = nil",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "authority: an entity's own admin removes any binding",
		breaks: "a project admin picks a larger plan",
		file:   "admin/internal/api/permission_binding.go",
		old:    "from := chain[b.Rank(chain):]",
		new:    "from := chain[0*b.Rank(chain):]",
		test:   "TestScripts",
		in:     "internal/test/producttest",
	},
	{
		name:   "authority: an entity that returns to a plan starts at zero",
		breaks: "the period's limit is spent twice",
		file:   "fsm/budget_put.go",
		old:    "	t.leavePlan(r, a)\n",
		new:    "",
		test:   "TestReturningToAPlanKeepsItsUsage",
		in:     "admin/internal/routetest",
	},
	{
		name:   "authority: a stream keeps what it has reserved ahead",
		breaks: "a call is refused while money is left",
		file:   "enforcer/reservation_shrink.go",
		old:    "min(holds[i].Amount, need)",
		new:    "max(holds[i].Amount, need)",
		test:   "TestAReservationAheadRefusesNobody",
		in:     "internal/test/producttest",
	},
}
