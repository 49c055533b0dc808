// Package copies decides, from the copies of the ledger's segments that were verified, what is short of copies and
// what may be dropped. It does no I/O and reads no clock.
//
// It is not for: hashing, fetching or deleting files, or asking nodes what they have (package cluster).
//
// The invariant: every listed segment has a verified copy in the archive, or verified copies on a majority of the
// voters. A copy is verified once its bytes were read and had the hash in the list. A name and a size prove nothing,
// and a node that does not answer has no copy.
//
// Faults break the invariant, and the cluster's own steps must not. So each step that adds a voter or gives up a copy
// asks here first:
//
//	step                    question
//	reporting               Census.State
//	fetching                Census.Fetches
//	giving a node a vote    Census.BlocksVote
//	removing a node         Census.AfterRemoval
//	evicting from a cache   Segment.Evictable
//
// Files:
//
//	census.go   the facts, and the state that follows from them
//	steps.go    which steps keep the invariant
package copies
