package gateway

import (
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/awshost"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// bedrockKind is Bedrock's runtime in one region. Anthropic's /v1/messages becomes InvokeModel there, and OpenAI's
// two APIs are forwarded for GPT: https://docs.aws.amazon.com/bedrock/latest/userguide/inference-responses-api.html
type bedrockKind struct{ bearerKey }

// govCloud begins the names of the regions, and the ids of the profiles, that have AWS's prices for governments.
const govCloud = "us-gov"

// The values of Provider.GPTAPI.
const (
	GPTAPIOpenAI   = "openai"
	GPTAPIConverse = "converse"
)

func (p *Provider) isAtAWS() bool { return p.Kind == KindBedrock || p.Kind == KindBedrockMantle }

// isGPT reports whether one of Bedrock's ids is that of a closed model of OpenAI's.
func isGPT(id string) bool {
	name, ok := strings.CutPrefix(provider.BedrockBaseModel(id), "openai.gpt-")
	return ok && !strings.HasPrefix(name, "oss")
}

// forwardsGPT reports whether r's model is GPT at AWS, and is called in OpenAI's APIs.
func (r route) forwardsGPT() bool {
	keepsConverse := r.Kind == KindBedrock && r.Translate && r.GPTAPI != GPTAPIOpenAI
	return r.isAtAWS() && isGPT(r.model) && !keepsConverse
}

// isOpenAIConversation reports whether e is Chat Completions or Responses. AWS has no other call of OpenAI's.
func isOpenAIConversation(e *provider.Endpoint) bool {
	return e.Path == "/v1/chat/completions" || e.Path == "/v1/responses"
}

// toOpenAI reports whether a request is a call in one of OpenAI's APIs, or is about a response that such a call has stored.
func (h hop) toOpenAI() bool {
	if h.request != nil {
		return h.request.Endpoint.Dialect == provider.OpenAI
	}
	return strings.HasPrefix(h.path(), "/v1/responses")
}

func (p *Provider) validateGPTAPI(bad func(field, format string, a ...any)) {
	if p.Kind != KindBedrock {
		p.unused("gpt_api", p.GPTAPI, bad)
	} else if !slices.Contains([]string{"", GPTAPIOpenAI, GPTAPIConverse}, p.GPTAPI) {
		bad("gpt_api", "The API for GPT models must be openai or converse, not %.40q.", p.GPTAPI)
	}
}

func (bedrockKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	p.validateAtAWS("https://bedrock-runtime.us-east-1.amazonaws.com", bad)
}

func (p *Provider) validateAtAWS(exampleURL string, bad func(field, format string, a ...any)) {
	if p.BaseURL != "" {
		p.validateURL(exampleURL, bad)
	}
	if (p.Region != "" || p.BaseURL == "") && !provider.IsRegion(p.Region) {
		bad("region", "The provider needs an AWS region such as us-east-1.")
	}
	p.unused("project", p.Project, bad)
}

func (bedrockKind) serves(p *Provider, e *provider.Endpoint, model string) bool {
	if isOpenAIConversation(e) {
		return route{Provider: p, model: model}.forwardsGPT()
	}
	return (e.Dialect == provider.Bedrock || e.Dialect == provider.Anthropic) && provider.FitsPath(model, ":/") &&
		(e.Dialect == provider.Bedrock || provider.BedrockCounts(model))
}

func (bedrockKind) plainName(model string) string { return provider.BedrockModel(model) }

// profileCandidates returns the providers that have a profile of a model whose tokens are to be counted. Bedrock's
// clients send the model's own id for that, which a provider of us.* does not have.
func profileCandidates(all []Provider, e *provider.Endpoint, model string) (found []route) {
	if !e.Free || e.Cloud != KindBedrock || provider.BedrockBaseModel(model) != model {
		return nil
	}
	for _, profile := range provider.BedrockProfiles(model) {
		found = append(found, candidates(all, e, profile)...)
	}
	return slices.DeleteFunc(found, func(r route) bool { return !r.serves(e, r.model) })
}

func (bedrockKind) billsUnread() {}

func (bedrockKind) address(h hop) (string, string) {
	root := h.to.root(awshost.URL("bedrock-runtime", h.to.Region))
	if h.toOpenAI() {
		return root + "/openai" + h.path(), query(h.in)
	}
	if h.request == nil {
		return root + h.path(), ""
	}
	action := h.request.Endpoint.Action
	switch {
	case h.native():
	case h.request.Endpoint.Free:
		action = "count-tokens"
	case h.request.Stream:
		action = "invoke-with-response-stream"
	default:
		action = "invoke"
	}
	model := h.to.model
	if h.request.Endpoint.Free { // Bedrock counts tokens only under a model's own id
		if entry := h.to.PriceAs[model]; strings.HasPrefix(model, "arn:") && strings.Contains(entry, ".") {
			model = path.Base(entry)
		}
		model = provider.BedrockBaseModel(model)
	}
	return root + "/model/" + url.QueryEscape(model) + "/" + action, "" // with %3A and %2F, as AWS's SDKs write it
}

// beforeClaude47 matches the models for which Bedrock has only its first version of Anthropic's API:
// https://platform.claude.com/docs/en/api/migration-2026-10-21
var beforeClaude47 = regexp.MustCompile(`claude-(instant|v2|3|[a-z]+-4(-[0-6])?(-\d{8}|-v\d| |$))`)

// takesLaterVersions reports whether Bedrock is known to take them for a model. An application profile's ARN names no model.
func takesLaterVersions(family string) bool {
	return strings.Contains(family, "claude") && !beforeClaude47.MatchString(family)
}

func (bedrockKind) adapt(h hop, out http.Header) {
	if h.request.Endpoint.TakesInputItems() {
		h.request.Rewrite = unchanged
	}
	if h.toOpenAI() {
		return
	}
	if !h.native() {
		h.filterBetas(out)
		if !takesLaterVersions(h.to.family()) {
			out.Del("Anthropic-Version")
		}
		h.request.Rewrite = h.request.ForBedrock(out.Get("Anthropic-Version"), list(strings.Join(out.Values("Anthropic-Beta"), ",")))
		out.Del("Anthropic-Version")
		out.Del("Anthropic-Beta")
		out.Set("Accept", "application/json")
		return
	}
	h.forward(out, provider.BedrockHeaders())
}

func (bedrockKind) restore(h hop, resp *http.Response) {
	switch {
	case h.native(), h.toOpenAI():
	case resp.StatusCode/100 != 2:
		asAnthropicError(resp)
	case h.request.Endpoint.Free:
		rewriteBody(resp, provider.TokenCountOfBedrock)
	}
}

// price looks for the id as it is. Its prefix, such as us. or global., changes the price.
func (bedrockKind) price(r route, to *client.Route) {
	priceAtAWS(r, to)
	to.Tier = r.header(provider.BedrockTierHeader)
}

// priceAtAWS looks for the id under the kind's name, and first under its region there.
func priceAtAWS(r route, to *client.Route) {
	to.PricedAsAsked = true
	to.Cloud = KindBedrock
	to.CloudPrefixes = []string{r.Kind}
	if strings.HasPrefix(r.Region, govCloud+"-") {
		to.Zone = govCloud
	}
	if r.Region != "" {
		to.CloudPrefixes = []string{r.Kind + "/" + r.Region, r.Kind}
	}
}
