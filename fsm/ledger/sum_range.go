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

// maxRememberedSums bounds the cache in which AddSums remembers where to add the stored sums of each value and model.
const maxRememberedSums = 1 << 16

// SumRange selects stored sums of one dimension and one bucket length (hour, day or month).
type SumRange struct {
	Bucket schema.Bucket
	// From and To select the hours, days or months that begin in [From, To), in Unix milliseconds.
	From, To  int64
	Dimension SumDimension
	// Place is the ID of the entity whose usage is split up, for a dimension such as SumByProvider. For SumBySessionOf,
	// Place is the member. Dimensions that cover the whole account leave Place empty.
	Place string
	// Values lists the wanted values of the dimension in ascending order. If Values is nil, every value that begins
	// with Prefix is wanted.
	Values []string
	Prefix string
	// PerBucket makes AddSums keep the sums of different hours, days or months apart.
	PerBucket bool
}

// SumTarget receives the stored sums that AddSums reads. Merge must not keep the sum or the sum's capability names,
// because their memory is reused.
type SumTarget interface{ Merge(*Sum) }

// AddSums merges each stored sum in a range into the target that the callback into returns for the sum's key. A nil
// target skips the sum. Unless PerBucket is set, the key's Start is 0 and targets are cached, so the callback runs
// about twice for each key, however many buckets have that key.
func (r *Reader) AddSums(s SumRange, into func(SumKey) (SumTarget, error)) error {
	code, err := schema.BucketCode(s.Bucket)
	if err != nil {
		return err
	}
	known, firstStart := map[string]SumTarget{}, schema.Forever
	var sum Sum
	return r.eachStored(s, code, func(row, value []byte) error {
		target, asked := known[string(row[8:])]
		if !asked {
			k, err := sumKeyWithin(row, s.Place)
			if err != nil {
				return err
			}
			firstStart = min(firstStart, k.Start)
			// Caching a key's target pays only if the key recurs in another hour, day or month. Many queries cover a
			// single such period, so start caching in the second period.
			mayComeAgain := !s.PerBucket && k.Start > firstStart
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
		sum.rollup.ResetAsScratch()
		err := sum.rollup.MergeStored(value)
		target.Merge(&sum)
		return err
	})
}

// eachStored visits the key and the value of each stored sum in a range. The key lacks the prefix of account, bucket
// length and dimension. Key and value are valid only during the call.
func (r *Reader) eachStored(s SumRange, bucket byte, visit func(row, value []byte) error) error {
	// rowsPerCheck is the number of rows between two checks for a canceled context.
	const rowsPerCheck = 1024
	prefix := schema.RollupPrefix(nil, r.account, bucket, byte(s.Dimension))
	if s.Values != nil && len(s.Values) == 0 {
		return nil
	}
	wanted := &wantedRows{SumRange: s, prefix: prefix}
	upper := slices.Clone(wanted.firstOf(s.To))
	it, err := r.snapshot.Rows(r.ctx).iterate(slices.Clone(wanted.firstOf(min(s.From, s.To))), upper)
	if err != nil {
		return err
	}
	for more, rows := it.seek(wanted.key), 0; more && err == nil; rows++ {
		row := it.key[len(prefix):]
		start, whole := schema.RollupStart(row)
		if !whole {
			err = fmt.Errorf("key %q: %w", it.key, schema.ErrDamagedRollup)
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
			err = cmp.Or(err, r.ctx.Err())
		}
	}
	return cmp.Or(err, it.close())
}

// sumKeyWithin parses the key of a stored sum, given without the prefix of account, bucket length and dimension. For a
// sum that covers only one entity or member, the argument place is that entity or member. The stored value then begins
// with place, which the result's Value omits.
func sumKeyWithin(row []byte, place string) (k SumKey, err error) {
	var ok bool
	if k.Start, k.Value, k.Model, ok = schema.SplitRollupRow(row); !ok {
		return k, fmt.Errorf("row %q: %w", row, schema.ErrDamagedRollup)
	}
	if place != "" {
		k.Value = k.Value[len(place)+1:]
	}
	return k, nil
}

// wantedRows steps through the key prefixes that a SumRange selects: one for each wanted value in each hour, day or
// month.
type wantedRows struct {
	SumRange
	prefix []byte
	// start is the start of the current hour, day or month, and at is the index of the current value in Values.
	start int64
	at    int
	key   []byte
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

// atOrAfter returns the first of the range's wanted key prefixes that key begins with or that sorts after key. start is
// the start of the key's hour, day or month.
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

// HasBreakdownsFrom reports whether the breakdowns (the sums by provider, member and so on within each entity) include
// every line whose time is at or after from, in Unix milliseconds.
func (r *Reader) HasBreakdownsFrom(from int64) (bool, error) {
	mark := &r.mark
	switch {
	case mark.Gap != 0 && from <= mark.Gap:
		return false, nil
	case mark.BrokenDown == 1:
		return true, nil
	case from <= mark.LostUntil():
		return false, nil
	}
	earlier, next, err := r.Page(&Filter{From: from}, mark.BrokenDown, 1)
	return len(earlier) == 0 && next == 0, err
}

// KnowsAllLastCalls reports whether the times of last calls cover the whole ledger. If so, a key or member without a
// recorded last call has no call in the ledger.
func (r *Reader) KnowsAllLastCalls() bool { return r.mark.BrokenDown == 1 }

// LastCallOfKey returns the time of the latest call by an API key or its child keys, in Unix milliseconds. The time is
// 0 if no call is recorded.
func (r *Reader) LastCallOfKey(id string) (at int64, err error) {
	key := schema.LastCallKey(r.account, id)
	err = r.snapshot.ScanUnsealed(key, schema.KeyAfter(key), func(_, value []byte) (_ bool, err error) {
		at, _, err = schema.CutRollupHead(value)
		return false, err
	})
	return at, err
}

// LastCallsOfMembers visits the time of each member's latest call within the entity place, in Unix milliseconds.
// Members are named as they are stored, so a name may be a pseudonym.
func (r *Reader) LastCallsOfMembers(place string, visit func(member string, at int64)) error {
	return r.eachStored(SumRange{Dimension: SumByMemberWithin, Place: place, To: 1}, schema.BucketLastCall,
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

// EachBucketRange covers the time range [from, to) with the longest periods that fit, so that a whole month is read as
// one sum instead of 720 hourly sums. EachBucketRange visits hours up to midnight, days up to the first of a month,
// whole months, and then the remaining days and hours.
func EachBucketRange(from, to int64, zone period.Zone, visit func(b schema.Bucket, from, to int64)) {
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
	// If the range lies inside one day, only hourly sums fit.
	if firstDay > lastDay {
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
