// Package admin is the control plane: the HTTP API by which administrators and CI configure a
// cluster and read its books. Every node serves it.
//
// It is not for: deciding calls (package enforcer), or what commands mean (package fsm).
//
// # A request, in the order in which it is handled
//
//	api.go, outside.go    what the API is made of, and how it reaches people
//	routes.go, paths.go, openapi.go   every route, those without a token, and their document
//	state.go, nodes.go    reading and writing the replicated state
//	caller*.go, credentials.go   who the caller is
//	wire_names.go, assignments_wire.go, audit_note.go, request_approval.go
//	harden.go             limits, request ids, panics
//	mux.go, route.go, operation.go   which operation it is
//	target.go             which entities it concerns
//	guard.go, role.go     who the caller is, and whether the caller may
//	browser.go, secret.go cookies; secrets
//	input.go, schema.go, param.go    the form: what the OpenAPI document says is what is accepted
//	one handler           one file for each resource; see below
//	wire.go, page.go, stream.go      types of the wire; pages and streams of lists
//	null.go               no null in a response but where the document allows one
//	secret_responses.go   the responses that always have a secret, for the document
//	problem.go            every error
//	wording.go            the state machine's refusals, in the words that users know
//	refused.go            refused writes, on their way to the audit trail
//	action.go             what the audit trail calls a route
//
// Whatever is done is on the audit trail, because the command that does it writes the entry. What changes
// nothing, an export or a secret that is shown, calls api.note before its answer begins.
//
// # Resources
//
//	accounts.go, entities.go, family.go       accounts and their trees
//	erasures.go                               pseudonyms, and erasing a person
//	deletions.go                              closing an account; the nodes' scrubs
//	catalog.go                                entity types and capabilities
//	search.go, names.go                       finding things, and the names of ids
//	assignments.go, guarantee.go, defaults.go, balances.go  budgets
//	overspend.go                              by how much a budget was passed
//	credits.go                                credit grants, and their monthly statements
//	raises.go, requests.go                    raises, and requests for them
//	tree_subjects.go                          the budgets of members and other subjects in the tree
//	tree.go, treequery.go, ratio.go           entities with their budgets, filtered and sorted
//	summaries.go, summary_page.go             customers with their spend and balance, searched and sorted
//	ask.go, simulations.go, refusals.go       dry runs, replays of the ledger, and recent denials
//	keys.go, exposed.go                       API keys, and mail about one that has leaked
//	keys_imported.go                          keys whose secrets another gateway issued
//	trusts.go                                 issuers whose tokens act as keys; package trusted verifies those
//	policies.go, policy_rights.go, effective.go    policies, who may change them, and which apply
//	plans.go                                  all policies of one entity, replaced in one step
//	members.go, roles.go, tokens.go, me.go, explain.go    who may do what, and why
//	identity_providers.go, directory.go, scim*.go         SSO and SCIM
//	embeds.go                                 embedded views, and the sites that may frame them
//	provider*.go, gateway_trial.go, sinks.go  providers, their health and tests; log exports
//	services.go, service_probe.go             MCP servers and guardrails, their health and tests
//	prices*.go                                the price book
//	ledger*.go, adjustments.go, retention.go, verify.go   the ledger
//	rejected.go, unattributed.go, uncertain.go            events that need attention
//	usage.go, usagetop*.go                    sums and rankings
//	statement*.go, invoice.go, reconciliations.go         statements, invoices, and providers' bills
//	alerts.go, channels.go                    alerts and who gets them
//	audit.go, checkpoint.go                   the audit trail
//	cluster.go, health.go, backup*.go, vault.go           nodes, backups, and the key for secrets
//	probes.go, metrics.go, spend_metrics.go   health checks and metrics
//
// # What keys and members see of their own
//
//	holder.go                 a key's balance and child keys, which come by way of a gateway
//	holder_pace.go            how fast a holder may make child keys
//	spikes.go                 the leader's look for unusual spend
//	activity.go               one member's spend, calls and refusals
//	usable_models.go          the models that a member may use, with prices
//	member_spend.go           all members with their spend
//	request_spend.go          what an approver sees of the requester's spend
//	home.go, allowance.go     a member's home; the budgets that a key or a member meets
//	own_keys.go               what keeps a member's keys to that member's budgets
//	request_review.go         names, approvers and effects of requests for more
//	embed_screen.go           what an embedded view may see
//	embed_pool.go             what it may allocate
//
// # Signing in
//
//	signin.go, signin_*.go    a password, a code, a passkey, an identity provider; what a person has of these
//	setup.go                  the first owner of a cluster, and the people who operate it
//	session.go                an access token in the console
//	oauth*.go, logins.go      programs that log in or exchange a token; how a person approves and ends logins
//	guesses.go, failures.go   how many guesses there are, and what the audit trail says of them
//	ceremony.go               what a browser carries between two requests, so that any node finishes
//
// CostReports (cost_reports*.go) is the leader's daily comparison of the ledger with providers' cost reports.
//
// Package deliver carries alerts to people, package scim speaks SCIM, package statement lays out statements, package bill
// compares them with a provider's bill, and package console has the pages.
//
// # Invariants
//
//   - Nothing is decided from a state older than the barrier (guard.go), which includes the caller's
//     own token, unless the caller asks for ?consistency=stale.
//   - A write is one command that the leader commits. Its answer is read from the local replica
//     after the command was applied there.
//   - The secret of a token is in one answer and nowhere else. The replica has digests.
//   - Amounts are integers from the wire to the store. Ratios are compared by cross-multiplication.
package admin
