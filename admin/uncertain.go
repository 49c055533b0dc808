package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
)

const (
	uncertainFor      = 7 * 24 * time.Hour // how far back a summary looks by default
	maxUncertainRows  = 100                // of each list
	maxUncertainPages = 10                 // of accounts, in the summary of the cluster
)

func (a *api) uncertainRoutes() {
	handle(a, route{method: http.MethodGet, path: "/v1/accounts/{account}/uncertain", id: "sum-uncertain", tag: "ledger",
		summary: "Recent events whose cost may be wrong, by model and reason, and the models that were called without a price", reach: ofAccount, needs: "ledger:read"}, a.sumUncertain)
	handle(a, route{method: http.MethodGet, path: "/v1/uncertain", id: "sum-all-uncertain", tag: "ledger",
		summary: "Recent events of all accounts whose cost may be wrong, and the models that were called without a price", reach: ofAll}, a.sumAllUncertain)
}

type sumUncertainInput struct {
	Account string    `path:"account"`
	From    time.Time `query:"from" doc:"only events at or after this time; default: 7 days ago"`
}

type sumAllUncertainInput struct {
	From time.Time `query:"from" doc:"only events at or after this time; default: 7 days ago"`
}

func (a *api) sumUncertain(_ context.Context, in *sumUncertainInput) (*answer[client.Uncertain], error) {
	index, err := a.view(func(v *fsm.View) error { return mustHaveAccount(v, in.Account) })
	if err != nil {
		return nil, err
	}
	var d fsm.Doubts
	from := uncertainSince(in.From)
	if err := a.machine.AddDoubts(&d, in.Account, from); err != nil {
		return nil, err
	}
	return &answer[client.Uncertain]{Index: index, Body: wireDoubts(&d, from)}, nil
}

func (a *api) sumAllUncertain(ctx context.Context, in *sumAllUncertainInput) (*answer[client.Uncertain], error) {
	var d fsm.Doubts
	index, from, after := a.applied(), uncertainSince(in.From), ""
	for page := 0; page < maxUncertainPages && !d.Truncated && (page == 0 || after != ""); page++ {
		accounts, next, err := a.machine.ListAccounts(after, fsm.MaxPage)
		for i := 0; i < len(accounts) && err == nil; i++ {
			if err = ctx.Err(); err == nil {
				err = a.machine.AddDoubts(&d, accounts[i].ID, from)
			}
		}
		if after = next; err != nil {
			return nil, err
		}
	}
	d.Truncated = d.Truncated || after != ""
	return &answer[client.Uncertain]{Index: index, Body: wireDoubts(&d, from)}, nil
}

func uncertainSince(from time.Time) int64 {
	if from.IsZero() {
		from = time.Now().Add(-uncertainFor)
	}
	return from.UnixMilli()
}

func wireDoubts(d *fsm.Doubts, from int64) client.Uncertain {
	out := client.Uncertain{From: moment(from), Events: d.Events, USD: d.USD, Truncated: d.Truncated}
	rows := func(sums []*fsm.DoubtSum) []client.UncertainSum {
		out.Truncated = out.Truncated || len(sums) > maxUncertainRows
		all := []client.UncertainSum{}
		for _, s := range sums[:min(len(sums), maxUncertainRows)] {
			all = append(all, client.UncertainSum{Model: s.Model, Reason: s.Reason, Events: s.Events, USD: s.USD, LastAt: moment(s.LastAt), Account: s.Account})
		}
		return all
	}
	out.Reasons, out.UnpricedModels = rows(d.Reasons()), rows(d.Unpriced())
	return out
}
