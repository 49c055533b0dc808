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

// fromEnvironment returns the providers of this node's environment that no stored provider replaces. sellers may be nil.
func (h *Handlers) fromEnvironment(v *fsm.View, sellers *seller.Directory) (all []gateway.Provider) {
	for _, p := range h.environment {
		if !p.IsReplacedAmong(api.Routable(v, "", nil)) {
			p.Sellers.Directory = sellers
			all = append(all, p)
		}
	}
	return all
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
}

func (h *Handlers) listModelRoutes(ctx context.Context, in *modelRoutesInput) (*api.Response[client.List[client.ModelRoute]], error) {
	sellers, err := h.Sellers()
	if err != nil {
		return nil, err
	}
	var providers []gateway.Provider
	var operates bool
	index, err := h.View(func(v *fsm.View) error {
		providers = append(api.Routable(v, in.Account, sellers), h.fromEnvironment(v, sellers)...)
		operates = api.Caller(ctx).Operates(v)
		return api.MustHaveAccount(v, in.Account)
	})
	routes := []client.ModelRoute{}
	for _, to := range gateway.Candidates(providers, in.Model) {
		if to.Own || operates {
			routes = append(routes, client.ModelRoute{Provider: to.ProviderID, Own: to.Own, Model: to.Model})
		}
	}
	return &api.Response[client.List[client.ModelRoute]]{Index: index, Body: client.List[client.ModelRoute]{Items: routes}}, err
}
