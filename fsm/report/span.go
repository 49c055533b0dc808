package report

import (
	"context"
	"maps"
	"slices"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Span is a span of time in whole buckets of one length: those that begin in [From, To).
type Span struct {
	Bucket   schema.Bucket
	From, To int64
}

// edge is the Bucket of a span that is a part of one hour, to the millisecond. Only lines can tell its sums.
const edge schema.Bucket = "edge"

func (s Span) isEdge() bool { return s.Bucket == edge }

// Spans returns the spans of ledger.EachBucketRange.
func Spans(from, to int64, zone period.Zone) (spans []Span) {
	ledger.EachBucketRange(from, to, zone,
		func(b schema.Bucket, from, to int64) { spans = append(spans, Span{Bucket: b, From: from, To: to}) })
	return spans
}

// hourAtOrAfter returns the first start of an hour that is not before a time.
func hourAtOrAfter(at int64, zone period.Zone) int64 {
	_, end := schema.BucketHour.Period(zone, at-1)
	return end
}

// ExactSpans is Spans for exactly [from, to), also where those are no whole hours.
func ExactSpans(from, to int64, zone period.Zone) []Span {
	firstHour := min(hourAtOrAfter(from, zone), to)
	lastHour, _ := schema.BucketHour.Period(zone, to)
	lastHour = max(lastHour, firstHour)
	spans := slices.Concat([]Span{{edge, from, firstHour}}, Spans(firstHour, lastHour, zone), []Span{{edge, lastHour, to}})
	return slices.DeleteFunc(spans, func(s Span) bool { return s.From >= s.To })
}

// InBuckets returns spans of the same time, none of whose rows is longer than a bucket.
func InBuckets(spans []Span, bucket schema.Bucket) []Span {
	spans = slices.Clone(spans)
	for i := range spans {
		if spans[i].isEdge() {
			continue
		}
		if bucket == schema.BucketHour || spans[i].Bucket == schema.BucketMonth {
			spans[i].Bucket = bucket
		}
	}
	return spans
}

// ExactPage is a page of a Source and its Remainder, for a query whose first and last bucket are cut at its times.
func (r *Reader) ExactPage(
	ctx context.Context, account string, zone period.Zone, q ledger.UsageQuery,
) (rows, remainder []ledger.UsageRow, next string, err error) {
	first, err := start(&q)
	if err != nil {
		return nil, nil, "", err
	}
	wanted := func(of ledger.UsageQuery, into func(ledger.SumKey) (ledger.SumTarget, error)) want {
		return wantedBy(of, true, func(k ledger.SumKey) (ledger.SumTarget, error) {
			k.Start, _ = q.Bucket.Period(zone, k.Start)
			return into(k)
		})
	}
	groups, left, grouped := sumsByKey{}, sumsByKey{}, sumsByKey{}
	wants := []want{wanted(q, groups.of)}
	if HasRemainder(q) {
		wants = append(wants, wanted(q, grouped.ofAllValues), wanted(Overall(q), left.of))
	}
	spans := InBuckets(ExactSpans(max(q.From, first.Start), q.To, zone), q.Bucket)
	if err := r.gather(ctx, account, spans, wants...); err != nil {
		return nil, nil, "", err
	}
	if q.After == "" {
		first.Start, _ = q.Bucket.Period(zone, first.Start)
	}
	if rows, next, err = groups.page(account, q, first); err != nil {
		return nil, nil, "", err
	}
	left.subtract(grouped)
	last, hasNext := ledger.ParseSumCursor(next)
	maps.DeleteFunc(left, func(k ledger.SumKey, _ *ledger.Sum) bool {
		isOfEarlierPage := q.After != "" && k.Start == first.Start
		isOfLaterPage := hasNext && k.Start > last.Start
		return isOfEarlierPage || isOfLaterPage
	})
	remainder, err = left.rows(account, Overall(q))
	return rows, remainder, next, err
}
