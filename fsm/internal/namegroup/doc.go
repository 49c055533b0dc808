// Package namegroup is a table in memory that keeps one value for a whole group of names, and is read in the order of
// the names. A name may be in many groups. So a write costs the same however many names its group has, and the reader
// combines the values of a name.
//
// It is not for: what names and values mean, or where they are stored. See fsm/ledger/sum_buffer.go.
//
// Invariant: a View never changes. Names are only appended, sorted runs are replaced as a whole, and a block of values is
// copied before its first change after a Commit.
//
//	table.go      writing and loading
//	iterator.go   reading
package namegroup
