package gateway

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// googleModelsPath has Vertex's part of the path, if any, and the id of one model.
var googleModelsPath = regexp.MustCompile(`^/v1(?:beta1?|alpha)?/(publishers/google/)?models(?:/([^/:]+))?$`)

type googleModel struct {
	Name        string   `json:"name"`
	DisplayName string   `json:"displayName"`
	Methods     []string `json:"supportedGenerationMethods"`
}

// otherGoogleModels need methods that the gateway does not serve.
var otherGoogleModels = regexp.MustCompile(`^(imagen|veo|aqa)|-(live|realtime|native-audio)`)

// googleMethods goes by a model's name, because no list that the gateway reads has its methods.
func googleMethods(model string) []string {
	switch {
	case strings.Contains(model, "embedding"):
		return []string{"embedContent"}
	case otherGoogleModels.MatchString(model):
		return []string{}
	}
	return []string{"generateContent", "countTokens"}
}

// serveGoogleModels serves Google's clients the models that a key may use. It reports false for any other request.
func (g *Gateway) serveGoogleModels(w http.ResponseWriter, r *http.Request) bool {
	parts := googleModelsPath.FindStringSubmatch(r.URL.Path)
	if parts == nil || r.Method != http.MethodGet || dialectOf(r) != provider.Gemini {
		return false
	}
	prefix, id := parts[1]+"models/", parts[2]
	e := provider.Match("/v1/" + prefix + "any:generateContent")
	var allowed []string
	who, err := g.identify(r)
	if err == nil {
		allowed, err = g.allowed(r, who, g.googleNames(r, e, who.Account))
	}
	items := []googleModel{}
	for _, name := range allowed {
		if id == "" || id == name {
			items = append(items, googleModel{prefix + name, name, googleMethods(name)})
		}
	}
	switch {
	case err != nil:
		g.deny(w, r, provider.Gemini, err)
	case id != "" && len(items) == 0:
		g.refuse(w, r, provider.Gemini, provider.NotFound, "model", "The model '"+id+"' was not found, or this API key is not allowed to use it. List the models to see which ones are available.")
	case id != "":
		sendJSON(w, items[0])
	case e.Cloud == KindVertex:
		sendJSON(w, map[string]any{"publisherModels": items})
	default:
		sendJSON(w, map[string]any{"models": items})
	}
	return true
}

// googleNames returns the models that an account can call on an endpoint of Google's.
func (g *Gateway) googleNames(r *http.Request, e *provider.Endpoint, account string) (all []name) {
	providers := g.providers(account)
	var said []string
	for i := range providers {
		if p := &providers[i]; p.Kind == e.Cloud {
			said = slices.Concat(said, g.namesAt(r, p, account), g.soldByGoogle(r, p, account))
		}
	}
	sorting.Strings(said)
	for _, s := range slices.Compact(said) {
		for _, to := range routes(providers, e, s) {
			all = append(all, name{s, to.billing()})
		}
	}
	return all
}

// soldByGoogle returns the models that the Gemini API lists, or else those that the price book has for the provider.
func (g *Gateway) soldByGoogle(r *http.Request, p *Provider, account string) (models []string) {
	if p.Kind == KindGemini {
		list := r.Clone(r.Context())
		list.URL = &url.URL{Path: "/v1/models"}
		for _, model := range g.listed(list, p, account) {
			models = append(models, p.plainName(model))
		}
	}
	if len(models) == 0 && p.Sellers.Directory != nil {
		return slices.Collect(p.Sellers.Directory.Names(p.Kind))
	}
	return models
}
