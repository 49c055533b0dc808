// Package schema defines what Bursar stores and replicates: the types, their keys in the store, their encodings and
// their hashes. It also has the limits that requests are validated against, and the errors that reject a command.
//
// The package opens no database and cannot reach the live state. Package store opens the database, package ledger reads
// ledger lines, and package fsm defines the commands and applies them.
//
// A few words recur. An assignment is a configured limit, such as $20 a day for one user. A budget is one period of one
// assignment. A lease is the share of a budget that one node may spend without asking. An event reports what a call
// used, and becomes a line of its account's ledger. docs/contributing/glossary.md defines the other words.
//
// # Changing a stored format
//
// Replicas compare checksums of the bytes that they write, and every release's data must still open. So an old log
// entry must write the same bytes as it always did, and a new form may be written only once the cluster's [Version]
// allows it. A format number is never reused. Exporting, adding or reordering a field of a stored struct can change
// the bytes, because msgpack encodes the exported fields in order. docs/contributing/releases.md lists the steps.
//
// # Keys
//
// The first byte of a key names its table. Numbers are big-endian, so keys sort in numeric order. An i64 is a time in
// Unix milliseconds with its sign bit flipped. An ID that is followed by more of the key ends with a NUL byte, drawn as
// "·". Validation refuses IDs that contain a NUL, so one account's keys are an exact range. The IDs of events and
// reservations may contain any byte, so they always come last. A dash means that the value is empty.
//
// The cluster:
//
//	0x01 "format"                       the store's format, as a bare number
//	0x01 "applied"                      the last applied log entry, with the checksum and the log's time
//	0x01 "counters"                     Counters
//	0x01 "version"                      the highest log format that the first release has applied
//	's'                                 Settings
//	'n' node:u16                        Node
//	'f' node:u16                        the node's Release messages that were applied since it last started
//	'q' slot:u16                        the outcome of a recent command, in a ring
//	'X'                                 the latest request to scrub deleted data, and each node's progress
//	'H' 'x' time:u64 key                - (the record with this key is deleted at this time)
//	'M' module:u8 key                   a record of a module, such as fsm/access
//
// Accounts and entities:
//
//	'a' account                         Account
//	'T' account                         Deletion, which in the end remains as the account's tombstone
//	'e' account· entity                 Entity
//	'y' type                            EntityType
//	'c' capability                      Capability, unless it is built in
//	't' token                           Token
//	'~' account· subject:value          the number of the pseudonym for a personal name
//	'N' account· number:u64             the name behind that pseudonym, as subject:value
//	'E' account                         the highest number of a pseudonym
//
// Budgets and reservations, where num is an assignment's number:
//
//	'i' num:u64                         Assignment
//	'j' account· assignment             the assignment's number; an account's assignments are one range
//	'b' num:u64 start:i64               lease.Budget, packed
//	'I' num:u64                         Succession: the budgets that the assignment has replaced
//	'P' account· assignment· raise      the receipt of a raise whose ID the caller chose
//	'D' account· default                Default
//	'S' account· entity· subject        the day after a tag's value was last seen
//	'L' account· 'a' num in decimal     ResumedUsage: the usage with which the assignment started
//	'L' account· 'e' entity             the entity's usage under plans that it has left
//	'L' account· 'f' hash entity        when a tag's value with this hash was deleted
//	'L' account· 't' entity             the latest as_of time of the entity's plan
//	'R' reservation                     Reservation, while it is live
//	'r' hour:u32 account/reservation    when the reservation ended; marker_group.go has the shared records
//	'A' account· seq:u64                Alert
//
// Credits and plans:
//
//	'g' account· assignment                        the credit balance, with its live grants
//	'C' account· assignment· 'g' seq:u64           a credit grant
//	'C' account· assignment· 'i' grant             the grant's seq
//	'C' account· assignment· 'd' seq:u64           a debit
//	'C' account· assignment· 'e' debit             the debit's seq
//	'C' account· assignment· 'm' seq:u64           the movements of credits in a past month
//	'C' account· assignment· 'p' kind:u8 line:u64  which grants have paid for which ledger lines
//	'C' account· assignment· 'r' line:u64          a refund
//	'C' account· assignment· 't' seq:u64           what was paid for a closed plan period
//	'C' account· assignment· 'j' journal:u64 ...   the journal of the balance's changes after a restore
//	'C' account· '/' entity· position:u64          a closed plan period
//	'C' account· · time:u64 index:u64 position:u64 the entity of a closed period, in the order of closing
//
// The ledger, where seq is a line's number and a block is a run of 64 lines. A group stands for the model names that
// price a line. A sealed line has moved from the store to a segment file.
//
//	'l' account· seq:u64                        Line, packed
//	'h' account                                 LedgerMark: the retention, and where the hash chain starts
//	'v' account· event                          EventRow, by which a retried event is detected
//	'k' account· correction                     a correction's hash and seq, for the same purpose
//	'x' account· seq:u64 seq:u64                a link from a line to a line that corrects it
//	'W' account· group:u64 seq:u64              the event ID of a line that was charged a fallback price
//	'O' account· group:u64 seq:u64              the event ID of a line that waits for any price
//	'F' account· block:u64                      32-bit hashes of the entities, models and so on in the block
//	'd' account· dimension:u8 value· block:u64  - (the block has a line with this value; 'F' replaces these)
//	'z' account· level:u8 stride:u64            the range of event times in a run of 64^level blocks
//	'B' number:u64 kind:u8 position:u32         usage that is not in the rollups yet; snapshots omit it
//	'w' account· bucket:u8 dimension:u8 start:i64 value· 0x01 model
//	                                            a rollup: summed usage of one time bucket
//	'G' account· seq:u64                        Segment: the file of sealed lines that ends with this line
//	'G' · number:u64                            a file of sealed rollups or audit entries
//	'H' 'f' last-key number:u64                 the same file, found by the last key in it
//
// Statements, prices and the audit trail:
//
//	'm' account· from:i64               the head of the statement for the month that starts then
//	'o' account· from:i64               the rows of that statement
//	'p' account                         the account's invoice settings
//	'$' version:u64                     PriceVersion: an import of prices
//	'%' version:u64                     the prices of that import, as a bare list
//	'&' revision:u64                    PriceRevision: a change of an override or of the catalog
//	'#' revision:u64                    the text of that catalog
//	'u' seq:u64                         AuditEntry
//	'U' account· seq:u64                the cluster-wide number of the account's audit entry
//	'H' 't' account                     the latest sealed entry of the account's audit trail
//
// # Values
//
// Apart from bare and empty values, the first byte of a stored value says how the rest is encoded:
//
//	+---+---------------------------------------------+
//	| 1 | msgpack, with sorted maps and shortest ints |  most values
//	+---+---------------------------------------------+
//	| 2 | packed fields                               |  ledger lines, event IDs and budgets
//	+---+---------------------------------------------+
//
// In both encodings equal values have equal bytes, so the checksums of all replicas agree.
//
// # The packed encoding
//
// Values that are written for nearly every call are packed by hand, in the store, the Raft log and a node's outbox.
// A packed value is a sequence of fields without names:
//
//	number  a varint of encoding/binary in its shortest form, zigzag-encoded if signed
//	string  length | bytes
//	list    count | elements
//	flags   one byte, whose bits are boolean fields or announce optional fields
//
// A reader accepts only the bytes that a writer would produce, so a decoded value encodes to the same bytes again, and
// all replicas agree on which input is damaged. In the drawings, [x] is an optional field, {x} is a list of x, and Δx
// is the difference from the previous x.
//
// Events travel in blocks. The events of a block share two sorted tables, and refer to a budget or to a string that
// tends to repeat by its index there. Event IDs, reservation IDs and metadata values are written in place.
//
//	block       {string} | {Δassignment | Δperiod start} | {event}
//	event       flags | account | ID | hash:32 bytes | node | Δreceived at | at - received at | {entity} | {chain}
//	            | [API key] | [member] | [model] | [tier:u8] | [pricing] | [billing] | [subjects]
//	            | usage | [reservation] | [{metadata key | value}] | charges
//	usage       {capability | amount}
//	charges     4 * count + draw mode | charge ...
//	charge      budget | amount | [drawn amount | paying node] | [admitted at]
//	pricing     flags | version | [revision] | model | [{name}] | [{doubt}] | {term}
//	term        usage:u8 | field | quantity | decimals:u8 | price coefficient | price scale:u8
//	billing     flags | [{price as} or conditions] | [{call part}] | [{uncertain}] | [{reported name | value}]
//	            | [requested]
//	conditions  flags | [{price as}] | [served] | [speed] | [region] | [size] | [quality]
//	            | [factor coefficient | factor scale:u8]
//	call part   flags | model | tier:u8 | [conditions] | usage | [pricing]
//
// The draw mode says which optional fields all of an event's charges have. "Price as" lists the model names under which
// a price is looked up. Most calls have no other condition, and a billing then has that list in place of conditions.
//
// A ledger line contains a single event without tables. There, a repeated string is a back-reference to its first
// appearance, and a charge's budget is "assignment | Δperiod start". The stored values are:
//
//	line        2 | flags | [kind] | seq | log index | settled at | [corrected seq | correction ID | reason]
//	            | [hash:32 bytes] | event
//	event ID    2 | hash:32 bytes | seq of the event's line
//	budget      2 | flags | assignment | period start | limit | used | [forfeited] | [raised] | [carried]
//	            | [allowed] | mean charge | holder | generation | {node | leased amount} | {acknowledging node}
//	            | [alerts] | [held | tight at | [extension]]
//	alerts      pace:u8 | peak | {limit}
//	extension   carried out | round | {awaited node} | flags | [unrelieved] | [booked]
//
// A [Part] is what one node contributes to a Reconcile entry of the log. In a part, a budget outside a block is
// "assignment | period start". No flag announces the part's holds (requests to replicate a reservation) or their
// callers (descriptions of the calls). They are present if bytes remain.
//
//	reconcile   command ID | at | leader | actor's type, ID, name, IP, agent and basis | {length | part}
//	part        node + fenced bit | boot | release floor | {length | block} | {release} | {ask} | {exit}
//	            | [{hold} | [one caller per hold]]
//	release     seq | budget | amount | flags | generation | [reservation | account] | [expiry]
//	ask         budget | least need | total need | want
//	exit        budget | generation
//	hold        reservation | account | expiry | {budget | total | own}
//	caller      caller | step | change | after | undoes
//
// # Files
//
// Formats:
//
//	keys*.go         the tables, and the functions that build keys
//	value.go         the msgpack encoding of stored values
//	pack*.go         the packed encoding, and fast readers of lines, entities and assignments
//	version.go       cluster versions and their format numbers
//	errors.go        the rejections of commands
//	validate.go      limits, and the validation of IDs and texts
//
// The cluster and its accounts:
//
//	node.go          the cluster's settings and nodes
//	account.go       accounts, their deletion, and tokens
//	entity.go        entities, entity types and capabilities
//	capability*.go   capabilities, also those that are derived from cost or priced by feature
//	pseudonym*.go    the pseudonyms that replace personal names
//	audit*.go        audit entries and their hashed documents
//
// Budgets:
//
//	assignment*.go   assignments, with their allocations, backfills and raises
//	default.go       default budgets
//	spender.go       the entities and subjects that budgets belong to
//	part.go          what a node sends to the log
//	reservation.go   replicated reservations, and the requests that change them
//	marker_group.go  the records that the markers of ended reservations share
//	alert.go         alerts
//
// Usage and money:
//
//	event*.go        usage events, with their billing, pricing and subjects
//	price*.go        versions and revisions of the price book
//	line*.go         ledger lines, bookings, the hash chain and the index
//	mark.go          an account's retention, and the state of its ledger as a whole
//	rollup*.go       sums of usage by time
//	segment.go       the files of sealed lines
//	statement*.go    monthly statements and invoices
package schema
