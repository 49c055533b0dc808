package ledger

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/people"
	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) usageRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/usage", ID: "sum-usage", Tag: "ledger",
		Summary: "Sums of the account's ledger lines by bucket of time and group; exactly what the lines add up to", Reach: api.OfAccount, Needs: "ledger:read", Or: api.OrUsage, At: "query.entity", Own: people.KeyOwn, Mine: true}, h.sumUsage)
	h.Describe(func() {
		h.describeGroups("/v1/accounts/{account}/usage", "entity", "entity_type", "key", "member", "spender", "provider", "priced_feature", "model", "capability")
	})
}

// describeGroups documents that the group_by of a route is one of some names, or a subject. The store checks it.
func (h *Handlers) describeGroups(path string, names ...any) {
	for _, p := range h.OpenAPI().Paths[path].Get.Parameters {
		if s := cmp.Or(p.Schema.Items, p.Schema); p.Name == "group_by" {
			s.OneOf = []*huma.Schema{{Type: huma.TypeString, Enum: names}, {Type: huma.TypeString, Pattern: "^subject:[a-z0-9_]{1,32}$"}}
			if p.Schema.Items != nil { // rankings have no sums by metadata
				s.OneOf = append(s.OneOf, &huma.Schema{Type: huma.TypeString, Pattern: "^metadata:.+$"})
			}
		}
	}
}

type sumUsageInput struct {
	Account    string    `path:"account"`
	GroupBy    []string  `query:"group_by" doc:"one of entity, entity_type, key, member, spender (the member, or else the key), provider (null for events that no gateway sent), priced_feature (added up from lines; a call with several is in a group such as images+slides), subject:NAME and metadata:KEY (a cost center; null for events without one), with or without model and capability; nothing: the account's total. Events without a member, a key or the subject are in the remainder. Entities that were never provisioned are in no group by type"`
	Bucket     string    `query:"bucket" enum:"minute,hour,day,month" default:"day" doc:"in the account's time zone. Minutes are added up from the lines of at most 25 hours; without from, of the last hour"`
	From       time.Time `query:"from" doc:"only buckets that begin at or after this time"`
	To         time.Time `query:"to" doc:"only buckets that begin before this time"`
	Period     string    `query:"period" enum:"current,previous" doc:"in place of from and to: exactly this billing period of entity, which is that of the nearest plan or sole renewing grant at or above it"`
	Exact      bool      `query:"exact" doc:"cut the first and the last bucket at from and to, to the millisecond"`
	Entity     string    `query:"entity" doc:"only events charged to this entity; grouped by entity: only it and what was below it at the time of each event"`
	EntityType string    `query:"entity_type"`
	Member     string    `query:"member" address:"member"`
	Subject    string    `query:"subject" address:"subject" doc:"only events with this subject, such as end_user:u-17. Combined with an entity, a member or another grouping, it is added up from lines: at most 5 million, unless the nodes have ClickHouse"`
	Model      string    `query:"model"`
	Capability string    `query:"capability"`
	Limit      int       `query:"limit" minimum:"1" maximum:"1000" default:"100"`
	After      string    `query:"after" doc:"the next cursor of the previous page, of the same query; a page may be short and have a next"`
}

// checkShown refuses a capability that a view must not read or sort by. The screen cannot take it out of an order.
func checkShown(ctx context.Context, capability string) error {
	if capability != "" && api.Caller(ctx).Screen().Hides(capability) {
		return api.InvalidField("capability", "The metric %q is not available here. Choose another metric.", api.Shown(capability))
	}
	return nil
}

func (h *Handlers) sumUsage(ctx context.Context, in *sumUsageInput) (*api.Response[client.ListUsageSum], error) {
	from, to, err := api.TimeRange(in.From, in.To)
	if err = cmp.Or(err, checkShown(ctx, in.Capability)); err != nil {
		return nil, err
	}
	if schema.Bucket(in.Bucket) == schema.BucketMinute {
		from, to = minuteSpan(from, to)
	} else if in.To.IsZero() {
		to = math.MaxInt64
	}
	zone, index, err := h.AccountZone(in.Account)
	if err != nil {
		return nil, err
	}
	q := ledger.UsageQuery{
		Bucket: schema.Bucket(in.Bucket), From: from, To: to, Entity: in.Entity, EntityType: in.EntityType,
		Member: in.Member, Subject: in.Subject, Model: in.Model, Capability: in.Capability, After: in.After, Limit: in.Limit,
	}
	for _, d := range in.GroupBy {
		q.GroupBy = append(q.GroupBy, schema.Dimension(d))
	}
	out := &api.Response[client.ListUsageSum]{Index: index}
	if in.Period != "" || in.Exact {
		out.Body, err = h.exactUsage(ctx, in, zone, q)
		return out, err
	}
	reports, placement := h.reports.WithPlacement()
	rows, next, err := reports.Source(ctx, in.Account, q)(q)
	if err != nil {
		return nil, err
	}
	remainder, err := reports.Remainder(ctx, in.Account, q, next)
	out.Body = usagePage(ctx, rows, remainder, next, q.GroupBy)
	out.Body.Warning = placement.Warning
	out.Body.From, out.Body.To = nextEdge(q.Bucket, zone, from), nextEdge(q.Bucket, zone, to)
	return out, err
}

// nextEdge returns the first start of a bucket at or after a bound of a query, or nil for no bound.
func nextEdge(bucket schema.Bucket, zone period.Zone, at int64) *time.Time {
	if at <= 0 || at == math.MaxInt64 {
		return nil
	}
	_, end := bucket.Period(zone, at-1)
	return new(api.Moment(end))
}

// exactUsage returns a page whose first and last bucket are cut at the request's time.
func (h *Handlers) exactUsage(ctx context.Context, in *sumUsageInput, zone period.Zone, q ledger.UsageQuery) (client.ListUsageSum, error) {
	spans, billing, err := h.spansIn(in.Account, in.Entity, usageTime{in.From, in.To, in.Period, in.Exact, in.Bucket}, zone)
	if err != nil || len(spans) == 0 {
		return usagePage(ctx, nil, nil, "", nil), err
	}
	q.From, q.To = spans[0].From, spans[len(spans)-1].To
	reports, placement := h.reports.WithPlacement()
	rows, remainder, next, err := reports.ExactPage(ctx, in.Account, zone, q)
	page := usagePage(ctx, rows, remainder, next, q.GroupBy)
	page.Period, page.Warning = billing, placement.Warning
	if billing != nil || !in.From.IsZero() {
		page.From = new(api.Moment(q.From))
	}
	if billing != nil || !in.To.IsZero() {
		page.To = new(api.Moment(q.To))
	}
	return page, err
}

func usagePage(ctx context.Context, rows, remainder []ledger.UsageRow, next string, by []schema.Dimension) client.ListUsageSum {
	isHidden := func(r ledger.UsageRow) bool { return checkShown(ctx, r.Capability) != nil }
	rows, remainder = slices.DeleteFunc(rows, isHidden), slices.DeleteFunc(remainder, isHidden)
	wire := func(r *ledger.UsageRow) client.UsageSum { return wireUsage(r, by) }
	list := api.ListOf(rows, next, wire)
	return client.ListUsageSum{Items: list.Items, Next: list.Next, Remainder: api.ListOf(remainder, "", wire).Items}
}

// minuteSpan fills in the ends that a request has left out. The span then ends with the present
// minute and lasts an hour.
func minuteSpan(from, to int64) (int64, int64) {
	to = cmp.Or(to, time.Now().Truncate(time.Minute).Add(time.Minute).UnixMilli())
	return cmp.Or(from, to-time.Hour.Milliseconds()), to
}

// wireUsage converts a sum for the wire. A group of events without a model has null there.
func wireUsage(r *ledger.UsageRow, by []schema.Dimension) client.UsageSum {
	out := client.UsageSum{Group: map[string]*string{}, Bucket: api.Moment(r.Bucket), Usage: map[string]int64{}, Events: r.Events}
	values := map[schema.Dimension]string{
		ledger.ByEntity: r.Entity, ledger.ByEntityType: r.EntityType, ledger.ByKey: r.Key, ledger.ByMember: r.Member,
		ledger.ByModel: r.Model, ledger.ByCapability: r.Capability, ledger.ByProvider: r.Provider, ledger.BySpender: cmp.Or(r.Member, r.Key),
		ledger.ByFeature: r.Metadata,
	}
	for _, d := range by {
		if _, ok := d.Subject(); ok {
			values[d] = r.Subject
		} else if _, ok := d.Metadata(); ok {
			values[d] = r.Metadata
		}
		out.Group[string(d)] = api.OrNull(values[d])
	}
	for _, u := range r.Usage {
		out.Usage[u.Capability] = u.Amount
	}
	return out
}
