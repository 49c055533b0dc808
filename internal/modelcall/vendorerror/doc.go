// Package vendorerror reads a provider's error response: what caused it, and what the provider bills for it.
//
// Vendors say the same thing with different statuses and words. One table has them all, with a source for each row.
// Charges, failover, providers' health and the fitting of a strict call's output limit all ask [Read], so they agree.
// The package does no I/O and reads no clock.
//
// Invariants:
//
//   - An error that may be billed never fails over, and its request is never sent again.
//   - An error may quote its request. A caller's words must not pass for a fault of the provider, because that pauses
//     the provider for everybody.
//
// # Files
//
//	reading.go    causes, what is billed, and what follows from both
//	response.go   an error response, and the parts of its body
//	table.go      the rows, and how one is matched
//	late.go       an error that comes with success, whole or within a stream
//	overflow.go   the words for an input that is too long
//	bounds.go     the numbers in a rejection of an output limit
package vendorerror
