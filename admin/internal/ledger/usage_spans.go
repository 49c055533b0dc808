package ledger

import (
	"cmp"
	"context"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// UsageSpan is a span of time in whole buckets of one length: those that begin in [from, to).
type UsageSpan = report.Span

// spansOf returns the spans of a request's time: whole hours, or with a bucket of minutes whole minutes.
func spansOf(fromTime, toTime time.Time, bucket schema.Bucket, zone period.Zone) ([]UsageSpan, error) {
	from, to, err := api.TimeRange(fromTime, toTime)
	if bucket == schema.BucketMinute {
		from, to = minuteSpan(from, to)
		return []UsageSpan{{Bucket: bucket, From: from, To: to}}, err
	}
	if to == 0 {
		to = endOfEvents(zone)
	}
	return report.Spans(from, to, zone), err
}

// Each calls f for every row of a query over the spans.
func (source UsageSource) Each(ctx context.Context, spans []UsageSpan, q ledger.UsageQuery, f func(*ledger.UsageRow) error) error {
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

// usageTime is how a request names its time.
type usageTime struct {
	from, to time.Time
	period   string
	exact    bool
	bucket   string
}

// spansIn returns the spans of a request's time, and the billing period if it names one.
func (h *Handlers) spansIn(account, entity string, t usageTime, zone period.Zone) (_ []UsageSpan, billing *client.UsagePeriod, err error) {
	hasTimes := !t.from.IsZero() || !t.to.IsZero()
	switch {
	case t.period == "" && !t.exact:
		spans, err := spansOf(t.from, t.to, schema.Bucket(t.bucket), zone)
		return spans, nil, err
	case schema.Bucket(t.bucket) == schema.BucketMinute:
		return nil, nil, api.InvalidField("bucket", "Usage by minute cannot be combined with a billing period or with the parameter \"exact\". Choose usage by hour, day or month instead.")
	case t.period != "" && hasTimes:
		return nil, nil, api.InvalidField("period", "Choose either a billing period or a date range, but not both.")
	case t.period != "":
		if billing, err = h.billingPeriod(account, cmp.Or(entity, account), t.period); err != nil {
			return nil, nil, err
		}
		t.from, t.to = billing.Start, billing.End
	}
	from, to, err := api.TimeRange(t.from, t.to)
	if from <= 0 { // no event is that old, so no edge is read
		from, _ = schema.BucketMonth.Period(zone, 0)
	}
	return report.ExactSpans(from, min(cmp.Or(to, schema.Forever), endOfEvents(zone)), zone), billing, err
}

// endOfEvents returns the end of the last month that can have an event by now.
func endOfEvents(zone period.Zone) int64 {
	_, end := schema.BucketMonth.Period(zone, time.Now().Add(24*time.Hour).UnixMilli())
	return end
}

func (h *Handlers) billingPeriod(account, entity, which string) (billing *client.UsagePeriod, err error) {
	_, err = h.View(func(v *fsm.View) error {
		if v.Entity(account, entity) == nil {
			return api.NoEntity(account, entity)
		}
		billing = api.WirePeriod(v, account, api.PeriodRange(v, account, entity, which, api.Now()))
		if billing.Customer == "" {
			const none = "There is no billing period here, because %q has neither a plan nor a single renewing credit grant. Choose a customer that has one, or a date range."
			return api.InvalidField("period", none, entity)
		}
		return nil
	})
	return billing, err
}
