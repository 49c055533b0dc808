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
	"github.com/bursar-dev/bursar/fsm/report"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) usageCacheRoutes() {
	api.Handle(h.API, api.Route{
		Method: http.MethodGet, Path: "/v1/accounts/{account}/usage/cache", ID: "get-cache-usage", Tag: "ledger",
		Summary: "What misses of prompt caches have cost in coding agents' calls",
		Reach:   api.OfAccount, Needs: "ledger:read", At: "query.entity", Own: people.KeyOwn, Mine: true,
	}, h.cacheUsage)
}

type cacheUsageInput struct {
	Account  string    `path:"account"`
	GroupBy  string    `query:"group_by" default:"cause" doc:"cause, member, key, model, provider or subject:NAME"`
	From     time.Time `query:"from" doc:"whole hours that begin at or after this time"`
	To       time.Time `query:"to" doc:"whole hours that begin before this time"`
	Entity   string    `query:"entity" doc:"only events charged to this entity or key"`
	Member   string    `query:"member" address:"member"`
	Subject  string    `query:"subject" address:"subject" doc:"only events with this subject, such as session:s-17"`
	Model    string    `query:"model"`
	Provider string    `query:"provider"`
	Cause    string    `query:"cause" enum:"idle,switched,other" doc:"only misses with this cause"`
	Limit    int       `query:"limit" minimum:"1" maximum:"5000" default:"100" doc:"of items"`
	Calls    int       `query:"calls" minimum:"0" maximum:"1000" doc:"how many of the latest misses to list"`
}

func (h *Handlers) cacheUsage(ctx context.Context, in *cacheUsageInput) (*api.Response[client.CacheUsage], error) {
	by := schema.Dimension(in.GroupBy)
	if !insight.Groups(by) {
		return nil, api.InvalidField("group_by", "Cache misses cannot be grouped by %q. Choose cause, member, key, model, provider or subject:NAME.", api.Shown(in.GroupBy))
	}
	zone, index, err := h.AccountZone(in.Account)
	if err = cmp.Or(err, schema.CheckSubjectFilter(in.Subject)); err != nil {
		return nil, err
	}
	spans, err := spansOf(in.From, in.To, schema.BucketHour, zone)
	if err != nil {
		return nil, err
	}
	out := client.CacheUsage{Items: []client.CacheGroup{}}
	if h.cache != nil && len(spans) > 0 {
		var from int64
		if from, err = api.VisibleFrom(ctx, in.Entity, spans[0].From); err != nil {
			return nil, err
		}
		pending, since := h.cache.Await(ctx, in.Account)
		out, err = h.cache.Report(insight.Query{
			Account: in.Account, Spans: report.Spans(max(since, from), spans[len(spans)-1].To, zone),
			GroupBy: by, Limit: in.Limit, Calls: in.Calls,
			Entity: in.Entity, Member: in.Member, Subject: in.Subject, Model: in.Model, Provider: in.Provider, Cause: in.Cause,
		})
		out.PendingLines = pending
	}
	if err != nil {
		return nil, err
	}
	if in.Cause != "" { // misses alone leave out what a longer lifetime adds to the other calls
		out.Total.CheaperLifetime = ""
	}
	h.Machine().View(func(v *fsm.View) {
		for i := range out.Items {
			g := &out.Items[i]
			named := client.TopItem{ID: g.ID}
			nameGroup(ctx, v, in.Account, by, &named)
			if g.Name = named.Name; named.Owner != "" {
				g.Name += " (" + named.Owner + ")"
			}
			if by == insight.ByCause || in.Cause != "" {
				g.CheaperLifetime = ""
			}
		}
	})
	return &api.Response[client.CacheUsage]{Index: index, Body: out}, h.addOtherSpend(ctx, in, spans, &out)
}

// addOtherSpend has each usd include the calls of other applications, where the ledger has sums for that.
func (h *Handlers) addOtherSpend(ctx context.Context, in *cacheUsageInput, spans []UsageSpan, out *client.CacheUsage) error {
	if in.Cause != "" || in.Subject != "" || in.Provider != "" {
		return nil
	}
	by := schema.Dimension(in.GroupBy)
	whole := ledger.UsageQuery{Entity: in.Entity, Member: in.Member, Model: in.Model, Capability: schema.CapUSD}
	grouped := whole
	if _, bySubject := by.Subject(); !bySubject && by != insight.ByCause {
		grouped.GroupBy = []schema.Dimension{by}
	}
	rows, err := h.reports.Groups(ctx, in.Account, nil, spans, grouped, whole)
	if err != nil {
		return err
	}
	for _, row := range rows[1] {
		out.Total.USD = row.Usage[0].Amount
	}
	spent := map[string]int64{}
	for _, row := range rows[0] {
		spent[groupOf(row, by).id] = row.Usage[0].Amount
	}
	for i, g := range out.Items {
		if usd, found := spent[api.OrEmpty(g.ID)]; found && g.ID != nil {
			out.Items[i].USD = usd
		}
	}
	return nil
}
