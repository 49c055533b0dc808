package kv

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
)

// A run is one record that holds consecutive rows of one series. A series is the rows whose keys consist of RunTable, a
// name, a NUL and a big-endian number of 8 bytes. Pebble's work for a key is then shared by up to RunRows rows.
//
//	key     the key of the run's last row
//	value   runMark, and for each row: the length of its value (uvarint), and the value
//
// Invariant: no other record has a key between a run's first and last rows, and a run stays within one block of RunRows
// numbers. So the first record at or after a row's key is the only record that can hold the row.
const (
	// RunTable is the first byte of the keys that can be in a run. It is the table of the ledger's lines.
	RunTable = 'l'
	// RunRows is the size of a block. The first block has the numbers from 1 to RunRows.
	RunRows = 64

	runMark     = 0xf0
	numberBytes = 8
	// fullRunBytes ends a run of large rows early, because reading one row reads the whole run.
	fullRunBytes = 64 << 10
)

// seriesLen returns the length of the series' prefix in a key, which includes the NUL, or 0 if the key has no such prefix.
func seriesLen(key []byte) int {
	if len(key) == 0 || key[0] != RunTable {
		return 0
	}
	return bytes.IndexByte(key, 0) + 1
}

// inSeries reports whether a key belongs to a row that can be in a run.
func inSeries(key []byte) bool {
	prefix := seriesLen(key)
	return prefix > 0 && len(key) == prefix+numberBytes
}

// overlapsRunTable reports whether [lower, upper) can hold a key of RunTable. A nil bound leaves that end open.
func overlapsRunTable(lower, upper []byte) bool {
	beginsAfter := len(lower) > 0 && lower[0] > RunTable
	endsBefore := upper != nil && bytes.Compare(upper, []byte{RunTable}) <= 0
	return !beginsAfter && !endsBefore
}

func numberOf(key []byte) uint64 { return binary.BigEndian.Uint64(key[len(key)-numberBytes:]) }

func setNumber(key []byte, number uint64) {
	binary.BigEndian.PutUint64(key[len(key)-numberBytes:], number)
}

// keyAfter returns the smallest key that is greater than key.
func keyAfter(key []byte) []byte { return append(slices.Clip(key), 0) }

// recordBound returns an upper bound for all records that hold a row below key. The key need not belong to a row.
func recordBound(key []byte) []byte {
	prefix := seriesLen(key)
	if prefix == 0 {
		return key
	}
	bound := make([]byte, prefix+numberBytes, prefix+numberBytes+1)
	copy(bound, key)
	number := numberOf(bound)
	toBlockEnd := -number % RunRows
	setNumber(bound, number+min(toBlockEnd, math.MaxUint64-number))
	bound = append(bound, 0)
	if bytes.Compare(bound, key) < 0 {
		return key
	}
	return bound
}

// isRun reports whether a record is a run.
func isRun(key, value []byte) bool { return len(value) > 0 && value[0] == runMark && inSeries(key) }

// appendToRun adds the value of the next row to a run, which may be empty.
func appendToRun(run, value []byte) []byte {
	if len(run) == 0 {
		run = append(run, runMark)
	}
	run = binary.AppendUvarint(run, uint64(len(value)))
	return append(run, value...)
}

// encodeRun returns the value of a run with the given rows.
func encodeRun(values [][]byte) (run []byte) {
	for _, value := range values {
		run = appendToRun(run, value)
	}
	return run
}

// decodeRun appends the values of a run's rows to an empty list. The values share the run's memory.
func decodeRun(values [][]byte, key, run []byte) ([][]byte, error) {
	last := numberOf(key)
	mostRows := int((last-1)%RunRows) + 1
	if last == 0 {
		mostRows = 1
	}
	for rest := run[1:]; len(rest) > 0; {
		length, size := binary.Uvarint(rest)
		isWhole := size > 0 && length <= uint64(len(rest)-size)
		if !isWhole || len(values) == mostRows {
			return nil, fmt.Errorf("the run with the key %q is damaged after %d rows", key, len(values))
		}
		rest = rest[size:]
		values = append(values, rest[:length:length])
		rest = rest[length:]
	}
	if len(values) == 0 {
		return nil, fmt.Errorf("the run with the key %q has no rows", key)
	}
	return values, nil
}
