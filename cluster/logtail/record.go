package logtail

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// All integers are little endian. As in the journal of reservations, a CRC-32C frames each record.
//
//	page 0      magic "bursarT1" | salt 8 | crc u32 of both. It never changes
//	pages 1, 2  an empty record each, which begins a generation. The first generation needs none
//	page 3…     records with entries, each at the start of a page, and an empty one behind the last
//
//	record  crc u32 of what follows | salt 8 | generation u64 | length u32 of the entries | entries
//	entry   index u64 | term u64 | appended at i64 | type u8 | data u32+bytes | extensions u32+bytes
//
// The salt is random, so no caller's text inside an old record passes for a new one.
const (
	magic       = "bursarT1"
	pageBytes   = 4 << 10
	saltBytes   = 8
	headerBytes = len(magic) + saltBytes + 4
	recordHead  = 4 + saltBytes + 8 + 4
	entryHead   = 8 + 8 + 8 + 1 + 4 + 4

	markerAt      = pageBytes
	markerCopies  = 2
	firstRecordAt = markerAt + markerCopies*pageBytes
)

// ErrDamaged is wrapped by the error for a file that no crash can have left behind.
var ErrDamaged = errors.New("the log is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type salt [saltBytes]byte

func wholePages(bytes int) int { return (bytes + pageBytes - 1) / pageBytes * pageBytes }

// padded fills b up to a page with zeros.
func padded(b []byte) []byte { return append(b, make([]byte, wholePages(len(b))-len(b))...) }

func appendHeader(b []byte, s salt) []byte {
	b = append(append(b, magic...), s[:]...)
	return padded(binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli)))
}

// recordBytes returns how much of the file a record takes.
func recordBytes(entries []*raft.Log) int {
	size := recordHead
	for _, e := range entries {
		size += entryHead + len(e.Data) + len(e.Extensions)
	}
	return wholePages(size)
}

// appendRecord appends whole pages to whole pages.
func appendRecord(b []byte, s salt, generation uint64, entries []*raft.Log) []byte {
	start := len(b)
	b = append(append(b, 0, 0, 0, 0), s[:]...)
	b = append(binary.LittleEndian.AppendUint64(b, generation), 0, 0, 0, 0)
	for _, e := range entries {
		var at int64
		if !e.AppendedAt.IsZero() {
			at = e.AppendedAt.UnixNano()
		}
		b = binary.LittleEndian.AppendUint64(b, e.Index)
		b = binary.LittleEndian.AppendUint64(b, e.Term)
		b = append(binary.LittleEndian.AppendUint64(b, uint64(at)), byte(e.Type))
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(e.Data))), e.Data...)
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(e.Extensions))), e.Extensions...)
	}
	r := b[start:]
	binary.LittleEndian.PutUint32(r[recordHead-4:], uint32(len(r)-recordHead))
	binary.LittleEndian.PutUint32(r, crc32.Checksum(r[4:], castagnoli))
	return padded(b)
}

// record is a whole record of a file.
type record struct {
	at         int
	generation uint64
	entries    []byte
}

func (r *record) end() int { return r.at + wholePages(recordHead+len(r.entries)) }

// recordAt returns the whole record at the start of a page, if there is one.
func recordAt(file []byte, at int, s salt) (r record, isWhole bool) {
	b := file[at:]
	if len(b) < recordHead || salt(b[4:]) != s {
		return r, false
	}
	length := uint64(binary.LittleEndian.Uint32(b[recordHead-4:]))
	if length > uint64(len(b)-recordHead) {
		return r, false
	}
	b = b[:recordHead+length]
	r = record{at: at, generation: binary.LittleEndian.Uint64(b[4+saltBytes:]), entries: b[recordHead:]}
	return r, binary.LittleEndian.Uint32(b) == crc32.Checksum(b[4:], castagnoli)
}

// parseHeader returns a file's salt. Errors: ErrDamaged, schema.ErrFormat.
func parseHeader(file []byte) (s salt, _ error) {
	const family = len(magic) - 1
	isIntact := len(file) >= headerBytes && bytes.HasPrefix(file, []byte(magic[:family])) &&
		binary.LittleEndian.Uint32(file[headerBytes-4:]) == crc32.Checksum(file[:headerBytes-4], castagnoli)
	switch {
	case !isIntact:
		return s, fmt.Errorf("its header: %w", ErrDamaged)
	case file[family] != magic[family]:
		return s, schema.UnknownFormat("it", string(file[family:len(magic)]))
	}
	return salt(file[len(magic):]), nil
}

// parse returns the entries in the whole records of a file's latest generation. They ascend, and point into file. They are
// consecutive unless the error, which wraps ErrDamaged, names a record.
func parse(file []byte, s salt) (entries []*raft.Log, damage error) {
	var records []record
	var latest uint64
	for at := markerAt; at < len(file); at += pageBytes {
		if r, isWhole := recordAt(file, at, s); isWhole {
			records, latest = append(records, r), max(latest, r.generation)
			at = r.end() - pageBytes
		}
	}
	next, run := firstRecordAt, []*raft.Log(nil)
	for _, r := range records {
		if r.generation != latest || r.at < firstRecordAt {
			continue
		}
		if r.at != next {
			damage = cmp.Or(damage, fmt.Errorf("the record at byte %d: %w", next, ErrDamaged))
			entries, run = append(entries, run...), nil
		}
		longer, err := appendParsed(run, r.entries)
		if err != nil {
			damage = cmp.Or(damage, fmt.Errorf("the record at byte %d: %w", r.at, err))
			break
		}
		next, run = r.end(), longer
	}
	return append(entries, run...), damage
}

// appendParsed appends the entries of a record, which must continue the others.
func appendParsed(entries []*raft.Log, b []byte) ([]*raft.Log, error) {
	for len(b) > 0 {
		if len(b) < entryHead {
			return nil, ErrDamaged
		}
		e := &raft.Log{Index: binary.LittleEndian.Uint64(b), Term: binary.LittleEndian.Uint64(b[8:]), Type: raft.LogType(b[24])}
		if at := int64(binary.LittleEndian.Uint64(b[16:])); at != 0 {
			e.AppendedAt = time.Unix(0, at)
		}
		var hasData, hasExtensions bool
		e.Data, b, hasData = cutSized(b[25:])
		e.Extensions, b, hasExtensions = cutSized(b)
		follows := len(entries) == 0 || e.Index == entries[len(entries)-1].Index+1
		if !hasData || !hasExtensions || !follows {
			return nil, ErrDamaged
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// cutSized takes a length and so many bytes off b.
func cutSized(b []byte) (field, rest []byte, ok bool) {
	if len(b) < 4 || uint64(binary.LittleEndian.Uint32(b)) > uint64(len(b)-4) {
		return nil, nil, false
	}
	end := 4 + int(binary.LittleEndian.Uint32(b))
	return b[4:end:end], b[end:], true
}
