// Package journal keeps on disk the reservations that a node has made.
//
// # What it promises
//
// What was recorded is there after the process has crashed. It is handed to the kernel before a caller
// is answered. It is not synced.
//
// A crash of the machine may lose the latest records. State.Rebooted says so, and the watermark is a
// time on disk by which every lost reservation on a lease has ended. Until then the node must treat each
// lease as if it were held.
//
// Damage that no crash can leave behind is an error of Open, never a reservation that is missing.
//
// It is not for: deciding what may be set aside (package enforcer), or events (the outbox there).
//
// # Map
//
//	journal.go    recording, with writes that callers share    watermark.go  the time on disk
//	segment.go    the format of a file                         live.go       what stands after the records of a file
//	restore.go    reading it at a start                        compact.go    dropping what has ended
//	forgot.go     what a crash of the machine leaves to do     kernel.go     how such a crash is noticed
//	format.go     files of a newer program                     sync.go       making records durable
//	scrub.go      removing the bytes of what has ended    list.go  one write for a list of checks
package journal
