// Package simulation runs whole clusters in virtual time and looks for broken promises.
//
// Three nodes (sometimes five) run in one testing/synctest bubble: raft over
// internal/test/memnet, the state machine and the outbox on crashable file systems in
// memory, the enforcer with its journal, and the data plane's HTTP handler. What
// replaces the real world is the network, the disks, the clock and the kernel's
// boot id; everything else is the code that cmd/bursar runs, wired in the same order.
//
// One seed decides the shape of the cluster, what goes wrong and when, and what
// clients and administrators do. An oracle that knows only the callers' side checks
// every answer, and after every step that no node could grant more than there is.
// At the end everything is healed and the books must close exactly.
//
//	world.go      one run: what there is, in what order    scenario.go  what a seed decides
//	host.go       a machine and the process on it          disk.go      its disk, and what it can do to it
//	raftlog.go    raft's log on that disk                  network.go   links, and what can happen to them
//	chaos.go      what goes wrong                          admin.go     limits, entities, tokens, nodes
//	client.go     callers                                  http.go      their requests
//	rates.go      calls that a policy counts               keys.go      API keys that are made and revoked
//	alerts.go     alerts, which nobody gets twice
//	careful.go    callers who do more than they have to    busy.go      a node that gets a third of its time
//	oracle.go     what may be true                         budget.go    what callers know of a budget
//	replicas.go   comparing nodes                          finale.go    healing, and the closing of the books
//	raises.go     limits that are raised for a while    defaults.go  a limit that a default gives
//	sum.go        no room is out twice, after every step   ledger.go    when events are settled
//	lapse.go      events that are recorded on expiry       late.go      a limit that is written in mid-run
//	long.go       runs of ten minutes                      grow.go      holds that grow
//	facts.go      what administrators have changed         stats.go    totals
//	sealing.go    lines that are sealed at once, and an archive that fails
//	replace.go    a node that goes for good, and is replaced without help
//	silence.go    a node that returns at about the time when its leases are freed
//	neighbours.go  copied disks, new addresses, slow links  guest.go     their judges; planned stops
//	healed.go     idle customers, on whom no fault may leave a mark
//	history.go    what happened, for whoever reads a failure
//	dice.go       choices from the seed                    chatter.go   more log entries than callers explain
//
// # What is and is not repeated by a seed
//
// Every choice of chaos, administrators and clients comes from the seed. The order
// in which goroutines run at one instant of virtual time does not, nor do the random
// numbers that raft and Go's runtime draw for themselves. A seed is therefore a
// scenario, not a recording: a failure may need some runs of its seed to show
// again, and its history is written to a file for that reason.
//
// # What is not simulated
//
// Timers run at one speed on all nodes, which share the bubble's clock. Only the time of day
// differs, between nodes and between clients. A link is a
// TCP connection, so a lost packet is a stall and then a reset; a message is seen
// twice when a caller repeats one whose answer was lost; messages overtake each other
// on different connections, and when the delay of a link changes between them. A full disk
// under raft's log or a database ends the process at once, and the failing write
// with it, and so does the world when a disk hangs: that the nodes do so by themselves is
// tested in the packages that own the files.
package simulation
