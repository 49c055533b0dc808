package main

// ledgerPageBugs make the ledger's list or its total say something that is not true.
var ledgerPageBugs = []bug{
	{
		name:   "ledger: a page by time ends once it is full",
		breaks: "a late call is missing from the list",
		file:   "fsm/ledger/query_time.go",
		old:    ` && q.compare(q.found[q.limit], start) <= 0`,
		new:    ``,
		test:   "TestPagesByTimeHaveEachLineOnceAndInOrder",
		in:     "fsm",
	},
	{
		name:   "ledger: a total counts corrections as calls",
		breaks: "the ledger shows more calls than were made",
		file:   "admin/internal/ledger/line_total.go",
		old:    `events += lines * l.EventDelta()`,
		new:    `events += lines`,
		test:   "TestTheLedgersTotalCoversTheFilterWithCorrections",
		in:     "admin/internal/routetest",
	},
}
