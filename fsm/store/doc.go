// Package store keeps a node's copy of the replicated state in a Pebble database. It opens the database, turns a failed
// disk into an error that stops the node, and reads and writes snapshots and backups.
//
// The package does not apply log entries, and does not decide when to commit or to install a snapshot; package fsm
// does. Package schema defines the keys and values, and package segment defines the files of old ledger lines.
//
// # The state directory
//
//	CURRENT         two lines of text: "bursar state 1", and the name of the current store
//	CURRENT.new     the next CURRENT, until it is renamed
//	store-000001/   a store, which is one Pebble database
//	segments/       segment files: immutable files of old ledger lines
//
// A snapshot is installed into a new store with the next number. One rename then replaces CURRENT, so a crash leaves
// either the old state or the new state. When the node starts, PrepareDirectory deletes every store that CURRENT does
// not name.
//
// # Flushes
//
// A store has no write-ahead log. A crash takes the store back to its last flush, and Raft's log has the entries after
// that. Open still replays a write-ahead log that an older release has left.
//
// Pebble ignores a damaged manifest from the damage on, and opens the store as an earlier flush has left it. The early
// flushes of a copy, from a snapshot or in a scrub, have the applied mark and only some rows. So a copy gets its format
// number last, and a store that has rows but no format number is refused as damaged.
//
// # Shared records
//
// From cluster version 14 on, two kinds of row share Pebble's records. Rows that older releases wrote stay valid
// beside those records.
//
//	record  holds                                                   format
//	run     up to 64 consecutive ledger lines of one block          fsm/internal/kv/run.go
//	group   the markers of up to 256 consecutive reservations       fsm/schema/marker_group.go
//
// Where a record ends depends on when a replica commits. So checksums, snapshots and backups have only rows.
//
// # The format number and the applied mark
//
// All fixed-size numbers in the drawings are big-endian. Two values describe a store as a whole:
//
//	                    +-------------+
//	schema.KeyFormat    | format (4B) |
//	                    +-------------+
//	                    +------------+-----------+---------------+------------+
//	schema.KeyApplied   | index (8B) | term (8B) | checksum (8B) | clock (8B) |
//	                    +------------+-----------+---------------+------------+
//
// A program refuses a store whose format number is newer than the program. The applied mark names the last Raft log
// entry that the store includes, with the state's running checksum and the log's clock in Unix milliseconds. Every
// commit writes the mark in the same batch as the entries' changes, so the mark is correct after a crash.
//
// # Snapshots
//
// A snapshot is a stream of every replicated key and value at one applied index. It consists of a header, any number of
// frames, and a trailer:
//
//	          +------------+-------------+------------+-----------+---------------+
//	header    | "BURSNAP1" | format (4B) | index (8B) | term (8B) | checksum (8B) |
//	          +------------+-------------+------------+-----------+---------------+
//	          +-----------------+------+------+-----+
//	frame     | length > 0 (4B) | pair | pair | ... |
//	          +-----------------+------+------+-----+
//	          +----------------------+-----+------------------------+-------+
//	  pair    | key length (uvarint) | key | value length (uvarint) | value |
//	          +----------------------+-----+------------------------+-------+
//	          +--------+----------------------+------------------------------------+
//	trailer   | 0 (4B) | number of pairs (8B) | xxhash64 of all earlier bytes (8B) |
//	          +--------+----------------------+------------------------------------+
//
// The header repeats the index, term and checksum of the applied mark. A frame's length counts the bytes of the frame's
// pairs, and keys ascend through the whole stream. Frames bound the reader's memory. The trailer distinguishes a
// complete stream from a truncated or damaged stream.
//
// # Backups
//
// A snapshot lists the segment files but does not contain them. A backup is a snapshot followed by those files, in the
// order of the list, and compressed with Zstandard:
//
//	+----------+--------------+-------------+--------------+-----+
//	| snapshot | segment file | lost marker | segment file | ... |
//	+----------+--------------+-------------+--------------+-----+
//
// The list gives each file's size and hash, so the files need no framing. If the cluster has lost a file, the line
// "bursar: lost segment, form 1" takes the file's place. A segment that an operator has written off as lost for good
// has neither a file nor a marker. Backups of releases up to 0.3.0 are uncompressed snapshots.
//
// # Files
//
//	store.go       Store: opening and closing a database, and Pebble's settings
//	directory.go   the state directory and the file CURRENT
//	format.go      the format number and the applied mark
//	read.go        reading one value or a range of keys
//	failure.go     recording the first failure of the disk, and reporting damaged files
//	snapshot.go    writing, reading and loading a snapshot
//	backup.go      writing, reading and checking a backup
package store
