package schema

import (
	"encoding/binary"
	"strings"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// Segment describes one immutable file of old ledger lines, in the replicated list of such files.
type Segment struct {
	File segment.File `msgpack:"f"`
	// LastHash is the hash of the segment's last ledger line.
	LastHash [32]byte `msgpack:"h"`
	// FirstAt and LastAt are the earliest and the latest time of the segment's events, in Unix milliseconds.
	FirstAt int64 `msgpack:"a"`
	LastAt  int64 `msgpack:"b"`
	// FirstSettled and LastSettled are the earliest and the latest time at which a line of the segment was written.
	FirstSettled int64 `msgpack:"s"`
	LastSettled  int64 `msgpack:"t"`
	// Archive holds the location of the file's archived copy, a NUL byte, and the ID of the cluster that made the copy.
	Archive string `msgpack:"r,omitempty"`

	Digests []StatementDigest `msgpack:"d,omitempty"`

	// WrittenOff is true if the segment's file is lost for good; see fsm/ledger_write_off.go.
	WrittenOff bool `msgpack:"w,omitempty"`
}

// IsAt reports whether the segment's file was copied to the archive at the given location.
func (s *Segment) IsAt(location string) bool {
	at, _, _ := strings.Cut(s.Archive, "\x00")
	return at != "" && at == location
}

// SegmentKey returns the key of the segment whose last ledger line is through. Since keys hold the last line, a seek to
// any line's number finds the segment that contains the line.
func SegmentKey(account string, through uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableSegment, account), through)
}

// StatementDigest saves the progress of hashing one month's ledger lines, up to the end of a segment (a file of old
// lines). The month's statement can then be hashed without reading the file; see fsm/ledger/segment_digest.go.
type StatementDigest struct {
	// From is the start of the statement's month, in Unix milliseconds.
	From int64 `msgpack:"f"`
	// Lines counts the ledger lines in the segment's file that belong to the month's statement.
	Lines uint64 `msgpack:"n"`
	// Before is the SHA-256 of the hash function's internal state before the segment's lines were added.
	Before [32]byte `msgpack:"b"`
	// After is the marshaled internal state of the SHA-256 of a statement's lines, once this segment's lines are added.
	After []byte `msgpack:"a"`
}

// RowFile describes a file of old usage sums or audit entries that have left the store. The file holds the rows with
// the keys from First through Last; see fsm/ledger_seal_rows.go.
type RowFile struct {
	File segment.File `msgpack:"f"`
	// Series is the prefix that the keys of all rows in the file share.
	Series []byte `msgpack:"s"`
	First  []byte `msgpack:"a"`
	Last   []byte `msgpack:"b"`
}

// RowFileKey returns the prefix of the store key of a RowFile, a file of old audit entries or usage sums. last is the
// key of the last row in the file.
func RowFileKey(last []byte) []byte { return append([]byte{TableAging, 'f'}, last...) }

// IsSealable reports whether a key belongs to a table whose old rows may move to files: audit entries or usage sums.
func IsSealable(key []byte) bool {
	return len(key) > 0 && (key[0] == TableAudit || key[0] == TableAccountAudit || key[0] == TableRollup)
}

// SealedTrail identifies the latest audit entry of an account that has moved from the store to a file. The next entry's
// hash is chained to that entry's Hash.
type SealedTrail struct {
	Account string   `msgpack:"a"`
	Seq     uint64   `msgpack:"s"`
	Hash    [32]byte `msgpack:"h"`
}

// SealedTrailKey returns the key of an account's SealedTrail.
func SealedTrailKey(account string) []byte { return append([]byte{TableAging, 't'}, account...) }
