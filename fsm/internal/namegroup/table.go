package namegroup

import (
	"bytes"
	"encoding/binary"
	"errors"
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Group is a list of names, each after its length.
type Group []byte

// With appends a name, which must not be empty.
func (g Group) With(name []byte) Group {
	return append(binary.AppendUvarint(g, uint64(len(name))), name...)
}

// Names yields the names.
func (g Group) Names() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for name, rest := cutName(g); len(name) > 0 && yield(name); {
			name, rest = cutName(rest)
		}
	}
}

// cutName returns no name at the end of a group, and no rest if the bytes are cut off.
func cutName(b []byte) (name, rest []byte) {
	length, size := binary.Uvarint(b)
	if size <= 0 || length > uint64(len(b)-size) {
		return nil, nil
	}
	end := size + int(length)
	return b[size:end], b[end:]
}

const (
	blockValues = 32
	// maxMergedEntries bounds the time of one Commit, and leaves a large table a few more runs.
	maxMergedEntries = 1 << 18

	entryBytes = 8
	groupBytes = 48 // in the hash table and in its block
)

// entry is one name of one group.
type entry struct{ offset, group uint32 }

// block has the values of consecutive groups.
type block struct {
	values  [blockValues][]byte
	changed uint32 // a bit for each value that has changed since the last Commit
}

// View is a table as of a Commit. It is safe for concurrent use.
type View struct {
	names  []byte    // the groups, each with a zero after it
	runs   [][]entry // each sorted by name
	blocks []*block
}

func (v *View) name(e entry) []byte {
	name, _ := cutName(v.names[e.offset:])
	return name
}

func (v *View) compare(a, b entry) int { return bytes.Compare(v.name(a), v.name(b)) }

// Table is for one goroutine. The zero value is empty.
type Table struct {
	now       View
	committed View
	groups    uint32
	byHash    map[uint64]entry // the first name of each group
	fresh     []entry          // that are in no run yet
	changed   []uint32         // groups
	bytes     int
}

// View returns the table as of the last Commit.
func (t *Table) View() View { return t.committed }

// Bytes returns about how much memory the table takes.
func (t *Table) Bytes() int { return t.bytes }

// Changed reports whether there is anything to commit.
func (t *Table) Changed() bool { return len(t.changed) > 0 }

// Update gives a group a copy of what change returns. The value of a new group is nil.
func (t *Table) Update(g Group, change func(value []byte) []byte) {
	number := t.numberOf(g)
	if !t.Changed() {
		t.now.blocks = slices.Clone(t.now.blocks)
	}
	b := t.now.blocks[number/blockValues]
	if b.changed == 0 {
		b = new(*b)
		t.now.blocks[number/blockValues] = b
	}
	value, bit := &b.values[number%blockValues], uint32(1)<<(number%blockValues)
	updated := change(*value)
	t.bytes += len(updated) - len(*value)
	if b.changed&bit == 0 {
		*value = nil // a view has the old bytes
		b.changed |= bit
		t.changed = append(t.changed, number)
	}
	*value = append((*value)[:0], updated...)
}

// numberOf finds a group or adds it. After a collision of hashes a group is there twice, which readers cannot tell.
func (t *Table) numberOf(g Group) uint32 {
	if first, found := t.byHash[xxhash.Sum64(g)]; found {
		rest, same := bytes.CutPrefix(t.now.names[first.offset:], g)
		if same && rest[0] == 0 {
			return first.group
		}
	}
	offset := len(t.now.names)
	t.now.names = append(append(t.now.names, g...), 0)
	t.index(offset)
	return t.groups - 1
}

// index files the group that begins at an offset, and returns its end. ok is false if it is cut off.
func (t *Table) index(offset int) (end int, ok bool) {
	names := t.now.names
	for end = offset; end < len(names) && names[end] != 0; {
		_, rest := cutName(names[end:])
		t.fresh = append(t.fresh, entry{uint32(end), t.groups})
		t.bytes += entryBytes
		end = len(names) - len(rest)
	}
	if t.byHash == nil {
		t.byHash = map[uint64]entry{}
	}
	t.byHash[xxhash.Sum64(names[offset:end])] = entry{uint32(offset), t.groups}
	if t.groups%blockValues == 0 {
		t.now.blocks = append(t.now.blocks, &block{})
	}
	t.groups++
	t.bytes += end - offset + groupBytes
	return end + 1, end < len(names)
}

// Commit makes the updates visible, and hands over what Load needs of them: the names that are new, with their offset
// among all names, and then each changed value, ascending by the number of its group. It returns how many names are new.
func (t *Table) Commit(putNames, putValue func(position uint32, data []byte)) (added int) {
	if known := len(t.committed.names); known < len(t.now.names) {
		putNames(uint32(known), t.now.names[known:])
	}
	slices.Sort(t.changed)
	for _, number := range t.changed {
		b := t.now.blocks[number/blockValues]
		b.changed = 0
		putValue(number, b.values[number%blockValues])
	}
	t.changed = t.changed[:0]
	added = len(t.fresh)
	t.publish()
	return added
}

// publish merges runs of similar length, so that there are few, and each entry is moved a few times.
func (t *Table) publish() {
	if run := t.fresh; len(run) > 0 {
		slices.SortFunc(run, t.now.compare)
		runs := t.now.runs
		for _, last := range slices.Backward(runs) {
			if len(last) > 2*len(run) || len(last)+len(run) > maxMergedEntries {
				break
			}
			run, runs = t.merge(last, run), runs[:len(runs)-1]
		}
		t.now.runs = append(slices.Clip(runs), run)
	}
	t.fresh, t.committed = nil, t.now
}

func (t *Table) merge(a, b []entry) []entry {
	merged := make([]entry, 0, len(a)+len(b))
	for len(a) > 0 && len(b) > 0 {
		if t.now.compare(a[0], b[0]) > 0 {
			a, b = b, a
		}
		merged, a = append(merged, a[0]), a[1:]
	}
	return append(append(merged, a...), b...)
}

// ErrDamaged is the error of Load.
var ErrDamaged = errors.New("its names and values do not match")

// Load returns the table of all names that Commit has handed over, and of each group's latest value. It keeps both.
func Load(names []byte, values [][]byte) (*Table, error) {
	t := &Table{now: View{names: names}}
	offset := 0
	for number, value := range values {
		end, ok := t.index(offset)
		if !ok {
			return nil, ErrDamaged
		}
		offset = end
		t.now.blocks[number/blockValues].values[number%blockValues] = value
		t.bytes += len(value)
	}
	if offset != len(names) {
		return nil, ErrDamaged
	}
	t.publish()
	return t, nil
}
