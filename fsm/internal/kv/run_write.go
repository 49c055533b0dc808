package kv

import (
	"bytes"
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// openRun is the latest rows of a series, which Pebble's batch does not have yet.
type openRun struct {
	// key is the key of the last row.
	key []byte
	// value is the run so far, and is empty after the run has ended.
	value []byte
}

// Add adds a write of a row that does not exist yet. The row gets a record of its own, and nothing is read.
func (b *Batch) Add(key, value []byte) error {
	if isRun(key, value) { // the value only looks like a run
		value = appendToRun(nil, value)
	}
	return b.SetRecord(key, value)
}

// Append is Add for a row that may share a record with the rows that were appended before it. An indexed batch makes no
// runs, because it must be able to read each row at once.
func (b *Batch) Append(key, value []byte) error {
	if !inSeries(key) || pebbleBatch(b).Indexed() {
		return b.Add(key, value)
	}
	run := b.runOf(key)
	number := numberOf(key)
	if numberOf(run.key)+1 != number {
		if err := b.endRun(run); err != nil {
			return err
		}
	}
	setNumber(run.key, number)
	before := len(run.value)
	run.value = appendToRun(run.value, value)
	b.openBytes += len(run.value) - before
	endsBlock := number%RunRows == 0
	if endsBlock || len(run.value) >= fullRunBytes {
		return b.endRun(run)
	}
	return nil
}

// runOf returns the open run of a row's series.
func (b *Batch) runOf(key []byte) *openRun {
	series := key[:len(key)-numberBytes]
	run := b.open[string(series)]
	if run == nil {
		if b.open == nil {
			b.open = map[string]*openRun{}
		}
		run = &openRun{key: slices.Clone(key)}
		b.open[string(series)] = run
	}
	return run
}

// endRun hands a run to Pebble's batch.
func (b *Batch) endRun(run *openRun) error {
	if len(run.value) == 0 {
		return nil
	}
	err := b.SetRecord(run.key, run.value)
	b.openBytes -= len(run.value)
	run.value = run.value[:0]
	return err
}

// endRuns hands all open runs to Pebble's batch, sorted.
func (b *Batch) endRuns() error {
	runs := make([]*openRun, 0, len(b.open))
	for _, run := range b.open {
		runs = append(runs, run)
	}
	b.open = nil
	slices.SortFunc(runs, func(x, y *openRun) int { return bytes.Compare(x.key, y.key) })
	for _, run := range runs {
		if err := b.endRun(run); err != nil {
			return err
		}
	}
	return nil
}

// isolate splits runs so that each run is either within [from, to) or outside of it. A write to the records of that
// range then changes exactly the rows of the range.
func (b *Batch) isolate(from, to []byte) error {
	if !overlapsRunTable(from, to) {
		return nil
	}
	if err := b.makeIndexed(); err != nil {
		return err
	}
	if err := b.splitAt(from); err != nil {
		return err
	}
	return b.splitAt(to)
}

// makeIndexed moves the writes of a plain batch into an indexed batch, because a split must see them.
func (b *Batch) makeIndexed() error {
	plain := pebbleBatch(b)
	if plain.Indexed() {
		return nil
	}
	if err := b.endRuns(); err != nil {
		return err
	}
	indexed := Pebble(b.db).NewIndexedBatch()
	b.hidden = indexed
	return errors.Join(indexed.Apply(plain, pebble.NoSync), plain.Close())
}

// splitAt makes two runs of the run that has rows both below key and at or after it, if there is such a run.
func (b *Batch) splitAt(key []byte) (err error) {
	if seriesLen(key) == 0 {
		return nil
	}
	it, err := b.newRowIterator(IterOptions{LowerBound: key, UpperBound: keyAfter(key)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	below := it.seekRunAround(key)
	if below == 0 {
		return nil
	}
	lowerRun := encodeRun(it.values[:below])
	upperRun := encodeRun(it.values[below:])
	if err := b.SetRecord(it.keyAt(below-1), lowerRun); err != nil {
		return err
	}
	return b.SetRecord(it.keyAt(len(it.values)-1), upperRun)
}
