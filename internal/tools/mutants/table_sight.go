package main

const (
	sightTest   = "TestNoAnswerHasAnythingFromOutsideTheAskersPart"
	writesTest  = "TestNoWriteReachesOutsideTheActorsPart"
	capTest     = "TestATenantLiftsNoCapOfTheOperator"
	productTest = "internal/test/producttest"
)

// sightBugs show a caller what is outside their part, or let a tenant lift the operator's cap.
var sightBugs = []bug{
	{
		name:   "sight: a trial shows every budget that refuses it",
		breaks: "an extreme amount reads the company's total",
		file:   "admin/internal/keys/check_dry_run.go",
		old:    `if sight.Budget(r.Assignment) {`,
		new:    `if sight.Budget(r.Assignment) || !r.Allowed {`,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "sight: a move's preview shows a guest's limit",
		breaks: "a project's admin reads the limits of another project's team",
		file:   "admin/internal/preview/move.go",
		old:    `if !sight.Member(m, "member:read", "assignment:read") {`,
		new:    `if !sight.Member(m) {`,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "sight: an inherited policy is shown whole",
		breaks: "a customer reads barred addresses and other teams",
		file:   "admin/internal/api/permission_sight.go",
		old:    `if isReadable(s.account) || slices`,
		new:    `if !isReadable(s.account) || slices`,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "sight: a refusal names where a channel belongs",
		breaks: "a 403 tells another project's id",
		file:   "admin/internal/api/permission_sight.go",
		old:    `|| s.who.hasNamed(entity) {`,
		new:    `|| entity != "" {`,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "sight: the providers' tag is an ordinary one",
		breaks: "a customer lists the vendor's providers",
		file:   "admin/internal/api/permission_screen.go",
		old:    "name == schema.SubjectProvider",
		new:    `name == "none"`,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "sight: ledger:read overrides a view's capabilities",
		breaks: "a view of credits reads the vendor's costs",
		file:   "admin/internal/api/permission_screen.go",
		old:    `s.costs = s.calls && `,
		new:    `s.costs = s.calls || `,
		test:   sightTest,
		in:     productTest,
	},
	{
		name:   "part: a lead rules the whole of a shared member",
		breaks: "a lead signs out, or suspends, another project's member",
		file:   "fsm/people/part.go",
		old:    `if slices.ContainsFunc(m.keyGrants(), isOutside) {`,
		new:    `if slices.ContainsFunc(m.keyGrants()[:0], isOutside) {`,
		test:   writesTest,
		in:     productTest,
	},
	{
		name:   "part: a revocation reaches every key",
		breaks: "a project's admin destroys a key in another project",
		file:   "fsm/access/owner.go",
		old:    `case !at(k.Entity):`,
		new:    `case k.Entity == "":`,
		test:   writesTest,
		in:     productTest,
	},
	{
		name:   "part: a suspension leaves the roles",
		breaks: "a suspended member makes a new key there",
		file:   "fsm/people/member.go",
		old:    `r.Grants = m.UnsuspendedGrants()`,
		new:    `r.Grants = m.Grants`,
		test:   writesTest,
		in:     productTest,
	},
	{
		name:   "part: a shared member's limit is shown",
		breaks: "a lead reads what a member has spent in another project",
		file:   "admin/internal/api/permission_sight.go",
		old:    `case !s.MemberSpend(m), s.WorksElsewhere(m):`,
		new:    `case !s.MemberSpend(m):`,
		test:   writesTest,
		in:     productTest,
	},
	{
		name:   "operator's cap: a tenant may change it",
		breaks: "a tenant spends what the operator has not allowed",
		file:   "fsm/budget_provider.go",
		old:    `if !r.terms.OfOperator ||`,
		new:    `if r.terms.OfOperator ||`,
		test:   capTest,
		in:     productTest,
	},
	{
		name:   "operator's cap: the upgrade leaves it the tenant's",
		breaks: "a stored cap can be deleted by its tenant",
		file:   "fsm/budget_provider.go",
		old:    `a.OfOperator = true`,
		new:    `a.OfOperator = false`,
		test:   capTest,
		in:     productTest,
	},
}
