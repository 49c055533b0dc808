package namegroup

import (
	"bytes"
	"runtime"
	"slices"
	"sort"
)

// Iterator goes forward through the names of a view. It stops at a name once for each group that has it.
type Iterator struct {
	view  *View
	heads []head // ascending by name
	steps int
}

// head is what is left of a run. It is not empty.
type head struct {
	name    []byte // of the first entry
	entries []entry
}

// Iterate returns an iterator at the first name.
func (v *View) Iterate() *Iterator {
	it := &Iterator{view: v, heads: make([]head, len(v.runs))}
	for i, run := range v.runs {
		it.heads[i] = head{v.name(run[0]), run}
	}
	slices.SortFunc(it.heads, func(a, b head) int { return bytes.Compare(a.name, b.name) })
	return it
}

// Valid reports whether there is a present name.
func (it *Iterator) Valid() bool { return len(it.heads) > 0 }

// Name returns the present name. It stays valid.
func (it *Iterator) Name() []byte { return it.heads[0].name }

// Value returns the value of the present group. It stays valid.
func (it *Iterator) Value() []byte {
	number := it.heads[0].entries[0].group
	return it.view.blocks[number/blockValues].values[number%blockValues]
}

// Next moves to the name's next group, or to the next name.
func (it *Iterator) Next() {
	if it.steps++; it.steps > prefetched && len(it.heads[0].entries)%prefetched == 0 {
		it.view.prefetch(it.heads[0].entries[:prefetched])
	}
	it.skip(1)
}

const prefetched = 64 // entries

// prefetch has the processor wait for the memory of many entries at once. Names and values lie in the order in which they
// were written, so a long scan would wait for each of them in turn.
func (v *View) prefetch(entries []entry) {
	const cacheLine = 64
	var sum byte
	var values [prefetched][]byte
	for i, e := range entries {
		values[i] = v.blocks[e.group/blockValues].values[e.group%blockValues]
		sum += v.names[e.offset] + v.names[min(int(e.offset)+cacheLine/2, len(v.names)-1)]
	}
	for _, value := range values {
		if n := len(value); n > 0 {
			sum += value[0] + value[n/2] + value[n-1]
		}
	}
	runtime.KeepAlive(sum)
}

// SkipUntil moves to the first name that is reached. All later names must count as reached, too.
func (it *Iterator) SkipUntil(reached func(name []byte) bool) {
	for it.Valid() && !reached(it.Name()) {
		entries := it.heads[0].entries
		it.skip(sort.Search(len(entries), func(i int) bool { return reached(it.view.name(entries[i])) }))
	}
}

// skip passes over entries of the first head, and puts that back into its place.
func (it *Iterator) skip(entries int) {
	heads := it.heads
	rest := heads[0].entries[entries:]
	if len(rest) == 0 {
		it.heads = heads[1:]
		return
	}
	heads[0] = head{it.view.name(rest[0]), rest}
	for i := 1; i < len(heads) && bytes.Compare(heads[i].name, heads[i-1].name) < 0; i++ {
		heads[i], heads[i-1] = heads[i-1], heads[i]
	}
}
