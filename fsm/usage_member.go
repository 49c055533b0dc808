package fsm

import (
	"context"
	"maps"
	"slices"
	"sort"
)

// MemberSums holds the usage of members within one entity. No rollup has both a member and an entity,
// so it is added up from the subtotals of segments, and from lines.
type MemberSums struct {
	buckets map[Bucket]*Minutes
}

// NeedsLines reports whether a query is by member within an entity, which only Machine.MemberSums answers.
func (q *UsageQuery) NeedsLines() bool {
	return q.Entity != "" && (q.Member != "" || slices.Contains(q.GroupBy, ByMember))
}

// MemberSums reads the lines of q.Entity in those buckets of q that begin in [q.From, q.To). Errors are
// those of Machine.Minutes.
func (m *Machine) MemberSums(ctx context.Context, account string, q UsageQuery) (*MemberSums, error) {
	f := LedgerFilter{Entity: q.Entity, Member: q.Member, Model: q.Model, From: q.From, OldestFirst: true}
	if q.Entity = ""; q.From >= q.To {
		return nil, invalid("to", "is not after from")
	}
	if err := (&usageScan{account: account, q: &q}).plan(); err != nil {
		return nil, err
	}
	x, zone := &MemberSums{buckets: map[Bucket]*Minutes{}}, ""
	m.View(func(v *View) {
		if a := v.Account(account); a != nil {
			zone = a.Zone()
		}
		if q.To < v.Now() { // a later end needs no bound, and may be beyond the calendar
			_, f.To = bucketOf(q.Bucket, zone, q.To-1)
		}
	})
	lengths := []Bucket{BucketHour, BucketDay, BucketMonth}
	if q.Bucket == BucketMinute {
		lengths = []Bucket{BucketMinute}
	}
	for _, b := range lengths {
		x.buckets[b] = &Minutes{m: m, account: account, rows: map[minuteRow]*rollup{}}
	}
	if err := x.read(ctx, m, account, zone, q.Bucket, &f); err != nil {
		return nil, err
	}
	// Retention is looked at last, so that lines which were dropped meanwhile are noticed.
	var kept RetentionState
	var err error
	if m.View(func(v *View) { kept, err = v.Retention(account) }); err != nil {
		return nil, err
	}
	if kept.Dropped != 0 && f.From <= kept.DroppedUntil {
		return nil, conflict("sums by member within an entity are added up from lines, and retention has dropped lines until %s; ask for a later time", timestamp(kept.DroppedUntil))
	}
	for _, sums := range x.buckets {
		sums.order = slices.SortedFunc(maps.Keys(sums.rows), minuteRow.compare)
	}
	return x, nil
}

func bucketOf(b Bucket, zone string, at int64) (start, end int64) {
	for _, each := range buckets {
		if each.bucket == b {
			return Cadence{Every: each.every, Timezone: zone}.Period(at)
		}
	}
	start = at / minuteMS * minuteMS
	return start, start + minuteMS
}

func (x *MemberSums) read(ctx context.Context, m *Machine, account, zone string, bucket Bucket, f *LedgerFilter) error {
	present, rows := map[Bucket]stretch{}, 0
	return m.addUp(ctx, account, f, bucket, func(l *Line, lines int64) error {
		if l.Event.Member == "" {
			return nil
		}
		for b, sums := range x.buckets {
			s := present[b]
			if at := l.Event.At; at < s.start || at >= s.end {
				s.start, s.end = bucketOf(b, zone, at)
				present[b] = s
			}
			l.Event.eachShare(lines*l.counts(), func(e *Event, events int64) {
				row := minuteRow{start: s.start, value: e.Member, model: e.Model, dimension: dimMember}
				if sums.rows[row] == nil {
					sums.rows[row], rows = &rollup{}, rows+1
				}
				sums.rows[row].addEvent(e, events)
			})
		}
		if rows > maxMinuteRows {
			return invalid("from", "is too early: sums by member within an entity have at most %d rows; choose a shorter time or one model, or group by key", maxMinuteRows)
		}
		return nil
	})
}

// Usage is Machine.Usage for the query that was read, and for narrower ones.
func (x *MemberSums) Usage(q UsageQuery) (rows []UsageRow, next string, err error) {
	all := x.buckets[q.Bucket]
	if all == nil {
		return nil, "", invalid("bucket", "is %q, which was not read", q.Bucket)
	}
	first := func(at int64) int {
		return sort.Search(len(all.order), func(i int) bool { return all.order[i].start >= at })
	}
	part := *all
	part.order, q.Entity = all.order[first(q.From):first(max(q.From, q.To))], ""
	return part.Usage(q)
}
