package gateway

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// googleQuery asks for server-sent events where the client has.
func googleQuery(h hop) string {
	if h.request.Stream && h.request.Endpoint.Dialect == provider.Gemini {
		return "alt=sse"
	}
	return ""
}

// vertexKind is Vertex AI. The provider's project and region replace those in a client's path.
type vertexKind struct{ bearerKey }

func (vertexKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	if p.BaseURL != "" {
		p.validateURL("https://aiplatform.googleapis.com", bad)
	}
	if p.Region != "" && !provider.IsRegion(p.Region) {
		bad("region", "The region must be a Google Cloud location such as us-east5, eu or global.")
	}
	if (p.Project != "" || p.BaseURL == "") && !provider.FitsPath(p.Project, ":") {
		bad("project", "The provider needs the ID of the Google Cloud project that is billed for its calls.")
	}
}

func (vertexKind) serves(p *Provider, e *provider.Endpoint, model string) bool {
	return (e.Dialect == provider.Gemini || e.Dialect == provider.Anthropic) && cmp.Or(p.Project, e.Project) != "" &&
		provider.FitsPath(model, "") && model != provider.VertexCountTokens
}

func (vertexKind) billsUnread() {}

func vertexLocation(r route) string {
	if r.endpoint == nil {
		return cmp.Or(r.Region, "global")
	}
	return cmp.Or(r.Region, r.endpoint.Location, "global")
}

func (vertexKind) address(h hop) (string, string) {
	location := vertexLocation(h.to)
	host := location + "-aiplatform.googleapis.com"
	switch location {
	case "global":
		host = "aiplatform.googleapis.com"
	case "us", "eu":
		host = "aiplatform." + location + ".rep.googleapis.com"
	}
	root := h.to.root("https://"+host, "/v1", "/v1beta1")
	if version, project, rest := h.interaction(); rest != "" {
		return root + "/" + version + "/projects/" + cmp.Or(h.to.Project, project) + "/locations/" + location + rest, interactionQuery(h)
	}
	if h.request == nil {
		return root + h.path(), ""
	}
	e := h.request.Endpoint
	publisher, call := "anthropic", h.to.model+":rawPredict"
	switch {
	case e.Dialect == provider.Gemini:
		publisher, call = "google", h.to.model+":"+e.Action
	case e.Free:
		call = provider.VertexCountTokens + ":rawPredict"
	case h.request.Stream:
		call = h.to.model + ":streamRawPredict"
	}
	return root + "/" + cmp.Or(e.Version, "v1") + "/projects/" + cmp.Or(h.to.Project, e.Project) + "/locations/" + location +
		"/publishers/" + publisher + "/models/" + call, googleQuery(h)
}

func (vertexKind) adapt(h hop, out http.Header) {
	h.forward(out, provider.VertexHeaders(h.request.Endpoint))
	if !h.native() {
		h.filterBetas(out)
		h.request.Rewrite = h.request.ForVertex(out.Get("Anthropic-Version"))
		out.Del("Anthropic-Version")
	}
}

func (vertexKind) restore(h hop, resp *http.Response) {
	if !h.native() && resp.StatusCode/100 != 2 {
		asAnthropicError(resp)
	}
}

// price has the location, because every endpoint but the global one may cost more.
func (vertexKind) price(r route, to *client.Route) {
	to.PricedAsAsked, to.CloudPrefixes = true, []string{"vertex_ai"}
	if r.endpoint != nil && r.endpoint.Dialect == provider.Gemini {
		to.Tier = strings.ToLower(r.header(provider.VertexTierHeader))
	}
	if location := vertexLocation(r); location != "global" {
		to.Region = location
	}
}

// geminiKind is the Gemini API, which also has OpenAI's chat.
type geminiKind struct{}

func (geminiKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	if p.BaseURL != "" {
		p.validateURL("https://generativelanguage.googleapis.com", bad)
	}
	p.unused("region", p.Region, bad)
	p.unused("project", p.Project, bad)
}

func (geminiKind) serves(_ *Provider, e *provider.Endpoint, model string) bool {
	return e.Dialect == provider.Gemini && provider.FitsPath(model, "") || e.Path == "/v1/chat/completions"
}

// plainName drops what Gemini's chat allows before a model.
func (geminiKind) plainName(model string) string {
	for strings.HasPrefix(model, "models/") {
		model = strings.TrimPrefix(model, "models/")
	}
	return model
}

func (geminiKind) billsUnread() {}

// inGeminisForm reports whether a request is in Gemini's own format, and not in OpenAI's.
func (h hop) inGeminisForm() bool {
	return h.request != nil && h.request.Endpoint.Dialect == provider.Gemini
}

func (geminiKind) address(h hop) (string, string) {
	root := h.to.root("https://generativelanguage.googleapis.com", "/openai", "/v1beta")
	if version, _, rest := h.interaction(); rest != "" {
		return root + "/" + version + rest, interactionQuery(h)
	}
	switch {
	case h.inGeminisForm():
		e := h.request.Endpoint
		return root + "/" + e.Version + "/models/" + h.to.model + ":" + e.Action, googleQuery(h)
	case h.request != nil:
		return root + "/v1beta/openai/chat/completions", ""
	}
	return root + "/v1beta/openai" + strings.TrimPrefix(h.path(), "/v1"), ""
}

func (geminiKind) key(h hop) (name, value string) {
	if _, _, rest := h.interaction(); rest != "" || h.inGeminisForm() {
		return "X-Goog-Api-Key", h.to.Credential
	}
	return bearerKey{}.key(h)
}

func (geminiKind) price(_ route, to *client.Route) { to.CloudPrefixes = []string{"gemini"} }
