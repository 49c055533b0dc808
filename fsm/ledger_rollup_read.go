package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// maxRememberedSums bounds what AddSums remembers of its caller's answers.
const maxRememberedSums = 1 << 16

// SumRange selects stored sums of one dimension.
type SumRange struct {
	Bucket    Bucket
	From, To  int64 // buckets that begin in [From, To)
	Dimension SumDimension
	Place     string // of a breakdown
	Value     string // empty: all
	IsPrefix  bool   // Value is what the values begin with
	PerBucket bool   // AddSums tells buckets apart
}

// AddSums adds each sum of a range to the one that into returns for its key; nil passes it over. Without PerBucket the
// key has no start. into is asked about once for each key, so a stored sum costs no allocation.
func (l *Ledger) AddSums(s SumRange, into func(SumKey) (*Sum, error)) error {
	code, err := codeOf(s.Bucket)
	if err != nil {
		return err
	}
	known := map[string]*Sum{}
	return l.eachStored(s, code, func(row, value []byte) error {
		name := row
		if !s.PerBucket {
			name = row[8:]
		}
		sum, asked := known[string(name)]
		if !asked {
			k, err := sumKeyWithin(row, s.Place)
			if err != nil {
				return err
			}
			if !s.PerBucket {
				k.Start = 0
			}
			if sum, err = into(k); err != nil {
				return err
			}
			if len(known) == maxRememberedSums {
				clear(known)
			}
			known[string(name)] = sum
		}
		if sum == nil {
			return nil
		}
		return sum.r.mergeStored(value)
	})
}

// sumKeyWithin reads a row's key without its prefix, and takes the place off its value.
func sumKeyWithin(row []byte, place string) (k SumKey, err error) {
	var ok bool
	if k.Start, k.Value, k.Model, ok = splitRollupRow(row); !ok {
		return k, fmt.Errorf("row %q: %w", row, errRollup)
	}
	if place != "" {
		k.Value = strings.TrimPrefix(k.Value, place+"\x00")
	}
	return k, nil
}

// eachStored visits the rows of a range, with their keys less the prefix. Both are valid during the call only.
func (l *Ledger) eachStored(s SumRange, bucket byte, visit func(row, value []byte) error) error {
	const rowsPerCheck = 1024 // of whether the caller has left
	prefix := rollupPrefix(nil, l.h.account, bucket, byte(s.Dimension))
	wanted := appendRollupValue(nil, s.Place, s.Value)
	if s.Value != "" && !s.IsPrefix {
		wanted = append(wanted, 0, 1)
	}
	firstOf := func(start int64) []byte { return append(appendRollupStart(slices.Clone(prefix), start), wanted...) }
	from := min(s.From, s.To)
	it, err := (&rowReader{l.h.ctx, l.h.r, l.h.files}).iterate(firstOf(from), firstOf(s.To))
	if err != nil {
		return err
	}
	for more, rows := it.seek(firstOf(from)), 0; more && err == nil; rows++ {
		row := it.key[len(prefix):]
		start, whole := rollupStart(row)
		switch {
		case !whole:
			err = fmt.Errorf("key %q: %w", it.key, errRollup)
		case bytes.HasPrefix(row[8:], wanted):
			err = visit(row, it.value)
			more = it.next()
		case bytes.Compare(row[8:], wanted) < 0:
			more = it.seek(firstOf(start))
		default:
			more = it.seek(firstOf(start + 1))
		}
		if rows%rowsPerCheck == 0 {
			err = cmp.Or(err, l.h.ctx.Err())
		}
	}
	return cmp.Or(err, it.close())
}
