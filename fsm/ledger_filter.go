package fsm

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// From Version5 on, the index has one row for a whole block: its filter, with a hash of each of the block's
// values. A row for each value would be most of what an event writes, and sealing would delete them all again.
// A query reads the filters in order, which is cheap because the store has only unsealed lines.
//
// Blocks from ledgerMark.Filtered on have a filter once they are complete, and no other rows. Earlier blocks keep
// the rows of ledger_index.go.

const (
	termBytes      = 4
	filtersPerStep = 64 // reading so many counts as one step of a query
)

func filterKey(account string, block uint64) []byte {
	return binary.BigEndian.AppendUint64(accountPrefix(tableFilter, account), block)
}

// hasFilter reports whether a line's block is indexed by a filter.
func (k *ledgerMark) hasFilter(seq uint64) bool { return k.Filtered != 0 && seq >= k.Filtered }

// blockTerms collects the hashes of a block's values.
type blockTerms struct {
	hashes []uint32
	text   []byte
}

func (b *blockTerms) add(e *Event) {
	eachIndexed(e, func(dimension byte, value string) {
		b.text = append(append(b.text[:0], dimension), value...)
		b.hashes = append(b.hashes, uint32(segment.Key(b.text)))
	})
}

// take appends the filter, which has each hash once and ascending, and begins the next block.
func (b *blockTerms) take(filter []byte) []byte {
	slices.Sort(b.hashes)
	for _, hash := range slices.Compact(b.hashes) {
		filter = binary.BigEndian.AppendUint32(filter, hash)
	}
	b.hashes = b.hashes[:0]
	return filter
}

// filterHas reports false if the block has no line with one of the terms.
func filterHas(filter []byte, terms []uint64) bool {
	n, at := len(filter)/termBytes, func(i int) uint32 { return binary.BigEndian.Uint32(filter[i*termBytes:]) }
	for _, term := range terms {
		if i := sort.Search(n, func(i int) bool { return at(i) >= uint32(term) }); i == n || at(i) != uint32(term) {
			return false
		}
	}
	return true
}

// terms returns the hashes of the values that every wanted line has.
func (f *LedgerFilter) terms(account string) (all []uint64) {
	for _, prefix := range f.prefixes(account) {
		all = append(all, segment.Key(prefix[len(accountPrefix(tableIndex, account)):len(prefix)-1]))
	}
	return all
}

// seekFilter returns the first block, from block on, that the next filtersPerStep filters do not rule out.
func (q *ledgerQuery) seekFilter(block uint64) (found uint64, ok bool, err error) {
	complete := q.last >> blockShift
	if q.filters == nil || block >= complete {
		return block, true, nil
	}
	it, key := q.filters, filterKey(q.account, block)
	step := it.Next
	if q.f.OldestFirst {
		ok = it.SeekGE(key)
	} else {
		ok, step = it.SeekLT(after(key)), it.Prev
	}
	for read := 0; ok; read, ok = read+1, step() {
		filter, err := it.ValueAndErr()
		if err != nil || read == filtersPerStep || filterHas(filter, q.terms) {
			return binary.BigEndian.Uint64(it.Key()[len(key)-8:]), err == nil, err
		}
	}
	if q.f.OldestFirst {
		return complete, true, it.Error()
	}
	return blockOf(q.mark.Filtered) - 1, q.mark.Filtered > 1, it.Error()
}
