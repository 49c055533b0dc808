package kv

import "github.com/cockroachdb/pebble/v2"

// Batch holds a *pebble.Batch. It is not safe for concurrent use.
type Batch struct{ reader }

func pebbleBatch(b *Batch) *pebble.Batch { return b.hidden.(*pebble.Batch) }

// NewBatch returns a batch that cannot be read.
func (d *DB) NewBatch(o ...pebble.BatchOption) *Batch {
	return &Batch{reader{Pebble(d).NewBatch(o...), d.rows}}
}

// NewBatchWithSize is NewBatch with a buffer of so many bytes.
func (d *DB) NewBatchWithSize(bytes int) *Batch {
	return &Batch{reader{Pebble(d).NewBatchWithSize(bytes), d.rows}}
}

// NewIndexedBatch returns a batch whose reads see its writes on top of the database.
func (d *DB) NewIndexedBatch() *Batch {
	return &Batch{reader{Pebble(d).NewIndexedBatch(), d.rows}}
}

// Set adds a write of one key.
func (b *Batch) Set(key, value []byte, o *pebble.WriteOptions) error {
	return pebbleBatch(b).Set(key, value, o)
}

// Delete adds a deletion of one key.
func (b *Batch) Delete(key []byte, o *pebble.WriteOptions) error {
	return pebbleBatch(b).Delete(key, o)
}

// DeleteRange adds a deletion of the keys in [from, to).
func (b *Batch) DeleteRange(from, to []byte, o *pebble.WriteOptions) error {
	return pebbleBatch(b).DeleteRange(from, to, o)
}

// Apply adds the writes of another batch.
func (b *Batch) Apply(other *Batch, o *pebble.WriteOptions) error {
	return pebbleBatch(b).Apply(pebbleBatch(other), o)
}

// Commit applies the writes to the database, atomically.
func (b *Batch) Commit(o *pebble.WriteOptions) error { return pebbleBatch(b).Commit(o) }

// Len returns the batch's size in bytes.
func (b *Batch) Len() int { return pebbleBatch(b).Len() }

// Reset empties the batch for reuse.
func (b *Batch) Reset() { pebbleBatch(b).Reset() }
