package providers

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/admin/internal/budgets"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/schema"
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
	out, err := listHealth(ctx, h, account, "", func(s *enforcer.ProviderStats) enforcer.ProviderStats { return *s })
	if err != nil {
		return nil, err
	}
	all := []client.ProviderHealth{}
	for i := range out.Body.Items {
		if s := &out.Body.Items[i]; !h.isDeleted(account, s) {
			all = append(all, wireProviderHealth(s))
		}
	}
	if account != "" {
		h.Machine().View(func(v *fsm.View) { all = h.withStops(ctx, v, account, all) })
	}
	return &api.Response[client.List[client.ProviderHealth]]{Index: out.Index, Body: client.List[client.ProviderHealth]{Items: all}}, nil
}

// lastCallsEnd is how long after a provider's deletion the calls that were in progress may still report.
const lastCallsEnd = 10 * time.Minute

// isDeleted reports whether some requests went to a provider that has been deleted since. Nodes keep their numbers for
// an hour. Only the audit trail tells such a provider from one in a gateway's own file.
func (h *Handlers) isDeleted(account string, s *enforcer.ProviderStats) bool {
	owner := ""
	if s.Own {
		owner = account
	}
	var exists bool
	h.Machine().View(func(v *fsm.View) { exists = stored.Of(v).Provider(owner, s.Provider) != nil })
	isOfEnvironment := !s.Own && h.isInEnvironment(s.Provider)
	if exists || isOfEnvironment {
		return false
	}
	since := fsm.AuditFilter{Action: "provider.delete", Target: s.Provider, From: s.At - lastCallsEnd.Milliseconds()}
	deletions, _, _ := h.Machine().ListAudit(since, 0, api.PageMax) // without the trail, the provider stays listed
	return slices.ContainsFunc(deletions, func(e schema.AuditEntry) bool { return e.Account == owner })
}

// withStops marks the providers whose budgets are used up. It adds those that have had no request since.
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
			x.Stop.Reason = "Its budget is used up."
		}
	}
	return slices.DeleteFunc(all, func(x client.ProviderHealth) bool { return x.Status == "" })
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
