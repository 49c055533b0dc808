package main

// logExportBugs make a log export send too much, lose records, or disagree with the ledger.
var logExportBugs = []bug{
	{
		name:   "export: privacy mode keeps the question",
		breaks: "a prompt leaves without consent",
		file:   "client/export/record.go",
		old:    `r.Question = ""`,
		new:    ``,
		test:   "TestEachCallIsExportedWithItsCostHoweverItEnds",
		in:     "internal/test/producttest",
	},
	{
		name:   "export: a record is priced when it is sent",
		breaks: "its cost differs from its ledger line's",
		file:   "client/export/cost.go",
		old:    ` At: e.At,`,
		new:    ``,
		test:   "TestEachCallIsExportedWithItsCostHoweverItEnds",
		in:     "internal/test/producttest",
	},
	{
		name:   "export: a full memory drops the newest record's queue",
		breaks: "a dead sink costs another its records",
		file:   "client/export/queue.go",
		old:    `other.bytes > largest.bytes {`,
		new:    `other.bytes < 0 {`,
		test:   "TestADeadSinkStaysWithinTheBoundAndCostsAnotherNothing",
	},
}
