// Package resend turns a ledger's export back into events, for a cluster that was restored from an earlier backup.
// It is pure: lines go in, and events come out. The command `bursar ingest` reads the file and sends them.
//
// Invariants:
//   - A call becomes one event, under the id that its sender gave it. No correction or booking becomes one.
//   - The event has the sum of the call's line and its corrections, whatever prices and rates the cluster has now.
//   - It has no name that the export lacks, and no pseudonym, because a restored cluster numbers those anew.
//
// Its files:
//
//	corrections.go   what an export's corrections have made of its calls
//	event.go         a call's line as an event
package resend
