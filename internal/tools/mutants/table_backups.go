package main

// backupBugs each let a backup, a restore or a lost segment cost more than it must.
var backupBugs = []bug{
	{
		name:   "backup: a shared file is trusted by its name and size",
		breaks: "one changed bit voids every backup, and the next reports success",
		file:   "cluster/backup/checksums.go",
		old:    "case found != f.sum.hash:",
		new:    "case found != f.sum.hash && false:",
		test:   "TestABackupRepairsTheFilesThatItShares",
	},
	{
		name:   "backup: a restore ignores its archive",
		breaks: "a restore needs the whole history on one node's disk",
		file:   "cmd/bursar/recovery/restore.go",
		old:    `"restoring", r.restoreWithArchive)`,
		new:    `"restoring", r.restoreToDisk)`,
		test:   "TestARestoreIntoAnArchiveNeedsNoDiskForHistoryAndLetsTheNodeStartFirst",
	},
	{
		name:   "backup: a lost segment fails it",
		breaks: "backups and salvage fail for good",
		file:   "fsm/store/backup.go",
		old:    "errors.Is(err, segment.ErrLost) {",
		new:    "errors.Is(err, io.EOF) {",
		test:   "TestABackupGoesOnWithoutALostSegmentButNotThroughAnOutage",
		in:     "fsm",
	},
	{
		name:   "backup: a write-off leaves its time open",
		breaks: "an event of a lost segment counts again",
		file:   "fsm/schema/mark.go",
		old:    "; someForgotten {",
		new:    "; someForgotten && false {",
		test:   "TestAWriteOffIsStatedAndChargesNothingTwice",
		in:     "fsm",
	},
}
