// Package cluster makes a process a node of the cluster: raft and requests over the peer port
// (package peer), gossip, boots, membership, and the waiting that makes writes and reads linearizable.
// DESIGN.md explains each of these.
//
// It is not for: HTTP, JSON, or what commands mean. Package backup keeps backups, and the archive's files,
// in a directory or a bucket.
//
// # Map
//
//	node.go       a node's life: Open, Failed, Close     config.go     Config, and its defaults
//	identity.go   whose a data directory is              status.go     what the API and metrics show
//
//	methods.go    the requests between nodes             lane.go       which of them wait for each other
//	directory.go  names to addresses                     version.go    the cluster version, and who may join
//	warm.go       connections before they are needed     errors.go
//
//	raft.go       starting raft                          raft_fsm.go   raft's view of fsm.Machine
//	logstore.go   the disk watchdog                      snapshot.go   metadata here, state streamed
//	notice.go     followers told of a commit at once     awake.go      timers that ignore pauses
//	vote.go       votes of nodes that missed a join      snapshot_stall.go  a sender that falls silent
//	vote_store.go  a vote that no crash can tear         heartbeat.go  heartbeats that do not race with raft's loop
//	apply.go      one entry through raft                 log.go        raft's and memberlist's logs to slog
//	seal.go       checksums in a node's files            bolt_check.go  the pages of a bbolt file
//	raft_log.go   warnings of raft that are normal       committer.go  the state's commits and flushes
//	log_size.go   a bound on the size of the log         snapshot_seam.go  requests that a snapshot covers
//	parking.go    no empty requests while idle           heartbeat_pace.go  heartbeats on a shared tick
//	log_repeats.go  one line for a trouble that lasts     append_size.go  large requests in pieces
//	snapshot_tail.go  old entries below a received snapshot
//	log_hold.go   entries kept for a follower that gets a snapshot
//	scrub.go      deleted data off this node's disk       bolt_rewrite.go  raft's file without its free pages
//	scrub_turn.go  one node after the other
//	state_ahead.go  a log that ends before the state does
//	log_format.go  logs of a newer program, and of the first release
//
//	leader.go     a term as leader                       boots.go      when each node was heard
//	propose.go    a command to the leader and back       everyone.go   waiting for every live node
//	batch.go      many parts, one entry                  reconcile.go  what nodes send all the time
//	verify.go     proof that this node still leads       barrier.go    linearizable reads
//	rates.go      the buckets of rate limits             confirm.go    which answers count for that proof
//	rates_stopped.go  the permits of stopped nodes, from their rows
//	guesses.go    wrong passwords and codes, counted by the leader
//
//	sealing.go    ledger lines into segments, by the leader  aging.go      old IDs, sums, audit entries and budgets
//	segments.go   files read from other nodes            archive.go    uploads to the archive, by the leader
//	holdings.go   the copies that this node has verified  survey.go    the copies of all nodes, and the status
//	repair.go     each node's files, checked and fetched  cache.go     eviction of archived files
//	cache_state.go  what the cache holds, in the order of eviction
//	purge.go      deleted accounts out of the state and the archive, by the leader
//	archive_owner.go  which cluster an archive belongs to
//	archive_roll_call.go  whether that cluster still runs
//	archive_check.go  the archive compared with the list, and reread
//
//	membership_nodes.go       the nodes, from the replica
//	membership_discover.go    finding other nodes             gossip*.go   memberlist, and whom it calls
//	membership_bootstrap.go   forming a cluster, once         transfer.go  handing leadership over
//	membership_join.go, membership_promote.go, membership_remove.go
//	membership_unreached.go   why other nodes do not answer
//	membership_replace.go     a new node in a dead one's place
//	membership_silence.go     freeing the leases of a node that stays silent
//	membership_process.go     which process a node is; copies of its disk
//	membership_reused_name.go    a new node with the name of a removed one
//	membership_history_guard.go  votes and removals that wait for copies
//
//	restore_archive.go    the archive of a restored cluster
//	restore.go    a cluster from a backup                salvage*.go   a backup from the disks that are left
//	checksum.go   replicas compared                      disk_speed.go  disks compared; a slow leader hands over
//	clock.go      clocks compared; who may stamp an entry
//	version_*.go       releases that are too old for a rolling upgrade
//	late.go       parts that depend on each other in a circle
package cluster
