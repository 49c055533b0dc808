package kv

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// Batch holds a *pebble.Batch. It is not safe for concurrent use.
type Batch struct {
	reader
	db *DB
	// open maps the prefix of a series to the run that Append is filling, and openBytes is the size of those runs.
	open      map[string]*openRun
	openBytes int
}

func pebbleBatch(b *Batch) *pebble.Batch { return b.hidden.(*pebble.Batch) }

// NewBatch returns a batch that cannot be read.
func (d *DB) NewBatch(o ...pebble.BatchOption) *Batch {
	return &Batch{reader: reader{Pebble(d).NewBatch(o...), d.rows}, db: d}
}

// NewBatchWithSize is NewBatch with a buffer of so many bytes.
func (d *DB) NewBatchWithSize(bytes int) *Batch {
	return &Batch{reader: reader{Pebble(d).NewBatchWithSize(bytes), d.rows}, db: d}
}

// NewIndexedBatch returns a batch whose reads see its writes on top of the database.
func (d *DB) NewIndexedBatch() *Batch {
	return &Batch{reader: reader{Pebble(d).NewIndexedBatch(), d.rows}, db: d}
}

// Set adds a write of one key. For a key that can be in a run it reads the database; Add and Append do not.
func (b *Batch) Set(key, value []byte, o *pebble.WriteOptions) error {
	if !inSeries(key) {
		return pebbleBatch(b).Set(key, value, o)
	}
	if err := b.isolate(key, keyAfter(key)); err != nil {
		return err
	}
	return b.Add(key, value)
}

// SetRecord adds a write of one record as Pebble stores it, such as a record that Records has returned.
func (b *Batch) SetRecord(key, value []byte) error { return pebbleBatch(b).Set(key, value, nil) }

// Delete adds a deletion of one key.
func (b *Batch) Delete(key []byte, o *pebble.WriteOptions) error {
	if inSeries(key) {
		if err := b.isolate(key, keyAfter(key)); err != nil {
			return err
		}
	}
	return pebbleBatch(b).Delete(key, o)
}

// DeleteRange adds a deletion of the keys in [from, to).
func (b *Batch) DeleteRange(from, to []byte, o *pebble.WriteOptions) error {
	if err := b.isolate(from, to); err != nil {
		return err
	}
	return pebbleBatch(b).DeleteRange(from, to, o)
}

// Apply adds the writes of another batch, as writes of records.
func (b *Batch) Apply(other *Batch, o *pebble.WriteOptions) error {
	if err := errors.Join(b.endRuns(), other.endRuns()); err != nil {
		return err
	}
	return pebbleBatch(b).Apply(pebbleBatch(other), o)
}

// Commit applies the writes to the database, atomically. The database has no log to sync, so with pebble.Sync it flushes.
func (b *Batch) Commit(o *pebble.WriteOptions) error {
	if err := b.endRuns(); err != nil {
		return err
	}
	if err := pebbleBatch(b).Commit(pebble.NoSync); err != nil || !o.GetSync() {
		return err
	}
	return Pebble(b.db).Flush()
}

// Len returns the batch's size in bytes.
func (b *Batch) Len() int { return pebbleBatch(b).Len() + b.openBytes }

// Reset empties the batch for reuse.
func (b *Batch) Reset() {
	b.open = nil
	b.openBytes = 0
	pebbleBatch(b).Reset()
}
