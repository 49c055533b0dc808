package schema

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"

	"github.com/bursar-dev/bursar/fsm/segment"
)

// The ledger index lets a query skip the lines of an account that cannot match. The index describes blocks of 64 lines
// instead of single lines, so a reader reads at most 64 lines for each line that it wants. The index has these rows:
//
//   - A filter (FilterKey) holds a hash of each value in one complete block, such as an entity or a model. A query
//     reads the filters in order, which is cheap because the store holds only recent lines.
//   - Blocks before LedgerMark.Filtered have no filter, but one row for each of their values (IndexPrefix). Such rows
//     would be most of what an event writes, and be deleted when the lines are archived, so newer blocks have none.
//   - A time span (TimesKey) holds the range of the events' times in one block, in 64 blocks, and so on. A query for a
//     range of time skips every such run of lines whose times lie outside that range.
//
// The index of the current, incomplete block is kept in memory, and is rebuilt from the store after a restart.

// The sizes of the ledger index. A block has BlockLines lines. The index keeps the earliest and latest event time of
// runs of lines, in SpanLevels sizes: 64, 64², 64³ and 64⁴ lines.
const (
	BlockShift = 6
	BlockLines = 1 << BlockShift
	SpanLevels = 4
)

const (
	// TermBytes is the size of one hash in a block's filter, the list of hashed values that occur in 64 ledger lines.
	TermBytes = 4
	// FiltersPerStep is the most blocks of ledger lines that a query rules out by their filters in one step.
	FiltersPerStep = 64
)

// The dimensions by which the ledger index finds lines, as bytes in a key. IndexUnattributed, IndexUnpriced and
// IndexUncertain are flags, whose only value is the empty text.
const (
	// IndexEntity finds lines by each entity that they charge, except the account's root, which every line charges.
	IndexEntity = 'e'
	IndexModel  = 'm'
	IndexKey    = 'k'
	IndexMember = 'b'
	// IndexSubject finds lines by a subject, written as "name:value".
	IndexSubject      = 's'
	IndexCapability   = 'c'
	IndexUnattributed = 'u'
	IndexUnpriced     = 'p'
	IndexUncertain    = 'q'
	// IndexBasis finds the few lines whose usage was estimated or only reserved, and not reported.
	IndexBasis = 'h'
)

// EachIndexed calls f with every dimension and value under which the ledger index lists an event.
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

// BlockOf returns the number of the index block that holds a ledger line. Lines 1 to 64 are in block 0.
func BlockOf(seq uint64) uint64 { return (seq - 1) >> BlockShift }

// FirstLineOf returns the number of the first ledger line in an index block.
func FirstLineOf(block uint64) uint64 { return block<<BlockShift + 1 }

// IndexPrefix returns the prefix of the keys that list the blocks of ledger lines in which a value occurs, such as one
// model. dimension says which kind of value it is, such as IndexModel.
func IndexPrefix(account string, dimension byte, value string) []byte {
	return append(append(append(AccountPrefix(TableIndex, account), dimension), value...), 0)
}

// TimesKey returns the key of the earliest and latest event time in a run of ledger lines. A run is 64 lines at level
// 0, 64² lines at level 1, and so on.
func TimesKey(account string, level int, block uint64) []byte {
	return binary.BigEndian.AppendUint64(append(AccountPrefix(TableTimes, account), byte(level)), block)
}

// FilterKey returns the key of the filter that holds the hashes of the values in one block of ledger lines.
func FilterKey(account string, block uint64) []byte {
	return binary.BigEndian.AppendUint64(AccountPrefix(TableFilter, account), block)
}

// LedgerIndex is the in-memory index of the current, incomplete block of an account's ledger lines.
type LedgerIndex struct {
	// Block is the set of values, such as models, in the current block of 64 ledger lines. It is used only if the block
	// is indexed by one row for each value.
	Block map[string]struct{}
	// Terms collects the hashes of the values, such as models, in the current block of 64 ledger lines. It is used only
	// if the block is indexed by one list of hashes.
	Terms BlockTerms
	Times [SpanLevels]TimeSpan
}

// TimeSpan is a range of times in Unix milliseconds. Both ends are included.
type TimeSpan struct {
	First int64 `msgpack:"f"`
	Last  int64 `msgpack:"l"`
}

// NoTimes is the empty TimeSpan. Joining NoTimes with another span yields the other span.
var NoTimes = TimeSpan{math.MaxInt64, math.MinInt64}

// Union returns the smallest TimeSpan that covers both spans.
func (s TimeSpan) Union(other TimeSpan) TimeSpan {
	return TimeSpan{min(s.First, other.First), max(s.Last, other.Last)}
}

// Overlaps reports whether the span includes any time from first through last.
func (s TimeSpan) Overlaps(first, last int64) bool { return first <= s.Last && last >= s.First }

// BlockTerms builds the filter of a block of 64 ledger lines: a sorted list with a hash of each indexed value.
type BlockTerms struct {
	Hashes []uint32
	text   []byte
}

// Add collects the hashes of all values under which the ledger index lists an event.
func (b *BlockTerms) Add(e *Event) {
	EachIndexed(e, func(dimension byte, value string) {
		b.text = append(append(b.text[:0], dimension), value...)
		b.Hashes = append(b.Hashes, uint32(segment.Key(b.text)))
	})
}

// Take appends the collected hashes to filter, sorted and without duplicates, and starts the next block.
func (b *BlockTerms) Take(filter []byte) []byte {
	slices.Sort(b.Hashes)
	for _, hash := range slices.Compact(b.Hashes) {
		filter = binary.BigEndian.AppendUint32(filter, hash)
	}
	b.Hashes = b.Hashes[:0]
	return filter
}

// FilterHas reports whether a block's filter contains every one of the hashed values in terms. If not, no line of the
// block has all the values. If so, the lines must still be read to find a match.
func FilterHas(filter []byte, terms []uint64) bool {
	n, at := len(filter)/TermBytes, func(i int) uint32 { return binary.BigEndian.Uint32(filter[i*TermBytes:]) }
	for _, term := range terms {
		if i := sort.Search(n, func(i int) bool { return at(i) >= uint32(term) }); i == n || at(i) != uint32(term) {
			return false
		}
	}
	return true
}
