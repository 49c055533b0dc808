// Package enforcer decides calls on one node. It answers checks from memory, keeps reservations,
// accepts events into a durable outbox, and runs the node's half of the lease protocol.
//
// A node may give out only what it has leased of a budget. A call is refused only on a proof that
// the whole cluster has no room; what cannot be proven in time is ErrUnavailable. DESIGN.md has the
// invariants and why they hold.
//
// It is not for: consensus (Peers reaches the cluster), HTTP (package server), the control plane,
// or how much a node may lease (package fsm/lease decides that).
//
// # Files
//
// The first word of a file's name is its subject, and the file with the bare name is the place to begin.
//
//	enforcer.go       Config, Open, Ready, and the errors
//	check*.go         a check, which passes through these files in order:
//	  check.go, check_call.go             read the call
//	  check_key.go, check_owner.go        which API key it shows, and whose call it is
//	  check_named.go                      which of the entities that it names it may charge
//	  check_subjects_caller.go            which budgets of its tags it may charge, and within which customer
//	  check_customer.go                   the one customer that it pays
//	  check_unprovisioned.go              what follows for a name that does not exist
//	  check_mcp.go                        the MCP servers that are closed to it
//	  check_policy.go                     what may refuse it before any budget is asked
//	  check_stop.go                       that refusal for an entity or a key, without a call
//	  check_levels.go, check_match.go     the entity's levels, and the assignments that the call charges
//	  check_observe.go                    the limits that only say what they would have refused
//	  check_unknown.go                    the budgets that need something left for an unknown amount
//	  check_output_limit.go               the output that a call needs in order to finish
//	  check_decide.go                     grants on the leases, or goes the slow way
//	  check_proof.go                      the proof behind a refusal
//	  check_queue.go, check_timeout.go    waiting for room, and for how long
//	  check_shared.go                     a check that must not wait, because other callers share its request
//	  check_headroom.go                   how far the call is from its limits
//	  check_decision.go                   the answer
//	  check_conceal.go                    what a backend token may not read of the answer
//	  check_refusals*.go                  what the node keeps of a refusal; package refusallog has it on disk
//	  check_count.go                      whether its admission counts as local
//	ratelimit*.go     a call's rate limits, and the reports to the leader; package rate has the arithmetic
//	price*.go         what an event, a check and a quote cost
//	reservation*.go   what a call holds until its cost is known; package journal keeps that on disk
//	  reservation_replicated.go           reservations that are rows of the state
//	  reservation_remote.go               those that another node has made
//	  reservation_caller.go, reservation_chain.go   what a reservation keeps of its check
//	  reservation_shrink.go               giving back what a call will not need
//	  reservation_gathered.go             those whose settlements may be waiting at a gateway
//	  reservation_standing.go             those whose calls have not begun
//	  reservation_expiry_event.go         the event for a call that nobody reports
//	ingest*.go        events, from a request to its outcomes
//	  ingest_inherit.go                   what an event takes from its reservation
//	  ingest_early.go                     events on a node that is not up to date
//	  ingest_late.go                      an event that comes after its event on expiry
//	outbox*.go        accepted events on disk, and their way into the log
//	  outbox_format.go                    the versions of a record
//	  outbox_round.go                     how callers come to share a part
//	  outbox_stall.go                     events that the leader does not take
//	  outbox_handover.go                  those of a node that was removed
//	lease*.go         the node's account of each budget; package room has its numbers
//	  lease_demand.go, lease_agent.go     what the node asks for and gives back; sending that
//	  lease_successor.go                  reservations of a budget that has moved to another billing day
//	  lease_applied.go                    what the log has done, and how the accounts follow
//	peer.go           the requests between nodes
//	node_*.go         a node's life from boot to drain, and what a server reads of it
//	node_upgrade.go   the lowest cluster version at which a node decides calls
package enforcer
