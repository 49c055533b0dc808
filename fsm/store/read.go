package store

import (
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Scan iterates over [lower, upper) of a database, a snapshot of one, or an indexed batch.
func Scan(r kv.Reader, lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) (err error) {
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
		more, err := f(it.Key(), v)
		if err != nil || !more {
			return err
		}
	}
	return it.Error()
}

// Get reads one value of a database or a snapshot of one.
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

// GetAndUnpin reads one value of a store that the caller has pinned, and unpins the store.
func (s *Store) GetAndUnpin(key []byte, into any) (ok bool, err error) {
	defer s.Users.Done()
	defer Guard(&err)
	return Get(s.Db, key, into)
}
