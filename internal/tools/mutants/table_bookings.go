package main

// bookingBugs are planted in vendors' bills and manual entries.
var bookingBugs = []bug{
	{
		name:   "bookings: an overtaken import goes on",
		breaks: "a bill counts twice",
		file:   "fsm/costreport/bill.go",
		old:    "s.Bill(name).Step != x.After",
		new:    "false",
		test:   "TestTheLedgerEqualsTheLatestBills",
		in:     "admin/internal/routetest",
	},
	{
		name:   "bookings: one report corrects another",
		breaks: "a second workspace erases the first",
		file:   "admin/internal/ledger/booking_import_plan.go",
		old:    " || b.Provider != x.bill.Name.ID",
		new:    "",
		test:   "TestTheLedgerEqualsTheLatestBills",
		in:     "admin/internal/routetest",
	},
	{
		name:   "bookings: a lump counts on its first day",
		breaks: "a daily budget falsely denies",
		file:   "fsm/ledger_booking_budgets.go",
		old:    "last < end &&",
		new:    "min(first, last) < end &&",
		test:   "TestBillsAndEntriesCountThroughAYear",
		in:     "internal/test/producttest",
	},
	{
		name:   "bookings: a refund forgets what it could not relieve",
		breaks: "its reversal charges what was never spent",
		file:   "fsm/ledger_booking_budgets.go",
		old:    "saturate.Sub(c.Amount, due)",
		new:    "0",
		test:   "TestBillsAndEntriesCountThroughAYear",
		in:     "internal/test/producttest",
	},
	{
		name:   "bookings: a revision relieves every budget",
		breaks: "a budget gets back what it has not counted",
		file:   "fsm/ledger_booking_budgets.go",
		old:    "undoes(sum, by)",
		new:    "undoes(sum, by) && sum == 0",
		test:   "TestBillsAndEntriesCountThroughAYear",
		in:     "internal/test/producttest",
	},
}
