package ledger

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/insight"
	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) usageChangeRoutes() {
	api.Handle(h.API, api.Route{
		Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/change", ID: "get-usage-change", Tag: "ledger",
		Summary: "Why spend has changed since a base period, as drivers that add up to the difference",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity", Own: people.KeyOwn, Mine: true,
	}, h.usageChange)
}

type usageChangeInput struct {
	Account    string    `path:"account"`
	From       time.Time `query:"from" doc:"whole hours that begin at or after this time; default: the start of the month"`
	To         time.Time `query:"to" doc:"whole hours that begin before this time; default: now"`
	BaseFrom   time.Time `query:"base_from" doc:"with base_to; default: as long a time before, at the same place of the month or the day"`
	BaseTo     time.Time `query:"base_to"`
	Entity     string    `query:"entity" doc:"as in …/usage"`
	EntityType string    `query:"entity_type" doc:"as in …/usage"`
	Member     string    `query:"member" address:"member"`
	Subject    string    `query:"subject" address:"subject" doc:"only events with this subject, such as end_user:u-17"`
	Model      string    `query:"model"`
}

func (h *Handlers) usageChange(ctx context.Context, in *usageChangeInput) (*api.Response[client.UsageChange], error) {
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	c := Comparison{Account: in.Account, Zone: zone}
	c.Query = ledger.UsageQuery{Entity: in.Entity, EntityType: in.EntityType, Member: in.Member, Subject: in.Subject, Model: in.Model}
	if c.From, c.To, err = api.TimeRange(in.From, in.To); err != nil {
		return nil, err
	}
	now := api.Now() + 1
	c.To = min(cmp.Or(c.To, now), now)
	if in.From.IsZero() {
		c.From, _ = schema.BucketMonth.Period(zone, c.To-1)
	}
	if c.From >= c.To {
		return nil, api.InvalidField("from", "The start date is in the future. Choose an earlier date.")
	}
	c.BaseFrom, c.BaseTo, err = api.TimeRange(in.BaseFrom, in.BaseTo)
	if err != nil || in.BaseFrom.IsZero() != in.BaseTo.IsZero() {
		return nil, api.InvalidField("base_to", "The period to compare with needs both a start and an end, and the end must be after the start.")
	}
	if in.BaseFrom.IsZero() {
		isOfMonth := in.From.IsZero() || c.To == now
		c.BaseFrom, c.BaseTo = periodBefore(c.From, c.To, zone, isOfMonth)
	}
	change, err := h.Explain(ctx, h.Machine(), c)
	return &api.Response[client.UsageChange]{Index: index, Body: change}, err
}

// periodBefore returns the time with which [from, to) is compared. With soFar, a month's beginning is compared with
// the last month's, and not with the days before it.
func periodBefore(from, to int64, zone period.Zone, soFar bool) (baseFrom, baseTo int64) {
	unit := schema.BucketHour
	month, nextMonth := schema.BucketMonth.Period(zone, from)
	lastMonth, _ := schema.BucketMonth.Period(zone, to)
	isMonthSoFar := soFar && to < nextMonth
	if month == from && (lastMonth == to || isMonthSoFar) {
		unit = schema.BucketMonth
	} else if day, _ := schema.BucketDay.Period(zone, from); day == from {
		unit = schema.BucketDay
	}
	_, from = unit.Period(zone, from-1)
	_, end := unit.Period(zone, to-1)
	// Months and days differ in length, so this takes the start that is nearest.
	start, next := unit.Period(zone, max(0, from-(end-from)))
	baseFrom, _ = unit.Period(zone, max(0, from-(end-from))+(next-start)/2)
	if end == to {
		return baseFrom, from
	}
	return baseFrom, min(from, baseFrom+to-from)
}

// Comparison is two times of the usage that a query selects.
type Comparison struct {
	Account          string
	Zone             period.Zone
	Query            ledger.UsageQuery
	From, To         int64
	BaseFrom, BaseTo int64
	BaseDays         int64 // the base is the mean of so many days; 0: its sum
}

// Explain returns the drivers of a change in spend.
func (s *Sums) Explain(ctx context.Context, m *fsm.Machine, c Comparison) (out client.UsageChange, err error) {
	c.Query.GroupBy = []schema.Dimension{ledger.ByModel}
	base, err := s.reports.Groups(ctx, c.Account, nil, report.Spans(c.BaseFrom, c.BaseTo, c.Zone), c.Query)
	if err != nil {
		return out, err
	}
	now, err := s.reports.Groups(ctx, c.Account, nil, report.Spans(c.From, c.To, c.Zone), c.Query)
	if err != nil {
		return out, err
	}
	out, err = insight.Explain(m, insight.Period{From: c.BaseFrom, Models: base[0], MeanOf: c.BaseDays}, insight.Period{Models: now[0]})
	out.From, out.To = api.Moment(c.From), api.Moment(c.To)
	out.BaseFrom, out.BaseTo = api.Moment(c.BaseFrom), api.Moment(c.BaseTo)
	return out, err
}
