package kv

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// rowIterator shows each row of a run as if the row had a record of its own.
type rowIterator struct {
	// records also reaches the runs that begin below upper and end at or after it.
	records      Iterator
	lower, upper []byte

	// values are the rows of the present record, and are empty if the record is not a run. at is the present row.
	values [][]byte
	at     int
	// key is the memory for the keys of the run's rows, and last is the number of the run's last row.
	key  []byte
	last uint64

	position position
	err      error

	// steps counts the moves within runs, which Close adds to rowsRead.
	steps    int64
	rowsRead *atomic.Int64
}

// position says whether an iterator is at a row, or which end of its range it has passed.
type position int

const (
	beforeFirst position = iota
	atRow
	afterLast
)

func (r *reader) newRowIterator(o IterOptions) (*rowIterator, error) {
	it := &rowIterator{lower: slices.Clone(o.LowerBound), upper: slices.Clone(o.UpperBound), rowsRead: r.rows}
	o.UpperBound = recordBound(o.UpperBound)
	var err error
	it.records, err = r.newRecordIterator(o)
	return it, err
}

// getRow is Get for a row that may be in a run.
func (r *reader) getRow(key []byte) ([]byte, io.Closer, error) {
	it, err := r.newRowIterator(IterOptions{LowerBound: key, UpperBound: keyAfter(key)})
	if err != nil {
		return nil, nil, err
	}
	if !it.First() {
		if err := it.Close(); err != nil {
			return nil, nil, err
		}
		return nil, nil, pebble.ErrNotFound
	}
	value, err := it.ValueAndErr()
	if err != nil {
		return nil, nil, errors.Join(err, it.Close())
	}
	return value, it, nil
}

// enter reads the record to which a move has led, if it has found one, and goes to the record's first row.
func (it *rowIterator) enter(found bool) bool {
	it.values = it.values[:0]
	it.at = 0
	if !found || it.err != nil {
		return false
	}
	key := it.records.Key()
	if !inSeries(key) {
		return true
	}
	value, err := it.records.ValueAndErr()
	if err == nil && isRun(key, value) {
		it.values, err = decodeRun(it.values, key, value)
		it.key = append(it.key[:0], key...)
		it.last = numberOf(key)
	}
	it.err = err
	return err == nil
}

// enterAtEnd is enter, but goes to the record's last row.
func (it *rowIterator) enterAtEnd(found bool) bool {
	found = it.enter(found)
	it.at = max(0, len(it.values)-1)
	return found
}

// keyAt returns the key of a row of the present run. The key is valid until the next call.
func (it *rowIterator) keyAt(row int) []byte {
	rowsAfter := len(it.values) - 1 - row
	setNumber(it.key, it.last-uint64(rowsAfter))
	return it.key
}

// rowsBelow returns how many rows of the present run are below key, or 0 if the record is not a run.
func (it *rowIterator) rowsBelow(key []byte) int {
	return sort.Search(len(it.values), func(row int) bool { return bytes.Compare(it.keyAt(row), key) >= 0 })
}

// movedUp ends a move to higher keys, and reports whether the iterator is at a row within its bounds.
func (it *rowIterator) movedUp(found bool) bool {
	it.position = afterLast
	if !found {
		return it.Valid()
	}
	if it.upper == nil || bytes.Compare(it.Key(), it.upper) < 0 {
		it.position = atRow
	}
	return it.Valid()
}

// movedDown ends a move to lower keys, and reports whether the iterator is at a row within its bounds.
func (it *rowIterator) movedDown(found bool) bool {
	it.position = beforeFirst
	if found && bytes.Compare(it.Key(), it.lower) >= 0 {
		it.position = atRow
	}
	return it.Valid()
}

// Valid implements Iterator.
func (it *rowIterator) Valid() bool { return it.position == atRow }

// First implements Iterator.
func (it *rowIterator) First() bool { return it.SeekGE(it.lower) }

// Last implements Iterator.
func (it *rowIterator) Last() bool {
	if it.upper == nil {
		return it.movedDown(it.enterAtEnd(it.records.Last()))
	}
	return it.SeekLT(it.upper)
}

// Next implements Iterator.
func (it *rowIterator) Next() bool {
	switch {
	case it.position == afterLast:
		return false
	case it.position == beforeFirst:
		return it.First()
	case it.at+1 < len(it.values):
		it.at++
		it.steps++
		return it.movedUp(true)
	}
	return it.movedUp(it.enter(it.records.Next()))
}

// Prev implements Iterator.
func (it *rowIterator) Prev() bool {
	switch {
	case it.position == beforeFirst:
		return false
	case it.position == afterLast:
		return it.Last()
	case it.at > 0:
		it.at--
		it.steps++
		return it.movedDown(true)
	}
	return it.movedDown(it.enterAtEnd(it.records.Prev()))
}

// SeekGE implements Iterator.
func (it *rowIterator) SeekGE(key []byte) bool {
	if bytes.Compare(key, it.lower) < 0 {
		key = it.lower
	}
	key = slices.Clone(key) // it may be the result of Key
	found := it.enter(it.records.SeekGE(key))
	it.at = it.rowsBelow(key)
	return it.movedUp(found)
}

// SeekLT implements Iterator.
func (it *rowIterator) SeekLT(key []byte) bool {
	if it.upper != nil && bytes.Compare(key, it.upper) > 0 {
		key = it.upper
	}
	key = slices.Clone(key) // it may be the result of Key
	if below := it.seekRunAround(key); below > 0 {
		it.at = below - 1
		return it.movedDown(true)
	}
	if it.Error() != nil { // the next seek would forget the error
		return it.movedDown(false)
	}
	return it.movedDown(it.enterAtEnd(it.records.SeekLT(key)))
}

// seekRunAround goes to the run that has rows both below key and at or after it, and returns how many rows are below.
// It returns 0 if there is no such run.
func (it *rowIterator) seekRunAround(key []byte) (below int) {
	it.enter(it.records.SeekGE(key))
	return it.rowsBelow(key)
}

// SeekPrefixGE implements Iterator. The store's prefixes are whole keys.
func (it *rowIterator) SeekPrefixGE(key []byte) bool {
	key = slices.Clone(key) // it may be the result of Key
	return it.movedUp(it.SeekGE(key) && bytes.Equal(it.Key(), key))
}

// Key implements Iterator.
func (it *rowIterator) Key() []byte {
	if len(it.values) == 0 {
		return it.records.Key()
	}
	return it.keyAt(it.at)
}

// Value implements Iterator.
func (it *rowIterator) Value() []byte {
	if len(it.values) == 0 {
		return it.records.Value()
	}
	return it.values[it.at]
}

// ValueAndErr implements Iterator.
func (it *rowIterator) ValueAndErr() ([]byte, error) {
	if len(it.values) == 0 {
		return it.records.ValueAndErr()
	}
	return it.values[it.at], nil
}

// Error implements Iterator.
func (it *rowIterator) Error() error {
	if it.err != nil {
		return it.err
	}
	return it.records.Error()
}

// Close implements Iterator.
func (it *rowIterator) Close() error {
	it.rowsRead.Add(it.steps)
	if err := it.records.Close(); err != nil {
		return err
	}
	return it.err
}
