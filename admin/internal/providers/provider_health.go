package providers

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
)

func (h *Handlers) providerHealthRoutes() {
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/provider-health", ID: "list-provider-health", Tag: "providers",
		Summary: "Errors and latency of the cluster's providers in the last hour, over all accounts; nodes keep them in memory", Reach: api.OfAll},
		func(ctx context.Context, _ *struct{}) (*api.Response[client.List[client.ProviderHealth]], error) {
			return h.providerHealth(ctx, "")
		})
	api.Handle(h.API, api.Route{Method: http.MethodGet, Path: "/v1/accounts/{account}/provider-health", ID: "list-account-provider-health", Tag: "providers",
		Summary: "Errors and latency of an account's requests in the last hour, by provider; nodes keep them in memory", Reach: api.OfAccount, Needs: "provider:read"},
		func(ctx context.Context, in *api.AccountInput) (*api.Response[client.List[client.ProviderHealth]], error) {
			return h.providerHealth(ctx, in.Account)
		})
}

func (h *Handlers) providerHealth(ctx context.Context, account string) (*api.Response[client.List[client.ProviderHealth]], error) {
	return listHealth(ctx, h, account, "", wireProviderHealth)
}

// listHealth lists the health of one kind of service, as nodeapi.ProviderReport names it; "": of providers.
func listHealth[W any](ctx context.Context, h *Handlers, account, service string, wire func(*enforcer.ProviderStats) W) (*api.Response[client.List[W]], error) {
	index, err := h.View(func(v *fsm.View) error { return api.MustHaveAccountOrNone(v, account) })
	if err != nil {
		return nil, err
	}
	var all []enforcer.ProviderStats
	if h.providerStats != nil {
		all = slices.DeleteFunc(h.providerStats(ctx, account), func(s enforcer.ProviderStats) bool { return s.Service != service })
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
