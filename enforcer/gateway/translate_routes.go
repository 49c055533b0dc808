package gateway

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The values of Provider.APIs.
const (
	APIChat      = string(translate.Chat)
	APIResponses = string(translate.Responses)
)

// clientAPIs has the paths whose calls can be translated.
var clientAPIs = map[string]translate.API{
	"/v1/chat/completions":       translate.Chat,
	"/v1/responses":              translate.Responses,
	"/v1/responses/input_tokens": translate.Responses,
	"/v1/messages":               translate.Messages,
	"/v1/messages/count_tokens":  translate.Messages,
	"/v1/embeddings":             translate.Embeddings,
}

// clientAPI returns the API of a call that can be translated, or nothing. A cloud's own paths go to that cloud alone.
func clientAPI(e *provider.Endpoint) translate.API {
	if e.Cloud != "" {
		return ""
	}
	return clientAPIs[e.Path]
}

func (p *Provider) validateAPIs(bad func(field, format string, a ...any)) {
	if len(p.APIs) > 0 && p.Kind != KindOpenAI && p.Kind != KindAzure && p.Kind != KindBedrockMantle {
		p.unused("apis", "set", bad)
	}
	for i, api := range p.APIs {
		if api != APIChat && api != APIResponses || slices.Index(p.APIs, api) < i {
			bad("apis", "The APIs must be chat, responses or both, each listed once.")
			return
		}
	}
}

func (p *Provider) validateQuirks(bad func(field, format string, a ...any)) {
	_, namesLimit := p.Quirks[quirkLimitField]
	if onlyLimitField := namesLimit && len(p.Quirks) == 1; len(p.Quirks) > 0 && !onlyLimitField && !p.Translate {
		bad("quirks", "The provider's quirks (compatibility settings), except %s, apply only when translation is on. Turn translation on, or remove those quirks.", quirkLimitField)
	}
	for _, name := range sorting.Keys(p.Quirks) {
		if err := translate.CheckQuirk(name, p.Quirks[name]); err != nil {
			bad("quirks", "One of the provider's quirks (compatibility settings) is not valid: %v.", err)
			return
		}
	}
}

// lacksAPI reports whether p's settings say that it does not speak the API of an endpoint.
func (p *Provider) lacksAPI(e *provider.Endpoint) bool {
	return len(p.APIs) > 0 && (e.Path == "/v1/chat/completions" && !slices.Contains(p.APIs, APIChat) ||
		strings.HasPrefix(e.Path, "/v1/responses") && !slices.Contains(p.APIs, APIResponses))
}

func (p *Provider) host() string {
	u, err := url.Parse(p.BaseURL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// isOpenAI reports whether r is at OpenAI, at Azure or at GPT on AWS, and not only compatible with them.
func (r route) isOpenAI() bool {
	isAtOpenAI := r.Kind == KindOpenAI && strings.HasSuffix("."+r.host(), ".api.openai.com")
	return isAtOpenAI || r.Kind == KindAzure || r.forwardsGPT()
}

// translationTarget returns what translation needs to know of a route, apart from the price book's facts.
func (r route) translationTarget() translate.Target {
	return translate.Target{
		API: r.api, Model: r.model, Family: r.family() + " " + strings.ToLower(r.Quirks[translate.QuirkFamily]), Provider: r.scope() + "/" + r.ID,
		OpenAI: r.isOpenAI(), Vertex: r.Kind == KindVertex, Bedrock: r.isAtAWS(), Host: r.host(), Quirks: r.Quirks,
		Seller: cmp.Or(r.Preset, r.PricePrefix),
	}
}

// family returns the names that tell the model's maker. A deployment's or a profile's name may not.
func (r route) family() string { return strings.ToLower(r.model + " " + r.PriceAs[r.model]) }

// providerAPI returns the API in which a provider that translates takes a client's call; nothing if it takes none.
func (r route) providerAPI(from translate.API) translate.API {
	google, claude := r.Kind == KindGemini || r.Kind == KindVertex, strings.Contains(r.family(), "claude")
	switch {
	case r.Kind == KindDemo:
		return from
	case from == translate.Embeddings && google:
		return translate.Gemini
	case from == translate.Embeddings && r.Kind == KindBedrock:
		return translate.Invoke
	case from == translate.Embeddings:
		return from
	case r.Kind == KindAnthropic, claude && r.isCloud() && r.Kind != KindGemini:
		return translate.Messages
	case google:
		return translate.Gemini
	case r.Kind == KindBedrock && from == translate.Messages && strings.HasPrefix(r.model, "arn:") && r.PriceAs[r.model] == "":
		return from // it may well be Claude
	case r.Kind == KindBedrock && !r.forwardsGPT():
		return translate.Converse
	case len(r.APIs) == 1:
		return translate.API(r.APIs[0])
	case r.Kind == KindBedrockMantle && len(r.APIs) == 0 && !hasResponsesAtMantle(r.model):
		return translate.Chat
	case from != translate.Messages:
		return from
	case r.isOpenAI() || len(r.APIs) > 0: // some of OpenAI's models take tools and reasoning together only there
		return translate.Responses
	}
	return translate.Chat // which every compatible server has
}

// apiFor is providerAPI for one call, whose request may be nil.
func (r route) apiFor(from translate.API, request *provider.Request) translate.API {
	api := r.providerAPI(from)
	if speaksBoth := (r.Kind == KindOpenAI || r.Kind == KindAzure) && len(r.APIs) != 1; api != translate.Chat || !speaksBoth {
		return api
	}
	model := r.model
	if entry := r.PriceAs[model]; entry != "" && r.Kind == KindAzure { // a deployment has any name
		model = path.Base(entry)
	}
	if translate.NeedsResponses(model, request) {
		return translate.Responses
	}
	return api
}

// providerPath returns the path of a translated call, as a client of the provider's own API would send it to the
// gateway; nothing if the provider has no such call. counts: it asks for the number of tokens.
func (r route) providerPath(from translate.API, counts, stream bool) string {
	choose := func(whole, streamed, count string) string {
		switch {
		case counts:
			return count
		case stream:
			return streamed
		}
		return whole
	}
	switch r.api {
	case translate.Chat:
		return choose("/v1/chat/completions", "/v1/chat/completions", "")
	case translate.Responses:
		return choose("/v1/responses", "/v1/responses", "/v1/responses/input_tokens")
	case translate.Messages:
		return choose("/v1/messages", "/v1/messages", "/v1/messages/count_tokens")
	case translate.Converse:
		return "/model/" + url.PathEscape(r.model) + choose("/converse", "/converse-stream", "/count-tokens")
	case translate.Invoke:
		return "/model/" + url.PathEscape(r.model) + "/invoke"
	}
	models, embed := "/v1beta/models/", ":batchEmbedContents"
	if r.Kind == KindVertex {
		models, embed = "/v1/publishers/google/models/", ":predict"
	}
	if from == translate.Embeddings {
		if r.Kind == KindVertex && r.translationTarget().EmbedsByContent() {
			embed = ":embedContent"
		}
		return models + url.PathEscape(r.model) + embed
	}
	return models + url.PathEscape(r.model) + choose(":generateContent", ":streamGenerateContent", ":countTokens")
}

// allRoutes returns the providers that take a call as it is, and those that take it translated, each in the order in
// which they are asked. request may be nil.
func allRoutes(all []Provider, e *provider.Endpoint, model string, request *provider.Request) (native, translated []route) {
	from, stream := clientAPI(e), request != nil && request.Stream
	translates := func(r route) bool { return r.Translate && from != "" && r.apiFor(from, request) != from }
	native = slices.DeleteFunc(routes(all, e, model), func(r route) bool { return r.lacksAPI(e) || translates(r) })
	if !anyTranslates(all) {
		return native, nil
	}
	for _, r := range candidates(all, e, model) {
		if !translates(r) {
			continue
		}
		r.api = r.apiFor(from, request)
		r.path = r.providerPath(from, e.Free, stream)
		if r.endpoint = provider.Match(r.path); r.endpoint != nil && r.serves(r.endpoint, r.model) && r.endpoint.InputOnly() == e.InputOnly() {
			translated = append(translated, r)
		}
	}
	slices.SortStableFunc(translated, compareRoutes)
	return native, translated
}

func anyTranslates(all []Provider) bool {
	for i := range all {
		if all[i].Translate {
			return true
		}
	}
	return false
}

// quirkLimitField also names the output limit that a strict policy adds to a native call.
const quirkLimitField = "output_limit_field"
