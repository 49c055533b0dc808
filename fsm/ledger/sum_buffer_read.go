package ledger

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/internal/namegroup"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// Snapshot returns a view of the store together with the sum buffers of some accounts, or of all accounts if accounts
// is nil. The state machine's write buffer must be empty, so that the store and the sum buffers agree.
func (c *SumBuffers) Snapshot(db *kv.DB, files *segment.Dir, accounts []string) *Snapshot {
	if accounts == nil {
		accounts = slices.Collect(maps.Keys(c.accounts))
	}
	s := &Snapshot{db.NewSnapshot(), files, map[string][]*bufferView{}}
	for _, account := range accounts {
		var views []*bufferView
		for _, b := range c.accounts[account] {
			views = append(views, b.view())
		}
		s.buffers[account] = views
	}
	return s
}

// bufferView is an unchanging view of a sum buffer as of one commit.
type bufferView struct {
	BufferHead
	names namegroup.View
}

func (b *sumBuffer) view() *bufferView { return &bufferView{b.BufferHead, b.table.View()} }

func (b *bufferView) unfolded() *namegroup.Iterator {
	it := b.names.Iterate()
	it.SkipUntil(func(name []byte) bool { return bytes.Compare(name, b.Folded) > 0 })
	return it
}

// cursors returns cursors over the buffered usage of the sums with keys in [lower, upper). Hours, days, months and last
// calls each get a cursor, if the buffer has such rows in the range.
func (b *bufferView) cursors(lower, upper []byte) (all []*bufferCursor) {
	open := func(kind byte, bucket int) {
		c := &bufferCursor{head: &b.BufferHead, kind: kind, bucket: bucket}
		isBefore := bytes.Compare(c.keyOf([]byte{kind, 0xff}), lower) < 0
		isAfter := bytes.Compare(c.keyOf([]byte{kind, 0}), upper) >= 0
		if isBefore || isAfter {
			return
		}
		c.names = b.unfolded()
		if c.seek(lower); c.valid() && bytes.Compare(c.key, upper) < 0 {
			all = append(all, c)
		}
	}
	open(NameOfLastCall, 0)
	for bucket := range schema.Buckets {
		open(NameInBuckets, bucket)
	}
	return all
}

// bufferCursor iterates in key order over a buffer's usage for one kind of row: hours, days, months or last calls. The
// cursor returns a key several times if several buffered values add to the same sum.
type bufferCursor struct {
	head *BufferHead
	// kind is the first byte of the buffer keys that the cursor visits: NameOfLastCall for the times of last calls, or
	// NameInBuckets for usage sums.
	kind   byte
	bucket int
	names  *namegroup.Iterator
	key    []byte
}

func (c *bufferCursor) keyOf(name []byte) []byte {
	c.key = c.head.appendKey(c.key[:0], name, c.bucket)
	return c.key
}

func (c *bufferCursor) valid() bool { return c.names.Valid() && c.names.Name()[0] == c.kind }

func (c *bufferCursor) value() []byte { return rowOfName(c.names.Name(), c.names.Value()) }

func (c *bufferCursor) next() {
	if c.names.Next(); c.valid() {
		c.keyOf(c.names.Name())
	}
}

func (c *bufferCursor) seek(key []byte) {
	c.names.SkipUntil(func(name []byte) bool {
		if name[0] != c.kind {
			return name[0] > c.kind
		}
		return bytes.Compare(c.keyOf(name), key) >= 0
	})
	if c.valid() {
		c.keyOf(c.names.Name())
	}
}
