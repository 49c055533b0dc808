// Package verify recomputes an account's ledger from a snapshot, and reports each stored value that differs.
//
//	budgets.go
//	events.go
//	fingerprint.go
//	index.go
//	lines.go
//	prices.go
//	statements.go
//	sums.go
//	verify.go
package verify
