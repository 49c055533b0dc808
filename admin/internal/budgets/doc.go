// Package budgets serves budgets, and what is left of them. Paths and types call a budget an assignment.
//
// Requests for more are in package portal.
//
// Of the packages beside it, it may import api.
//
//	routes.go             the handlers and their routes
//	budget.go             writing and reading budgets
//	budget_index.go       finding the stored budgets of a bulk write
//	budget_wire.go        their fields, to and from the wire
//	budget_align.go       the time zone and the billing day of one whose write leaves them out
//	budget_guarantee.go, budget_pool.go   allocations: guaranteed, and written by an embedded view
//	budget_overruled.go   the warning of a write whose limit a lower one overrules
//	budget_overspend.go   by how much a budget was passed
//	default*.go           default budgets, and their values
//	raise.go              temporary raises
//	raise_rights.go       who may make one: those who set the budget, and those who approve for it
//	credit.go             credit grants, and their monthly statements
//	credit_debit.go       debits, which take credits back
//	credit_position.go, credit_compare.go   what customers had before a restore, and giving back what they lack
//	balance*.go           what is used, reserved and left: of any budget, and of those that a key or a member meets;
//	                      balance_fence.go has what an embedded view may know of it, and balance_credits.go what
//	                      lies beyond a prepaid balance
//	tree*.go              entities, or their budgets, filtered and sorted
//	tree_page.go          the first rows in a query's order
//	tree_standing.go      what used, limit and utilization mean in the row of an entity
//	tree_notes.go         what a row says about a move, or about a budget that has begun late
//	spendable.go          what an entity can spend, given every budget above it
//	stop.go               why its calls are refused
//	usage_ranking.go      pages in an order that the ledger decides
//	summary*.go           customers with their spend and balance, searched and sorted
package budgets
