// Package report answers usage queries, and drafts and verifies statements. It only reads, and sees an account's
// history through ledger.Reader, so it does not know whether a line or a sum is in the store or in a file.
//
// It is not for: anything that is replicated (package fsm); ranking and the API's forms (package admin).
//
// A usage query takes the cheapest of five ways, and all give the same sums:
//
//	stored sums   hours, days and months by one of entity, type, member and subject
//	breakdowns    the same by provider, spender or member within an entity, and by session within a member
//	subtotals     cost centers: each segment has them
//	lines         minutes, subjects combined with anything else, and times that the breakdowns still lack
//	an Engine     in place of lines, where the archive has very many of them
//
// Files:
//
//	reader.go   which way a query takes
//	gather.go   several queries at one moment, from stored sums and breakdowns where they can tell
//	groups.go   all groups of a span of time, and what they leave of the total
//	place.go    the entities within one, where moves or late provisioning have made their stored sums wrong
//	place_tree.go    the tree with its former parents, and what was below what in a line
//	place_parts.go   one level of the tree divided by another, in that case
//	fence.go    what a customer may read of an entity that has come from another
//	fence_early.go   the same for a name that calls have used before its entity existed
//	fence_subjects.go   the same for the end users and members of an entity that has moved
//	span.go     a time in the longest buckets that fit, and its edges, which are read from lines
//	ranges.go   what many entities have used, each in a time of its own
//	tally.go    very many groups in little memory
//	pass.go     more groups than fit into memory
//	plan.go     which sums answer a query, and whether it is valid
//	page.go     from sums to a page of groups
//	names.go    names in queries, and pseudonyms in stored sums
//	table.go    sums that are added up in memory
//	engine.go   what an SQL engine is asked
//
//	statement_draft.go   a statement's range and terms, and which lines it reads
//	statement_sum.go     adding up lines and segments into its rows
//	statement_days.go    the same by day
//	statement_part.go    an entity's part of a final one
//	statement_unpriced.go   the calls whose cost it lacks, and when they keep it from being finalized
//	cost_center.go       which cost center a line belongs to
//	markup.go            which markup it has
//	verify.go            comparing finalized statements with the lines
package report
