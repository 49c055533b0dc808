// Package enforcer decides calls on one node. It answers checks from memory, keeps reservations,
// accepts events into a durable outbox, and runs the node's half of the lease protocol.
//
// A node may give out only what it has leased of a budget. A call is refused only on a proof that
// the whole cluster has no room; what cannot be proven in time is ErrUnavailable. DESIGN.md has the
// invariants and why they hold.
//
// It is not for: consensus (Peers reaches the cluster), HTTP (package server), the control plane,
// or how much a node may lease (package fsm decides that).
//
// # A check, in the order in which it is decided
//
//	check.go, check_call.go, ask.go  reads the call, and asks its key, policies and budgets in turn
//	check_key.go, limit.go          which API key it shows; what its rate limits say
//	check_policy.go, ratelimit.go      the policies of a level, and their rate limits
//	check_owner.go                  whose the call is: members' keys and child keys
//	check_levels.go, check_match.go         the entity's levels, and the assignments that the call charges
//	named.go                  what a named entity may loosen
//	allocation.go             whether a call has an allocation from a pool
//	check_lookup.go                 finding a name without a lock
//	check_defaults.go, check_subjects.go    default budgets at a spender's first call; the levels of subjects
//	check_credits.go                credit grants that are due to renew or expire
//	check_derived.go                what a call uses of a capability that is derived from cost
//	check_models.go                 what a call charges a budget for some models
//	price.go, price_check.go, price_quote.go           what an event, a check and a quote cost
//	price_missing.go               a model without a price under a hard budget in dollars
//	check_decide.go                 grants on the leases, or goes the slow way
//	lease.go, slot.go          the node's account of each budget; package room has its numbers
//	check_proof.go                  the proof behind a refusal
//	check_queue.go, check_timeout.go     waiting for room, and for how long
//	reservation_replicated.go                 reservations that are rows of the state
//	reservation_create.go, reservation.go  what is held from then on; package hold has its words, package journal keeps it on disk
//	reservation_release.go, reservation_expiry.go     its end without an event
//	expiry_gather.go          expiries that share an entry
//	reservation_remote.go                rows whose node does not answer
//	reservation_chain.go                  where in the tree it was granted
//	reservation_lost_check.go             its end by the id of its check; package checkid remembers the ids
//	check_decision.go               the answer
//	check_refusals.go               the latest calls that were refused
//	first_refusal.go          the alert when a budget first refuses one
//	ample.go                  whether a call is far from all its limits
//	advice.go                 what a refusal says besides numbers: a name, a link, a fallback
//	reservation_extend.go, reservation_caller.go        a call that goes on: later ends, larger holds
//	reservation_cost.go                   what a reservation costs when it grows or expires
//	subjects.go               from when on the subjects of a call are kept
//	reservation_expiry_event.go                  a call that nobody reports
//
// # Events
//
//	ingest_item.go                   one event of a request, and why it may be rejected
//	ingest.go, ingest_dedup.go   from a request to its outcomes; duplicates and conflicts
//	pseudonyms.go             the hash of an event whose names are kept out of the ledger; forgetting erased names
//	ingest_old.go             events that are older than the ids in the replica
//	ingest_backpressure.go, admit.go       how many events may wait
//	ingest_resolve.go, ingest_inherit.go, inherit_model.go    what an event charges, and what its reservation decides
//	lapse_merge.go            two reservations with one event on expiry
//	ingest_late.go             an event that comes after its event on expiry
//	ingest_charge.go, ingest_early.go       what that is drawn on; events on a node that is not up to date
//	outbox.go                 accepted events on disk; recorded.go reads them on a stopped node
//	outbox_ship.go, outbox_ship_run.go      from the outbox to the log
//	outbox_bypass.go              events that skip the outbox, because a quorum has them in time
//	ship_park.go              old events that wait for a segment
//	ingest_rejected.go               the latest events that were rejected
//	node_provider_stats.go              errors and latency of providers, as gateways report them
//
// # Leases between nodes
//
//	ingest_overspend.go              what events are charged beyond hard limits
//	lease_applied.go                what the log has done, and how slots follow
//	lease_agent.go, lease_demand.go         what the node asks for and gives back
//	lease_reserved.go                  what all nodes have set aside of a budget
//	ratelimit_report.go, ratelimit_reservation.go          rate limits: reports to the leader, and what reservations have taken
//	peer.go, handle.go       the requests between nodes
//
// # A node's life
//
//	enforcer.go, errors.go    Config, Open, Ready
//	node_replica.go, replica.go     what a server reads of the replica
//	figures.go                what it reads for the metrics; grantable.go, for simulations
//	node_boot.go, boot_file.go     beginning a boot
//	node_resume.go                 slots and reservations after a restart or a snapshot
//	node_scrub.go                  removing the bytes of deleted data from journal and outbox
//	format.go                 files of a newer program
//	node_freshness.go                  up to when this node has seen everything
//	node_drain.go                  giving everything back at a stop
//	kick.go, saturate.go      waking a goroutine; sums that do not overflow
package enforcer
