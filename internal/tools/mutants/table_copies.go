package main

// copyBugs each remove a guard of the sealed history.
var copyBugs = []bug{
	{
		name:   "copies: a node votes before it has the history",
		breaks: "disks that are replaced in turn lose every sealed line",
		file:   "cluster/membership_promote.go",
		old:    " && l.hasHistory(name)\n",
		new:    "\n",
		test:   "TestANewNodeServesSealedLinesAndTheLastCopiesAreNotRemoved",
	},
	{
		name:   "copies: a stopped node may always be removed",
		breaks: "disks that are replaced in turn lose every sealed line",
		file:   "cluster/membership_history_guard.go",
		old:    "case r.AcceptLoss, len(loses)+len(weakens) == 0:",
		new:    "case r.AcceptLoss, len(weakens) == 0:",
		test:   "TestAStoppedNodeWithTheLastSoundCopyIsRemovedOnlyByAnOverride",
	},
	{
		name:   "copies: a removal relies on old hashes",
		breaks: "the last sound copy is thrown away",
		file:   "cluster/membership_history_guard.go",
		old:    "l.n.takeSurvey(ctx, listed, true)",
		new:    "l.n.takeSurvey(ctx, listed, false)",
		test:   "TestAStoppedNodeWithTheLastSoundCopyIsRemovedOnlyByAnOverride",
	},
	{
		name:   "copies: a node evicts what is damaged in the archive",
		breaks: "one flipped bit makes the nodes delete their sound copies",
		file:   "cluster/cache.go",
		old:    "s.Archive = copies.NotArchived",
		new:    "s.Archive = copies.Verified",
		test:   "TestNodesKeepTheirCopiesOfWhatIsDamagedInTheArchive",
	},
	{
		name:   "copies: a fetch leaves evictions to the rounds",
		breaks: "a long reader fills a disk that was sized for the cache",
		file:   "cluster/cache.go",
		old:    "if cache.mayEvictNow() {",
		new:    "if false {",
		test:   "TestReadersDoNotGrowTheCacheBeyondItsSize",
	},
	{
		name:   "copies: parked events count as a backlog",
		breaks: "a missing segment makes a node refuse new events",
		file:   "enforcer/ingest_backpressure.go",
		old:    "waiting-s.parking.count, share",
		new:    "waiting, share",
		test:   "TestParkedEventsAreKeptAndHoldUpNoOther",
	},
	{
		name:   "copies: the marker is written before every upload",
		breaks: "sealing stalls at a store that limits writes to one name",
		file:   "cluster/archive_owner.go",
		old:    "	case !marked:",
		new:    "	default:",
		test:   "TestTheMarkerIsWrittenOnce",
	},
}
