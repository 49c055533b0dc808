package budgets

import (
	"context"
	"maps"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/credit"
	"github.com/bursar-dev/bursar/fsm/schema"
)

func (h *Handlers) positionRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/credit-positions", ID: "list-credit-positions", Tag: "budgets",
		Summary: "List what each budget has of its credits, to compare after a restore; a page may be short or empty, and still have a next",
		Reach:   api.OfAccount, Needs: "assignment:read", At: "query.entity", Parts: true}, h.listPositions)
	api.Handle(h.API, api.Route{Method: http.MethodPost, Path: "/v1/cluster/compare-balances", ID: "compare-balances", Tag: "cluster",
		Summary: "After a restore, give customers back what they are short of, and list those who differ from their positions; safe to repeat",
		Reach:   api.OfAll}, h.compareBalances)
}

func (h *Handlers) listPositions(ctx context.Context, in *listBalancesInput) (*api.Response[client.List[client.CreditPosition]], error) {
	if api.Caller(ctx).IsView() {
		return nil, api.Forbidden("You cannot export credit details here. To see how many credits are left, look at your balances instead.")
	}
	var settings schema.Settings
	index, err := h.View(func(v *fsm.View) error {
		settings, _ = v.Settings()
		return api.MustHaveAccount(v, in.Account)
	})
	if err != nil {
		return nil, err
	}
	budgets, next, err := h.assignmentsSeen(ctx, in.Account, in.filter(), in.After, in.Limit)
	if err != nil {
		return nil, err
	}
	items := []client.CreditPosition{}
	for i := range budgets {
		a := &budgets[i]
		if a.Cadence.Every != schema.EveryNever {
			continue
		}
		s, hasCredits, err := h.Machine().CreditPosition(a, api.Now())
		if err != nil {
			return nil, err
		}
		if hasCredits {
			items = append(items, wirePosition(&settings, a, &s))
		}
	}
	return &api.Response[client.List[client.CreditPosition]]{Index: index, Body: client.List[client.CreditPosition]{Items: items, Next: api.OrNull(next)}}, nil
}

func wirePosition(of *schema.Settings, a *schema.Assignment, s *credit.Position) client.CreditPosition {
	x := client.CreditPosition{
		Cluster: of.ClusterID, IDsSince: api.MomentOrNull(of.SeriesSince), At: api.Moment(s.At), Archived: s.IsArchived,
		Account: a.Account, Entity: a.Entity, Subject: a.Subject, Capability: a.Capability, Scope: a.Scope, Models: a.Models,
		Balance: s.Balance, Used: s.Used, Overdraft: s.Limit, Debits: s.Debits, Grants: []client.PositionGrant{},
	}
	for _, l := range s.Balances {
		g := client.PositionGrant{ID: l.ID, Priority: l.Priority, OfPlan: l.OfPlan, Renews: l.Renews, Ended: l.Until == 0, Void: l.IsVoid}
		g.Remaining, g.Granted, g.Expired = l.Remaining, l.Granted, l.Expired
		if l.Until != schema.Forever {
			g.Until = api.MomentOrNull(l.Until)
		}
		x.Grants = append(x.Grants, g)
	}
	for _, d := range s.LatestDebits {
		x.LatestDebits = append(x.LatestDebits, client.PositionDebit(d))
	}
	for _, r := range s.LatestRefunds {
		x.LatestRefunds = append(x.LatestRefunds, client.PositionRefund{At: api.Moment(r.At), CalledAt: api.Moment(r.CalledAt), Amount: r.Amount})
	}
	for _, start := range slices.Sorted(maps.Keys(s.Overages)) {
		x.Overages = append(x.Overages, client.PositionOverage{Start: api.Moment(start), Overage: s.Overages[start]})
	}
	if p := s.Plan; p != nil {
		x.Plan = &client.PositionPlan{
			Plan: p.Plan, Quantity: p.Quantity, Paused: p.Paused, OverageLimit: p.OverageLimit,
			PeriodEnd: api.Moment(p.End), Granted: p.Granted, NextAllowance: p.NextAllowance, RollOver: p.RollOver,
		}
	}
	return x
}

func domainPosition(x *client.CreditPosition) *credit.Position {
	s := &credit.Position{At: x.At.UnixMilli(), Balance: x.Balance, Used: x.Used, Debits: x.Debits, Limit: x.Overdraft, IsArchived: x.Archived}
	for _, g := range x.Grants {
		l := credit.GrantBalance{ID: g.ID, Priority: g.Priority, OfPlan: g.OfPlan, Renews: g.Renews, IsVoid: g.Void}
		l.Remaining, l.Granted, l.Expired = g.Remaining, g.Granted, g.Expired
		if g.Until != nil {
			l.Until = g.Until.UnixMilli()
		} else if !g.Ended {
			l.Until = schema.Forever
		}
		s.Balances = append(s.Balances, l)
	}
	for _, d := range x.LatestDebits {
		s.LatestDebits = append(s.LatestDebits, credit.PositionDebit(d))
	}
	for _, r := range x.LatestRefunds {
		s.LatestRefunds = append(s.LatestRefunds, credit.Refund{At: r.At.UnixMilli(), CalledAt: r.CalledAt.UnixMilli(), Amount: r.Amount})
	}
	s.Overages = map[int64]int64{}
	for _, p := range x.Overages {
		s.Overages[p.Start.UnixMilli()] = p.Overage
	}
	if p := x.Plan; p != nil {
		s.Plan = &credit.PlanPosition{
			Plan: p.Plan, Quantity: p.Quantity, Paused: p.Paused, OverageLimit: p.OverageLimit,
			End: p.PeriodEnd.UnixMilli(), Granted: p.Granted, NextAllowance: p.NextAllowance, RollOver: p.RollOver,
		}
	}
	return s
}
