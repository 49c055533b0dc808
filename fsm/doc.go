// Package fsm is the domain, and the replicated state machine that holds it: accounts and their
// trees, assignments, budgets with their leases, the ledger, statements, prices and the audit trail.
//
// A Machine applies a log of commands. The result depends on the log alone, so it is the same on
// every replica, and it is durable in a Pebble store. DESIGN.md has the invariants and why they hold.
//
// It is not for: clocks, networks, HTTP, or deciding a call. Package enforcer decides calls, from
// what this package replicates.
//
// # The domain
//
//	command.go, command_table.go   every command, and the table of what applies each
//	event.go, machine_changes.go      an event and its ledger line; what observers are told
//	entity.go, assignment.go, budget.go, node.go, token.go
//	cadence.go                when a budget starts anew; package period computes it
//	command_errors.go, limits.go, command_validate.go
//	command_version.go                the cluster version, and what a command needs
//	command_module.go, listener.go    how another package adds commands and a table of its own
//
// # Applying the log
//
//	machine.go, machine_view.go       open, close, read
//	machine_apply.go, machine_txn.go          entries to outcomes; one entry
//	event_id_filter.go              which event ids are certainly new
//	store_write_buffer.go                   what was applied and is not in the store yet
//	pending.go, wait.go, command_dedup.go, machine_checksum.go
//
// # Budgets and leases
//
//	lease.go                  the rules, as pure functions
//	budget_new_period.go, budget_change.go        what a period begins with; changes of terms
//	reservation.go, reservation_ended.go        reservations that are rows; the markers of those that have ended
//	made_hard.go, lease_forfeit.go  a budget that becomes hard while calls run; the leases of a lost node
//	lease_holder.go           the rules for a budget that ran low before cluster version 4
//	lease_reconcile.go, event_settle.go, releases.go    what nodes send
//	nodes.go, node_drain.go, node_restore.go          nodes that come, stop and are lost
//	machine_reset_time.go             the way back for a log whose time has run ahead
//	lease_invariants.go             assertions, with the build tag "invariants"
//
// # Configuration
//
//	account.go, account_token.go, *_put.go, entity_type.go, entity_move.go, entity_archive.go, remove_entity.go, budget_backfill.go
//	account_delete.go, account_purge*.go            closing an account, and what becomes of each table
//	budget_default.go, budget_default_*.go                  default budgets, and how spenders get them
//	budget_policy.go                       budgets that pass between policies, and those of very many entities
//	budget_subject.go                        values of subjects that have budgets
//	budget_derived.go                              capabilities that are derived from cost
//	budget_models.go                               budgets for some models
//	budget_raise.go, budget_carry_over.go                      temporary raises, and what a period carries over
//	raise_once.go                           raises that are safe to repeat
//	credit.go, credit_*.go                  credit grants: arithmetic, commands, renewals, and the books
//	budget_allocation.go, budget_allocation_sum.go          limits that are carved out of a parent's
//	budget_allocation_check.go, raise_merge.go     who may give of a pool, and how much; approved raises that share a place
//	allocated_guarantee.go, budget_allocation_guarantee.go    allocations that other calls cannot use up
//	audit*.go, audit_document.go    the audit trail
//	alert.go, alert_budget.go         what people may want to hear of, and when a budget is worth telling
//	refused.go                the alert of a budget's first refusal
//	price.go, prices_*.go                  the price book; package price has the arithmetic
//
// # The ledger
//
//	event_billing.go, event_price.go, shares.go parts of a call, their prices, their place in sums by model
//	basis.go, cost_by_model.go              how an event's amounts are known; each model's share of its cost
//	event_subjects.go               the end user, session and tags of a call
//	privacy_*.go, privacy_names.go   names become pseudonyms in lines, alerts and audit entries, and readers turn them back
//	body_hash.go              the hash of an event's body that confirms no guess at a name
//	privacy_erase*.go                 erasing a name, and what history keeps of it
//	ledger_hash.go, chain_billing.go                 the hash of each line
//	ledger_index.go, ledger_query.go        finding lines; ledger_filter.go: the index of a block from Version5 on
//	ledger_rollup.go, ledger_rollup_write.go              sums
//	usage.go, ledger.go              usage queries, and all that package report sees of a ledger
//	ledger_correction*.go, correct_models.go, ledger_reprice.go   corrections
//	ledger_retention*.go                dropping old lines
//	ledger_seal.go, ledger_seal_build.go    moving lines into segments; package segment has their files
//	event_ids.go              old events count once, although their IDs have left the state
//	ledger_seal_rows.go, row_reader.go             moving old sums and audit entries into files, and reading them there
//	store_prune.go                  deleting past budgets and rows that have expired
//	ledger_write_off.go              segments that are lost for good
//	ledger_seal_subtotal.go               the sums that a segment has of its lines
//	ledger_history.go, ledger_history_sealed.go           reading lines, sealed or not
//	ledger_history_command.go        sealed lines for commands that need them
//	ledger_unattributed.go           events of unknown entities
//	ledger_uncertain.go              events whose cost needs a look
//	verify*.go                comparing the store's rows with the lines
//	statement*.go             finalized statements and invoices; package report drafts them
//
// # In memory
//
//	machine_state.go                  the hot state
//	entity_tree.go, budget_record.go, budget_unused.go        entities, assignments, unused budgets
//	budget_cache.go           budgets in use
//	entity_list.go, rows_by_id.go, family.go, entity_search.go    walks through a tree
//	entity_balance.go               an entity's balance and this month's spend, for lists of customers
//	machine_query.go                  pages of what the store has
//
// # On disk
//
//	store_tables.go, codec_value.go, codec*.go          keys, values, and their encoding
//	store.go, store_failure.go      the Pebble store, and what happens when it fails
//	store_load*.go, load_tree.go, codec_budget_and_entity.go, codec_line_reader.go reading it
//	store_format.go, store_legacy.go      formats that are too new; what the first release wrote
//	scrub.go, store_scrub.go      having the bytes of deleted data leave every disk; a copy of the store without them
//	store_snapshot.go, install.go   copies of it
//	store_backup.go, backup.go                a copy with the segments
package fsm
