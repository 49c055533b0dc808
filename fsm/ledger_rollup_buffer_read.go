package fsm

import (
	"bytes"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/internal/kv"
	"github.com/bursar-dev/bursar/fsm/internal/namegroup"
	"github.com/bursar-dev/bursar/fsm/segment"
)

// sumSnapshot is the store at one index, with the buffers of some accounts at that index. Its own methods of reading lack
// the buffered usage; rowReader and scanUnsealed add it.
type sumSnapshot struct {
	*kv.Snapshot
	files   *segment.Dir
	buffers map[string][]*bufferView // by account
}

// snapshot must be called while the write buffer is empty. accounts nil: all.
func (c *sumBuffers) snapshot(db *kv.DB, files *segment.Dir, accounts []string) *sumSnapshot {
	if accounts == nil {
		accounts = slices.Collect(maps.Keys(c.accounts))
	}
	s := &sumSnapshot{db.NewSnapshot(), files, map[string][]*bufferView{}}
	for _, account := range accounts {
		var views []*bufferView
		for _, b := range c.accounts[account] {
			views = append(views, b.view())
		}
		s.buffers[account] = views
	}
	return s
}

// Files returns the node's directory of segments.
func (s *sumSnapshot) Files() *segment.Dir { return s.files }

// readSums calls f with a snapshot that has the sums of some accounts; nil: of all.
func (m *Machine) readSums(accounts []string, f func(*sumSnapshot) error) (err error) {
	var snap *sumSnapshot
	st, err := m.pin(func(s *state) error {
		snap = s.rollups.buffers.snapshot(m.store.db, m.segments, accounts)
		return nil
	})
	if err != nil {
		return err
	}
	defer st.users.Done()
	defer guard(&err)
	defer snap.Close()
	return f(snap)
}

// accountOfRollup returns the account of a rollup's key, or "" for a key of another table.
func accountOfRollup(key []byte) string {
	if len(key) == 0 || key[0] != tableRollup {
		return ""
	}
	account, _, _ := bytes.Cut(key[1:], []byte{0})
	return string(account)
}

// iterateUnsealed returns an iterator over the store and the buffers. A range of sums must be of one account.
func (s *sumSnapshot) iterateUnsealed(lower, upper []byte) (*rowIterator, error) {
	store, err := s.NewIter(kv.IterOptions{LowerBound: lower, UpperBound: upper})
	it := &rowIterator{upper: upper, store: store, rowsRead: s.RowsRead()}
	for _, b := range s.buffers[accountOfRollup(lower)] {
		it.buffered = append(it.buffered, b.cursors(lower, upper)...)
	}
	return it, err
}

// scanUnsealed is scan for iterateUnsealed.
func (s *sumSnapshot) scanUnsealed(lower, upper []byte, f func(key, value []byte) (bool, error)) error {
	it, err := s.iterateUnsealed(lower, upper)
	if err != nil {
		return err
	}
	return it.each(lower, f)
}

// EachReplicatedRow visits the store as it would be with all buffers folded, which is the same on every replica.
func (s *sumSnapshot) EachReplicatedRow(visit func(key, value []byte) error) error {
	f := func(key, value []byte) (bool, error) { return true, visit(key, value) }
	buffers, from := tableRange(tableSumBuffer) // which is before tableRollup
	if err := scan(s, nil, buffers, false, f); err != nil {
		return err
	}
	for _, account := range slices.Sorted(maps.Keys(s.buffers)) {
		lower, upper := prefixRange(accountPrefix(tableRollup, account))
		if err := scan(s, from, lower, false, f); err != nil {
			return err
		}
		if err := s.scanUnsealed(lower, upper, f); err != nil {
			return err
		}
		from = upper
	}
	return scan(s, from, nil, false, f)
}

// bufferView is a buffer as of a commit.
type bufferView struct {
	bufferHead
	names namegroup.View
}

func (b *sumBuffer) view() *bufferView { return &bufferView{b.bufferHead, b.table.View()} }

func (b *bufferView) unfolded() *namegroup.Iterator {
	it := b.names.Iterate()
	it.SkipUntil(func(name []byte) bool { return bytes.Compare(name, b.Folded) > 0 })
	return it
}

// cursors returns a cursor for each length of bucket in which the buffer has rows in [lower, upper).
func (b *bufferView) cursors(lower, upper []byte) (all []*bufferCursor) {
	open := func(kind byte, bucket int) {
		c := &bufferCursor{head: &b.bufferHead, kind: kind, bucket: bucket}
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
	open(nameOfLastCall, 0)
	for bucket := range buckets {
		open(nameInBuckets, bucket)
	}
	return all
}

// bufferCursor goes forward through a buffer's rows in one length of bucket. It may stop at a key several times.
type bufferCursor struct {
	head   *bufferHead
	kind   byte // of its names
	bucket int
	names  *namegroup.Iterator
	key    []byte // of the present row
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
