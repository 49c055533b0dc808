package gateway

import (
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway/internal/translate"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/modelcall/secretscan"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// The kinds of providers that are clouds.
const (
	KindAzure   = provider.CloudAzure // Azure OpenAI, and Claude on Foundry
	KindBedrock = provider.CloudBedrock
	KindVertex  = provider.CloudVertex
	KindGemini  = provider.CloudGemini

	KindBedrockMantle = "bedrock_mantle" // Bedrock's second endpoint
)

// kind is all that differs between the kinds of providers. A further one is a file and a row of kinds.
type kind interface {
	// validate reports what is wrong with where p is.
	validate(p *Provider, bad func(field, format string, a ...any))
	// serves reports whether p takes calls of an endpoint that is no other cloud's. model is p's name for it.
	serves(p *Provider, e *provider.Endpoint, model string) bool
	// address returns the URL of a request, and the query that the provider needs.
	address(h hop) (address, query string)
	// key returns the header that carries a plain credential.
	key(h hop) (name, value string)
	// price adds the kind's names and region in the price book.
	price(r route, to *client.Route)
}

// adapter is a kind that takes some calls in another envelope than the client's.
type adapter interface {
	// adapt changes the headers of a call and sets how its body is rewritten.
	adapt(h hop, out http.Header)
	// restore puts a whole response into the client's form. A stream needs nothing.
	restore(h hop, resp *http.Response)
}

// billsUnread is a kind that may finish and bill a response after a disconnect.
type billsUnread interface{ billsUnread() }

// namer is a kind that takes several spellings of one model. Policies and budgets must see only one.
type namer interface {
	plainName(model string) string
}

var kinds = map[string]kind{
	KindOpenAI: openAIKind{}, KindAnthropic: anthropicKind{}, KindDemo: demoKind{},
	KindAzure: azureKind{}, KindBedrock: bedrockKind{}, KindVertex: vertexKind{}, KindGemini: geminiKind{},
	KindBedrockMantle: mantleKind{},
}

// Kinds returns the names of the kinds of providers, in ascending order.
func Kinds() []string { return sorting.Keys(kinds) }

// hop is a request on its way from a client to a provider.
type hop struct {
	in      *http.Request
	to      route
	request *provider.Request // nil: it is no call of a model
}

// path returns the client's path as OpenAI or Anthropic has it.
func (h hop) path() string { return provider.Canonical(h.in.URL.EscapedPath()) }

// native reports whether it is a call on one of the cloud's own paths.
func (h hop) native() bool { return h.request != nil && h.request.Endpoint.Cloud != "" }

// forward passes on these headers of the client's, unless the provider's settings have them.
func (h hop) forward(out http.Header, names []string) {
	for _, name := range names {
		if value := h.in.Header.Get(name); value != "" && out.Get(name) == "" && !secretscan.Contains([]byte(value)) {
			out.Set(name, value)
		}
	}
}

const headerBetas = "Anthropic-Beta"

// filterBetas leaves out the client's betas for which the cloud would refuse the call. A list in the provider's
// settings stays as it is.
func (h hop) filterBetas(out http.Header) {
	const name = headerBetas
	if h.to.header(name) != "" {
		return
	}
	sent := list(strings.Join(out.Values(name), ","))
	switch accepted := provider.BetasFor(h.to.Kind, sent); {
	case len(accepted) == 0:
		out.Del(name)
	case !slices.Equal(accepted, sent):
		out.Set(name, strings.Join(accepted, ","))
	}
}

// dropUnsupported has a request that a cloud adapts go out without what the cloud lacks: in OpenAI's API at Bedrock, and of
// Claude's betas at Bedrock or Vertex.
func (a *providerAttempt) dropUnsupported(h hop) {
	forCloud, earlier := h.request.Rewrite, a.dropped
	var without func(body []byte) (plain []byte, dropped []string)
	switch {
	case forCloud == nil:
		return
	case h.to.isAtAWS() && h.toOpenAI():
		at := translate.BedrockTarget{IsMantle: h.to.Kind == KindBedrockMantle, Region: h.to.Region, IsGPT: isGPT(h.to.model)}
		without = func(body []byte) ([]byte, []string) { return translate.ForBedrock(body, at) }
	case h.request.Translated:
		return
	default:
		betas := list(h.to.header(headerBetas))
		if len(betas) == 0 {
			betas = provider.BetasFor(h.to.Kind, list(strings.Join(h.in.Header.Values(headerBetas), ",")))
		}
		without = func(body []byte) ([]byte, []string) { return translate.WithoutBetaFields(body, betas) }
	}
	h.request.Rewrite = func(body []byte) []byte {
		plain, dropped := without(body)
		a.dropped = slices.Concat(earlier, dropped)
		return forCloud(plain)
	}
}

// unchanged is the Rewrite of a request that only dropUnsupported changes.
func unchanged(body []byte) []byte { return body }

// header returns the value that p's settings give a header.
func (p *Provider) header(name string) string {
	for key, value := range p.Headers {
		if strings.EqualFold(key, name) {
			return value
		}
	}
	return ""
}

// kind returns p's kind. One that this release does not know serves nothing.
func (p *Provider) kind() kind {
	if k, known := kinds[p.Kind]; known {
		return k
	}
	return unknownKind{}
}

// serves reports whether p takes calls of an endpoint. A cloud's own paths go to that cloud alone.
func (p *Provider) serves(e *provider.Endpoint, model string) bool {
	return (e.Cloud == "" || e.Cloud == p.Kind) && p.kind().serves(p, e, model)
}

// speaks reports whether p takes conversations on OpenAI's or Anthropic's own path, for some model that it names.
func (p *Provider) speaks(d provider.Dialect) bool {
	named := slices.AppendSeq(append([]string{"any"}, p.Models...), maps.Values(p.Aliases))
	return slices.ContainsFunc(named, func(model string) bool { return route{Provider: p, model: model}.speaks(d) })
}

// speaks reports whether r takes conversations on OpenAI's or Anthropic's own path. At AWS, that depends on the model.
func (r route) speaks(d provider.Dialect) bool {
	path := "/v1/chat/completions"
	if d == provider.Anthropic {
		path = "/v1/messages"
	}
	if r.isAtAWS() {
		return r.serves(provider.Find(path), r.model)
	}
	return r.serves(provider.Find(path), "any")
}

// isCloud reports whether p is of one of the clouds' kinds.
func (p *Provider) isCloud() bool {
	return p.Kind != KindOpenAI && p.Kind != KindAnthropic && p.Kind != KindDemo
}

// root returns p's base URL, or usual if it has none, without the ends that people copy from an SDK's settings.
func (p *Provider) root(usual string, ends ...string) string {
	base := strings.TrimRight(p.BaseURL, "/")
	if base == "" {
		return usual
	}
	for _, end := range ends {
		base = strings.TrimSuffix(base, end)
	}
	return base
}

// validateURL reports a base URL that is not one.
func (p *Provider) validateURL(example string, bad func(field, format string, a ...any)) {
	u, err := url.Parse(p.BaseURL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		bad("base_url", "The provider needs a base URL such as %s.", example)
	}
}

// unused reports a field that p's kind has no use for.
func (p *Provider) unused(field, value string, bad func(field, format string, a ...any)) {
	if value != "" {
		bad(field, "A provider of the kind %s does not use the setting %q. Leave it out.", p.Kind, field)
	}
}

// bearerKey is the key of the kinds that take it as a bearer token.
type bearerKey struct{}

func (bearerKey) key(h hop) (name, value string) { return "Authorization", "Bearer " + h.to.Credential }

// makersPrices is the price of the kinds whose prices stand under the bare names.
type makersPrices struct{}

func (makersPrices) price(r route, to *client.Route) {
	if r.PricePrefix == "" {
		// An entry such as openai/gpt-oss-120b is another seller's name for a model, so the kind's name comes last.
		to.KindPrefix = r.Kind
	}
	if u, err := url.Parse(r.BaseURL); err == nil {
		to.Region = client.RegionOf(u.Hostname())
	}
}

type openAIKind struct {
	bearerKey
	makersPrices
}

func (openAIKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	p.validateURL("https://api.openai.com/v1", bad)
	p.unused("region", p.Region, bad)
	p.unused("project", p.Project, bad)
}

func (openAIKind) serves(_ *Provider, e *provider.Endpoint, _ string) bool {
	return e.Dialect == provider.OpenAI
}

func (openAIKind) address(h hop) (string, string) {
	return h.to.root("") + strings.TrimPrefix(h.path(), "/v1"), query(h.in)
}

type anthropicKind struct{ makersPrices }

func (anthropicKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	p.validateURL("https://api.anthropic.com", bad)
	if u, err := url.Parse(p.BaseURL); err == nil && strings.HasSuffix(strings.TrimRight(u.Path, "/"), "/v1") {
		bad("base_url", "Anthropic's base URL must not end with /v1. Remove /v1.")
	}
	p.unused("region", p.Region, bad)
	p.unused("project", p.Project, bad)
}

func (anthropicKind) serves(_ *Provider, e *provider.Endpoint, _ string) bool {
	return e.Dialect == provider.Anthropic
}

func (anthropicKind) address(h hop) (string, string) { return h.to.root("") + h.path(), query(h.in) }

func (anthropicKind) key(h hop) (name, value string) { return "X-Api-Key", h.to.Credential }

type demoKind struct {
	bearerKey
	makersPrices
}

func (demoKind) validate(*Provider, func(field, format string, a ...any)) {}

func (demoKind) serves(*Provider, *provider.Endpoint, string) bool { return true }

func (demoKind) address(h hop) (string, string) { return "http://demo" + h.path(), query(h.in) }

type unknownKind struct{ openAIKind }

func (unknownKind) validate(p *Provider, bad func(field, format string, a ...any)) {
	bad("kind", "There is no kind of provider %q. Choose one of %s.", p.Kind, strings.Join(Kinds(), ", "))
}

func (unknownKind) serves(*Provider, *provider.Endpoint, string) bool { return false }
