package providers

import (
	"context"
	"net/http"
	"slices"

	"github.com/bursar-dev/bursar/admin/internal/api"
	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/fsm"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
)

// fillFromPreset gives a provider the settings of its preset that it lacks. Validate names an unknown preset.
func fillFromPreset(x *client.Provider) {
	_ = preset.Fill(preset.Settings{
		Preset: &x.Preset, Kind: &x.Kind, BaseURL: &x.BaseURL, PricePrefix: &x.PricePrefix, OnHangup: &x.OnHangup,
		APIs: &x.APIs, StandInPrices: &x.StandInPrices,
	})
}

func identityOf(p *stored.Provider) seller.Identity {
	return seller.Identify(seller.Settings{
		ID: p.ID, Preset: p.Preset, Kind: p.Kind, BaseURL: p.BaseURL, PricePrefix: p.PricePrefix,
		Models: p.Models, AliasesOnly: p.AliasesOnly,
	})
}

// withWarnings returns a provider with what is unclear about its models. It names no other, which a tenant may not see.
func withWarnings(v *fsm.View, p *stored.Provider) client.Provider {
	x := wireProvider(p)
	var others []seller.Identity
	for _, other := range api.ProvidersOf(v, p.Account) {
		if other.ID != p.ID || other.Account != p.Account {
			others = append(others, identityOf(other))
		}
	}
	if warning := identityOf(p).Warning(others); warning != "" {
		x.Warnings = []string{warning}
	}
	return x
}

// fromEnvironment returns the providers of this node's environment that no stored provider replaces.
func (h *Handlers) fromEnvironment(v *fsm.View) []gateway.Provider {
	local := h.LocalProviders(api.Routable(v, "", nil), nil)
	return slices.DeleteFunc(local, func(p gateway.Provider) bool { return !p.FromEnvironment })
}

func wireFromEnvironment(p gateway.Provider) client.Provider {
	return client.Provider{
		ID: p.ID, Kind: p.Kind, Preset: p.Preset, BaseURL: p.BaseURL, OnHangup: p.Hangup(), StandInPrices: p.StandInPrices,
		Models: []string{}, Aliases: map[string]string{}, CredentialSet: true, FromEnvironment: true,
	}
}

// spareSearch returns the search among an account's providers. It must not be called within View.
func (h *Handlers) spareSearch(ctx context.Context, account string) *api.SpareSearch {
	search := &api.SpareSearch{Account: account}
	var hasAliases bool
	h.Machine().View(func(v *fsm.View) {
		hasAliases = slices.ContainsFunc(stored.Of(v).Providers(account), func(p *stored.Provider) bool { return len(p.Aliases) > 0 })
	})
	if !hasAliases { // the directory takes a while to build
		return search
	}
	sellers, err := h.Sellers()
	if err != nil { // the providers can be shown without advice
		return search
	}
	h.Machine().View(func(v *fsm.View) {
		search.Providers = api.Routable(v, account, sellers)
		search.Operates = api.Caller(ctx).Operates(v)
	})
	return search
}

func (h *Handlers) modelRouteRoutes() {
	api.Handle(h.API, api.Route{
		Method: http.MethodGet, Path: "/v1/accounts/{account}/model-routes", ID: "list-model-routes", Tag: "providers",
		Summary: "List the providers that a model's calls may reach, in order; the cluster's only for operators",
		Reach:   api.OfAccount, Needs: "provider:read",
	}, h.listModelRoutes)
}

type modelRoutesInput struct {
	Account string `path:"account"`
	Model   string `query:"model" maxLength:"256" doc:"as a client names it"`

	Without    string `query:"without" maxLength:"256" doc:"answer as if the stored provider with this id had been deleted"`
	WithoutOwn bool   `query:"without_own" doc:"that provider is the account's own, not the cluster's"`
}

func (h *Handlers) listModelRoutes(ctx context.Context, in *modelRoutesInput) (*api.Response[client.List[client.ModelRoute]], error) {
	sellers, err := h.Sellers()
	if err != nil {
		return nil, err
	}
	var providers []gateway.Provider
	var operates bool
	index, err := h.View(func(v *fsm.View) error {
		providers = api.Routable(v, in.Account, sellers)
		operates = api.Caller(ctx).Operates(v)
		return api.MustHaveAccount(v, in.Account)
	})
	providers = slices.DeleteFunc(providers, func(p gateway.Provider) bool { return p.ID == in.Without && p.Own == in.WithoutOwn })
	local := h.LocalProviders(providers, sellers)
	routes := []client.ModelRoute{}
	for _, to := range gateway.Candidates(slices.Concat(providers, local), in.Model) {
		route := client.ModelRoute{Provider: to.ProviderID, Own: to.Own, Model: to.Model, Source: sourceOf(to, providers, local)}
		if (to.Own || operates) && !slices.Contains(routes, route) { // a stored provider and its local namesake read alike
			routes = append(routes, route)
		}
	}
	return &api.Response[client.List[client.ModelRoute]]{Index: index, Body: client.List[client.ModelRoute]{Items: routes}}, err
}

// sourceOf returns the client.ModelRoute.Source of a route.
func sourceOf(to client.Route, kept, local []gateway.Provider) string {
	isRouted := func(p gateway.Provider) bool { return p.ID == to.ProviderID && p.Own == to.Own }
	if slices.ContainsFunc(kept, isRouted) {
		return ""
	}
	switch p := local[slices.IndexFunc(local, isRouted)]; {
	case p.FromEnvironment:
		return "environment"
	case p.Kind == gateway.KindDemo:
		return "demo"
	}
	return "file"
}
