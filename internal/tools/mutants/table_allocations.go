package main

// allocationBugs take from a team what was set aside for it, or set aside too much.
var allocationBugs = []bug{
	{
		name:   "allocations: the rest of a balance ignores sales and debits",
		breaks: "after a debit, others spend what Sales was given",
		file:   "fsm/budget_allocation_balance.go",
		old:    `isFinal || !keepsLimit || !keepsPeriod`,
		new:    `isFinal || !keepsLimit && !keepsPeriod`,
		test:   "TestSalesHasItsPartOfAPlanThroughSalesAndRenewals",
		in:     "internal/test/producttest",
	},
	{
		name:   "allocations: the end of a period sets nothing aside",
		breaks: "others spend an allocation's new period",
		file:   "fsm/budget_raise.go",
		old:    `if r.terms.IsRestOfBalance() {`,
		new:    `if r.terms.IsRestOfBalance() && false {`,
		test:   "TestAnAllocationThatTheBalanceCoversIsNeverRefused",
		in:     "internal/test/producttest",
	},
	{
		name:   "allocations: a late event counts as covered",
		breaks: "a past period's usage comes out of what is set aside now",
		file:   "fsm/budget_allocation_guarantee.go",
		old:    `return start == present`,
		new:    `return start <= present`,
		test:   "TestAnAllocationThatTheBalanceCoversIsNeverRefused",
		in:     "internal/test/producttest",
	},
	{
		name:   "allocations: a first allocation is only a ceiling",
		breaks: "a team that was given $6 of $10 can spend nothing",
		file:   "fsm/budget_allocation_first.go",
		old:    "edit(num).SetGuarantee(guarantees[num])",
		new:    "edit(num).SetGuarantee(false)",
		test:   "TestSalesHasItsPartOfAPlanThroughSalesAndRenewals",
		in:     "internal/test/producttest",
	},
}
