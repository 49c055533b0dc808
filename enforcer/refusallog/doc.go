// Package refusallog keeps the refused calls of one node on its disk, so that each can be explained for two weeks.
//
// Add puts a record into a queue in memory, and never waits for the disk. Run writes the queue to a Pebble store. The
// queue and the store are bounded, and share their room by one rule: when either is full, it drops the oldest record of
// the spender that has most, in the account that has most. So a flood displaces only itself.
//
// The records decide nothing, and no other node has them. A crash loses the queue, and a store that cannot be read is
// deleted. The package does not know what a record says; package enforcer does.
//
// # Files
//
//	log.go      the queue, and what callers do with a Log
//	shares.go   who loses a record when there is no room
//	store.go    opening, writing, reading and scrubbing the store
//	format.go   the keys and values of the store
package refusallog
