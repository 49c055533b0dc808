package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Scan calls visit with each key and value in [lower, upper) of a database, a Pebble snapshot or an indexed batch. A
// nil bound leaves that end of the range open. The scan stops when visit returns false or an error. The key and the
// value are valid only during the call to visit.
func Scan(r kv.Reader, lower, upper []byte, reverse bool, visit func(key, value []byte) (bool, error)) (err error) {
	it, err := r.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	first, next := it.First, it.Next
	if reverse {
		first, next = it.Last, it.Prev
	}
	for ok := first(); ok; ok = next() {
		v, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		more, err := visit(it.Key(), v)
		if err != nil || !more {
			return err
		}
	}
	return it.Error()
}

// Get decodes the value that is stored under key into the given pointer. It reports whether the key exists.
func Get(r kv.Reader, key []byte, into any) (bool, error) {
	v, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err = schema.DecodeValue(v, into); err != nil {
		err = fmt.Errorf("key %q: %w", key, err)
	}
	err = errors.Join(err, closer.Close())
	return err == nil, err
}

// GetAndUnpin reads one value like Get, and then calls Pins.Done. The caller must have called Pins.Add, which keeps the
// store from being closed during the read.
func (s *Store) GetAndUnpin(key []byte, into any) (ok bool, err error) {
	defer s.Pins.Done()
	defer RecoverFatal(&err)
	return Get(s.DB, key, into)
}
