package gateway

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The vendors' lists of models name no API, and leave out what a cloud serves. A program that configures an agent
// needs both, or it would turn off a provider that works.

var conversationAPIs = []struct{ name, path string }{
	{"chat", "/v1/chat/completions"},
	{"responses", "/v1/responses"},
	{"messages", "/v1/messages"},
	{"gemini", "/v1beta/models/any:generateContent"},
}

// serveModelAPIs serves the models that a key may use, each with the APIs by which it reaches a permitted provider.
func (g *Gateway) serveModelAPIs(w http.ResponseWriter, r *http.Request, who client.CheckRequest) {
	if err := g.loadSellers(r.Context(), who.Account); err != nil {
		g.deny(w, r, dialectOf(r), err)
		return
	}
	providers := g.providers(who.Account)
	list := r.Clone(r.Context())
	list.URL = &url.URL{Path: "/v1/models"}
	var models []string
	for i := range providers {
		models = append(models, g.likelyModels(list, providers, &providers[i], who.Account)...)
	}
	sorting.Strings(models)
	models = slices.Compact(models)
	models = models[:min(len(models), maxListedModels)]

	apis := map[string][]string{}
	for _, api := range conversationAPIs {
		allowed, err := g.allowed(r, who, routedNames(providers, provider.Match(api.path), models))
		if err != nil {
			g.deny(w, r, dialectOf(r), err)
			return
		}
		for _, model := range allowed {
			apis[model] = append(apis[model], api.name)
		}
	}
	sendJSON(w, map[string]any{"apis": apis})
}

// routedNames returns each model at each provider that takes its calls of an endpoint.
func routedNames(providers []Provider, e *provider.Endpoint, models []string) (names []name) {
	for _, model := range models {
		for _, to := range slices.Concat(allRoutes(providers, e, model, nil)) {
			if !to.lacksMessagesAPI() {
				names = append(names, name{model, to.billing()})
			}
		}
	}
	return names
}

// lacksMessagesAPI reports whether a route takes Anthropic's API to another maker's model at a cloud, which would refuse
// it. An ARN may stand for Claude.
func (r route) lacksMessagesAPI() bool {
	atCloud := r.Kind == KindBedrock || r.Kind == KindVertex || r.Kind == KindAzure
	mayBeClaude := strings.Contains(r.family(), "claude") || strings.HasPrefix(r.model, "arn:")
	return atCloud && r.endpoint.Dialect == provider.Anthropic && !mayBeClaude
}

// likelyModels returns the models that a provider's settings name, and those that it lists. If it lists none that it
// is sent, the price book says what it has.
func (g *Gateway) likelyModels(r *http.Request, all []Provider, p *Provider, account string) []string {
	models := g.namesAt(r, p, account)
	if p.Kind == KindGemini {
		models = append(models, g.soldByGoogle(r, p, account)...)
	}
	isListedAndSent := func(model string) bool {
		return slices.ContainsFunc(candidates(all, nil, model), func(to route) bool { return to.Provider == p && to.match != exactly })
	}
	if p.Sellers.Directory == nil {
		return models
	}
	seller := p.Kind
	if preset := p.identity().Seller; preset != nil {
		seller = preset.ID
	}
	if !slices.ContainsFunc(models, isListedAndSent) {
		for model := range p.Sellers.Names(seller) {
			if _, match := p.resolve(model); match != noMatch {
				models = append(models, model)
			}
		}
	}
	for _, model := range models { // Anthropic lists only the snapshots of some
		if undated := modelname.Undated(model); undated != model && p.Sellers.Lists(seller, undated) {
			models = append(models, undated)
		}
	}
	return models
}
