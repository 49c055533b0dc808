package schema

import (
	"encoding/binary"
	"strings"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// Segment is an entry of the replicated list of segments.
type Segment struct {
	File         segment.File `msgpack:"f"`
	LastHash     [32]byte     `msgpack:"h"`           // of its last line
	FirstAt      int64        `msgpack:"a"`           // the earliest time of its events, in Unix milliseconds
	LastAt       int64        `msgpack:"b"`           // the latest
	FirstSettled int64        `msgpack:"s"`           // the earliest time at which one of its lines was settled
	LastSettled  int64        `msgpack:"t"`           // the latest
	Archive      string       `msgpack:"r,omitempty"` // the ArchiveMark of an archive that has the file

	Digests []StatementDigest `msgpack:"d,omitempty"`

	WrittenOff bool `msgpack:"w,omitempty"` // its file is lost for good; see ledger_write_off.go
}

// IsAt reports whether the file was put into the archive at a location.
func (s *Segment) IsAt(location string) bool {
	at, _, _ := strings.Cut(s.Archive, "\x00")
	return at != "" && at == location
}

// SegmentKey has the last line, so that the first key from a line on is the segment with that line.
func SegmentKey(account string, through uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableSegment, account), through)
}

func RowFileKey(last []byte) []byte { return append([]byte{TableAging, 'f'}, last...) }

func SealedTrailKey(account string) []byte { return append([]byte{TableAging, 't'}, account...) }

// IsSealable reports whether a key is of a table whose rows may be in files.
func IsSealable(key []byte) bool {
	return len(key) > 0 && (key[0] == TableAudit || key[0] == TableAccountAudit || key[0] == TableRollup)
}

// UnsealedAfter returns the line after which the next segment begins.
func (k *LedgerMark) UnsealedAfter() uint64 { return max(k.Sealed, k.Dropped) }

// StoredAfter returns the line after which the store has all lines.
func (k *LedgerMark) StoredAfter() uint64 { return max(k.Evicted, k.Dropped) }

// RowFile is a file with the rows of a series from the key First to Last.
type RowFile struct {
	File   segment.File `msgpack:"f"`
	Series []byte       `msgpack:"s"` // what all keys of the series begin with
	First  []byte       `msgpack:"a"`
	Last   []byte       `msgpack:"b"`
}

// SealedTrail is the latest sealed entry of an account's audit trail, from which the next is chained.
type SealedTrail struct {
	Account string   `msgpack:"a"`
	Seq     uint64   `msgpack:"s"`
	Hash    [32]byte `msgpack:"h"`
}

// StatementDigest is the hash of one future statement's lines, up to the end of a segment.
type StatementDigest struct {
	From   int64    `msgpack:"f"` // the start of the statement's month
	Lines  uint64   `msgpack:"n"` // of the segment that are in it
	Before [32]byte `msgpack:"b"` // SHA-256 of the state before them
	After  []byte   `msgpack:"a"` // the state after them, as crypto/sha256 marshals it
}
