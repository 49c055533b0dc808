package litellm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/fsm/price"
)

// counterpart is how Bursar calls one of LiteLLM's providers.
type counterpart struct {
	kind, baseURL string
	keys, urls    string // the variables in which LiteLLM looks for the API key and for the address, in its order
}

var counterparts = map[string]counterpart{
	"openai":        {"openai", "https://api.openai.com/v1", "OPENAI_API_KEY", "OPENAI_BASE_URL OPENAI_API_BASE"},
	"anthropic":     {"anthropic", "https://api.anthropic.com", "ANTHROPIC_API_KEY", "ANTHROPIC_API_BASE ANTHROPIC_BASE_URL"},
	"azure":         {"azure", "", "AZURE_OPENAI_API_KEY AZURE_API_KEY", "AZURE_API_BASE"},
	"bedrock":       {"bedrock", "", "AWS_BEARER_TOKEN_BEDROCK", "AWS_BEDROCK_RUNTIME_ENDPOINT"},
	"vertex_ai":     {"vertex", "", "", "VERTEXAI_API_BASE VERTEX_API_BASE"},
	"gemini":        {"gemini", "", "GOOGLE_API_KEY GEMINI_API_KEY", "GEMINI_API_BASE"},
	"cerebras":      {"openai", "https://api.cerebras.ai/v1", "CEREBRAS_API_KEY", "CEREBRAS_API_BASE"},
	"deepseek":      {"openai", "https://api.deepseek.com/v1", "DEEPSEEK_API_KEY", "DEEPSEEK_API_BASE"},
	"fireworks_ai":  {"openai", "https://api.fireworks.ai/inference/v1", "FIREWORKS_API_KEY FIREWORKS_AI_API_KEY FIREWORKSAI_API_KEY", "FIREWORKS_API_BASE"},
	"groq":          {"openai", "https://api.groq.com/openai/v1", "GROQ_API_KEY", "GROQ_API_BASE"},
	"mistral":       {"openai", "https://api.mistral.ai/v1", "MISTRAL_AZURE_API_KEY MISTRAL_API_KEY", "MISTRAL_AZURE_API_BASE"},
	"openrouter":    {"openai", "https://openrouter.ai/api/v1", "OPENROUTER_API_KEY", "OPENROUTER_API_BASE"},
	"together_ai":   {"openai", "https://api.together.xyz/v1", "TOGETHER_API_KEY TOGETHER_AI_API_KEY TOGETHERAI_API_KEY", "TOGETHER_AI_API_BASE"},
	"xai":           {"openai", "https://api.x.ai/v1", "XAI_API_KEY", "XAI_API_BASE"},
	"hosted_vllm":   {"openai", "", "HOSTED_VLLM_API_KEY", "HOSTED_VLLM_API_BASE"},
	"litellm_proxy": {"openai", "", "LITELLM_PROXY_API_KEY", "LITELLM_PROXY_API_BASE"},
	"lm_studio":     {"openai", "", "LM_STUDIO_API_KEY", "LM_STUDIO_API_BASE"},
	"ollama":        {"openai", "", "OLLAMA_API_KEY", "OLLAMA_API_BASE"},
	"ollama_chat":   {"openai", "", "OLLAMA_API_KEY", "OLLAMA_API_BASE"},
}

// providers plans providers that serve only LiteLLM's names. Deployments with the same server, priority and
// weight share one.
func (p *planner) providers() {
	p.checkPatterns()
	servers := map[*deployment]client.Provider{}
	for _, d := range p.deployments {
		if x, ok := p.server(d); ok {
			servers[d] = x
		}
	}
	var refused []string
	for _, name := range p.namesInOrder() {
		r := p.routes[name]
		group := slices.DeleteFunc(slices.Clone(r.group), func(d *deployment) bool { _, ok := servers[d]; return !ok })
		shares := p.shares(group)
		for _, d := range group {
			x := servers[d]
			x.Priority, x.Weight = shares[d].priority, shares[d].weight
			p.serve(x, d, name, r.model(d))
		}
		if len(group) == 0 {
			refused = append(refused, name)
		}
	}
	if len(p.Providers) == 0 {
		return
	}
	for _, name := range refused { // or a pattern would take their calls
		p.Providers[0].Aliases[name] = ""
	}
	if n := len(p.Providers); n > stored.MaxProviders {
		p.problem(p.config.file, "needs %d providers, and an account has at most %d; shorten model_list, or give --no-providers", n, stored.MaxProviders)
	}
	if i := slices.IndexFunc(p.deployments, func(d *deployment) bool {
		_, ok := p.routeOf(d.written)
		return !ok && !strings.Contains(d.written, "*")
	}); i >= 0 {
		p.note(p.config.file, "callers must send a model_name or an alias: LiteLLM also takes a deployment's own model, such as %.60q", p.deployments[i].written)
	}
}

// namesInOrder returns the names of the routes: those of model_list in its order, so that appending to it renames no provider.
func (p *planner) namesInOrder() (names []string) {
	rest := maps.Clone(p.routes)
	for _, d := range p.deployments {
		if _, ok := rest[d.name]; ok {
			names = append(names, d.name)
			delete(rest, d.name)
		}
	}
	return append(names, slices.Sorted(maps.Keys(rest))...)
}

func (p *planner) providerID(name string) string {
	id := name
	for n := 2; slices.ContainsFunc(p.Providers, func(x client.Provider) bool { return x.ID == id }); n++ {
		id = fmt.Sprintf("%s-%d", name, n)
	}
	return id
}

// serve makes name an alias at a provider like x. It adds one if each that is planned has the name already.
func (p *planner) serve(x client.Provider, d *deployment, name, model string) {
	likeness, _ := json.Marshal(x) // it has only strings and integers
	base := p.resolve(d.where, "base_model", cmp.Or(d.info.text("base_model"), d.params.text("base_model")))
	like := p.alike[string(likeness)]
	i := slices.IndexFunc(like, func(at int) bool {
		other := &p.Providers[at]
		return other.Aliases[name] == "" && (other.PriceAs[model] == base || !slices.Contains(slices.Collect(maps.Values(other.Aliases)), model))
	})
	if i < 0 {
		x.ID, x.Aliases, x.PriceAs = p.providerID(x.ID), map[string]string{}, map[string]string{}
		i, like, p.Providers = len(like), append(like, len(p.Providers)), append(p.Providers, x)
		p.alike[string(likeness)] = like
	}
	if p.Providers[like[i]].Aliases[name] = model; base != "" {
		p.Providers[like[i]].PriceAs[model] = base
	}
}

// leftOut says why a deployment cannot be imported, or "".
func (p *planner) leftOut(d *deployment) string {
	_, known := counterparts[d.provider]
	switch stars := strings.Count(d.model, "*"); {
	case d.blocked:
		return "it is blocked"
	case d.written == "*":
		return "no counterpart for choosing the provider by the name; list each provider, as in model_name: openai/* with model: openai/*"
	case !known:
		return fmt.Sprintf("no counterpart for the provider of %.80q", d.written)
	case d.info.text("team_id") != "":
		return "it is for one team, and a provider serves the whole account"
	case strings.Contains(d.name, "*") && !isPattern(d.name) || stars > 1 || stars == 1 && !isPattern(d.name):
		return "no counterpart for a star other than one at the end of model_name, and one in the model"
	case d.model == "":
		return "it names no model"
	case d.params["api_base"] == nil && d.params["base_url"] == nil && p.hasDefaultAddress():
		return "it has no api_base of its own, and the default one in the settings has no counterpart"
	}
	return ""
}

func (p *planner) hasDefaultAddress() bool {
	defaults := p.config.top.section("router_settings").section("default_litellm_params")
	return p.config.top.section("litellm_settings")["api_base"] != nil || defaults["api_base"] != nil || defaults["base_url"] != nil
}

// param returns a deployment's parameter, or else the first of the variables that is set.
func (p *planner) param(d *deployment, name, variables string) string {
	value := p.resolve(d.where, name, d.params.text(name))
	for variable := range strings.FieldsSeq(variables) {
		value = cmp.Or(value, p.variable(variable))
	}
	return value
}

// server returns the provider of a deployment, without aliases. Its id is LiteLLM's name for the provider.
func (p *planner) server(d *deployment) (x client.Provider, ok bool) {
	if why := p.leftOut(d); why != "" {
		p.note(d.where, "is left out: %s", why)
		return x, false
	}
	c, problems := counterparts[d.provider], len(p.Problems)
	x = client.Provider{ID: d.provider, Kind: c.kind, AliasesOnly: true, Credential: p.param(d, "api_key", c.keys)}
	x.BaseURL = cmp.Or(p.param(d, "base_url", ""), p.param(d, "aws_bedrock_runtime_endpoint", ""), p.param(d, "api_base", c.urls), c.baseURL)
	x.BaseURL = strings.TrimRight(x.BaseURL, "/")
	p.adapt(&x, d)
	p.setTranslation(&x, d)
	for _, header := range d.params.section("extra_headers").unknown(nil) {
		if x.Headers == nil {
			x.Headers = map[string]string{}
		}
		x.Headers[header] = p.resolve(d.where, "extra_headers", d.params.section("extra_headers").text(header))
	}
	if len(p.Problems) > problems {
		return x, false
	}
	if ownServer := c.kind == gateway.KindOpenAI && x.BaseURL != c.baseURL; x.Credential == "" && !ownServer {
		p.note(d.where, "is left out: its credential is neither in config.yaml nor in the environment; add it with `bursar provider set`")
		return x, false
	}
	if d.provider == "bedrock" && x.Region == "" && x.BaseURL == "" {
		p.problem(d.where, "has no region; set aws_region_name, or the environment variable AWS_REGION_NAME")
		return x, false
	}
	if x.Kind == gateway.KindOpenAI && d.provider != "openai" {
		x.PricePrefix = d.provider
	}
	check := gateway.Provider{ID: x.ID, Kind: x.Kind, BaseURL: x.BaseURL, Credential: x.Credential, Headers: x.Headers, Region: x.Region, Project: x.Project, Own: true}
	if base := p.resolve(d.where, "base_model", cmp.Or(d.info.text("base_model"), d.params.text("base_model"))); base != "" {
		check.PriceAs = map[string]string{d.model: base}
	}
	if err := check.Validate(); err != nil {
		p.problem(d.where, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	p.noteDifferences(d, &x)
	return x, true
}

// adapt adds what LiteLLM does for one provider alone.
func (p *planner) adapt(x *client.Provider, d *deployment) {
	switch d.provider {
	case "anthropic":
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/v1/messages")
	case "azure":
		x.BaseURL, _, _ = strings.Cut(x.BaseURL, azureDeployments)
	case "hosted_vllm":
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/chat/completions")
	case "mistral", "ollama", "ollama_chat":
		x.BaseURL = strings.TrimSuffix(cmp.Or(x.BaseURL, "http://localhost:11434"), "/v1") + "/v1"
	case "bedrock":
		x.Region = cmp.Or(p.param(d, "aws_region_name", ""), d.region, p.variable("AWS_REGION_NAME"), p.variable("AWS_REGION"))
		if id := p.param(d, "aws_access_key_id", "AWS_ACCESS_KEY_ID"); id != "" && x.Credential == "" {
			keys, _ := json.Marshal(map[string]string{ // it has only strings
				"type": "aws_keys", "access_key_id": id,
				"secret_access_key": p.param(d, "aws_secret_access_key", "AWS_SECRET_ACCESS_KEY"), "session_token": p.param(d, "aws_session_token", "AWS_SESSION_TOKEN"),
			})
			x.Credential = string(keys)
		}
	case "vertex_ai":
		x.Project, x.Region = p.param(d, "vertex_project", "VERTEXAI_PROJECT"), cmp.Or(p.param(d, "vertex_location", "VERTEXAI_LOCATION VERTEX_LOCATION"), "us-central1")
		if account := strings.TrimSpace(p.param(d, "vertex_credentials", "VERTEXAI_CREDENTIALS")); strings.HasPrefix(account, "{") {
			x.Credential = account
		}
	}
}

func (p *planner) noteDifferences(d *deployment, x *client.Provider) {
	isPrice := func(name string) bool { return strings.Contains(name, "cost_per_") || strings.HasSuffix(name, "_cost") }
	if unused := slices.DeleteFunc(slices.Clone(d.unknown), isPrice); len(unused) > 0 {
		p.note(d.where, "no counterpart for %s", printable(strings.Join(unused, ", ")))
	}
	if slices.ContainsFunc(d.unknown, isPrice) {
		p.note(d.where, "has its own prices, which are left out because all accounts share the price book; see `bursar prices set`")
	}
	for _, filter := range []string{"tags", "tag_regex", "region_name"} {
		if d.params[filter] != nil {
			p.note(d.where, "gets its share of all calls for its model_name, whatever its %s; give it a model_name of its own to keep them apart", filter)
		}
	}
	if d.params["rpm"] != nil || d.params["tpm"] != nil {
		p.note(d.where, "rpm and tpm only share out the calls of its model_name; they are not enforced as limits")
	}
	p.noteTranslation(d, x)
	if d.provider == "fireworks_ai" && strings.HasSuffix(d.written, "fireworks_ai/*") {
		p.note(d.where, "callers must leave accounts/fireworks/models/ out of the name")
	}
	if prefix := d.provider + "/"; d.name != "*" && isPattern(d.name) && (covers(d.name, prefix) || strings.HasPrefix(d.name, prefix)) {
		p.note(d.where, "callers must send the prefix %s, except for the models of OpenAI and Anthropic that have a built-in price", prefix)
	}
}

// noteUnpriced reports the models that LiteLLM would serve for nothing, and the gateway refuses under a hard budget.
func (p *planner) noteUnpriced() {
	limited := len(p.Budgets) > 0 || p.EndUsers != nil || slices.ContainsFunc(p.Keys, func(k Key) bool { return len(k.Budgets) > 0 })
	if !limited || len(p.Providers) == 0 {
		return
	}
	book, err := price.NewBook(builtinPrices())
	if err != nil { // a test of the catalog builds it
		return
	}
	const fix = "under a hard budget; see `bursar prices set`, or the policy setting allow_unpriced"
	for _, d := range p.deployments {
		base, _ := p.value(cmp.Or(d.info.text("base_model"), d.params.text("base_model")))
		priced := func(name string) bool { m := book.Find([]byte(name)); return m != nil && m.Entry().Priced() }
		switch {
		case p.leftOut(d) != "":
		case strings.Contains(d.model, "*"):
			p.note(d.where, "its models without a built-in price are refused %s", fix)
		case !slices.ContainsFunc([]string{base, d.provider + "/" + d.model, d.model}, priced):
			p.note(d.where, "has no built-in price, so it is refused %s", fix)
		}
	}
}
