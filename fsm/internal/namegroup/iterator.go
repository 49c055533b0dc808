package namegroup

import (
	"bytes"
	"slices"
	"sort"
)

// Iterator goes forward through the names of a view. It stops at a name once for each group that has it.
type Iterator struct {
	view  *View
	heads []head // ascending by name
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
func (it *Iterator) Next() { it.skip(1) }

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
