package main

// backendBugs break a sign-up, or widen a backend token.
var backendBugs = []bug{
	{
		name:   "backend: a decision shows the company's own budgets",
		breaks: "a vendor's service reads any team's limit and spend from a check",
		file:   "enforcer/check_conceal.go",
		old:    "if at >= 0 && fromTypedCustomer(chain[at:]) != nil {",
		new:    "if at >= 0 {",
		test:   "TestABackendTokenReadsNoBudgetOutsideCustomersInADecision",
	},
	{
		name:   "backend: the token reaches the company's own teams",
		breaks: "a vendor's service reads and changes what is outside customers",
		file:   "fsm/people/judge.go",
		old:    "if r.OfCustomers && !slices.ContainsFunc(path, isCustomer) {",
		new:    "if false {",
		test:   "TestABackendTokenManagesCustomersAndNothingElse",
		in:     "admin/internal/routetest",
	},
	{
		name:   "backend: the tree counts the account's budgets",
		breaks: "a customer's usage page shows what remains of the vendor's own budget",
		file:   "admin/internal/api/permission_fence.go",
		old:    "return !people.IsInCustomer(v, account, entity)",
		new:    "return !people.IsInCustomer(v, account, entity) && false",
		test:   "TestABackendTokenLearnsNoBudgetAboveItsCustomers",
		in:     "admin/internal/routetest",
	},
	{
		name:   "backend: a sign-up judges an existing entity as a new one",
		breaks: "a vendor's service gives a plan to the company's own team",
		file:   "admin/internal/accounts/entity_sign_up.go",
		old:    "exists = v.Entity(in.Account, in.ID) != nil",
		new:    "exists = false",
		test:   "TestASignUpLeavesAloneATeamThatTakesItsIDMeanwhile",
		in:     "admin/internal/routetest",
	},
	{
		name:   "backend: a sign-up gives no plan",
		breaks: "a new customer has no limit",
		file:   "fsm/entity_sync.go",
		old:    "t.putPlan(tn, c.Plan, c.Borrowed)",
		new:    "_ = c.Borrowed",
		test:   "TestASignUpIsOneCallThatIsSafeToRepeat",
		in:     "admin/internal/routetest",
	},
}
