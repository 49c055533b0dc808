// Package verify recomputes everything that is derived from an account's ledger lines, and reports each stored value
// that differs. A ledger line records one event, correction or booking. A row is one key and value in the store.
//
// Ledger reads only a snapshot of the store and the segment files, which hold old lines, so a node keeps applying log
// entries meanwhile. The package cannot import fsm, and so cannot see the state in memory. It repairs no row. Package
// report adds up statements on its behalf (Options.Recompute).
//
// # What is compared
//
//	check        recomputed                                       compared with
//	----------   ----------------------------------------------   -----------------------------------------
//	segments     the SHA-256 of each segment file                 the list of segments
//	hash chain   each line's sequence number and chained hash     the number and the hash in the line
//	prices       each event's cost, by the price book it names    the unit prices and the usd in the line
//	event IDs    the line of each event ID and each correction    the rows of event IDs and of corrections
//	duplicates   the hashes of the event IDs                      the event IDs of the other lines
//	index        the values and times of each block of 64 lines   the index's filters, rows and time ranges
//	budgets      initial usage + charges + forfeited leases       each budget's used amount
//	sums         the usage by hour, day and month                 the rollup rows
//	credits      the sums of the credit grants and debits         the monthly totals and the balance
//	statements   each statement's lines, hash, rows and totals    the statement and its audit entry
//
// # Passes
//
// Memory is bounded by Options.MaxRows. Tables with many rows are compared by fingerprint, which is a checksum that can
// be summed line by line in any order. So one pass over the lines checks most of a sound ledger:
//
//	segment files     stop if a file is missing or damaged, and cannot be fetched again
//	     |
//	first pass        hash chain, prices, event IDs, index, sums, and the first group of budgets
//	     |
//	     +- if the fingerprints of the index or of the event IDs differ: one pass, to identify the rows
//	     |
//	further passes    each checks one more group of about MaxRows budgets, and compares row by row
//	     |            one range of at most MaxRows sums whose fingerprint differed
//	     |
//	     +- if an event ID that the state has forgotten may have counted twice: one pass, to find its lines
//	     |
//	credits           read no lines
//	     |
//	statements        each reads its own lines
//
// # What cannot be checked
//
// Retention drops old lines, and an operator can write off a lost segment file. A sum or a budget whose period begins
// no later than such a line cannot be recomputed, and neither can a statement that includes such a line. The Report
// counts these rows as unchecked, and not as faults.
//
// # Files
//
//	verify.go        Ledger, its Options and its Report; the order of the passes
//	lines.go         segment files, sequence numbers and the hash chain
//	prices.go        the cost of each event
//	events.go        the rows of corrections, and event IDs that count twice
//	index.go         the ledger's index, and the rows of event IDs
//	budgets.go       the used amount of each budget
//	sums.go          the usage sums
//	credits.go       credit grants, monthly totals and balances
//	statements.go    finalized statements
//	fingerprint.go   the arithmetic of fingerprints
//	audit.go         finding in the audit trail when an entity, an assignment or a statement was created
package verify
