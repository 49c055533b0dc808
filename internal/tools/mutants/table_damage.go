package main

const (
	fallsBack    = "TestAStoreThatFallsBackLosesAtMostTheLastChange"
	shorterLog   = "TestANodeWhoseStateIsAheadElectsNoShorterLog"
	fillsAGap    = "TestSalvageFillsAGapOnlyWithEntriesOfTheSameHistory"
	cannotStart  = "TestALogThatRaftCannotStartFromIsRefused"
	wholeRecords = "TestAReaderGetsEveryWholeRecordOfADamagedFile"
)

// damageBugs make a damaged data directory lose more than it must, or lose it in silence.
var damageBugs = []bug{
	{
		name:   "damage: the salt is the store's newest transaction",
		breaks: "T6: one bit in bbolt's header costs the whole tail",
		file:   "cluster/logtail/store.go",
		old:    "s.named = salt\n\ts.isExposed = true",
		new:    "s.named = salt\n\ts.isExposed = false",
		test:   fallsBack,
	},
	{
		name:   "damage: a move is the store's newest transaction",
		breaks: "T6: one bit in bbolt's header costs a generation",
		file:   "cluster/logtail/store.go",
		old:    "s.isExposed = true\n\tif !hadRecords {",
		new:    "if !hadRecords {",
		test:   fallsBack,
	},
	{
		name:   "damage: a truncation is the store's newest transaction",
		breaks: "T6: a deposed leader's entries return behind the new ones",
		file:   "cluster/logtail/store.go",
		old:    "s.isExposed = true\n\tif err := change()",
		new:    "if err := change()",
		test:   fallsBack,
	},
	{
		name:   "damage: a tail whose salt is lost is deleted",
		breaks: "T5: one bit in a key of bbolt silently costs the whole tail",
		file:   "cluster/logtail/store.go",
		old:    `if len(s.named) == 0 && len(tail) == 0 {`,
		new:    `if len(s.named) == 0 {`,
		test:   "TestDamageIsRefusedOrHarmless",
	},
	{
		name:   "damage: a reader stops at a damaged record",
		breaks: "salvage loses the whole records behind it",
		file:   "cluster/logtail/record.go",
		old:    `entries, run = append(entries, run...), nil`,
		new:    `break`,
		test:   wholeRecords,
	},
	{
		name:   "damage: the only node leads with a state ahead of its log",
		breaks: "a revocation is confirmed and skipped",
		file:   "cluster/state_ahead.go",
		old:    `entries[0].Index <= l.floor.at.Index && l.leads()`,
		new:    `false`,
		test:   "TestTheOnlyNodeDoesNotLeadWithAStateAheadOfItsLog",
	},
	{
		name:   "damage: a node votes for a log that ends before its state",
		breaks: "a leader overwrites committed entries",
		file:   "cluster/membership_reused_name.go",
		old:    `t.checkFloor(rpc.Command)`,
		new:    `nil`,
		test:   shorterLog,
	},
	{
		name:   "damage: a node stands for election with a state ahead of its log",
		breaks: "a damaged node deposes leaders, and wins votes",
		file:   "cluster/membership_reused_name.go",
		old:    `if t.floor.isAbove(req) {`,
		new:    `if false {`,
		test:   shorterLog,
	},
	{
		name:   "damage: a follower refuses the entries that its state has",
		breaks: "a node that a healthy majority could repair ends",
		file:   "cluster/state_ahead.go",
		old:    ` && l.leads()`,
		new:    ``,
		test:   "TestANodeWhoseStateIsAheadCatchesUpWithAHealthyMajority",
	},
	{
		name:   "damage: a log without its term is accepted",
		breaks: "a node votes twice in a term",
		file:   "cluster/raft.go",
		old:    `case term < end.Term:`,
		new:    `case false:`,
		test:   cannotStart,
	},
	{
		name:   "damage: salvage fills a gap with a deposed leader's entry",
		breaks: "the backup has a write that was never committed, in place of one that was",
		file:   "cluster/salvage_disk.go",
		old:    `agrees := later != nil && later.Term == next.Term`,
		new:    `agrees := later != nil`,
		test:   fillsAGap,
	},
	{
		name:   "damage: salvage passes over a gap",
		breaks: "an acknowledged write is lost in silence",
		file:   "cluster/salvage.go",
		old:    `case l == nil && i < before:`,
		new:    `case false:`,
		test:   fillsAGap,
	},
	{
		name:   "damage: a JSON file's sum is not compared",
		breaks: "a node starts with another number, or another configuration",
		file:   "cluster/seal.go",
		old:    `!bytes.Equal(b, withSum(b[:at]))`,
		new:    `false`,
		test:   "TestAnyBitOfAJSONFileIsRefusedOrHarmless",
	},
	{
		name:   "damage: a manifest that has lost records is accepted",
		breaks: "the state opens without writes from its middle",
		file:   "internal/walfs/manifest.go",
		old:    `first > last+1 {`,
		new:    `first < last {`,
		test:   "TestADamagedManifestIsRefusedOrLosesNothing",
	},
}
