// Package ledger serves the books: ledger lines, sums of usage, statements, and comparisons with providers' bills.
//
// Package statement lays out statements, and package bill reads bills.
//
// Of the packages beside it, it may import api and attention.
//
//	routes.go          the handlers and their routes
//	line*.go           ledger lines: lists, totals, exports, parts and corrections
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
//
// # Rare cases
//
//   - A booked row finds its team among the member's last 32 moves. A row from before all of them is charged to the team
//     that the member left in the earliest. Members who have left keep their rows. If a later import changes an erased
//     person's rows, they are charged to the account.
//   - A correction of a call with parts adds usage to the first part with that metric, and removes usage from the parts
//     in order. Repricing changes neither a part whose event gave its cost in usd, nor a part without a price.
//   - Repricing a model leaves a call whose usd was adjusted. If only its tokens were, it prices the adjusted tokens.
//   - The search for unknown names reads at most 100,000 daily sums, beginning with the latest day.
//   - A usage export lists each period's largest groups first. With over a million groups, that order holds only within
//     each chunk.
//   - Retention drops a lost segment only when it may drop all its lines.
//   - A preview, a finalization or a FOCUS export of a statement is computed for at most 10 minutes.
package ledger
