// Package ledger serves the books: ledger lines, sums of usage, statements, and comparisons with providers' bills.
//
// Package statement lays out statements, and package bill reads bills.
//
// Of the packages beside it, it may import api.
//
//	routes.go          the handlers and their routes
//	line*.go           ledger lines: lists, exports, parts and corrections
//	event_*.go         events that need attention
//	segment*.go        sealed lines, and write-offs of lost ones
//	retention.go       how long lines are kept
//	verify.go          recomputing everything from the lines
//	usage*.go          sums, rankings and their export; cache misses, and why spend has changed
//	statement*.go      statements and invoices
//	revenue*.go        credits in money, and their margin; package revenue groups them
//	reconcile*.go      a provider's bill, compared with the ledger
//	cost_report*.go    the same for providers' cost reports, daily, as a duty of the leader
//	booking*.go        vendors' bills by person, and manual entries
package ledger
