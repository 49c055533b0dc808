package main

// safeDefaultBugs remove a rule that keeps a default from harming somebody.
var safeDefaultBugs = []bug{
	{
		name:   "trust: a trust with a key needs no claim",
		breaks: "another organization's token spends with the key",
		file:   "fsm/trust/command.go",
		old:    `x.CheckClaim(&f)`,
		new:    `_ = x`,
		test:   "TestANewOrEditedTrustWithAKeyNeedsAClaim",
		in:     "admin/trusted",
	},
	{
		name:   "2FA: a required app can be removed",
		breaks: "the password alone then adds a factor",
		file:   "fsm/people/factor.go",
		old:    `hadApp && err != nil`,
		new:    `hadApp && err != nil && false`,
		test:   "TestAnAccountMayRequireASecondFactor",
		in:     "admin/internal/routetest",
	},
	{
		name:   "demo: a forgotten demo answers beside a real provider",
		breaks: "a made-up response is charged at a real model's price",
		file:   "enforcer/gateway/aliases.go",
		old:    ` && !p.IsIdleAmong(all)`,
		new:    ``,
		test:   "TestDemoDoesNotStandInForARealProvider",
		in:     "enforcer/gateway",
	},
	{
		name:   "sellers: a self-hosted pattern fails over to a vendor",
		breaks: "a prompt for a local model leaves the company",
		file:   "enforcer/gateway/sellers.go",
		old:    `r.isNamed(),`,
		new:    `r.match == exactly,`,
		test:   "TestASelfHostedPatternKeepsItsModelsFromOtherProviders",
		in:     "enforcer/gateway",
	},
	{
		name:   "plans: strict mode is no restriction",
		breaks: "whoever sets budgets ends a strict plan",
		file:   "fsm/access/author.go",
		old:    ` && !isStrict &&`,
		new:    ` && (!isStrict || true) &&`,
		test:   "TestEachFieldOfAPolicyIsClassified",
		in:     "admin/internal/preview",
	},
}
