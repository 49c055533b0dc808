package ledger

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// SumDimension is a property of events, such as the entity or the member, by which stored sums are grouped.
type SumDimension byte

// These are the dimensions of the stored sums; see fsm/schema/rollup.go.
const (
	SumByEntity  SumDimension = schema.DimEntity
	SumByType    SumDimension = schema.DimType
	SumByMember  SumDimension = schema.DimMember
	SumBySubject SumDimension = schema.DimSubject

	// The following dimensions are breakdowns: each sum covers only the usage within one entity, or for sessions one
	// member. See fsm/schema/rollup_breakdown.go.
	SumByProvider     SumDimension = schema.DimProvider
	SumByMemberWithin SumDimension = schema.DimMemberIn
	SumBySharedKey    SumDimension = schema.DimSharedKey
	SumBySessionOf    SumDimension = schema.DimSessionOf
)

// SumKey identifies a stored sum among the sums of one dimension and one bucket length (hour, day or month).
type SumKey struct {
	// Start is the start of the sum's hour, day or month, in Unix milliseconds.
	Start        int64
	Value, Model string
}

// Compare orders keys as the store does.
func (k SumKey) Compare(o SumKey) int {
	return cmp.Or(cmp.Compare(k.Start, o.Start), cmp.Compare(k.Value, o.Value), cmp.Compare(k.Model, o.Model))
}

// Cursor encodes the key as a page cursor that is safe in a URL.
func (k SumKey) Cursor() string {
	return base64.RawURLEncoding.EncodeToString(schema.AppendRollupRow(nil, k.Start, k.Value, k.Model))
}

// ParseSumCursor decodes a page cursor that SumKey.Cursor made. ok is false if the cursor is malformed.
func ParseSumCursor(cursor string) (k SumKey, ok bool) {
	row, err := base64.RawURLEncoding.DecodeString(cursor)
	k.Start, k.Value, k.Model, ok = schema.SplitRollupRow(row)
	return k, ok && err == nil
}

// Sum adds up usage by capability, in 128 bits so that no total overflows. The zero value is an empty sum.
type Sum struct{ rollup schema.Rollup }

// Add adds an event's usage to the sum, and changes the sum's count of events by the argument events.
func (s *Sum) Add(e *schema.Event, events int64) { s.rollup.AddEvent(e, events) }

// Merge adds the amounts and the event count of another sum to this sum.
func (s *Sum) Merge(o *Sum) { s.rollup.Merge(&o.rollup) }

// Subtract subtracts part from the sum, and removes each capability whose amount and event count are then zero.
func (s *Sum) Subtract(part *Sum) {
	s.rollup.Events -= part.rollup.Events
	for _, x := range part.rollup.Sums {
		left := &s.rollup.Sums[s.rollup.IndexOf(x.Capability)]
		left.Events -= x.Events
		// Adding the two's complement (all bits inverted, plus one) subtracts the 128-bit amount.
		left.Add(^x.Hi, ^x.Lo)
		left.Add(0, 1)
	}
	s.rollup.Sums = slices.DeleteFunc(s.rollup.Sums,
		func(x schema.RollupSum) bool { return x == schema.RollupSum{Capability: x.Capability} })
}

// IsEmpty reports whether the sum has neither events nor amounts.
func (s *Sum) IsEmpty() bool { return s.rollup.Events == 0 && len(s.rollup.Sums) == 0 }

// Events returns the number of events in the sum.
func (s *Sum) Events() int64 { return s.rollup.Events }

// Capabilities returns the number of capabilities for which the sum has a total.
func (s *Sum) Capabilities() int { return len(s.rollup.Sums) }

// Amounts returns the sum's total for each capability, sorted by capability.
func (s *Sum) Amounts() []Amount {
	all := make([]Amount, len(s.rollup.Sums))
	for i := range all {
		all[i] = s.Amount(i)
	}
	return all
}

// Amount returns the total of the sum's i-th capability, in the order of Amounts.
func (s *Sum) Amount(i int) Amount {
	x := &s.rollup.Sums[i]
	amount, fits := x.Amount()
	return Amount{schema.Quantity{Capability: x.Capability, Amount: amount}, x.Events, !fits}
}

// Amount is the total of one capability in a Sum.
type Amount struct {
	schema.Quantity
	// Events is the number of events that used the capability.
	Events int64
	// TooLarge is set if the total does not fit into an int64. Quantity.Amount is then meaningless.
	TooLarge bool
}

// SumIterator iterates over stored sums in ascending key order. Call Seek first, and Close at the end.
type SumIterator struct {
	rows   *rowIterator
	prefix []byte
	key    SumKey
}

// Sums returns an iterator over one dimension's sums of the hours, days or months that begin in [from, to). The times
// are Unix milliseconds.
func (r *Reader) Sums(bucket schema.Bucket, dimension SumDimension, from, to int64) (*SumIterator, error) {
	code, err := schema.BucketCode(bucket)
	if err != nil {
		return nil, err
	}
	it := &SumIterator{prefix: schema.RollupPrefix(nil, r.account, code, byte(dimension))}
	it.rows, err = r.snapshot.Rows(r.ctx).iterate(it.row(SumKey{Start: min(from, to)}), it.row(SumKey{Start: to}))
	return it, err
}

func (it *SumIterator) row(k SumKey) []byte {
	return schema.AppendRollupRow(slices.Clone(it.prefix), k.Start, k.Value, k.Model)
}

// Seek moves to the first sum at or after a key, and reports whether there is one.
func (it *SumIterator) Seek(k SumKey) bool { return it.rows.seek(it.row(k)) && it.parse() }

// Next moves to the next sum, and reports whether there is one.
func (it *SumIterator) Next() bool { return it.rows.next() && it.parse() }

func (it *SumIterator) parse() (ok bool) {
	if it.key.Start, it.key.Value, it.key.Model, ok = schema.SplitRollupRow(it.rows.key[len(it.prefix):]); !ok {
		it.rows.err = fmt.Errorf("key %q: %w", it.rows.key, schema.ErrDamagedRollup)
	}
	return ok
}

// Key returns the key of the sum at which the iterator stands.
func (it *SumIterator) Key() SumKey { return it.key }

// AddTo adds the sum at which the iterator stands to the given sum.
func (it *SumIterator) AddTo(s *Sum) error {
	if err := s.rollup.MergeStored(it.rows.value); err != nil {
		return fmt.Errorf("key %q: %w", it.rows.key, err)
	}
	return nil
}

// Close releases the iterator, and returns any error that ended the iteration early.
func (it *SumIterator) Close() error { return it.rows.close() }
