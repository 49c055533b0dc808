package ledger

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/sorting"
)

const (
	maxCharted = 50 // items in a series
	maxMovers  = 10
)

func (h *Handlers) usageTopRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/top", ID: "top-usage", Tag: "ledger",
		Summary: "Rank the top spenders in a time range, with the rest summed, and their time series", Reach: api.OfAccount, Needs: "ledger:read", Or: api.OrUsage, At: "query.entity", Own: people.KeyOwn, Mine: true}, h.TopUsage)
	h.Describe(func() {
		h.describeGroups("/v1/accounts/{account}/usage/top", "entity", "entity_type", "key", "member", "spender", "provider", "priced_feature", "model", byTool)
	})
}

// TopUsageInput is the input of TopUsage. A caller in Go gets none of the defaults.
type TopUsageInput struct {
	Account    string    `path:"account"`
	GroupBy    string    `query:"group_by" default:"model" doc:"entity, entity_type, key, member, spender (the member, or else the key), provider, priced_feature, model, tool or subject:NAME. With tool, only MCP tools count, also in the total"`
	Capability string    `query:"capability" default:"usd" doc:"by which groups are ranked, and of which the series is"`
	Bucket     string    `query:"bucket" enum:"none,minute,hour,day,month" default:"none" doc:"of the series, in the account's time zone. With minute, from and to select whole minutes, within the bounds of …/usage"`
	From       time.Time `query:"from" doc:"whole hours that begin at or after this time"`
	To         time.Time `query:"to" doc:"whole hours that begin before this time"`
	Period     string    `query:"period" enum:"current,previous" doc:"as in …/usage"`
	Exact      bool      `query:"exact" doc:"as in …/usage"`
	Entity     string    `query:"entity" doc:"as in …/usage"`
	EntityType string    `query:"entity_type" doc:"as in …/usage"`
	Member     string    `query:"member" address:"member"`
	Subject    string    `query:"subject" address:"subject" doc:"only events with this subject, such as end_user:u-17"`
	Model      string    `query:"model"`
	Limit      int       `query:"limit" minimum:"1" maximum:"5000" default:"10" doc:"of items"`
	Charted    int       `query:"charted" minimum:"1" maximum:"50" doc:"how many of the first items the series has; default: all, up to 50"`
	BeforeFrom time.Time `query:"before_from" doc:"with before_to: an earlier time, with which each group is compared"`
	BeforeTo   time.Time `query:"before_to"`
}

// TopUsage ranks the groups of an account's usage. The caller's right to read them must have been judged.
func (h *Handlers) TopUsage(ctx context.Context, in *TopUsageInput) (*api.Response[client.Top], error) {
	if err := checkShown(ctx, in.Capability); err != nil {
		return nil, err
	}
	return h.TopUsageWithin(ctx, in, nil)
}

// TopUsageWithin is TopUsage over some places; see SourceWithin.
func (h *Handlers) TopUsageWithin(ctx context.Context, in *TopUsageInput, places []string) (*api.Response[client.Top], error) {
	if _, byCenter := schema.Dimension(in.GroupBy).Metadata(); byCenter || schema.Dimension(in.GroupBy) == ledger.ByCapability { // the reader refuses every other wrong dimension
		return nil, api.InvalidField("group_by", "Usage cannot be ranked by %q. Choose entity, entity_type, key, member, spender, provider, priced_feature, model, tool or subject:NAME.", in.GroupBy)
	}
	if in.BeforeFrom.IsZero() != in.BeforeTo.IsZero() || in.BeforeTo.Before(in.BeforeFrom) {
		return nil, api.InvalidField("before_to", "The period to compare with needs both a start and an end, and the end cannot be before the start.")
	}
	r := &ranking{h: h, in: in, places: places, by: schema.Dimension(in.GroupBy),
		query: ledger.UsageQuery{Entity: in.Entity, EntityType: in.EntityType, Member: in.Member, Subject: in.Subject, Model: in.Model, Limit: ledger.MaxPage}}
	if in.GroupBy == byTool {
		r.by = ledger.ByModel
	}
	var err error
	out := &api.Response[client.Top]{}
	if r.zone, out.Index, err = h.AccountZone(in.Account); err != nil {
		return nil, err
	}
	when := usageTime{in.From, in.To, in.Period, in.Exact, in.Bucket}
	if r.spans, r.top.Period, err = h.spansIn(in.Account, in.Entity, when, r.zone); err != nil {
		return nil, err
	}
	q := r.grouped()
	if q.Bucket = schema.BucketHour; in.Bucket == string(schema.BucketMinute) {
		q.Bucket = schema.BucketMinute
	}
	r.reports, r.placement = h.reports.WithPlacement()
	r.source = (&Sums{r.reports}).SourceWithin(ctx, in.Account, places, q, r.whole(), r.overall())
	if in.GroupBy == byTool {
		r.source = r.source.onlyTools()
	}
	if err := r.rank(ctx); err != nil {
		return nil, err
	}
	if in.Bucket != "none" {
		if err := r.course(ctx, schema.Bucket(in.Bucket)); err != nil {
			return nil, err
		}
	}
	h.Machine().View(func(v *fsm.View) {
		for _, items := range [][]client.TopItem{r.top.Items, r.top.Movers} {
			for i := range items {
				nameGroup(ctx, v, in.Account, r.by, &items[i])
			}
		}
	})
	r.labelBookings(ctx)
	r.top.Warning = r.placement.Warning
	out.Body = r.top
	return out, nil
}

// AccountZone returns the time zone of an account, and the log index at which it was read.
func (h *Handlers) AccountZone(account string) (zone period.Zone, index uint64, err error) {
	index, err = h.View(func(v *fsm.View) error {
		if x := v.Account(account); x != nil {
			zone = v.Zone(account)
		}
		return api.MustHaveAccount(v, account)
	})
	return zone, index, err
}

// ranking finds the groups that have used most.
type ranking struct {
	h      *Handlers
	in     *TopUsageInput
	places []string
	source UsageSource
	zone   period.Zone
	by     schema.Dimension
	query  ledger.UsageQuery // its filters
	spans  []UsageSpan
	top    client.Top

	reports   *report.Reader
	placement *report.Placement
}

// nameGroup gives a member, an entity or a key its name.
func nameGroup(ctx context.Context, v *fsm.View, account string, by schema.Dimension, g *client.TopItem) {
	if by == ledger.ByMember || g.Kind == string(ledger.ByMember) {
		g.Name = api.MemberName(ctx, v, account, api.OrEmpty(g.ID))
		m := people.Of(v).MemberByAnyAddress(account, api.OrEmpty(g.ID))
		if m != nil && api.LedgerEmail(m) != "" && !api.Caller(ctx).IsView() { // the id is a former address
			g.Name = cmp.Or(g.Name, people.Of(v).Address(m))
		}
	}
	isEntity := by == ledger.ByEntity || by == ledger.ByKey || g.Kind == string(ledger.ByKey)
	if e := v.Entity(account, api.OrEmpty(g.ID)); e != nil && isEntity {
		if rights := api.Caller(ctx).In(account); rights != nil && !v.Within(account, e.ID, rights.Within) {
			return // it has moved out of the embedded view, perhaps to another customer
		}
		g.Name = api.ListedName(ctx, v, account, e.ID, e.Name)
		g.Owner = api.KeyOwnerName(ctx, v, account, e.ID)
	}
}

// course adds what the first items, and all groups together, have used of the capability in each bucket.
// The first and the last bucket have only their part of the span, so the series adds up to the total.
func (r *ranking) course(ctx context.Context, bucket schema.Bucket) error {
	charted := r.top.Items[:min(len(r.top.Items), cmp.Or(r.in.Charted, maxCharted))]
	at := map[int64]*client.TopBucket{}
	read := func(q ledger.UsageQuery, into seriesCell) error {
		return r.source.Each(ctx, report.InBuckets(r.spans, bucket), q, func(row *ledger.UsageRow) error {
			start, _ := bucket.Period(r.zone, row.Bucket)
			b := at[start]
			if b == nil {
				b = &client.TopBucket{Bucket: api.Moment(start), Amounts: make([]int64, len(charted))}
				at[start] = b
			}
			for _, u := range row.Usage {
				if u.Capability == r.in.Capability {
					*into(b, row) += u.Amount
				}
			}
			return nil
		})
	}
	if err := read(r.whole(), func(b *client.TopBucket, _ *ledger.UsageRow) *int64 { return &b.Total }); err != nil {
		return err
	}
	if r.hasOverall() && r.in.Charted != 0 { // it may add buckets, which released programs do not expect
		if err := read(r.overall(), func(b *client.TopBucket, _ *ledger.UsageRow) *int64 { return &b.Overall }); err != nil {
			return err
		}
	}
	if err := r.readItems(charted, read); err != nil {
		return err
	}
	r.top.Series = make([]client.TopBucket, 0, len(at))
	for _, b := range at {
		b.Rest = b.Total
		for _, amount := range b.Amounts {
			b.Rest = less(b.Rest, amount)
		}
		r.top.Series = append(r.top.Series, *b)
	}
	sorting.By(r.top.Series, func(a, b client.TopBucket) int { return a.Bucket.Compare(b.Bucket) })
	return nil
}

// seriesCell returns the amount of a bucket to which a row adds.
type seriesCell func(*client.TopBucket, *ledger.UsageRow) *int64

// readItems reads the series of some items.
func (r *ranking) readItems(items []client.TopItem, read func(ledger.UsageQuery, seriesCell) error) error {
	column := map[string]int{}
	for i, item := range items {
		switch {
		case item.ID == nil: // no filter finds events without a model, so they stay in the rest
		case r.placement.IsFromLines: // an entity's own sums also have what was charged elsewhere
			column[*item.ID] = i
		default:
			cell := func(b *client.TopBucket, _ *ledger.UsageRow) *int64 { return &b.Amounts[i] }
			if err := read(r.only(groupID{*item.ID, item.Kind}), cell); err != nil {
				return err
			}
		}
	}
	if len(column) == 0 {
		return nil
	}
	q := r.grouped()
	q.Only = sorting.Keys(column)
	return read(q, func(b *client.TopBucket, row *ledger.UsageRow) *int64 {
		return &b.Amounts[column[groupOf(*row, r.by).id]]
	})
}

// grouped returns the query of all groups.
func (r *ranking) grouped() ledger.UsageQuery {
	q := r.query
	q.GroupBy = []schema.Dimension{r.by}
	return q
}

// whole returns the query of everything that the groups are part of.
func (r *ranking) whole() ledger.UsageQuery {
	q := r.query
	if q.Entity != "" {
		q.EntityType = "" // it selects the groups below the entity
	}
	return q
}

// overall is whole with the events that have no entity of the groups' type.
func (r *ranking) overall() ledger.UsageQuery {
	q := r.whole()
	if r.by == ledger.ByEntity {
		q.EntityType = ""
	}
	return q
}

func (r *ranking) hasOverall() bool { return r.whole().EntityType != r.overall().EntityType }

// only narrows the query to one group.
func (r *ranking) only(g groupID) ledger.UsageQuery {
	q := r.query
	if name, ok := r.by.Subject(); ok {
		q.Subject = name + ":" + g.id
		return q
	}
	switch {
	case r.by == ledger.ByEntityType:
		q.EntityType = g.id
	case r.by == ledger.ByMember:
		q.Member = g.id
	case r.by == ledger.ByProvider:
		q.GroupBy, q.Provider = []schema.Dimension{r.by}, g.id
	case r.by == ledger.ByFeature:
		q.GroupBy, q.Feature = []schema.Dimension{r.by}, g.id
	case r.by == ledger.BySpender:
		q.GroupBy, q.Spender = []schema.Dimension{r.by}, ledger.OneSpender{ID: g.id, IsKey: g.kind == string(ledger.ByKey)}
	case r.by == ledger.ByModel:
		q.Model = g.id
	default:
		q.Entity, q.EntityType = g.id, ""
	}
	return q
}

// AddExactly adds to a sum, unless the result would not fit.
func AddExactly(sum *int64, amount int64) bool {
	if amount > 0 && *sum > math.MaxInt64-amount || amount < 0 && *sum < math.MinInt64-amount {
		return false
	}
	*sum += amount
	return true
}

// ErrSumTooLarge is the problem of a sum that AddExactly has refused.
func ErrSumTooLarge(capability string) error {
	return api.Conflict("The total of %s is too large to report. Choose a shorter time range.", message.Metric(capability))
}

// less subtracts a part from what is left, which does not go below zero.
func less(left, part int64) int64 {
	if part >= left {
		return 0
	}
	return left - max(0, part)
}
