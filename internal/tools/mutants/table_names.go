package main

// nameBugs let raft mistake a new node for the removed one whose name it has, or the reverse.
var nameBugs = []bug{
	{
		name:   "reused name: the new node votes for a log from before the removal",
		breaks: "a node that missed the removal is elected beside the leader: budgets are spent twice, and events are lost",
		file:   "cluster/membership_join.go",
		old:    "\tn.raft.joined.set(n.identity.get().Joined)\n",
		new:    "",
		test:   "TestNewNodesWithOldNamesElectNoNodeThatMissedTheRemovals",
	},
	{
		name:   "reused name: raft dials the removed node",
		breaks: "two processes vote under one name, and can elect two leaders",
		file:   "cluster/node.go",
		old:    "\tn.port.Current = n.checkCurrent\n",
		new:    "",
		test:   "TestARemovedNodeThatStillRunsIsNotTakenForItsSuccessor",
	},
	{
		name:   "reused name: the new node reads the removal as its own",
		breaks: "a node that replaces a lost one ends while it catches up",
		file:   "cluster/membership_nodes.go",
		old:    "if n.removedIn(now) {",
		new:    "if now.wasRemoved(n.cfg.Name) {",
		test:   "TestANewNodeReadsOfTheRemovalOfItsNameAndGoesOn",
	},
}
