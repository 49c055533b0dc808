package fsm

import (
	"bytes"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
)

// bufferedIDs holds the rows of a write buffer's event ids in their stored form. It contains no pointers, so it keeps no
// log entry in memory and gives the garbage collector nothing to follow. Each id is added once.
type bufferedIDs struct {
	bytes []byte
	rows  []idRow
	// latest maps the hash of a key to the number of the last row with that hash. Rows are numbered from 1.
	latest map[uint64]int
	// sorted is the memory in which write orders the rows.
	sorted []idRow
}

// idRow is the place of one row in bufferedIDs.bytes.
type idRow struct {
	// The key is in [key, value), and the value is in [value, end).
	key, value, end int
	// previous is the number of the previous row with the same hash, or 0.
	previous int
}

func (b *bufferedIDs) add(key, value []byte) {
	if b.latest == nil {
		b.latest = map[uint64]int{}
	}
	hash := xxhash.Sum64(key)
	row := idRow{key: len(b.bytes), previous: b.latest[hash]}
	b.bytes = append(b.bytes, key...)
	row.value = len(b.bytes)
	b.bytes = append(b.bytes, value...)
	row.end = len(b.bytes)
	b.rows = append(b.rows, row)
	b.latest[hash] = len(b.rows)
}

func (b *bufferedIDs) keyOf(row idRow) []byte { return b.bytes[row.key:row.value] }

// find returns the value of a key, or nil. The value is valid until the buffer is reset.
func (b *bufferedIDs) find(key []byte) []byte {
	for number := b.latest[xxhash.Sum64(key)]; number != 0; {
		row := b.rows[number-1]
		if bytes.Equal(b.keyOf(row), key) {
			return b.bytes[row.value:row.end]
		}
		number = row.previous
	}
	return nil
}

// write adds the rows to a batch, sorted. It changes nothing that find reads, so readers need not wait for it.
func (b *bufferedIDs) write(batch *kv.Batch) error {
	b.sorted = append(b.sorted[:0], b.rows...)
	slices.SortFunc(b.sorted, func(x, y idRow) int { return bytes.Compare(b.keyOf(x), b.keyOf(y)) })
	for _, row := range b.sorted {
		if err := batch.Set(b.keyOf(row), b.bytes[row.value:row.end], nil); err != nil {
			return err
		}
	}
	return nil
}

func (b *bufferedIDs) reset() {
	b.bytes = b.bytes[:0]
	b.rows = b.rows[:0]
	clear(b.latest)
}
