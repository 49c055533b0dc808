package litellm

import (
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
)

// LiteLLM takes a call in any API for any deployment, and bridges it to an API that the deployment has. So imported providers
// translate, and have those APIs. But the gateway tries providers that need no translation first, which changes the shares of
// a model_name whose deployments differ in their APIs.

// withResponses are the providers at which LiteLLM calls the Responses API, by get_provider_responses_api_config.
// At the others it bridges such a call to Chat Completions.
var withResponses = strings.Fields("openai azure xai openrouter hosted_vllm litellm_proxy fireworks_ai volcengine parasail")

// responsesOnly matches, for each provider, the models that have the mode responses in LiteLLM's map of models.
var responsesOnly = map[string]*regexp.Regexp{
	"openai":     openAIResponsesOnly,
	"azure":      openAIResponsesOnly,
	"azure_ai":   openAIResponsesOnly,
	"xai":        regexp.MustCompile(`^grok-[\d.]+-multi-agent`),
	"perplexity": regexp.MustCompile(`/`),
}

var openAIResponsesOnly = regexp.MustCompile(`^(gpt-5[.\d]*-(pro|codex(-mini|-max)?)|o[13]-pro|o(3|4-mini)-deep-research|codex-mini(-latest)?|` +
	`gpt-daybreak-[a-z]+-latest|gpt-6[.\d]*-[a-z]+-healthcare)(-\d{4}-\d\d-\d\d)?$`)

// servedModes are the values of model_info.mode whose calls the gateway serves. batch is for files and batches.
var servedModes = strings.Fields("chat responses completion embedding image_generation image_edit audio_speech audio_transcription moderation rerank batch")

// readBridges reads the settings by which LiteLLM chooses a deployment's API.
func (p *planner) readBridges(d *deployment) {
	mode := p.text(d.info.get("mode"))
	if mode != "" && !slices.Contains(servedModes, mode) {
		p.note(Refused, d.where, "This deployment's model_info.mode is %.40q, which Bursar does not support. Calls to this deployment will get status 404.", mode)
	}
	allToResponses := d.provider == "openai" && p.flag(p.setting("route_all_chat_openai_to_responses"), false)
	d.toResponses = mode == "responses" || allToResponses || slices.Contains(d.prefixes, "responses/")
	d.toChat = p.flag(d.param("use_chat_completions_api"), false) || slices.Contains(d.prefixes, "chat_completions/")
}

func (d *deployment) isClaude() bool { return strings.Contains(d.model, "claude") }

// dialect names the maker in whose APIs LiteLLM calls a deployment.
func (d *deployment) dialect() string {
	c, _ := d.counterpart()
	switch {
	case d.provider == "azure_ai" && d.isClaude():
		return gateway.KindAnthropic
	case c.kind == gateway.KindOpenAI || c.kind == gateway.KindAzure:
		return gateway.KindOpenAI
	case d.isClaude():
		return gateway.KindAnthropic
	case c.kind == gateway.KindVertex:
		return gateway.KindGemini
	default:
		return c.kind
	}
}

// apis returns a provider's APIs for one of the deployment's models. nil: both of OpenAI's, or another maker's.
func (d *deployment) apis(model string) []string {
	only := responsesOnly[d.provider]
	byName := only != nil && (only.MatchString(model) || only.MatchString(strings.TrimPrefix(d.baseModel, d.provider+"/")))
	hasResponses := slices.Contains(withResponses, d.provider) || d.atResource
	switch {
	case d.dialect() != gateway.KindOpenAI:
		return nil
	case byName, d.toResponses && (hasResponses || only != nil):
		return []string{gateway.APIResponses}
	case d.toChat, !hasResponses:
		return []string{gateway.APIChat}
	}
	return nil
}

// setTranslation gives a provider the APIs in which LiteLLM calls the deployment for a route.
func (p *planner) setTranslation(x *client.Provider, d *deployment, r route, group []*deployment) {
	x.Translate, x.APIs = true, d.apis(r.model(d))
	switch {
	case x.Kind == gateway.KindVertex && x.Project == "":
		x.Translate = false
		p.note(Refused, d.where, "This deployment has no vertex_project, so it accepts only calls in Vertex AI's own format. To accept other formats, such as OpenAI's, set vertex_project.")
	case x.Kind == gateway.KindGemini: // it takes Chat Completions as they are, and so keeps its share of them
		x.Translate = !slices.ContainsFunc(group, func(o *deployment) bool { return o.dialect() == gateway.KindOpenAI })
	case d.provider == "perplexity" && slices.Contains(x.APIs, gateway.APIResponses):
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/v1") + "/v1" // its Chat Completions have no version in their path
	case d.provider == "perplexity":
		p.note(Changed, d.where, "Bursar translates Responses API calls to Chat Completions, whereas LiteLLM sends them to Perplexity's /v1/responses.")
	}
	takesAll := d.dialect() == gateway.KindOpenAI && x.APIs == nil
	differs := func(o *deployment) bool {
		return o.dialect() != d.dialect() || !slices.Equal(o.apis(r.model(o)), x.APIs)
	}
	if !takesAll && slices.ContainsFunc(group, differs) {
		p.note(Changed, d.where, "The deployments with this model_name use different APIs. Bursar first tries those that support the caller's API, regardless of their order and weight settings.")
	}
}

// bridgedNames returns a route for each name that a pattern matches, and whose model needs another API than the pattern's others.
func (p *planner) bridgedNames() map[string]route {
	routes := map[string]route{}
	for pattern, r := range p.routes {
		for _, d := range r.group {
			before, after, hasStar := strings.Cut(d.model, "*")
			if !isPattern(pattern) || !hasStar {
				continue
			}
			for _, e := range builtinPrices() {
				model := strings.TrimPrefix(e.Name, d.provider+"/")
				isOwn := model != e.Name && !strings.Contains(model, "*") || knownModels()[model] == "openai" && d.provider != "perplexity"
				fits := len(model) >= len(before)+len(after) && strings.HasPrefix(model, before) && strings.HasSuffix(model, after)
				if !isOwn || !fits || slices.Equal(d.apis(model), d.apis(d.model)) {
					continue
				}
				name := strings.TrimSuffix(pattern, "*") + model[len(before):len(model)-len(after)]
				if _, exact := p.routes[name]; !exact {
					routes[name], _ = p.routeOf(name)
				}
			}
		}
	}
	return routes
}
