package ledger

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// maxRememberedSums bounds what AddSums remembers of its caller's answers.
const maxRememberedSums = 1 << 16

// SumRange selects stored sums of one dimension.
type SumRange struct {
	Bucket    schema.Bucket
	From, To  int64 // buckets that begin in [From, To)
	Dimension SumDimension
	Place     string   // of a breakdown
	Values    []string // ascending; nil: all that begin with Prefix
	Prefix    string
	PerBucket bool // AddSums tells buckets apart
}

// SumTarget is what sums are added to. It must not keep the sum, or the names of its capabilities.
type SumTarget interface{ Merge(*Sum) }

// AddSums adds each sum of a range to what into returns for its key; nil passes it over. Without PerBucket the
// key has no start. into is asked about twice for each key, however many buckets have it.
func (l *Reader) AddSums(s SumRange, into func(SumKey) (SumTarget, error)) error {
	code, err := schema.BucketCode(s.Bucket)
	if err != nil {
		return err
	}
	known, firstStart := map[string]SumTarget{}, schema.Forever
	var sum Sum
	return l.eachStored(s, code, func(row, value []byte) error {
		target, asked := known[string(row[8:])]
		if !asked {
			k, err := sumKeyWithin(row, s.Place)
			if err != nil {
				return err
			}
			firstStart = min(firstStart, k.Start)
			mayComeAgain := !s.PerBucket && k.Start > firstStart // one bucket is often all there is
			if !s.PerBucket {
				k.Start = 0
			}
			if target, err = into(k); err != nil {
				return err
			}
			if mayComeAgain && len(known) < maxRememberedSums {
				known[string(row[8:])] = target
			}
		}
		if target == nil {
			return nil
		}
		sum.r.ResetAsScratch()
		err := sum.r.MergeStored(value)
		target.Merge(&sum)
		return err
	})
}

// EachSpan covers [from, to) with the longest buckets that fit. So a month is one row for each
// group instead of 720. The order is: hours up to midnight, days up to the first, months, days,
// hours.
func EachSpan(from, to int64, zone period.Zone, visit func(b schema.Bucket, from, to int64)) {
	const day, month = schema.EveryDay, schema.EveryMonth
	next := func(every schema.Every, at int64) int64 {
		start, end := zone.Period(every, at)
		if start == at {
			return at
		}
		return end
	}
	last := func(every schema.Every, at int64) int64 { start, _ := zone.Period(every, at); return start }
	add := func(b schema.Bucket, from, to int64) {
		if from < to {
			visit(b, from, to)
		}
	}
	firstDay, lastDay := next(day, from), last(day, to)
	firstMonth, lastMonth := next(month, from), last(month, to)
	if firstDay > lastDay { // within one day
		add(schema.BucketHour, from, to)
		return
	}
	add(schema.BucketHour, from, firstDay)
	if firstMonth <= lastMonth {
		add(schema.BucketDay, firstDay, firstMonth)
		add(schema.BucketMonth, firstMonth, lastMonth)
		add(schema.BucketDay, lastMonth, lastDay)
	} else {
		add(schema.BucketDay, firstDay, lastDay)
	}
	add(schema.BucketHour, lastDay, to)
}

// sumKeyWithin reads a row's key without its prefix, and takes the place off its value.
func sumKeyWithin(row []byte, place string) (k SumKey, err error) {
	var ok bool
	if k.Start, k.Value, k.Model, ok = schema.SplitRollupRow(row); !ok {
		return k, fmt.Errorf("row %q: %w", row, schema.ErrRollup)
	}
	if place != "" {
		k.Value = k.Value[len(place)+1:]
	}
	return k, nil
}

// eachStored visits the rows of a range, with their keys less the prefix. Both are valid during the call only.
func (l *Reader) eachStored(s SumRange, bucket byte, visit func(row, value []byte) error) error {
	const rowsPerCheck = 1024 // of whether the caller has left
	prefix := schema.RollupPrefix(nil, l.account, bucket, byte(s.Dimension))
	if s.Values != nil && len(s.Values) == 0 {
		return nil
	}
	wanted := &wantedRows{SumRange: s, prefix: prefix}
	upper := slices.Clone(wanted.firstOf(s.To))
	it, err := l.r.Rows(l.ctx).iterate(slices.Clone(wanted.firstOf(min(s.From, s.To))), upper)
	if err != nil {
		return err
	}
	for more, rows := it.seek(wanted.key), 0; more && err == nil; rows++ {
		row := it.key[len(prefix):]
		start, whole := schema.RollupStart(row)
		if !whole {
			err = fmt.Errorf("key %q: %w", it.key, schema.ErrRollup)
			break
		}
		switch next := wanted.atOrAfter(it.key, start); {
		case bytes.HasPrefix(it.key, next):
			err = visit(row, it.value)
			more = it.next()
		case wanted.at > 0:
			more = it.seekNear(next)
		default:
			more = it.seek(next)
		}
		if rows%rowsPerCheck == 0 {
			err = cmp.Or(err, l.ctx.Err())
		}
	}
	return cmp.Or(err, it.close())
}

// wantedRows goes forward through what the keys of a range begin with.
type wantedRows struct {
	SumRange
	prefix []byte
	start  int64 // of the present bucket
	at     int   // in Values
	key    []byte
}

func (w *wantedRows) firstOf(start int64) []byte {
	w.start = start
	return w.moveTo(0)
}

func (w *wantedRows) moveTo(at int) []byte {
	w.at = at
	w.key = schema.AppendRollupStart(append(w.key[:0], w.prefix...), w.start)
	if w.Values == nil {
		w.key = schema.AppendRollupValue(w.key, w.Place, w.Prefix)
	} else {
		w.key = schema.RollupName{Place: w.Place, Value: w.Values[at]}.AppendValueAndModel(w.key)
	}
	return w.key
}

// atOrAfter returns what a key of a bucket begins with if it is wanted, or else what the next wanted one does.
func (w *wantedRows) atOrAfter(key []byte, start int64) []byte {
	reaches := func(wanted []byte) bool { return bytes.Compare(wanted, key[:min(len(key), len(wanted))]) >= 0 }
	if start != w.start {
		w.firstOf(start)
	}
	if reaches(w.key) {
		return w.key
	}
	at := w.at + 1
	if at < len(w.Values) && reaches(w.moveTo(at)) {
		return w.key
	}
	skipped := sort.Search(len(w.Values)-at, func(i int) bool { return reaches(w.moveTo(at + i)) })
	if at+skipped < len(w.Values) {
		return w.moveTo(at + skipped)
	}
	return w.firstOf(start + 1)
}

// HasBrokenDown reports whether the breakdowns have every line with a time from one on, in Unix milliseconds.
func (l *Reader) HasBrokenDown(from int64) (bool, error) {
	mark := &l.mark
	switch {
	case mark.Gap != 0 && from <= mark.Gap:
		return false, nil
	case mark.BrokenDown == 1:
		return true, nil
	case from <= mark.LostUntil():
		return false, nil
	}
	earlier, next, err := l.Page(&Filter{From: from}, mark.BrokenDown, 1)
	return len(earlier) == 0 && next == 0, err
}

// KnowsAllLastCalls reports whether a key or a member without a last call has made none that the ledger still has.
func (l *Reader) KnowsAllLastCalls() bool { return l.mark.BrokenDown == 1 }

// LastCallOfKey returns the time of a key's latest call, its children's included, or 0.
func (l *Reader) LastCallOfKey(id string) (at int64, err error) {
	key := schema.LastCallKey(l.account, id)
	err = l.r.ScanUnsealed(key, schema.KeyAfter(key), func(_, value []byte) (_ bool, err error) {
		at, _, err = schema.CutRollupHead(value)
		return false, err
	})
	return at, err
}

// LastCallsOfMembers visits the time of each member's latest call in a place. Names are as they are stored.
func (l *Reader) LastCallsOfMembers(place string, visit func(member string, at int64)) error {
	return l.eachStored(SumRange{Dimension: SumByMemberWithin, Place: place, To: 1}, schema.BucketLastCall,
		func(row, value []byte) error {
			k, err := sumKeyWithin(row, place)
			if err != nil {
				return err
			}
			at, _, err := schema.CutRollupHead(value)
			visit(k.Value, at)
			return err
		})
}
