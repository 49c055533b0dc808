package litellm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/client/gateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

// counterpart is how Bursar calls one of LiteLLM's providers.
type counterpart struct {
	kind, baseURL string
	variable      string // in which LiteLLM looks for the API key
}

var counterparts = map[string]counterpart{
	"openai":       {"openai", "https://api.openai.com/v1", "OPENAI_API_KEY"},
	"anthropic":    {"anthropic", "https://api.anthropic.com", "ANTHROPIC_API_KEY"},
	"azure":        {"azure", "", "AZURE_API_KEY"},
	"bedrock":      {"bedrock", "", "AWS_BEARER_TOKEN_BEDROCK"},
	"vertex_ai":    {"vertex", "", ""},
	"gemini":       {"gemini", "", "GEMINI_API_KEY"},
	"cerebras":     {"openai", "https://api.cerebras.ai/v1", "CEREBRAS_API_KEY"},
	"deepseek":     {"openai", "https://api.deepseek.com/v1", "DEEPSEEK_API_KEY"},
	"fireworks_ai": {"openai", "https://api.fireworks.ai/inference/v1", "FIREWORKS_AI_API_KEY"},
	"groq":         {"openai", "https://api.groq.com/openai/v1", "GROQ_API_KEY"},
	"mistral":      {"openai", "https://api.mistral.ai/v1", "MISTRAL_API_KEY"},
	"openrouter":   {"openai", "https://openrouter.ai/api/v1", "OPENROUTER_API_KEY"},
	"together_ai":  {"openai", "https://api.together.xyz/v1", "TOGETHERAI_API_KEY"},
	"xai":          {"openai", "https://api.x.ai/v1", "XAI_API_KEY"},
	"hosted_vllm":  {"openai", "", ""},
	"ollama":       {"openai", "", ""},
	"ollama_chat":  {"openai", "", ""},
}

// usedParams are the litellm_params that a provider is made from.
var usedParams = []string{
	"model", "custom_llm_provider", "api_base", "api_key", "extra_headers", "litellm_credential_name", "weight", "order", "base_model",
	"aws_region_name", "aws_access_key_id", "aws_secret_access_key", "aws_session_token", "vertex_project", "vertex_location", "vertex_credentials",
}

// providers makes one provider of the deployments that differ only in their models.
func (p *planner) providers() {
	c := &p.export.config
	servers := []string{} // what the deployments of p.Providers[i] have in common
	for i := range c.deployments {
		d := &c.deployments[i]
		x, ok := p.provider(d)
		if !ok {
			continue
		}
		server, _ := json.Marshal(x) // it has only strings and integers
		_, model := d.split()
		at := 0
		for ; at < len(servers); at++ {
			taken := func(name string) bool { return cmp.Or(p.Providers[at].Aliases[name], model) != model }
			if servers[at] == string(server) && !slices.ContainsFunc(c.names(d), taken) {
				break
			}
		}
		if at == len(servers) {
			x.ID, x.Aliases, x.PriceAs = p.providerID(x.ID), map[string]string{}, map[string]string{}
			servers, p.Providers = append(servers, string(server)), append(p.Providers, x)
		}
		p.serve(&p.Providers[at], d)
	}
	if n := len(p.Providers); n > stored.MaxProviders {
		p.problem(c.file, "needs %d providers, and an account has at most %d; shorten model_list, or give --no-providers", n, stored.MaxProviders)
	}
}

func (p *planner) providerID(name string) string {
	id := name
	for n := 2; slices.ContainsFunc(p.Providers, func(x client.Provider) bool { return x.ID == id }); n++ {
		id = fmt.Sprintf("%s-%d", name, n)
	}
	return id
}

// serve adds a deployment's model to its provider.
func (p *planner) serve(x *client.Provider, d *deployment) {
	provider, model := d.split()
	if !slices.Contains(x.Models, model) {
		x.Models = append(x.Models, model)
	}
	for _, name := range p.export.config.names(d) {
		switch {
		case name == model:
		case strings.Contains(name+model, "*"):
			p.note(d.where, "no counterpart for renaming by pattern: callers must send the provider's own model names")
		default:
			x.Aliases[name] = model
		}
	}
	if base := cmp.Or(d.info.text("base_model"), d.params.text("base_model")); base != "" {
		x.PriceAs[model] = base
	} else if x.Kind == gateway.KindOpenAI && provider != "openai" {
		x.PricePrefix = provider
	}
	if err := (&gateway.Provider{
		ID: x.ID, Kind: x.Kind, BaseURL: x.BaseURL, Credential: x.Credential, Models: x.Models, Aliases: x.Aliases, Headers: x.Headers,
		PriceAs: x.PriceAs, PricePrefix: x.PricePrefix, Weight: x.Weight, Region: x.Region, Project: x.Project, Own: true,
	}).Validate(); err != nil {
		p.problem(d.where, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
}

// provider returns the server of a deployment, without models. Its id is LiteLLM's name for the provider.
func (p *planner) provider(d *deployment) (x client.Provider, ok bool) {
	name, _ := d.split()
	c, known := counterparts[name]
	switch {
	case !known:
		p.note(d.where, "is left out: no counterpart for the provider of %.80q", d.params.text("model"))
		return x, false
	case d.info.text("team_id") != "":
		p.note(d.where, "is left out: it is for one team, and a provider serves the whole account")
		return x, false
	}
	params := p.params(d)
	get := func(param, variable string) string {
		return cmp.Or(p.resolve(d.where, param, params.text(param)), p.variable(variable))
	}
	problems := len(p.Problems)
	x = client.Provider{ID: name, Kind: c.kind, BaseURL: strings.TrimRight(cmp.Or(get("api_base", strings.ToUpper(name)+"_API_BASE"), c.baseURL), "/")}
	x.Credential = get("api_key", c.variable)
	switch name {
	case "anthropic":
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/v1/messages")
	case "ollama", "ollama_chat":
		x.BaseURL = strings.TrimSuffix(cmp.Or(x.BaseURL, "http://localhost:11434"), "/v1") + "/v1"
	case "bedrock":
		x.Region = cmp.Or(get("aws_region_name", "AWS_REGION_NAME"), p.variable("AWS_REGION"))
		if id := get("aws_access_key_id", "AWS_ACCESS_KEY_ID"); id != "" && x.Credential == "" {
			keys, _ := json.Marshal(map[string]string{ // it has only strings
				"type": "aws_keys", "access_key_id": id,
				"secret_access_key": get("aws_secret_access_key", "AWS_SECRET_ACCESS_KEY"), "session_token": get("aws_session_token", "AWS_SESSION_TOKEN"),
			})
			x.Credential = string(keys)
		}
	case "vertex_ai":
		x.Project, x.Region = get("vertex_project", "VERTEXAI_PROJECT"), cmp.Or(get("vertex_location", "VERTEXAI_LOCATION"), "us-central1")
		if account := strings.TrimSpace(get("vertex_credentials", "VERTEXAI_CREDENTIALS")); strings.HasPrefix(account, "{") {
			x.Credential = account
		}
	}
	if len(p.Problems) > problems {
		return x, false
	}
	if ownServer := c.kind == gateway.KindOpenAI && x.BaseURL != c.baseURL; x.Credential == "" && !ownServer {
		p.note(d.where, "is left out: its credential is neither in config.yaml nor in the environment; add it with `bursar provider set`")
		return x, false
	}
	for _, header := range slices.Sorted(maps.Keys(params.section("extra_headers"))) {
		if x.Headers == nil {
			x.Headers = map[string]string{}
		}
		x.Headers[header] = p.resolve(d.where, "extra_headers", params.section("extra_headers").text(header))
	}
	x.Weight, x.Priority = p.whole(d, "weight", 1), p.whole(d, "order", 0)
	p.noteDifferences(d, &x)
	return x, true
}

// params returns a deployment's litellm_params together with the item of credential_list that they name.
func (p *planner) params(d *deployment) section {
	params := section{}
	for _, item := range p.export.config.top.list("credential_list") {
		if fields, _ := item.(map[string]any); section(fields).text("credential_name") == d.params.text("litellm_credential_name") {
			maps.Copy(params, section(fields).section("credential_values"))
		}
	}
	maps.Copy(params, d.params)
	return params
}

func (p *planner) whole(d *deployment, param string, otherwise int) int {
	text := d.params.text(param)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		p.note(d.where, "%s is not a whole number, and is left out", param)
		return otherwise
	}
	return n
}

func (p *planner) noteDifferences(d *deployment, x *client.Provider) {
	var unused []string
	priced := false
	for _, param := range slices.Sorted(maps.Keys(d.params)) {
		if strings.Contains(param, "cost_per_") {
			priced = true
		} else if !slices.Contains(usedParams, param) {
			unused = append(unused, displayName(param))
		}
	}
	if len(unused) > 0 {
		p.note(d.where, "no counterpart for %s", strings.Join(unused, ", "))
	}
	if priced || d.info["input_cost_per_token"] != nil || d.info["output_cost_per_token"] != nil {
		p.note(d.where, "has its own prices, which are left out because all accounts share the price book; see `bursar prices set`")
	}
	if x.Kind == gateway.KindAnthropic || x.Kind == "bedrock" || x.Kind == "vertex" {
		p.note(d.where, "callers must use this provider's own API: the gateway does not translate from OpenAI's")
	}
}
