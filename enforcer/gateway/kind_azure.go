package gateway

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// azureKind is one Azure resource, which has OpenAI's API under /openai and Anthropic's under /anthropic.
// Its name for a model is a deployment's.
type azureKind struct{}

// azureZones are the data zones that have prices of their own.
var azureZones = []string{"us", "eu", "us-gov"}

func (azureKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	const maxResource = 63 // of a label in a host name
	switch {
	case p.BaseURL != "" || p.Project == "":
		p.validateURL("https://NAME.services.ai.azure.com. Alternatively, leave the URL out and set the project to the Azure resource's name", bad)
	case !provider.FitsPath(p.Project, "") || strings.ContainsAny(p.Project, "._@") || len(p.Project) > maxResource:
		bad("project", "The Azure resource's name must have at most %d letters, digits and dashes.", maxResource)
	}
	if p.Region != "" && p.Region != "global" && !slices.Contains(azureZones, p.Region) {
		bad("region", "The region must be the data zone of your Azure deployments. Choose one of global, %s.", strings.Join(azureZones, ", "))
	}
}

func (azureKind) serves(_ *Provider, e *provider.Endpoint, model string) bool {
	return (e.Dialect == provider.OpenAI || e.Dialect == provider.Anthropic) && (e.Model == "" || provider.FitsPath(model, ""))
}

func (azureKind) address(h hop) (string, string) {
	root := h.to.root("https://"+h.to.Project+".services.ai.azure.com", "/v1", "/openai", "/anthropic")
	if h.toFoundry() {
		return root + "/anthropic" + h.path(), query(h.in)
	}
	path, kept := h.in.URL.EscapedPath(), query(h.in)
	if !strings.HasPrefix(path, "/openai/") {
		return root + "/openai" + path, kept
	}
	if h.request != nil && h.request.Endpoint.Model != "" {
		path = "/openai/deployments/" + h.to.model + strings.TrimPrefix(h.path(), "/v1")
	}
	if version := h.in.URL.Query().Get("api-version"); provider.IsRegion(version) { // a date or a word, and too short for a secret
		kept = strings.TrimPrefix(kept+"&api-version="+url.QueryEscape(version), "&")
	}
	return root + path, kept
}

// toFoundry reports whether a request is for Anthropic's API.
func (h hop) toFoundry() bool {
	if h.request != nil {
		return h.request.Endpoint.Dialect == provider.Anthropic
	}
	return dialectOf(h.in) == provider.Anthropic
}

func (azureKind) key(h hop) (name, value string) {
	if h.toFoundry() {
		return "X-Api-Key", h.to.Credential
	}
	return "Api-Key", h.to.Credential
}

func (azureKind) adapt(h hop, out http.Header) {
	if h.toFoundry() && !h.native() {
		h.filterBetas(out)
	}
}

func (azureKind) restore(hop, *http.Response) {}

func (azureKind) price(r route, to *client.Route) {
	to.Cloud = KindAzure
	if r.endpoint != nil && r.endpoint.Dialect == provider.Anthropic {
		to.CloudPrefixes = []string{"azure_ai"}
		return
	}
	to.CloudPrefixes = []string{"azure", "azure_ai"} // the second has other makers' models
	if zone := cmp.Or(r.Region, strings.TrimPrefix(r.PricePrefix, "azure/")); slices.Contains(azureZones, zone) {
		to.Zone, to.CloudPrefixes = zone, slices.Insert(to.CloudPrefixes, 0, "azure/"+zone)
	}
}
