package gateway

import (
	"net/http"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// mantleKind is Bedrock's second endpoint in one region. It has Claude in Anthropic's API, and the other models in OpenAI's.
// Which model has which path and API is from LiteLLM's map of models (use_openai_responses_path, supported_endpoints).
type mantleKind struct{ bearerKey }

func (mantleKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	p.validateAtAWS("https://bedrock-mantle.us-east-1.api.aws", bad)
}

func (mantleKind) serves(_ *Provider, e *provider.Endpoint, model string) bool {
	if strings.Contains(model, "claude") {
		return clientAPI(e) == translate.Messages
	}
	return isOpenAIConversation(e)
}

func (mantleKind) billsUnread() {}

// isUnderOpenAI reports whether Mantle has a model at /openai/v1, and not at /v1. It refuses a call at the other path.
func isUnderOpenAI(id string) bool {
	return isGPT(id) || strings.HasPrefix(id, "xai.") || strings.HasPrefix(id, "google.gemma-4")
}

// hasResponsesAtMantle reports whether a model has the Responses API besides Chat Completions.
func hasResponsesAtMantle(id string) bool {
	isOSS := strings.HasPrefix(id, "openai.gpt-oss") && !strings.Contains(id, "safeguard")
	return isOSS || isUnderOpenAI(id)
}

func (mantleKind) address(h hop) (string, string) {
	root := h.to.root("https://bedrock-mantle."+h.to.Region+".api.aws", "/v1", "/openai", "/anthropic")
	switch {
	case h.request != nil && !h.toOpenAI():
		root += "/anthropic"
	case h.toOpenAI() && isUnderOpenAI(h.to.model):
		root += "/openai"
	}
	return root + h.path(), query(h.in)
}

func (mantleKind) adapt(h hop, out http.Header) {
	if !h.toOpenAI() {
		h.filterBetas(out)
	}
	if !h.toOpenAI() || h.request.Endpoint.TakesInputItems() {
		h.request.Rewrite = unchanged
	}
}

func (mantleKind) restore(hop, *http.Response) {}

func (mantleKind) price(r route, to *client.Route) { priceAtAWS(r, to) }
