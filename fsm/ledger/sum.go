package ledger

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
)

// SumDimension is what the stored sums are kept by.
type SumDimension byte

// The dimensions; see fsm/schema/rollup.go.
const (
	SumByEntity  SumDimension = schema.DimEntity
	SumByType    SumDimension = schema.DimType
	SumByMember  SumDimension = schema.DimMember
	SumBySubject SumDimension = schema.DimSubject

	SumByProvider     SumDimension = schema.DimProvider // these four are within a place; see fsm/schema/rollup_breakdown.go
	SumByMemberWithin SumDimension = schema.DimMemberIn
	SumBySharedKey    SumDimension = schema.DimSharedKey
	SumBySessionOf    SumDimension = schema.DimSessionOf
)

// SumKey identifies a sum among those of one bucket length and dimension.
type SumKey struct {
	Start        int64 // of the bucket
	Value, Model string
}

// Compare orders keys as the store does.
func (k SumKey) Compare(o SumKey) int {
	return cmp.Or(cmp.Compare(k.Start, o.Start), cmp.Compare(k.Value, o.Value), cmp.Compare(k.Model, o.Model))
}

// Cursor returns the key as a text for a URL.
func (k SumKey) Cursor() string {
	return base64.RawURLEncoding.EncodeToString(schema.AppendRollupRow(nil, k.Start, k.Value, k.Model))
}

// ParseSumCursor reverses SumKey.Cursor.
func ParseSumCursor(cursor string) (k SumKey, ok bool) {
	row, err := base64.RawURLEncoding.DecodeString(cursor)
	k.Start, k.Value, k.Model, ok = schema.SplitRollupRow(row)
	return k, ok && err == nil
}

// Sum adds up usage without overflow. The zero value is empty.
type Sum struct{ r schema.Rollup }

// Add adds what a ShareFunc gets.
func (s *Sum) Add(e *schema.Event, events int64) { s.r.AddEvent(e, events) }

// Merge adds another sum.
func (s *Sum) Merge(o *Sum) { s.r.Merge(&o.r) }

// Subtract takes a part off the sum, and forgets each capability of which nothing is left.
func (s *Sum) Subtract(part *Sum) {
	s.r.Events -= part.r.Events
	for _, x := range part.r.Sums {
		left := &s.r.Sums[s.r.Place(x.Capability)]
		left.Events -= x.Events
		left.Add(^x.Hi, ^x.Lo) // two's complement
		left.Add(0, 1)
	}
	s.r.Sums = slices.DeleteFunc(s.r.Sums,
		func(x schema.RollupSum) bool { return x == schema.RollupSum{Capability: x.Capability} })
}

// IsEmpty reports whether the sum has neither events nor amounts.
func (s *Sum) IsEmpty() bool { return s.r.Events == 0 && len(s.r.Sums) == 0 }

// Events returns the number of events.
func (s *Sum) Events() int64 { return s.r.Events }

// Capabilities returns how many amounts the sum has.
func (s *Sum) Capabilities() int { return len(s.r.Sums) }

// Amounts returns the totals, ascending by capability.
func (s *Sum) Amounts() []Amount {
	all := make([]Amount, len(s.r.Sums))
	for i := range all {
		all[i] = s.Amount(i)
	}
	return all
}

// Amount returns one of Amounts.
func (s *Sum) Amount(i int) Amount {
	x := &s.r.Sums[i]
	amount, fits := x.Amount()
	return Amount{schema.Quantity{Capability: x.Capability, Amount: amount}, x.Events, !fits}
}

// Amount is a sum's total of one capability.
type Amount struct {
	schema.Quantity
	Events   int64 // that have the capability
	TooLarge bool  // for Quantity
}

// SumIterator goes forward through stored sums. Begin with Seek, and end with Close.
type SumIterator struct {
	rows   *rowIterator
	prefix []byte
	key    SumKey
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
		it.rows.err = fmt.Errorf("key %q: %w", it.rows.key, schema.ErrRollup)
	}
	return ok
}

// Key returns the present sum's key.
func (it *SumIterator) Key() SumKey { return it.key }

// AddTo adds the present sum to another.
func (it *SumIterator) AddTo(s *Sum) error {
	if err := s.r.MergeStored(it.rows.value); err != nil {
		return fmt.Errorf("key %q: %w", it.rows.key, err)
	}
	return nil
}

// Close returns the error that has ended the iteration early, if any.
func (it *SumIterator) Close() error { return it.rows.close() }

// Sums returns an iterator over the sums of hours, days or months that begin in [from, to).
func (l *Reader) Sums(bucket schema.Bucket, dimension SumDimension, from, to int64) (*SumIterator, error) {
	code, err := schema.BucketCode(bucket)
	if err != nil {
		return nil, err
	}
	it := &SumIterator{prefix: schema.RollupPrefix(nil, l.account, code, byte(dimension))}
	it.rows, err = l.r.Rows(l.ctx).iterate(it.row(SumKey{Start: min(from, to)}), it.row(SumKey{Start: to}))
	return it, err
}
