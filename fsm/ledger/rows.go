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

// Rows reads the store together with the rows that have left it.
type Rows struct {
	ctx   context.Context // of the one call that the reader serves
	r     *Snapshot
	files *segment.Dir
}

// Rows returns a reader of the snapshot's rows, sealed or not.
func (s *Snapshot) Rows(ctx context.Context) *Rows { return &Rows{ctx, s, s.files} }

// filesOf returns the files that may have keys in [lower, upper), by their first keys.
func (r *Rows) filesOf(lower, upper []byte) (files []schema.RowFile, err error) {
	if !schema.IsSealable(lower) {
		return nil, nil
	}
	_, end := schema.PrefixRange(schema.RowFileKey(lower[:1]))
	err = store.Scan(r.r, schema.RowFileKey(lower), end, false, func(_, value []byte) (bool, error) {
		var x schema.RowFile
		if err := schema.DecodeValue(value, &x); err != nil {
			return false, err
		}
		if bytes.Compare(x.First, upper) < 0 {
			files = append(files, x)
			return true, nil
		}
		return lower[0] == schema.TableRollup && bytes.Compare(x.Series, upper) < 0, nil // only files of sums overlap
	})
	slices.SortFunc(files, func(a, b schema.RowFile) int { return bytes.Compare(a.First, b.First) })
	return files, err
}

// Get reads a row that is no sum.
func (r *Rows) Get(key []byte, into any) (bool, error) {
	if ok, err := store.Get(r.r, key, into); ok || err != nil {
		return ok, err
	}
	return r.GetSealed(key, into)
}

// GetSealed is get for a row that the store lacks.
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
		return store.Scan(r.r, lower, upper, reverse, f)
	case reverse:
		return r.scanBack(lower, upper, f)
	}
	it, err := r.iterate(lower, upper)
	if err != nil {
		return err
	}
	return it.each(lower, f)
}

// each calls f for the rows from a key on until f returns false, and closes the iterator.
func (it *rowIterator) each(lower []byte, f func(key, value []byte) (bool, error)) (err error) {
	for ok := it.seek(lower); ok; ok = it.next() {
		if ok, err = f(it.key, it.value); err != nil || !ok {
			break
		}
	}
	return cmp.Or(err, it.close())
}

// scanBack is for a series that is only appended to, whose sealed rows come before those of the store.
func (r *Rows) scanBack(lower, upper []byte, f func(key, value []byte) (bool, error)) error {
	more := true
	err := store.Scan(r.r, lower, upper, true, func(key, value []byte) (_ bool, err error) {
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
	for _, x := range slices.Backward(files) {
		pairs, err := r.files.Pairs(r.ctx, &x.File)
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

// firstPair returns the place of the first row at or after a key.
func firstPair(pairs []segment.Pair, key []byte) int {
	i, _ := slices.BinarySearchFunc(pairs, key, func(p segment.Pair, key []byte) int { return bytes.Compare(p.Key, key) })
	return i
}

// rowIterator goes forward through the store, the buffers and the files at once. It reads a file only when it gets there.
type rowIterator struct {
	r      *Rows
	upper  []byte
	store  kv.Iterator
	unread []schema.RowFile
	open   [][]segment.Pair // what is left of the files that were read; none is empty

	buffered []*bufferCursor // they are beyond the present key

	bufferedRead int64
	rowsRead     *atomic.Int64 // of the store; gets bufferedRead in the end

	key, value []byte // valid until it moves
	err        error
	valid      bool

	addends  int           // of the present value
	sum      schema.Rollup // of these, if there are several
	sumValue []byte
}

func (r *Rows) iterate(lower, upper []byte) (*rowIterator, error) {
	files, err := r.filesOf(lower, upper)
	if err != nil {
		return nil, err
	}
	it, err := r.r.iterateUnsealed(lower, upper)
	it.r, it.unread = r, files
	return it, err
}

// seek moves forward to the first row at or after a key.
func (it *rowIterator) seek(key []byte) bool {
	isThere := it.key != nil && bytes.Compare(it.key, key) >= 0 // at the end, it.key is the upper bound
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

// seekNear is seek for a key that is often one of the next rows. A step costs a tenth of a seek.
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
	return it.choose(nil) // unread files begin after the last row
}

// choose makes the least key of all sources the present one. Rows of unread files before from are passed over.
func (it *rowIterator) choose(from []byte) bool {
	it.valid = false
	for it.err = it.store.Error(); it.err == nil; it.unread = it.unread[1:] {
		it.open = slices.DeleteFunc(it.open, func(pairs []segment.Pair) bool { return len(pairs) == 0 })
		it.key = append(it.key[:0], it.leastKey()...)
		if len(it.unread) == 0 || bytes.Compare(it.unread[0].First, it.key) > 0 {
			it.valid = !bytes.Equal(it.key, it.upper) && it.gather()
			return it.valid
		}
		if x := &it.unread[0]; bytes.Compare(x.Last, from) >= 0 {
			var pairs []segment.Pair
			pairs, it.err = it.r.files.Pairs(it.r.ctx, &x.File)
			it.open = append(it.open, pairs[firstPair(pairs, from):])
		}
	}
	return false
}

// leastKey returns the upper bound if the sources that are open have no more rows.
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

// gather sets the value of the present key. If several sources have it, it is a sum.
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

// add leaves a damaged row as the value, so that its reader can name it.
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

// AppendSpend is MonthlySpend for those of the entities that are of the first one's account.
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
	models := slices.Clone(prefix) // an entity has one row for each model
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
