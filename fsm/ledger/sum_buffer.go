package ledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/internal/namegroup"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
)

// The hazard: a customer's call belongs to 16 rollups that no other customer's call shares. To read and write those for
// each call costs several times all else that an event costs.
//
// So usage goes into a buffer for its account and hour, which has one value for all rollups of a caller and model. An event
// rewrites that value and reads nothing from the store. A buffer that is due (see isDue) is folded into the rollups, in the
// order of their keys and a part with each commit.
//
// Invariant, whenever the write buffer is empty: a sum is its row in the store, plus its sealed rows, plus what the buffers have
// beyond their Folded. The buffers in memory are those in the store.
//
// What is buffered differs between replicas, so only whole sums may leave a node or decide an entry: see Snapshot and
// foldRange.

const (
	// MaxBufferBytes is the size of all buffers from which the oldest is folded: about 240,000 callers and models.
	MaxBufferBytes = 128 << 20
	// minFoldedNames is how many names a commit folds, beyond twice those that it has added. They take about 10 ms.
	minFoldedNames = 1024
	// emptyBufferBytes is about the memory of a buffer without its names and values.
	emptyBufferBytes = 1 << 10

	// MaxAccountBuffers bounds what a reader merges. Usage of a further hour is folded at once, unless it is the present one.
	MaxAccountBuffers = 64
	// BufferIdleMS is how long a buffer waits for more usage, once its hour is not the present one.
	BufferIdleMS = 60_000
	// An account with more than crowdedBuffers waits only CrowdedIdleMS, so an import that goes from hour to hour finds room.
	crowdedBuffers = 48
	CrowdedIdleMS  = 5_000
)

// A name in a buffer is a rollup's key without what the buffer's head gives: one of these bytes, the dimension, the value
// and the model. A group's value is the time of its latest call as a varint, and a stored rollup.
const (
	NameOfLastCall = schema.BucketLastCall
	NameInBuckets  = 'b' // stands for one row in each bucket
)

// The kinds of rows in TableSumBuffer, in their order.
const (
	bufferHeadRow  = 'h'
	bufferNamesRow = 'n'
	bufferValueRow = 'v'
)

// bufferHead says which rollups a buffer's names stand for.
type bufferHead struct {
	Account string              `msgpack:"a"`
	Starts  schema.BucketStarts `msgpack:"s"`
	Folded  []byte              `msgpack:"f,omitempty"` // the last name that the rollups have; nil: it still takes usage
}

// isOf reports whether a time is in the buffer's hour. A change of the clocks may cut that short, which only delays folding.
func (h *bufferHead) isOf(now int64) bool {
	return now >= h.Starts[0] && now < h.Starts[0]+schema.HourMS
}

// appendKey appends the key of the row that a name stands for in buckets[bucket].
func (h *bufferHead) appendKey(dst, name []byte, bucket int) []byte {
	code, start := schema.Buckets[bucket].Code, h.Starts[bucket]
	if name[0] == NameOfLastCall {
		code, start = schema.BucketLastCall, 0
	}
	dst = schema.RollupPrefix(dst, h.Account, code, name[1])
	return append(schema.AppendRollupStart(dst, start), name[2:]...)
}

// rowOfName returns what a group's value adds to the rows of one of its names.
func rowOfName(name, value []byte) []byte {
	lastCall, size := binary.Varint(value)
	if name[0] == NameOfLastCall {
		return (&schema.Rollup{Last: lastCall}).Append(nil)
	}
	return value[max(0, size):]
}

// sumBuffer has usage of one account in one hour.
type sumBuffer struct {
	bufferHead
	number  uint64
	table   *namegroup.Table
	addedAt int64 // when it last took usage, by the log's clock; 0 after a start
}

func (b *sumBuffer) rowKey(dst []byte, kind byte, position uint32) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, schema.TableSumBuffer), b.number)
	return binary.BigEndian.AppendUint32(append(dst, kind), position)
}

// SumBuffers has what the rollups in the store lack. The zero value is empty.
type SumBuffers struct {
	queue    []*sumBuffer // oldest first
	accounts map[string][]*sumBuffer
	next     uint64 // number
	bytes    int
	checked  int64 // the second of the log's clock in which no buffer was left due

	// Of the write buffer.
	changed []*sumBuffer
	deltas  map[string][]byte // to be added to rollups, by their keys
	err     error

	sum        schema.Rollup // scratch, as the next two
	key, value []byte
}

func (c *SumBuffers) fail(err error) { c.err = cmp.Or(c.err, err) }

// Usage is the sum of some lines of one account and hour.
type Usage struct {
	Account string
	Starts  schema.BucketStarts // of the lines' hour, day and month
	Sum     *schema.Rollup
	// LastCall is the time of the latest event, in Unix milliseconds.
	LastCall int64
}

// Add adds usage to the rows of some names.
func (c *SumBuffers) Add(s Usage, names namegroup.Group, now int64) {
	if len(names) == 0 {
		return
	}
	b := c.open(bufferHead{Account: s.Account, Starts: s.Starts}, now)
	if b == nil {
		c.AddUnbuffered(s, names)
		return
	}
	b.addedAt = now
	if !b.table.Changed() {
		c.changed = append(c.changed, b)
	}
	c.bytes -= b.table.Bytes()
	b.table.Update(names, func(old []byte) []byte { return c.valueWith(old, s) })
	c.bytes += b.table.Bytes()
}

// AddUnbuffered is add for rows that the next commit is to write.
func (c *SumBuffers) AddUnbuffered(s Usage, names namegroup.Group) {
	head := bufferHead{Account: s.Account, Starts: s.Starts}
	value := slices.Clone(c.valueWith(nil, s))
	for name := range names.Names() {
		c.addDeltas(&head, name, value)
	}
}

// valueWith returns a group's value plus some usage. It is valid until the next call.
func (c *SumBuffers) valueWith(old []byte, s Usage) []byte {
	c.sum.ResetAsScratch()
	lastCall, size := binary.Varint(old)
	if size > 0 {
		c.fail(c.sum.MergeStored(old[size:]))
	}
	c.sum.Merge(s.Sum)
	c.value = c.sum.Append(binary.AppendVarint(c.value[:0], max(lastCall, s.LastCall)))
	return c.value
}

// open returns the buffer that takes an hour's usage, or nil if the account may have no further buffer.
func (c *SumBuffers) open(head bufferHead, now int64) *sumBuffer {
	buffers := c.accounts[head.Account]
	for _, b := range buffers {
		if b.Starts == head.Starts && b.Folded == nil {
			return b
		}
	}
	if len(buffers) >= MaxAccountBuffers && !head.isOf(now) {
		return nil
	}
	b := &sumBuffer{bufferHead: head, number: c.next, table: &namegroup.Table{}}
	c.enqueue(b)
	return b
}

func (c *SumBuffers) enqueue(b *sumBuffer) {
	if c.accounts == nil {
		c.accounts = map[string][]*sumBuffer{}
	}
	c.queue = append(c.queue, b)
	c.accounts[b.Account] = append(c.accounts[b.Account], b)
	c.next = b.number + 1
	c.bytes += emptyBufferBytes + b.table.Bytes()
}

// addDeltas notes what a group's value adds to the rows of one of its names. The value must not change afterwards.
func (c *SumBuffers) addDeltas(head *bufferHead, name, value []byte) {
	if c.deltas == nil {
		c.deltas = map[string][]byte{}
	}
	rows := len(schema.Buckets)
	if name[0] == NameOfLastCall {
		rows = 1
	}
	for bucket := range rows {
		c.key = head.appendKey(c.key[:0], name, bucket)
		delta := rowOfName(name, value)
		if earlier := c.deltas[string(c.key)]; earlier != nil {
			delta = slices.Clone(c.sumOf(earlier, delta))
		}
		c.deltas[string(c.key)] = delta
	}
}

// sumOf adds two stored rollups. The result is valid until the next call.
func (c *SumBuffers) sumOf(a, b []byte) []byte {
	c.sum.ResetAsScratch()
	c.fail(c.sum.MergeStored(a))
	c.fail(c.sum.MergeStored(b))
	c.value = c.sum.Append(c.value[:0])
	return c.value
}

// SumWrite is the commit to which SumBuffers add their rows.
type SumWrite struct {
	Batch *kv.Batch
	// Stored reads the store, with the batch's earlier writes if the batch is indexed.
	Stored kv.Reader
	// Now is the log's clock, in Unix milliseconds.
	Now int64
	// MaxBytes is the size of all buffers from which the oldest buffer is folded.
	MaxBytes int
}

// Write adds the write buffer's usage to its batch, and folds a part of the buffers that are due.
func (c *SumBuffers) Write(w SumWrite) error {
	added := 0
	for _, b := range c.changed {
		added += c.writeRows(w.Batch, b)
	}
	c.changed = slices.Delete(c.changed, 0, len(c.changed))
	c.foldDue(w, minFoldedNames+2*added)
	return c.writeDeltas(w)
}

// foldDue folds about so many names of the buffers that are due, oldest first.
func (c *SumBuffers) foldDue(w SumWrite, names int) {
	second := w.Now / 1000
	if second == c.checked && c.bytes <= w.MaxBytes {
		return // there may be a buffer for each account, which are too many to look at in each commit
	}
	var finished []*sumBuffer // no other buffer's rows lie between theirs
	for i := 0; i < len(c.queue); {
		b := c.queue[i]
		if !c.isDue(b, w) {
			c.deleteRows(w.Batch, finished...)
			finished = nil
			i++
			continue
		}
		names = c.fold(b, names)
		if names <= 0 {
			c.writeHead(w.Batch, b)
			second = 0 // the next commit goes on
			break
		}
		c.dequeue(b)
		finished = append(finished, b)
	}
	c.deleteRows(w.Batch, finished...)
	c.checked = second
}

// isDue reports whether a buffer is to be folded.
func (c *SumBuffers) isDue(b *sumBuffer, w SumWrite) bool {
	idle := w.Now - b.addedAt
	switch {
	case b.Folded != nil, c.bytes > w.MaxBytes:
		return true
	case b.isOf(w.Now):
		return false
	case idle < 0: // the log's time was reset
		return true
	case len(c.accounts[b.Account]) > crowdedBuffers:
		return idle >= CrowdedIdleMS
	}
	return idle >= BufferIdleMS
}

func (c *SumBuffers) writeRows(batch *kv.Batch, b *sumBuffer) (addedNames int) {
	put := func(kind byte, position uint32, data []byte) {
		c.key = b.rowKey(c.key[:0], kind, position)
		c.fail(batch.Set(c.key, data, nil))
	}
	putNames := func(offset uint32, names []byte) {
		if offset == 0 {
			c.writeHead(batch, b)
		}
		put(bufferNamesRow, offset, names)
	}
	return b.table.Commit(putNames, func(number uint32, value []byte) { put(bufferValueRow, number, value) })
}

func (c *SumBuffers) writeHead(batch *kv.Batch, b *sumBuffer) {
	value, err := schema.EncodeValue(&b.bufferHead)
	c.fail(err)
	c.fail(batch.Set(b.rowKey(nil, bufferHeadRow, 0), value, nil))
}

// fold turns about so many of a buffer's next names into deltas. If it comes to the end, some are left.
func (c *SumBuffers) fold(b *sumBuffer, names int) (left int) {
	for it := b.view().unfolded(); it.Valid(); it.Next() {
		if names <= 0 && !bytes.Equal(it.Name(), b.Folded) { // a name is folded with all its groups
			return 0
		}
		c.addDeltas(&b.bufferHead, it.Name(), it.Value())
		b.Folded = it.Name()
		names--
	}
	return max(1, names)
}

func (c *SumBuffers) dequeue(b *sumBuffer) {
	i := slices.Index(c.queue, b)
	copy(c.queue[1:], c.queue[:i]) // it is usually near the front
	c.queue[0], c.queue = nil, c.queue[1:]
	c.accounts[b.Account] = slices.DeleteFunc(c.accounts[b.Account], func(other *sumBuffer) bool { return other == b })
	if len(c.accounts[b.Account]) == 0 {
		delete(c.accounts, b.Account)
	}
	c.bytes -= emptyBufferBytes + b.table.Bytes()
}

// deleteRows deletes consecutive buffers as one range, because each range that is deleted slows the store's readers.
func (c *SumBuffers) deleteRows(batch *kv.Batch, buffers ...*sumBuffer) {
	if n := len(buffers); n > 0 {
		c.fail(batch.DeleteRange(buffers[0].rowKey(nil, 0, 0), buffers[n-1].rowKey(nil, 0xff, 0), nil))
	}
}

// writeDeltas adds the deltas to their rows. In the order of the keys, one iterator finds each near the last.
func (c *SumBuffers) writeDeltas(w SumWrite) error {
	if len(c.deltas) == 0 || c.err != nil {
		return c.err
	}
	keys := slices.Sorted(maps.Keys(c.deltas))
	stored, err := w.Stored.NewIter(kv.IterOptions{
		LowerBound: []byte(keys[0]), UpperBound: schema.KeyAfter([]byte(keys[len(keys)-1])),
	})
	if err != nil {
		return err
	}
	stored.First()
	for _, key := range keys {
		c.key = append(c.key[:0], key...)
		if stored.Valid() && bytes.Compare(stored.Key(), c.key) < 0 {
			stored.SeekGE(c.key)
		}
		value := c.deltas[key]
		if stored.Valid() && bytes.Equal(stored.Key(), c.key) {
			old, err := stored.ValueAndErr()
			c.fail(err)
			value = c.sumOf(old, value)
		}
		c.fail(w.Batch.Set(c.key, value, nil))
	}
	c.deltas = nil
	c.fail(stored.Error())
	c.fail(stored.Close())
	return c.err
}

// FoldRange folds each buffer that has sums in [lower, upper), which are keys of one account.
func (c *SumBuffers) FoldRange(w SumWrite, lower, upper []byte) error {
	for _, b := range slices.Clone(c.accounts[AccountOfRollup(lower)]) {
		if len(b.view().cursors(lower, upper)) > 0 {
			c.fold(b, math.MaxInt)
			c.dequeue(b)
			c.deleteRows(w.Batch, b)
		}
	}
	return c.writeDeltas(w)
}

// Drop forgets an account's buffers, and deletes their rows.
func (c *SumBuffers) Drop(batch *kv.Batch, account string) {
	for _, b := range slices.Clone(c.accounts[account]) {
		c.dequeue(b)
		c.deleteRows(batch, b)
	}
}

// Forget drops the unbuffered usage that the next commit would add to the rollup with a key.
func (c *SumBuffers) Forget(key []byte) { delete(c.deltas, string(key)) }

// Heads returns the head of each buffer, the oldest first.
func (c *SumBuffers) Heads() (heads []bufferHead) {
	for _, b := range c.queue {
		heads = append(heads, b.bufferHead)
	}
	return heads
}

// Load reads the buffers of a store.
func (c *SumBuffers) Load(r kv.Reader) error {
	const kindAt, keyBytes = 9, 14
	type storedBuffer struct {
		sumBuffer
		names  []byte
		values [][]byte
	}
	var all []*storedBuffer
	lower, upper := schema.TableRange(schema.TableSumBuffer)
	err := store.Scan(r, lower, upper, false, func(key, value []byte) (bool, error) {
		if len(key) != keyBytes {
			return false, fmt.Errorf("key %q: %w", key, schema.ErrRollup)
		}
		if number := binary.BigEndian.Uint64(key[1:]); len(all) == 0 || all[len(all)-1].number != number {
			all = append(all, &storedBuffer{number: number})
		}
		switch b := all[len(all)-1]; key[kindAt] {
		case bufferHeadRow:
			return true, schema.DecodeValue(value, &b.bufferHead)
		case bufferNamesRow:
			b.names = append(b.names, value...)
		default:
			b.values = append(b.values, slices.Clone(value))
		}
		return true, nil
	})
	if err != nil {
		return err
	}
	for _, b := range all {
		if b.table, err = namegroup.Load(b.names, b.values); err != nil || b.Account == "" {
			return fmt.Errorf("buffer %d of sums: %w", b.number, cmp.Or(err, schema.ErrRollup))
		}
		c.enqueue(new(b.sumBuffer))
	}
	return nil
}
