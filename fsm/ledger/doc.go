// Package ledger reads an account's ledger lines and usage sums, whether they are in the store or sealed in files. It
// also builds segments, the files of sealed lines, and buffers the usage that the stored sums still lack.
//
// The package cannot see the live state. Package fsm decides which lines are written, sealed and dropped. Package
// schema defines a line and a sum, package segment defines the files, and package report turns sums into reports.
//
// # Entry points
//
//   - [SumBuffers] belongs to the state machine, which adds each line's usage to it.
//   - [Snapshot] is the store and the sum buffers at one log index. [SumBuffers.Snapshot] takes a snapshot.
//   - [Reader] reads one account's lines and sums from a snapshot. A [Filter] selects the lines.
//   - [Rows] reads a snapshot's keys and values, including the sums and audit entries that were sealed.
//   - [Names] translates between people's names and the pseudonyms that lines store.
//
// # Where lines are
//
// An account's lines are numbered from 1, without gaps. Three numbers in schema.LedgerMark say where each line is:
//
//	1          Dropped            Evicted                Sealed             last line
//	+----------------+------------------+---------------------+---------------------+
//	|    dropped     |     evicted      |       sealed        |       stored        |
//	| by retention,  | only in segments | in segments, and    | only in the store   |
//	| and gone       |                  | still in the store  |                     |
//	+----------------+------------------+---------------------+---------------------+
//
// Any range may be empty, and Dropped may overtake the other two numbers. A Reader takes evicted lines from segments
// and later lines from the store. A segment that is lost for good is "written off". Reading its lines then fails,
// unless the filter has SkipWrittenOff.
//
// # What a sum consists of
//
// A sum, also called a rollup, is the usage of one model by one value of a dimension, such as one member. It covers
// one bucket of time: an hour, a day or a month. A breakdown is a sum within one entity. Every sum has one key:
//
//	'w' | account | NUL | bucket length | dimension | bucket's start | value | NUL 0x01 | model
//
// Its amounts may lie in three places, which Reader and Rows add up:
//
//	sum = the row in the store
//	    + the rows in sealed files   a late event begins a new row in the store for a sum that is already sealed
//	    + the usage in sum buffers   recent usage that is not yet folded into the row in the store
//
// # Sum buffers
//
// One call adds to many sums. So a buffer collects the usage of one account and hour, and keeps a single value for a
// whole group of sums. To fold a buffer is to add its values to the stored sums; sum_buffer.go says when and why. Each
// buffer is stored in rows of its own, in the same batch as the lines:
//
//	key                                      value
//	'B' | buffer u64 | 'h' | 0 u32           the head: account, starts of hour, day and month, last name folded
//	'B' | buffer u64 | 'n' | offset u32      groups of names, as package namegroup appends them
//	'B' | buffer u64 | 'v' | group u32       time of the group's latest call (varint) | encoded schema.Rollup
//
// A name is a sum's key without the parts that the head supplies. Its kind is [NameInBuckets] or [NameOfLastCall]:
//
//	kind | dimension | value | NUL 0x01 | model
//
// # Subtotals
//
// A segment's index includes subtotals, so that most reports need not read the segment's lines. A subtotal is a line
// whose amounts are the sums of similar lines of one hour. The subtotals follow each other without padding:
//
//	+---------------------------+------------------+------------------------------+-----
//	| number of lines (uvarint) | length (uvarint) | line, packed as in the store | ...
//	+---------------------------+------------------+------------------------------+-----
//
// # Files
//
//	snapshot.go           the store and the sum buffers at one log index
//	reader.go             Reader: one line, pages of lines, and walks over all lines
//	reader_sealed.go      reading lines from segments
//	filter.go             which lines a read wants
//	query.go              pages of lines, and searching the store's index
//	query_time.go         pages of lines in the order of their events' times
//	event_search.go       finding an event's line by the event's ID
//	rows.go               merging the store's rows with sealed files and sum buffers
//	sum.go                adding up usage, and iterating over stored sums
//	sum_range.go          reading selected sums, and the times of last calls
//	sum_buffer.go         buffering usage, and folding it into the stored sums
//	sum_buffer_read.go    reading a buffer as rows of sums
//	segment_build.go      writing a segment, and reading it back
//	segment_subtotal.go   a segment's subtotals
//	segment_digest.go     computing a statement's hash in advance, while sealing
//	names.go              pseudonyms
//	spellings.go          names that lines store with capital letters
//	usage_query.go        the query and the rows of a usage report
//	usage_count.go        the past usage with which a new budget starts
//	usage_count_pass.go   one pass over a customer's lines for the new budgets of all its entities
//	unattributed.go       usage of events that name no known entity
//	doubts.go             usage whose cost is uncertain or lacks a price
//	stand_in.go           groups of lines that wait for a real price
//	credits.go            a budget's credits, and their monthly statements
package ledger
