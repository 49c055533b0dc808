package providers

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/attention"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
)

func (h *Handlers) providerHealthRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/provider-health", ID: "list-provider-health", Tag: "providers",
		Summary: "Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory", Reach: api.OfAll},
		func(ctx context.Context, in *healthInput) (*api.Response[client.List[client.ProviderHealth]], error) {
			return h.providerHealth(ctx, "", in.Unsolved)
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/provider-health", ID: "list-account-provider-health", Tag: "providers",
		Summary: "Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory", Reach: api.OfAccount, Needs: "provider:read"},
		func(ctx context.Context, in *accountHealthInput) (*api.Response[client.List[client.ProviderHealth]], error) {
			return h.providerHealth(ctx, in.Account, in.Unsolved)
		})
}

type healthInput struct {
	Unsolved bool `query:"unsolved" doc:"only those that are failing or have lost records, and were not edited after their last error"`
}

type accountHealthInput struct {
	Account  string `path:"account"`
	Unsolved bool   `query:"unsolved" doc:"only those that are failing or have lost records, and were not edited after their last error"`
}

func (h *Handlers) providerHealth(ctx context.Context, account string, onlyUnsolved bool) (*api.Response[client.List[client.ProviderHealth]], error) {
	out, err := listHealth(ctx, h, account, "", onlyUnsolved, func(s *enforcer.ProviderStats) enforcer.ProviderStats { return *s })
	if err != nil {
		return nil, err
	}
	all := []client.ProviderHealth{}
	for i := range out.Body.Items {
		all = append(all, wireProviderHealth(&out.Body.Items[i]))
	}
	if account != "" && !onlyUnsolved {
		h.Machine().View(func(v *fsm.View) { all = h.withStops(ctx, v, account, all) })
	}
	return &api.Response[client.List[client.ProviderHealth]]{Index: out.Index, Body: client.List[client.ProviderHealth]{Items: all}}, nil
}

// withStops marks the providers whose budgets are refusing calls. It adds those that have had no request since.
func (h *Handlers) withStops(ctx context.Context, v *fsm.View, account string, all []client.ProviderHealth) []client.ProviderHealth {
	for _, p := range append(api.Routable(v, account, nil), h.fromEnvironment(v)...) {
		isListed := slices.ContainsFunc(all, func(x client.ProviderHealth) bool { return x.Provider == p.ID && x.Own == p.Own })
		mayKnow := p.Own || api.Caller(ctx).Operates(v)
		if !isListed && mayKnow {
			all = append(all, client.ProviderHealth{Provider: p.ID, Own: p.Own})
		}
	}
	for i := range all {
		x := &all[i]
		if x.Stop = budgets.StopOfProvider(ctx, v, account, x.Provider); x.Stop != nil {
			x.Status = "stopped"
			x.Stop.Reason = budgets.ReasonOf("Its budget", x.Stop)
		}
	}
	return slices.DeleteFunc(all, func(x client.ProviderHealth) bool { return x.Status == "" })
}

// listHealth lists the health of one kind of service, as nodeapi.ProviderReport names it; "": of providers.
// It leaves out the services that were deleted.
func listHealth[W any](ctx context.Context, h *Handlers, account, service string, onlyUnsolved bool, wire func(*enforcer.ProviderStats) W) (*api.Response[client.List[W]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccountOrNone(v, account) })
	if err != nil {
		return nil, err
	}
	var all []enforcer.ProviderStats
	if h.providerStats != nil {
		all = slices.DeleteFunc(h.providerStats(ctx, account), func(s enforcer.ProviderStats) bool {
			if s.Service != service {
				return true
			}
			if onlyUnsolved {
				return h.attention.IsSolved(ctx, account, attention.Service{ProviderStats: &s})
			}
			return h.attention.IsDeleted(account, &s)
		})
	}
	return &api.Response[client.List[W]]{Index: index, Body: api.ListOf(all, "", wire)}, nil
}

func wireProviderHealth(s *enforcer.ProviderStats) client.ProviderHealth {
	h := client.ProviderHealth{
		Provider: s.Provider, Own: s.Own, Status: "ok", Requests: s.Requests, Errors: s.Errors,
		LatencyP50MS: s.Latencies.QuantileMS(0.5), LatencyP95MS: s.Latencies.QuantileMS(0.95), LastError: s.Cause, LastErrorAt: api.MomentOrNull(s.CauseAt),
	}
	if s.PausedUntil > api.Now() {
		h.Status, h.PausedUntil = "paused", api.MomentOrNull(s.PausedUntil)
	} else if s.Failing || s.RefusesMost() {
		h.Status = "failing"
	}
	return h
}
