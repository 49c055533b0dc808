package schema

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/bursar-dev/bursar/internal/sorting"
)

// A marker says that a reservation has ended. A group is the markers of one hour and account whose IDs differ only in
// their last markerEndBytes. Those bytes are the low byte of a node's counter and a random number, so a group is 256
// consecutive reservations of one node.
//
// From Version14 on, each commit writes one record for each group to which it adds markers, and reads nothing:
//
//	key     the markers' common prefix, the log index (7 bytes), and a number within that log entry (3 bytes)
//	value   markerGroupMark, and for each marker: the end of its key, and its time (uvarint)
//
// Replicas commit at different moments, so their records differ. Checksums, snapshots and backups therefore have a row
// for each marker.
//
// Invariant: a marker's own row is older than all records of its group, and those records ascend by age.
const (
	// groupedIDBytes is the length of the IDs that nodes give to reservations.
	groupedIDBytes = 40

	markerEndBytes  = 10
	markerGroupMark = 0xf0
	// markerHourBytes is the length of the table and the hour with which every marker's key begins.
	markerHourBytes = 5
)

// IsGroupedMarker reports whether a reservation's marker belongs to a group. Any other marker keeps a row of its own.
func IsGroupedMarker(account, reservation string) bool {
	return len(reservation) == groupedIDBytes && !strings.Contains(account, "/")
}

// AppendMarkerKey appends the key of a marker's row to b.
func AppendMarkerKey(b []byte, hour uint32, account, reservation string) []byte {
	b = binary.BigEndian.AppendUint32(append(b, TableEndedReservation), hour)
	b = append(append(b, account...), '/')
	return append(b, reservation...)
}

// MarkerGroup returns the prefix that the key of a grouped marker shares with the rest of its group.
func MarkerGroup(key []byte) []byte { return key[:len(key)-markerEndBytes] }

// MarkerRecordKey returns the key of a new record for a marker's group. The log entry with the given index begins the
// record, and number distinguishes the records of that entry.
func MarkerRecordKey(key []byte, index uint64, number uint32) []byte {
	record := append(make([]byte, 0, len(key)), MarkerGroup(key)...)
	record = binary.BigEndian.AppendUint64(record, index<<8|uint64(number>>16))
	return binary.BigEndian.AppendUint16(record, uint16(number))
}

// AppendMarker adds a marker to the value of a record, which may be empty. at is in Unix milliseconds.
func AppendMarker(record, key []byte, at int64) []byte {
	if len(record) == 0 {
		record = append(record, markerGroupMark)
	}
	record = append(record, key[len(key)-markerEndBytes:]...)
	return binary.AppendUvarint(record, uint64(at))
}

func isMarkerRecord(value []byte) bool { return len(value) > 0 && value[0] == markerGroupMark }

// eachMarker calls visit with the end of the key and the time of each marker in a record, the oldest first.
func eachMarker(record []byte, visit func(end []byte, at int64)) error {
	for rest := record[1:]; len(rest) > 0; {
		at, size := binary.Uvarint(rest[min(markerEndBytes, len(rest)):])
		if size <= 0 {
			return fmt.Errorf("a record of reservations' markers is damaged at byte %d", len(record)-len(rest))
		}
		visit(rest[:markerEndBytes], int64(at))
		rest = rest[markerEndBytes+size:]
	}
	return nil
}

// HoldsMarker reports whether a stored key and value, which belong to a marker's group, are that marker's own row or a
// record with that marker.
func HoldsMarker(storedKey, storedValue, marker []byte) (holds bool, err error) {
	if !isMarkerRecord(storedValue) {
		return bytes.Equal(storedKey, marker), nil
	}
	err = eachMarker(storedValue, func(end []byte, _ int64) { holds = holds || bytes.HasSuffix(marker, end) })
	return holds, err
}

// MarkerRows turns the records of groups into rows. It passes all other keys on, and keeps the keys in order.
type MarkerRows struct {
	// Visit receives the rows. The key and the value are valid only during the call.
	Visit func(key, value []byte) error

	// group is the prefix of the rows that wait until their whole group has been read.
	group   []byte
	waiting map[string][]byte
}

// Add takes the next stored key, in ascending order. Call End after the last key.
func (m *MarkerRows) Add(key, value []byte) error {
	group := groupAround(key)
	if !bytes.Equal(group, m.group) {
		if err := m.End(); err != nil {
			return err
		}
		m.group = bytes.Clone(group)
		m.waiting = map[string][]byte{}
	}
	if group == nil {
		return m.Visit(key, value)
	}
	if !isMarkerRecord(value) {
		if _, isReplaced := m.waiting[string(key)]; !isReplaced {
			m.waiting[string(key)] = bytes.Clone(value)
		}
		return nil
	}
	return eachMarker(value, func(end []byte, at int64) { m.waiting[string(group)+string(end)] = MarkerValue(at) })
}

// End passes on the rows that are still waiting.
func (m *MarkerRows) End() error {
	for _, key := range sorting.Keys(m.waiting) {
		if err := m.Visit([]byte(key), m.waiting[key]); err != nil {
			return err
		}
	}
	m.group = nil
	m.waiting = nil
	return nil
}

// groupAround returns the prefix of the group among whose keys a key sorts, or nil if the key is in no group's range.
func groupAround(key []byte) []byte {
	if len(key) < markerHourBytes || key[0] != TableEndedReservation {
		return nil
	}
	_, id, _ := bytes.Cut(key[markerHourBytes:], []byte{'/'})
	const sharedBytes = groupedIDBytes - markerEndBytes
	if len(id) < sharedBytes {
		return nil
	}
	return key[:len(key)-len(id)+sharedBytes]
}

// MarkerValue returns the value of a marker's row. at is in Unix milliseconds.
func MarkerValue(at int64) []byte {
	value, _ := EncodeValue(at) // encoding a number cannot fail
	return value
}
