package main

// invoiceBugs make an invoice bill or say something that is not true.
var invoiceBugs = []bug{
	{
		name:   "invoices: repricing replaces an adjusted cost",
		breaks: "a refund is billed again",
		file:   "fsm/ledger_correction.go",
		old:    `return e.costSetBy == schema.KindAdjust`,
		new:    `return false`,
		test:   "TestThreeMonthsOfInvoicesSumToWhatTheCallsCost",
		in:     "internal/test/producttest",
	},
	{
		name:   "invoices: late unpriced calls are not counted",
		breaks: "a call is invoiced at $0 without a choice",
		file:   "fsm/statement_unpriced.go",
		old:    `err != nil || head.Previous == ""`,
		new:    `true`,
		test:   "TestThreeMonthsOfInvoicesSumToWhatTheCallsCost",
		in:     "internal/test/producttest",
	},
	{
		name:   "invoices: a call counts as priced before it is repriced",
		breaks: "a call is invoiced at $0 without a choice",
		file:   "fsm/statement_unpriced.go",
		old:    `r.lacksCost(was) || r.Changes`,
		new:    `r.lacksCost(was)`,
		test:   "TestThreeMonthsOfInvoicesSumToWhatTheCallsCost",
		in:     "internal/test/producttest",
	},
	{
		name:   "invoices: a later price hides a project's unpriced calls",
		breaks: "a finalized invoice stops saying that it lacks calls",
		file:   "fsm/statement_unpriced.go",
		old:    `if seq > l.last {`,
		new:    `if false {`,
		test:   "TestThreeMonthsOfInvoicesSumToWhatTheCallsCost",
		in:     "internal/test/producttest",
	},
	{
		name:   "invoices: adjustments stand apart from their project",
		breaks: "a project has two amounts, and the buyer reads a reason",
		file:   "admin/statement/invoice.go",
		old:    `isInline := p.s.Invoice.InlineAdjustments`,
		new:    `isInline := false`,
		test:   "TestThreeMonthsOfInvoicesSumToWhatTheCallsCost",
		in:     "internal/test/producttest",
	},
}
