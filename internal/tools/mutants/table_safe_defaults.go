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
}
