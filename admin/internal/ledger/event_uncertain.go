package ledger

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/ledger"
)

const (
	uncertainFor      = 7 * 24 * time.Hour // how far back a summary looks by default
	maxUncertainRows  = 100                // of each list
	maxUncertainPages = 10                 // of accounts, in the summary of the cluster
)

func (h *Handlers) uncertainRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/uncertain", ID: "sum-uncertain", Tag: "ledger",
		Summary: "Recent events whose cost may be wrong, by model and reason, and the models that were called without a price", Reach: api.OfAccount, Needs: "ledger:read", At: "query.entity"}, h.sumUncertain)
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/uncertain", ID: "sum-all-uncertain", Tag: "ledger",
		Summary: "Recent events of all accounts whose cost may be wrong, and the models that were called without a price", Reach: api.OfAll}, h.sumAllUncertain)
}

type sumUncertainInput struct {
	Account string    `path:"account"`
	Entity  string    `query:"entity" doc:"only events charged to this entity"`
	From    time.Time `query:"from" doc:"only events at or after this time; default: 7 days ago"`
	To      time.Time `query:"to" doc:"only events before this time"`
}

type sumAllUncertainInput struct {
	From time.Time `query:"from" doc:"only events at or after this time; default: 7 days ago"`
}

func (h *Handlers) sumUncertain(ctx context.Context, in *sumUncertainInput) (*api.Response[client.Uncertain], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	from, err := api.VisibleFrom(ctx, in.Entity, uncertainSince(in.From))
	if err != nil {
		return nil, err
	}
	var d ledger.Doubts
	if _, d.To, err = api.TimeRange(in.From, in.To); err != nil {
		return nil, err
	}
	if err := h.Machine().AddDoubts(ctx, &d, in.Account, cmp.Or(in.Entity, in.Account), from); err != nil {
		return nil, err
	}
	return &api.Response[client.Uncertain]{Index: index, Body: wireDoubts(&d, from)}, nil
}

func (h *Handlers) sumAllUncertain(ctx context.Context, in *sumAllUncertainInput) (*api.Response[client.Uncertain], error) {
	var d ledger.Doubts
	index, from, after := h.Applied(), uncertainSince(in.From), ""
	for page := 0; page < maxUncertainPages && (page == 0 || after != ""); page++ {
		accounts, next, err := h.Machine().ListAccounts(after, ledger.MaxPage)
		for i := 0; i < len(accounts) && err == nil; i++ {
			if err = ctx.Err(); err == nil {
				err = h.Machine().AddDoubts(ctx, &d, accounts[i].ID, accounts[i].ID, from)
			}
		}
		if after = next; err != nil {
			return nil, err
		}
	}
	d.Truncated = d.Truncated || after != ""
	return &api.Response[client.Uncertain]{Index: index, Body: wireDoubts(&d, from)}, nil
}

func uncertainSince(from time.Time) int64 {
	if from.IsZero() {
		from = time.Now().Add(-uncertainFor)
	}
	return from.UnixMilli()
}

func wireDoubts(d *ledger.Doubts, from int64) client.Uncertain {
	out := client.Uncertain{From: api.Moment(from), Events: d.Events, USD: d.USD, Truncated: d.Truncated}
	rows := func(sums []*ledger.DoubtSum) []client.UncertainSum {
		out.Truncated = out.Truncated || len(sums) > maxUncertainRows
		all := []client.UncertainSum{}
		for _, s := range sums[:min(len(sums), maxUncertainRows)] {
			all = append(all, client.UncertainSum{Model: s.Model, Reason: s.Reason, Events: s.Events, USD: s.USD, LastAt: api.Moment(s.LastAt), Account: s.Account})
		}
		return all
	}
	out.Reasons, out.UnpricedModels = rows(d.Reasons()), rows(d.Unpriced())
	return out
}
