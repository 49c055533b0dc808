package ledger

import (
	"context"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
)

// UsageSpan is a span of time in whole buckets of one length: those that begin in [from, to).
type UsageSpan = report.Span

// usageSpans covers [from, to) with the longest buckets that fit. So a month is one row for each
// group instead of 720. The order is: hours up to midnight, days up to the first, months, days,
// hours.
func usageSpans(from, to int64, zone period.Zone) (spans []UsageSpan) {
	const day, month = fsm.EveryDay, fsm.EveryMonth
	next := func(every fsm.Every, at int64) int64 {
		start, end := zone.Period(every, at)
		if start == at {
			return at
		}
		return end
	}
	last := func(every fsm.Every, at int64) int64 { start, _ := zone.Period(every, at); return start }
	add := func(b fsm.Bucket, from, to int64) {
		if from < to {
			spans = append(spans, UsageSpan{Bucket: b, From: from, To: to})
		}
	}
	firstDay, lastDay := next(day, from), last(day, to)
	firstMonth, lastMonth := next(month, from), last(month, to)
	if firstDay > lastDay { // within one day
		add(fsm.BucketHour, from, to)
		return spans
	}
	add(fsm.BucketHour, from, firstDay)
	if firstMonth <= lastMonth {
		add(fsm.BucketDay, firstDay, firstMonth)
		add(fsm.BucketMonth, firstMonth, lastMonth)
		add(fsm.BucketDay, lastMonth, lastDay)
	} else {
		add(fsm.BucketDay, firstDay, lastDay)
	}
	add(fsm.BucketHour, lastDay, to)
	return spans
}

// spansOf returns the spans of a request's time: whole hours, or with a bucket of minutes whole minutes.
func spansOf(fromTime, toTime time.Time, bucket fsm.Bucket, zone period.Zone) ([]UsageSpan, error) {
	from, to, err := api.TimeRange(fromTime, toTime)
	if bucket == fsm.BucketMinute {
		from, to = minuteSpan(from, to)
		return []UsageSpan{{Bucket: bucket, From: from, To: to}}, err
	}
	if to == 0 {
		_, to = fsm.BucketMonth.Period(zone, time.Now().Add(24*time.Hour).UnixMilli())
	}
	return usageSpans(from, to, zone), err
}

// inBuckets returns spans of the same time, none of whose rows is longer than a bucket.
func inBuckets(spans []UsageSpan, bucket fsm.Bucket) []UsageSpan {
	spans = slices.Clone(spans)
	for i := range spans {
		if bucket == fsm.BucketHour || spans[i].Bucket == fsm.BucketMonth {
			spans[i].Bucket = bucket
		}
	}
	return spans
}

// Each calls f for every row of a query over the spans.
func (source UsageSource) Each(ctx context.Context, spans []UsageSpan, q fsm.UsageQuery, f func(*fsm.UsageRow) error) error {
	for _, s := range spans {
		q.Bucket, q.From, q.To, q.After = s.Bucket, s.From, s.To, ""
		for {
			rows, next, err := source(q)
			if err != nil {
				return err
			}
			for i := range rows {
				if err := f(&rows[i]); err != nil {
					return err
				}
			}
			if q.After = next; next == "" {
				break
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
	}
	return nil
}
