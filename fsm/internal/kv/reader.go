package kv

import (
	"io"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// Reader is a DB, a Snapshot or an indexed Batch.
type Reader interface {
	Get(key []byte) ([]byte, io.Closer, error)
	NewIter(o IterOptions) (Iterator, error)
}

// IterOptions are those of Pebble's that the store uses.
type IterOptions struct {
	LowerBound, UpperBound []byte
	UseL6Filters           bool
}

// Iterator moves over rows as a *pebble.Iterator does.
type Iterator interface {
	First() bool
	Last() bool
	Next() bool
	Prev() bool
	Valid() bool
	SeekGE(key []byte) bool
	SeekLT(key []byte) bool
	SeekPrefixGE(key []byte) bool
	Key() []byte
	Value() []byte
	ValueAndErr() ([]byte, error)
	Error() error
	Close() error
}

// reader is what DB, Snapshot and Batch share.
type reader struct {
	hidden any           // a pebble.Reader, whose own methods lead to pebble.DB
	rows   *atomic.Int64 // of the database
}

// RowsRead counts the look-ups of the database, its snapshots and its batches, and the moves of iterators that are closed.
func (r *reader) RowsRead() *atomic.Int64 { return r.rows }

// Get returns a key's value, which is valid until the closer is closed, or pebble.ErrNotFound.
func (r *reader) Get(key []byte) ([]byte, io.Closer, error) {
	if inSeries(key) {
		return r.getRow(key)
	}
	return r.getRecord(key)
}

func (r *reader) getRecord(key []byte) ([]byte, io.Closer, error) {
	r.rows.Add(1)
	return r.hidden.(pebble.Reader).Get(key)
}

// NewIter returns an iterator, which the caller must close.
func (r *reader) NewIter(o IterOptions) (Iterator, error) {
	if !overlapsRunTable(o.LowerBound, o.UpperBound) {
		return r.newRecordIterator(o)
	}
	it, err := r.newRowIterator(o)
	if err != nil {
		return nil, err
	}
	return it, nil
}

// Records returns a reader that shows a run as the one record that Pebble stores. It serves to copy a database.
func (r *reader) Records() Reader { return recordReader{r} }

type recordReader struct{ of *reader }

// Get implements Reader.
func (r recordReader) Get(key []byte) ([]byte, io.Closer, error) { return r.of.getRecord(key) }

// NewIter implements Reader.
func (r recordReader) NewIter(o IterOptions) (Iterator, error) { return r.of.newRecordIterator(o) }

func (r *reader) newRecordIterator(o IterOptions) (Iterator, error) {
	it, err := r.hidden.(pebble.Reader).NewIter(&pebble.IterOptions{
		LowerBound:   o.LowerBound,
		UpperBound:   o.UpperBound,
		UseL6Filters: o.UseL6Filters,
	})
	if err != nil {
		return nil, err // a nil *pebble.Iterator would not be a nil Iterator
	}
	return &countedIterator{it, r.rows}, nil
}

type countedIterator struct {
	Iterator
	rows *atomic.Int64
}

// Close implements Iterator.
func (it *countedIterator) Close() error {
	const ours = pebble.InterfaceCall
	s := it.Iterator.(*pebble.Iterator).Stats()
	it.rows.Add(int64(s.ForwardSeekCount[ours] + s.ForwardStepCount[ours] + s.ReverseSeekCount[ours] + s.ReverseStepCount[ours]))
	return it.Iterator.Close()
}

// Close releases the database, the snapshot or the batch.
func (r *reader) Close() error { return r.hidden.(pebble.Reader).Close() }
