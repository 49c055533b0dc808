package ledger

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"
	"sync/atomic"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
	"github.com/bursar-dev/bursar/fsm/store"
)

// Rows reads the store's keys and values together with the old sums and audit entries that were sealed into files.
// Every sum that Rows returns includes the buffered usage. A Rows serves one request.
type Rows struct {
	ctx      context.Context
	snapshot *Snapshot
	files    *segment.Dir
}

// Rows returns a reader of the snapshot's keys and values, including the rows that were sealed into files.
func (s *Snapshot) Rows(ctx context.Context) *Rows { return &Rows{ctx, s, s.files} }

// filesOf returns the sealed files that may contain keys in [lower, upper), sorted by their first keys.
func (r *Rows) filesOf(lower, upper []byte) (files []schema.RowFile, err error) {
	if !schema.IsSealable(lower) {
		return nil, nil
	}
	_, end := schema.PrefixRange(schema.RowFileKey(lower[:1]))
	err = store.Scan(r.snapshot, schema.RowFileKey(lower), end, false, func(_, value []byte) (bool, error) {
		var file schema.RowFile
		if err := schema.DecodeValue(value, &file); err != nil {
			return false, err
		}
		if bytes.Compare(file.First, upper) < 0 {
			files = append(files, file)
			return true, nil
		}
		// This file begins at or after upper, which normally ends the search. But files of usage sums can overlap, so a
		// later one may still begin below upper.
		return lower[0] == schema.TableRollup && bytes.Compare(file.Series, upper) < 0, nil
	})
	slices.SortFunc(files, func(a, b schema.RowFile) int { return bytes.Compare(a.First, b.First) })
	return files, err
}

// Get decodes the value of a key from the store or from a sealed file, and reports whether the key exists. Get must not
// be used for a usage sum, whose total may be spread over the store, the files and the sum buffers.
func (r *Rows) Get(key []byte, into any) (bool, error) {
	if ok, err := store.Get(r.snapshot, key, into); ok || err != nil {
		return ok, err
	}
	return r.GetSealed(key, into)
}

// GetSealed looks in the sealed files for a key that the store lacks, and decodes the key's value.
func (r *Rows) GetSealed(key []byte, into any) (ok bool, err error) {
	if !schema.IsSealable(key) {
		return false, nil
	}
	err = r.Scan(key, schema.KeyAfter(key), false, func(_, value []byte) (bool, error) {
		ok = true
		return false, schema.DecodeValue(value, into)
	})
	return ok, err
}

// Scan calls f for the keys in [lower, upper) until f returns false. Sums cannot be read in reverse.
func (r *Rows) Scan(lower, upper []byte, reverse bool, f func(key, value []byte) (bool, error)) error {
	switch {
	case !schema.IsSealable(lower):
		return store.Scan(r.snapshot, lower, upper, reverse, f)
	case reverse:
		return r.scanBack(lower, upper, f)
	}
	it, err := r.iterate(lower, upper)
	if err != nil {
		return err
	}
	return it.each(lower, f)
}

// scanBack scans [lower, upper) in reverse. The rows must be append-only, as audit entries are, so that all sealed rows
// sort before the rows in the store.
func (r *Rows) scanBack(lower, upper []byte, f func(key, value []byte) (bool, error)) error {
	more := true
	err := store.Scan(r.snapshot, lower, upper, true, func(key, value []byte) (_ bool, err error) {
		more, err = f(key, value)
		return more, err
	})
	if err != nil || !more {
		return err
	}
	files, err := r.filesOf(lower, upper)
	if err != nil {
		return err
	}
	for _, file := range slices.Backward(files) {
		pairs, err := r.files.Pairs(r.ctx, &file.File)
		if err != nil {
			return err
		}
		for _, p := range slices.Backward(pairs[firstPair(pairs, lower):firstPair(pairs, upper)]) {
			if more, err := f(p.Key, p.Value); err != nil || !more {
				return err
			}
		}
	}
	return nil
}

func (r *Rows) iterate(lower, upper []byte) (*rowIterator, error) {
	files, err := r.filesOf(lower, upper)
	if err != nil {
		return nil, err
	}
	it, err := r.snapshot.iterateUnsealed(lower, upper)
	it.rows, it.unread = r, files
	return it, err
}

// AppendSpend appends each entity's usage of a capability to spend, for the month that starts at the time month. An
// entity's usage includes its descendants'. The entities must be in ascending order, and AppendSpend stops at the first
// entity of a different account.
func (r *Rows) AppendSpend(
	spend []int64, entities []schema.EntityID, capability string, month int64,
) (_ []int64, err error) {
	account := entities[0].Account
	prefix := schema.AppendRollupStart(schema.RollupPrefix(nil, account, 'm', schema.DimEntity), month)
	it, err := r.iterate(schema.PrefixRange(prefix))
	if err != nil {
		return nil, err
	}
	defer func() { err = cmp.Or(err, it.close()) }()
	// An entity has one stored sum for each model. models is the key prefix that those sums share.
	models := slices.Clone(prefix)
	for i := 0; i < len(entities) && entities[i].Account == account; i++ {
		var total schema.RollupSum
		add := func(name []byte, s schema.RollupSum) {
			if string(name) == capability {
				total.Add(s.Hi, s.Lo)
			}
		}
		models = schema.RollupName{Value: entities[i].ID}.AppendValueAndModel(models[:len(prefix)])
		for more := it.seekNear(models); more && bytes.HasPrefix(it.key, models); more = it.next() {
			if _, err := schema.EachStoredSum(it.value, new(int64), add); err != nil {
				return nil, err
			}
		}
		amount, fits := total.Amount()
		if !fits {
			amount = math.MaxInt64
		}
		spend = append(spend, amount)
	}
	return spend, nil
}

// rowIterator merges the rows of the store, the sum buffers and the sealed files in ascending key order. The iterator
// reads a file only when it reaches the file's first key.
type rowIterator struct {
	rows   *Rows
	upper  []byte
	store  kv.Iterator
	unread []schema.RowFile
	// open holds, for each sealed file that was read, the rows not yet visited. A file with no rows left is removed.
	open [][]segment.Pair

	// buffered holds the cursors over the usage that is buffered in memory. Their usage for the iterator's current key
	// is already in value, so each cursor stands at a later key.
	buffered []*bufferCursor

	bufferedRead int64
	// rowsRead is the store's counter of rows read. Closing the iterator adds the rows that it read from sum buffers.
	rowsRead *atomic.Int64

	// key and value are the current row. They are valid until the iterator moves.
	key, value []byte
	err        error
	valid      bool

	// addends counts the values that were found for the current key. If there are several, sum holds their total.
	addends  int
	sum      schema.Rollup
	sumValue []byte
}

// each calls f for the rows from the key lower on, until f returns false. It then closes the iterator.
func (it *rowIterator) each(lower []byte, f func(key, value []byte) (bool, error)) (err error) {
	for ok := it.seek(lower); ok; ok = it.next() {
		if ok, err = f(it.key, it.value); err != nil || !ok {
			break
		}
	}
	return cmp.Or(err, it.close())
}

// seek moves forward to the first row at or after a key, and reports whether there is such a row.
func (it *rowIterator) seek(key []byte) bool {
	// An exhausted iterator has the upper bound as its key, so it does not move again.
	isThere := it.key != nil && bytes.Compare(it.key, key) >= 0
	if isThere || it.err != nil {
		return it.valid
	}
	it.store.SeekGE(key)
	for _, c := range it.buffered {
		c.seek(key)
	}
	for i, pairs := range it.open {
		it.open[i] = pairs[firstPair(pairs, key):]
	}
	return it.choose(key)
}

// seekNear moves forward to a key that is probably only a few rows ahead. It tries single steps first, because a step
// costs a tenth of a seek.
func (it *rowIterator) seekNear(key []byte) bool {
	const maxSteps = 4
	for steps := 0; steps < maxSteps && it.valid && bytes.Compare(it.key, key) < 0; steps++ {
		it.next()
	}
	return it.seek(key)
}

func (it *rowIterator) next() bool {
	for i, pairs := range it.open {
		if bytes.Equal(pairs[0].Key, it.key) {
			it.open[i] = pairs[1:]
		}
	}
	if it.store.Valid() && bytes.Equal(it.store.Key(), it.key) {
		it.store.Next()
	}
	// nil tells choose to skip no rows of a file that it opens, because every unread file begins after the current key.
	return it.choose(nil)
}

// choose moves the iterator to the smallest key in the store, the buffers and the files. When choose opens a file, it
// skips the file's rows before the key from.
func (it *rowIterator) choose(from []byte) bool {
	it.valid = false
	for it.err = it.store.Error(); it.err == nil; it.unread = it.unread[1:] {
		it.open = slices.DeleteFunc(it.open, func(pairs []segment.Pair) bool { return len(pairs) == 0 })
		it.key = append(it.key[:0], it.leastKey()...)
		if len(it.unread) == 0 || bytes.Compare(it.unread[0].First, it.key) > 0 {
			it.valid = !bytes.Equal(it.key, it.upper) && it.gather()
			return it.valid
		}
		if file := &it.unread[0]; bytes.Compare(file.Last, from) >= 0 {
			var pairs []segment.Pair
			pairs, it.err = it.rows.files.Pairs(it.rows.ctx, &file.File)
			it.open = append(it.open, pairs[firstPair(pairs, from):])
		}
	}
	return false
}

// leastKey returns the smallest next key in the store, the buffers and the open files. If all are exhausted, leastKey
// returns the upper bound.
func (it *rowIterator) leastKey() []byte {
	least := it.upper
	if it.store.Valid() {
		least = it.store.Key()
	}
	for _, pairs := range it.open {
		if bytes.Compare(pairs[0].Key, least) < 0 {
			least = pairs[0].Key
		}
	}
	for _, c := range it.buffered {
		if c.valid() && bytes.Compare(c.key, least) < 0 {
			least = c.key
		}
	}
	return least
}

// gather sets the value of the current key. Only a usage sum can occur in several of the store, the files and the
// buffers, so several values are added up.
func (it *rowIterator) gather() bool {
	it.addends = 0
	if it.store.Valid() && bytes.Equal(it.store.Key(), it.key) {
		it.value, it.err = it.store.ValueAndErr()
		it.addends++
	}
	for _, pairs := range it.open {
		if bytes.Equal(pairs[0].Key, it.key) {
			it.add(pairs[0].Value)
		}
	}
	for _, c := range it.buffered {
		for ; c.valid() && bytes.Equal(c.key, it.key); c.next() {
			it.add(c.value())
			it.bufferedRead++
		}
	}
	if it.addends > 1 {
		it.sumValue = it.sum.Append(it.sumValue[:0])
		it.value = it.sumValue
	}
	return it.err == nil
}

// add adds a stored sum to the current row's value. A damaged sum becomes the value itself, so that the caller fails to
// decode it and can report the key.
func (it *rowIterator) add(value []byte) {
	if it.addends == 0 {
		it.value, it.addends = value, 1
		return
	}
	if it.addends == 1 {
		if it.sum.ResetAsScratch(); it.sum.MergeStored(it.value) != nil {
			return
		}
	}
	if it.addends++; it.sum.MergeStored(value) != nil {
		it.value, it.addends = value, 1
	}
}

func (it *rowIterator) close() error {
	it.rowsRead.Add(it.bufferedRead)
	return cmp.Or(it.err, it.store.Close())
}

// firstPair returns the index of the first pair whose key is at or after key.
func firstPair(pairs []segment.Pair, key []byte) int {
	i, _ := slices.BinarySearchFunc(pairs, key,
		func(p segment.Pair, key []byte) int { return bytes.Compare(p.Key, key) })
	return i
}

// EachValue decodes each stored value whose key begins with prefix, and calls f with the result.
func EachValue[T any](r kv.Reader, prefix []byte, f func(*T)) error {
	lower, upper := schema.PrefixRange(prefix)
	return store.Scan(r, lower, upper, false, func(_, value []byte) (bool, error) {
		v, ok, err := schema.DecodeItem[T](value)
		if ok {
			f(&v)
		}
		return true, err
	})
}
