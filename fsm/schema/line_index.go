package schema

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// The ledger index finds the lines of an account that a query may want, without reading the others.
// It indexes blocks of 64 lines instead of lines. A line adds an entry only for a value that is new
// in its block. So a project or a model that every call names costs 1/64 of an entry for each line,
// and a reader reads at most 64 lines for one that it wants.
//
//	- Under each value of each dimension (the entities charged, the model, …) are the blocks
//	  that have a line with it. Filters take their place (see below).
//	- For each whole block, for each 64 blocks, and so on, the index has the range of the
//	  lines' times. A query for a span of time skips everything else in large strides.
//
// The state of the present block is in memory, and is read from the store after a restart.

// The sizes of the index.
const (
	BlockShift = 6 // a block is 64 lines
	BlockLines = 1 << BlockShift
	SpanLevels = 4 // the widest stride is 64^4 lines
)

// The dimensions of the index, as they are written in keys.
const (
	IndexEntity       = 'e' // in the event's chain; without the root, which every chain has
	IndexModel        = 'm'
	IndexKey          = 'k'
	IndexMember       = 'b'
	IndexSubject      = 's' // name:value
	IndexCapability   = 'c'
	IndexUnattributed = 'u' // has the empty value only, like the next two
	IndexUnpriced     = 'p'
	IndexUncertain    = 'q'
	IndexBasis        = 'h' // of lines whose amounts nobody has told, which are few
)

// BlockOf returns the block of a line, from 0 on.
func BlockOf(seq uint64) uint64 { return (seq - 1) >> BlockShift }

// FirstLineOf returns the first line of a block.
func FirstLineOf(block uint64) uint64 { return block<<BlockShift + 1 }

func IndexPrefix(account string, dimension byte, value string) []byte {
	return append(append(append(AccountPrefix(TableIndex, account), dimension), value...), 0)
}

// TimesKey is the key of a stride's range of times. Level 0 has blocks, the next one strides of 64
// blocks, and so on.
func TimesKey(account string, level int, block uint64) []byte {
	return binary.BigEndian.AppendUint64(append(AccountPrefix(TableTimes, account), byte(level)), block)
}

// TimeSpan is a range of times, both ends included.
type TimeSpan struct {
	First int64 `msgpack:"f"`
	Last  int64 `msgpack:"l"`
}

// NoTimes is the span of no lines.
var NoTimes = TimeSpan{math.MaxInt64, math.MinInt64}

func (s TimeSpan) With(o TimeSpan) TimeSpan {
	return TimeSpan{min(s.First, o.First), max(s.Last, o.Last)}
}

// LedgerIndex is the state of the present block of one account.
type LedgerIndex struct {
	Block map[string]struct{} // dimensions and values of its lines
	Terms BlockTerms          // in place of those, if the block gets a filter
	Times [SpanLevels]TimeSpan
}

// EachIndexed calls f with every dimension and value under which an event is found.
func EachIndexed(e *Event, f func(dimension byte, value string)) {
	for _, id := range e.Chain {
		if id != e.Account {
			f(IndexEntity, id)
		}
	}
	for _, q := range e.Usage {
		f(IndexCapability, q.Capability)
	}
	if e.Model != "" {
		f(IndexModel, e.Model)
	}
	for _, p := range e.Parts() {
		if p.Model != "" {
			f(IndexModel, p.Model)
		}
	}
	if e.Uncertain() {
		f(IndexUncertain, "")
	}
	if e.Key != "" {
		f(IndexKey, e.Key)
	}
	if e.Member != "" {
		f(IndexMember, e.Member)
	}
	for pair := range e.Subjects.Pairs() {
		f(IndexSubject, StringView(pair))
	}
	if e.Unattributed {
		f(IndexUnattributed, "")
	}
	if e.Pricing != nil && e.Pricing.Unpriced {
		f(IndexUnpriced, "")
	}
	if e.Basis != Told {
		f(IndexBasis, e.Basis.String())
	}
}

// The index has one row for a whole block: its filter, with a hash of each of the block's
// values. A row for each value would be most of what an event writes, and sealing would delete them all again.
// A query reads the filters in order, which is cheap because the store has only unsealed lines.
//
// Blocks from ledgerMark.Filtered on have a filter once they are complete, and no other rows. Earlier blocks keep
// the rows that the head of this file describes.

const (
	TermBytes      = 4
	FiltersPerStep = 64 // reading so many counts as one step of a query
)

func FilterKey(account string, block uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableFilter, account), block)
}

// HasFilter reports whether a line's block is indexed by a filter.
func (k *LedgerMark) HasFilter(seq uint64) bool { return k.Filtered != 0 && seq >= k.Filtered }

// BlockTerms collects the hashes of a block's values.
type BlockTerms struct {
	Hashes []uint32
	text   []byte
}

func (b *BlockTerms) Add(e *Event) {
	EachIndexed(e, func(dimension byte, value string) {
		b.text = append(append(b.text[:0], dimension), value...)
		b.Hashes = append(b.Hashes, uint32(segment.Key(b.text)))
	})
}

// Take appends the filter, which has each hash once and ascending, and begins the next block.
func (b *BlockTerms) Take(filter []byte) []byte {
	slices.Sort(b.Hashes)
	for _, hash := range slices.Compact(b.Hashes) {
		filter = binary.BigEndian.AppendUint32(filter, hash)
	}
	b.Hashes = b.Hashes[:0]
	return filter
}

// FilterHas reports false if the block has no line with one of the terms.
func FilterHas(filter []byte, terms []uint64) bool {
	n, at := len(filter)/TermBytes, func(i int) uint32 { return binary.BigEndian.Uint32(filter[i*TermBytes:]) }
	for _, term := range terms {
		if i := sort.Search(n, func(i int) bool { return at(i) >= uint32(term) }); i == n || at(i) != uint32(term) {
			return false
		}
	}
	return true
}
