package main

// roundBugs break the rules by which events share entries, and checks share writes to the journal.
var roundBugs = []bug{
	{
		name:   "rounds: a lone caller waits",
		breaks: "every settlement at a quiet node takes a window longer",
		file:   "internal/gather/round.go",
		old:    "if senders >= r.crowd {",
		new:    "if senders > r.crowd {",
		test:   "TestALoneCallerNeverWaitsForOthers",
		in:     "enforcer",
	},
	{
		name:   "rounds: a part is done only with the leader's answer",
		breaks: "a lone caller's next request counts as a second caller",
		file:   "enforcer/outbox_ship.go",
		old:    "s.endPart(sh.part, now)\n",
		new:    "",
		test:   "TestALoneCallerNeverWaitsForOthers",
	},
	{
		name:   "rounds: a request for a lease waits for events",
		breaks: "a check takes a window longer",
		file:   "cluster/batch.go",
		old:    "if b.quick > 0 || b.bytes >= maxBatchBytes {",
		new:    "if b.bytes >= maxBatchBytes {",
		test:   "TestSingleEventsAreGatheredButNoAskAndNoLoneCallerWaits",
	},
	{
		name:   "journal: a list forgets the error of an earlier write",
		breaks: "a reservation is answered that a crash would lose",
		file:   "enforcer/journal/list.go",
		old:    "cmp.Or(l.err, j.await(l.group))",
		new:    "cmp.Or(j.await(l.group))",
		test:   "TestAListFailsIfAnotherCallersWriteHasLostItsRecords",
	},
}
