package ledger

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/internal/namegroup"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/store"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The hazard: one customer's call belongs to 16 stored sums (rollups) that no other customer's call shares. Reading and
// writing those sums for each call would cost several times as much as the rest of applying the event.
//
// So usage first goes into a buffer for its account and hour. A buffer keeps one value for all sums of a caller and
// model. An event rewrites that value, and reads nothing from the store. Later the buffer is folded: its usage is added
// to the stored sums in key order, a part with each commit.
//
// Invariant, whenever the state machine's write buffer is empty: a sum equals its row in the store, plus its sealed
// rows, plus the buffered usage that is not yet folded. The buffers in memory then equal the buffers in the store.
//
// Replicas buffer different usage, so only complete sums may leave a node or decide a log entry's outcome. See
// Snapshot.EachReplicatedRow and SumBuffers.FoldRange.

const (
	// MaxBufferBytes is the total size of the sum buffers above which the oldest buffer is folded into the stored sums.
	// The size holds about 240,000 pairs of caller and model.
	MaxBufferBytes = 128 << 20
	// minFoldedNames is the base number of buffer entries that one commit may move into the stored sums, which takes
	// about 10 ms. The number grows by two for each entry that the commit adds to the buffers.
	minFoldedNames = 1024
	// emptyBufferBytes estimates the memory of a sum buffer that holds no usage.
	emptyBufferBytes = 1 << 10

	// MaxAccountBuffers bounds the hourly usage buffers of one account, because a reader must merge them all. Beyond
	// the bound, usage of an hour that has no buffer goes directly to the stored sums, unless it is the current hour.
	MaxAccountBuffers = 64
	// BufferIdleMS is how long a buffer of any hour but the current one waits for more usage, before it is folded into
	// the stored sums.
	BufferIdleMS = 60_000
	// crowdedBuffers is the number of usage buffers above which an account's idle buffers are added to the stored sums
	// sooner: after CrowdedIdleMS instead of BufferIdleMS.
	crowdedBuffers = 48
	// CrowdedIdleMS replaces BufferIdleMS for an account with many sum buffers, so that an import which moves from hour
	// to hour can always open another buffer.
	CrowdedIdleMS = 5_000
)

// A sum buffer identifies a sum by a name: the sum's key without the account and the time. The name's first byte says
// which kind of stored row the name stands for.
const (
	// NameOfLastCall is the first byte of a buffer entry's key if the entry updates a stored time of the latest call.
	NameOfLastCall = schema.BucketLastCall
	// NameInBuckets is the first byte of a buffer entry's key if the entry adds to an hourly, a daily and a monthly
	// sum.
	NameInBuckets = 'b'
)

// These bytes in a stored key say whether the row holds a sum buffer's header, the keys of its entries, or a value. The
// rows sort in this order.
const (
	bufferHeadRow  = 'h'
	bufferNamesRow = 'n'
	bufferValueRow = 'v'
)

// BufferHead holds the account and the starts of the hour, day and month that all sums in one buffer share.
type BufferHead struct {
	Account string              `msgpack:"a"`
	Starts  schema.BucketStarts `msgpack:"s"`
	// Folded is the key of the last buffer entry that was added to the stored sums. The entries are added in key order.
	// The buffer accepts new usage only while Folded is nil.
	Folded []byte `msgpack:"f,omitempty"`
}

// isOf reports whether a time lies in the buffer's hour. A change of the clocks may end that hour sooner than isOf
// assumes, which only delays adding the buffer's usage to the stored sums.
func (h *BufferHead) isOf(now int64) bool {
	return now >= h.Starts[0] && now < h.Starts[0]+schema.HourMS
}

// appendKey appends the key of a stored sum, given the shortened key (name) under which the buffer holds the sum.
// bucket is an index into schema.Buckets, and selects the hour, the day or the month.
func (h *BufferHead) appendKey(dst, name []byte, bucket int) []byte {
	code, start := schema.Buckets[bucket].Code, h.Starts[bucket]
	if name[0] == NameOfLastCall {
		code, start = schema.BucketLastCall, 0
	}
	dst = schema.RollupPrefix(dst, h.Account, code, name[1])
	return append(schema.AppendRollupStart(dst, start), name[2:]...)
}

// rowOfName converts a buffer entry's value into the form of a stored sum: the time of the latest call if the entry's
// key (name) begins with NameOfLastCall, and otherwise the usage.
func rowOfName(name, value []byte) []byte {
	lastCall, size := binary.Varint(value)
	if name[0] == NameOfLastCall {
		return (&schema.Rollup{Last: lastCall}).Append(nil)
	}
	return value[max(0, size):]
}

// sumBuffer holds usage of one account and hour that is waiting to be added to the stored sums.
type sumBuffer struct {
	BufferHead
	number uint64
	table  *namegroup.Table
	// addedAt is the log's time when usage was last added, in Unix milliseconds. It is 0 after a restart.
	addedAt int64
}

func (b *sumBuffer) rowKey(dst []byte, kind byte, position uint32) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, schema.TableSumBuffer), b.number)
	return binary.BigEndian.AppendUint32(append(dst, kind), position)
}

// SumBuffers holds the recent usage of all accounts that the stored sums still lack. The zero value is ready to use.
type SumBuffers struct {
	// queue lists all buffers, oldest first.
	queue    []*sumBuffer
	accounts map[string][]*sumBuffer
	// next is the identifying number for the next sum buffer that is created.
	next  uint64
	bytes int
	// checked is the second of the log's clock in which a commit last looked for buffers to move into the stored sums.
	// It is 0 if that commit left work unfinished.
	checked int64

	// changed lists the buffers that have received usage since the last commit.
	changed []*sumBuffer
	// deltas maps the key of a stored sum to the encoded usage that the next commit adds to that sum.
	deltas map[string][]byte
	err    error

	// sum, key and value are scratch space that calls reuse.
	sum        schema.Rollup
	key, value []byte
}

func (c *SumBuffers) fail(err error) { c.err = cmp.Or(c.err, err) }

// HourUsage is the total of some ledger lines of one account and hour, to be added to SumBuffers.
type HourUsage struct {
	Account string
	// Starts holds the starts of the lines' hour, day and month.
	Starts schema.BucketStarts
	Sum    *schema.Rollup
	// LastCall is the time of the latest event, in Unix milliseconds.
	LastCall int64
}

// Add adds usage to each of the named sums, through the buffer of the usage's hour if the account may have one. now is
// the log's clock, in Unix milliseconds.
func (c *SumBuffers) Add(s HourUsage, names namegroup.Group, now int64) {
	if len(names) == 0 {
		return
	}
	b := c.open(BufferHead{Account: s.Account, Starts: s.Starts}, now)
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

// AddUnbuffered adds usage to each of the named sums without a buffer, so the next commit rewrites the stored sums.
func (c *SumBuffers) AddUnbuffered(s HourUsage, names namegroup.Group) {
	head := BufferHead{Account: s.Account, Starts: s.Starts}
	value := slices.Clone(c.valueWith(nil, s))
	for name := range names.Names() {
		c.addDeltas(&head, name, value)
	}
}

// valueWith adds usage to an encoded buffer value, which may be nil. The result is scratch space, and is valid until
// the next call of valueWith or sumOf.
func (c *SumBuffers) valueWith(old []byte, s HourUsage) []byte {
	c.sum.ResetAsScratch()
	lastCall, size := binary.Varint(old)
	if size > 0 {
		c.fail(c.sum.MergeStored(old[size:]))
	}
	c.sum.Merge(s.Sum)
	c.value = c.sum.Append(binary.AppendVarint(c.value[:0], max(lastCall, s.LastCall)))
	return c.value
}

// open finds or creates the buffer that accepts an hour's usage. It returns nil if the account has too many buffers.
func (c *SumBuffers) open(head BufferHead, now int64) *sumBuffer {
	buffers := c.accounts[head.Account]
	for _, b := range buffers {
		if b.Starts == head.Starts && b.Folded == nil {
			return b
		}
	}
	if len(buffers) >= MaxAccountBuffers && !head.isOf(now) {
		return nil
	}
	b := &sumBuffer{BufferHead: head, number: c.next, table: &namegroup.Table{}}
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

// addDeltas schedules a buffer entry's value to be added to the stored sums that the entry's key (name) identifies. The
// caller must not change the value afterwards.
func (c *SumBuffers) addDeltas(head *BufferHead, name, value []byte) {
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

// sumOf adds two encoded sums. The result is scratch space, and is valid until the next call of sumOf or valueWith.
func (c *SumBuffers) sumOf(a, b []byte) []byte {
	c.sum.ResetAsScratch()
	c.fail(c.sum.MergeStored(a))
	c.fail(c.sum.MergeStored(b))
	c.value = c.sum.Append(c.value[:0])
	return c.value
}

// SumWrite describes the store's next commit, to which SumBuffers adds its writes.
type SumWrite struct {
	Batch *kv.Batch
	// Stored reads the store. If Batch is an indexed batch, Stored also sees the batch's earlier writes.
	Stored kv.Reader
	// Now is the log's clock, in Unix milliseconds.
	Now int64
	// MaxBytes is the total size of the sum buffers above which the oldest buffer is folded into the stored sums.
	MaxBytes int
}

// Write adds the usage that has arrived since the last commit to the commit's batch. Write also moves some usage to the
// stored sums from the buffers that are idle or exceed the memory limit.
func (c *SumBuffers) Write(w SumWrite) error {
	added := 0
	for _, b := range c.changed {
		added += c.writeRows(w.Batch, b)
	}
	c.changed = slices.Delete(c.changed, 0, len(c.changed))
	c.foldDue(w, minFoldedNames+2*added)
	return c.writeDeltas(w)
}

// foldDue moves usage from the buffers that are due (see isDue) to the stored sums, oldest buffer first. The argument
// names is roughly the most buffer entries to move.
func (c *SumBuffers) foldDue(w SumWrite, names int) {
	second := w.Now / 1000
	// Every account may have a buffer, so the buffers are checked once a second instead of in every commit.
	if second == c.checked && c.bytes <= w.MaxBytes {
		return
	}
	// finished collects adjacent buffers whose usage was all moved, so that one range deletion removes their rows.
	var finished []*sumBuffer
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
			// A buffer is only partly moved to the stored sums. Make the next commit continue, even in the same second.
			second = 0
			break
		}
		c.dequeue(b)
		finished = append(finished, b)
	}
	c.deleteRows(w.Batch, finished...)
	c.checked = second
}

// isDue reports whether a buffer's usage should now be moved to the stored sums.
func (c *SumBuffers) isDue(b *sumBuffer, w SumWrite) bool {
	idle := w.Now - b.addedAt
	switch {
	case b.Folded != nil, c.bytes > w.MaxBytes:
		return true
	case b.isOf(w.Now):
		return false
	// The log's clock was set back, so the idle time is unknown. Treat the buffer as due rather than wait for the
	// clock.
	case idle < 0:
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
	value, err := schema.EncodeValue(&b.BufferHead)
	c.fail(err)
	c.fail(batch.Set(b.rowKey(nil, bufferHeadRow, 0), value, nil))
}

// fold schedules a buffer's entries to be added to the stored sums. The argument names is roughly the most entries to
// schedule. left is 0 if entries remain in the buffer. Otherwise left is the unused part of names, but at least 1.
func (c *SumBuffers) fold(b *sumBuffer, names int) (left int) {
	for it := b.view().unfolded(); it.Valid(); it.Next() {
		// Stop only where the key changes. Several buffer entries may share a key, and the next commit resumes after
		// the key in b.Folded, so it would skip the rest of that key's entries.
		if names <= 0 && !bytes.Equal(it.Name(), b.Folded) {
			return 0
		}
		c.addDeltas(&b.BufferHead, it.Name(), it.Value())
		b.Folded = it.Name()
		names--
	}
	return max(1, names)
}

func (c *SumBuffers) dequeue(b *sumBuffer) {
	i := slices.Index(c.queue, b)
	// The removed buffer is usually near the front of the queue, so shifting the buffers before it copies the least.
	copy(c.queue[1:], c.queue[:i])
	c.queue[0], c.queue = nil, c.queue[1:]
	c.accounts[b.Account] = slices.DeleteFunc(c.accounts[b.Account], func(other *sumBuffer) bool { return other == b })
	if len(c.accounts[b.Account]) == 0 {
		delete(c.accounts, b.Account)
	}
	c.bytes -= emptyBufferBytes + b.table.Bytes()
}

// deleteRows deletes the stored rows of consecutive buffers as one range, because every range deletion slows the
// store's readers.
func (c *SumBuffers) deleteRows(batch *kv.Batch, buffers ...*sumBuffer) {
	if n := len(buffers); n > 0 {
		c.fail(batch.DeleteRange(buffers[0].rowKey(nil, 0, 0), buffers[n-1].rowKey(nil, 0xff, 0), nil))
	}
}

// writeDeltas adds the scheduled usage to the stored sums. It works in key order, so that one iterator finds each sum
// near the previous sum.
func (c *SumBuffers) writeDeltas(w SumWrite) error {
	if len(c.deltas) == 0 || c.err != nil {
		return c.err
	}
	keys := sorting.Keys(c.deltas)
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

// FoldRange brings the stored sums with keys in [lower, upper) up to date: every buffer that has usage for them is
// added to the stored sums, and removed. Both keys must belong to one account.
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

// Drop discards an account's sum buffers, and deletes the buffers' stored rows.
func (c *SumBuffers) Drop(batch *kv.Batch, account string) {
	for _, b := range slices.Clone(c.accounts[account]) {
		c.dequeue(b)
		c.deleteRows(batch, b)
	}
}

// DiscardUnbuffered discards the unbuffered usage that the next commit would add to the stored sum with the given key.
func (c *SumBuffers) DiscardUnbuffered(key []byte) { delete(c.deltas, string(key)) }

// Heads returns each buffer's account, its hour, and how far it was added to the stored sums, oldest buffer first.
func (c *SumBuffers) Heads() (heads []BufferHead) {
	for _, b := range c.queue {
		heads = append(heads, b.BufferHead)
	}
	return heads
}

// Load reads the sum buffers from a store into memory.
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
			return false, fmt.Errorf("key %q: %w", key, schema.ErrDamagedRollup)
		}
		if number := binary.BigEndian.Uint64(key[1:]); len(all) == 0 || all[len(all)-1].number != number {
			all = append(all, &storedBuffer{number: number})
		}
		switch b := all[len(all)-1]; key[kindAt] {
		case bufferHeadRow:
			return true, schema.DecodeValue(value, &b.BufferHead)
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
			return fmt.Errorf("buffer %d of sums: %w", b.number, cmp.Or(err, schema.ErrDamagedRollup))
		}
		c.enqueue(new(b.sumBuffer))
	}
	return nil
}
