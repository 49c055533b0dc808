package kv

import (
	"errors"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// DB holds a *pebble.DB. It is safe for concurrent use, but only one goroutine at a time may change keys of RunTable.
type DB struct{ reader }

// Snapshot holds a *pebble.Snapshot.
type Snapshot struct{ reader }

// Open opens the database in a directory.
func Open(dir string, o *pebble.Options) (*DB, error) {
	db, err := pebble.Open(dir, o)
	if err != nil {
		return nil, err
	}
	return &DB{reader{db, new(atomic.Int64)}}, nil
}

// Pebble returns the database itself, for flushes, compactions and metrics.
// As a method it would lead every user of DB to pebble.DB.
func Pebble(d *DB) *pebble.DB { return d.hidden.(*pebble.DB) }

// NewSnapshot returns a consistent view, which the caller must close.
func (d *DB) NewSnapshot() *Snapshot {
	return &Snapshot{reader{Pebble(d).NewSnapshot(), d.rows}}
}

// Set writes one key.
func (d *DB) Set(key, value []byte, o *pebble.WriteOptions) error {
	return d.write(o, func(b *Batch) error { return b.Set(key, value, nil) })
}

// Delete deletes one key.
func (d *DB) Delete(key []byte, o *pebble.WriteOptions) error {
	return d.write(o, func(b *Batch) error { return b.Delete(key, nil) })
}

// DeleteRange deletes the keys in [from, to).
func (d *DB) DeleteRange(from, to []byte, o *pebble.WriteOptions) error {
	return d.write(o, func(b *Batch) error { return b.DeleteRange(from, to, nil) })
}

// write commits one change.
func (d *DB) write(o *pebble.WriteOptions, change func(*Batch) error) error {
	b := d.NewBatch()
	err := change(b)
	if err == nil {
		err = b.Commit(o)
	}
	return errors.Join(err, b.Close())
}
