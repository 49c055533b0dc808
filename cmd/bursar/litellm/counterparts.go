package litellm

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/preset"
)

// counterpart is how Bursar calls one of LiteLLM's providers. The facts are from LiteLLM 1.114.1, mostly get_llm_provider_logic.py.
type counterpart struct {
	kind, baseURL string // an empty baseURL is that of the preset, if there is one
	keys, urls    string // the variables in which LiteLLM looks for the API key and for the address, in its order
}

var counterparts = map[string]counterpart{
	"openai":        {"openai", "", "OPENAI_API_KEY", "OPENAI_BASE_URL OPENAI_API_BASE"},
	"anthropic":     {"anthropic", "", "ANTHROPIC_API_KEY", "ANTHROPIC_API_BASE ANTHROPIC_BASE_URL"},
	"azure":         {"azure", "", "AZURE_OPENAI_API_KEY AZURE_API_KEY", "AZURE_API_BASE"},
	"bedrock":       {"bedrock", "", "AWS_BEARER_TOKEN_BEDROCK", "AWS_BEDROCK_RUNTIME_ENDPOINT"},
	"vertex_ai":     {"vertex", "", "", "VERTEXAI_API_BASE VERTEX_API_BASE"},
	"gemini":        {"gemini", "", "GOOGLE_API_KEY GEMINI_API_KEY", "GEMINI_API_BASE"},
	"cerebras":      {"openai", "", "CEREBRAS_API_KEY", "CEREBRAS_API_BASE"},
	"deepseek":      {"openai", "", "DEEPSEEK_API_KEY", "DEEPSEEK_API_BASE"},
	"fireworks_ai":  {"openai", "", "FIREWORKS_API_KEY FIREWORKS_AI_API_KEY FIREWORKSAI_API_KEY", "FIREWORKS_API_BASE"},
	"groq":          {"openai", "", "GROQ_API_KEY", "GROQ_API_BASE"},
	"mistral":       {"openai", "", "MISTRAL_AZURE_API_KEY MISTRAL_API_KEY", "MISTRAL_AZURE_API_BASE"},
	"openrouter":    {"openai", "", "OPENROUTER_API_KEY", "OPENROUTER_API_BASE"},
	"together_ai":   {"openai", "", "TOGETHER_API_KEY TOGETHER_AI_API_KEY TOGETHERAI_API_KEY", "TOGETHER_AI_API_BASE"},
	"xai":           {"openai", "", "XAI_API_KEY", "XAI_API_BASE"},
	"hosted_vllm":   {"openai", "", "HOSTED_VLLM_API_KEY", "HOSTED_VLLM_API_BASE"},
	"litellm_proxy": {"openai", "", "LITELLM_PROXY_API_KEY", "LITELLM_PROXY_API_BASE"},
	"lm_studio":     {"openai", "", "LM_STUDIO_API_KEY", "LM_STUDIO_API_BASE"},
	"ollama":        {"openai", "", "OLLAMA_API_KEY", "OLLAMA_API_BASE"},
	"ollama_chat":   {"openai", "", "OLLAMA_API_KEY", "OLLAMA_API_BASE"},

	"bedrock_mantle": {"bedrock_mantle", "", "BEDROCK_MANTLE_API_KEY AWS_BEARER_TOKEN_BEDROCK", "BEDROCK_MANTLE_API_BASE"},

	"azure_ai":          {"openai", "", "AZURE_AI_API_KEY", "AZURE_AI_API_BASE"},
	"codestral":         {"openai", "https://codestral.mistral.ai/v1", "CODESTRAL_API_KEY", "CODESTRAL_API_BASE"},
	"deepinfra":         {"openai", "https://api.deepinfra.com/v1/openai", "DEEPINFRA_API_KEY", "DEEPINFRA_API_BASE"},
	"friendliai":        {"openai", "https://api.friendli.ai/serverless/v1", "FRIENDLIAI_API_KEY FRIENDLI_TOKEN", "FRIENDLI_API_BASE"},
	"hyperbolic":        {"openai", "https://api.hyperbolic.xyz/v1", "HYPERBOLIC_API_KEY", "HYPERBOLIC_API_BASE"},
	"lambda_ai":         {"openai", "https://api.lambda.ai/v1", "LAMBDA_API_KEY", "LAMBDA_API_BASE"},
	"llamafile":         {"openai", "", "LLAMAFILE_API_KEY", "LLAMAFILE_API_BASE"},
	"meta_llama":        {"openai", "https://api.llama.com/compat/v1", "LLAMA_API_KEY", "LLAMA_API_BASE"},
	"moonshot":          {"openai", "https://api.moonshot.ai/v1", "MOONSHOT_API_KEY", "MOONSHOT_API_BASE"},
	"nebius":            {"openai", "https://api.studio.nebius.ai/v1", "NEBIUS_API_KEY", "NEBIUS_API_BASE"},
	"nvidia_nim":        {"openai", "https://integrate.api.nvidia.com/v1", "NVIDIA_NIM_API_KEY", "NVIDIA_NIM_API_BASE"},
	"perplexity":        {"openai", "https://api.perplexity.ai", "PERPLEXITYAI_API_KEY PERPLEXITY_API_KEY", "PERPLEXITY_API_BASE"},
	"sambanova":         {"openai", "https://api.sambanova.ai/v1", "SAMBANOVA_API_KEY", "SAMBANOVA_API_BASE"},
	"vercel_ai_gateway": {"openai", "https://ai-gateway.vercel.sh/v1", "VERCEL_AI_GATEWAY_API_KEY", "VERCEL_AI_GATEWAY_API_BASE"},
	"volcengine":        {"openai", "https://ark.cn-beijing.volces.com/api/v3", "VOLCENGINE_API_KEY", "VOLCENGINE_API_BASE"},
	"dashscope":         {"openai", "https://dashscope.aliyuncs.com/compatible-mode/v1", "DASHSCOPE_API_KEY", "DASHSCOPE_API_BASE"},
	"zai":               {"openai", "https://api.z.ai/api/paas/v4", "ZAI_API_KEY", "ZAI_API_BASE"},
}

// compatibleProviders are further providers that LiteLLM calls at api_base/chat/completions with a bearer token. Their default
// addresses and variables are not known here, so a deployment needs its own api_base and api_key.
var compatibleProviders = strings.Fields(`
	abliteration aihubmix ai21_chat anyscale apertis baseten chutes crusoe custom_openai featherless_ai galadriel github gmi helicone llamagate
	nano-gpt novita nscale openai_like ovhcloud parasail poe publicai scaleway synthetic veniceai xiaomi_mimo`)

// counterpart returns how Bursar calls a deployment's provider, and whether it can.
func (d *deployment) counterpart() (counterpart, bool) {
	if slices.Contains(compatibleProviders, d.provider) {
		return counterpart{kind: gateway.KindOpenAI}, d.param("api_base") != nil && d.param("api_key") != nil
	}
	c, ok := counterparts[d.provider]
	if known := preset.Find(d.provider); !known.SelfHosted {
		c.baseURL = cmp.Or(c.baseURL, known.BaseURL)
	}
	return c, ok
}

// adapt adds what LiteLLM does for one provider alone.
func (p *planner) adapt(x *client.Provider, d *deployment) {
	if x.Kind == gateway.KindOpenAI {
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/chat/completions")
	}
	switch d.provider {
	case "anthropic":
		x.BaseURL = strings.TrimSuffix(x.BaseURL, "/v1/messages")
	case "azure":
		x.BaseURL, _, _ = strings.Cut(x.BaseURL, azureDeployments)
		p.useEntra(x, d)
	case "azure_ai":
		p.adaptFoundry(x, d)
	case "mistral", "ollama", "ollama_chat":
		x.BaseURL = strings.TrimSuffix(cmp.Or(x.BaseURL, "http://localhost:11434"), "/v1") + "/v1"
	case "bedrock":
		x.BaseURL = strings.TrimRight(cmp.Or(p.text(d.param("aws_bedrock_runtime_endpoint")), x.BaseURL), "/")
		x.Region = cmp.Or(p.text(d.param("aws_region_name")), d.region, p.textOr(nil, "AWS_REGION_NAME AWS_REGION"))
		p.signInAtAWS(x, d)
	case "bedrock_mantle":
		p.adaptMantle(x, d)
		p.signInAtAWS(x, d)
	case "vertex_ai":
		x.Project = p.textOr(d.param("vertex_project"), "VERTEXAI_PROJECT")
		x.Region = cmp.Or(p.textOr(d.param("vertex_location"), "VERTEXAI_LOCATION VERTEX_LOCATION"), "us-central1")
		x.Credential = cmp.Or(p.serviceAccount(d.param("vertex_credentials")), x.Credential)
	}
}

// structured returns a credential that has several parts, without those that are empty.
func structured(parts map[string]string) string {
	for name, value := range parts {
		if value == "" {
			delete(parts, name)
		}
	}
	text, _ := json.Marshal(parts) // strings do not fail
	return string(text)
}

// awsKeys returns the access keys among a deployment's or a guardrail's parameters, or "".
func (p *planner) awsKeys(param func(name string) *setting) string {
	id := p.textOr(param("aws_access_key_id"), "AWS_ACCESS_KEY_ID")
	if id == "" {
		return ""
	}
	role, externalID := p.awsRole(param)
	return structured(map[string]string{
		"type": "aws_keys", "access_key_id": id,
		"secret_access_key": p.textOr(param("aws_secret_access_key"), "AWS_SECRET_ACCESS_KEY"), "session_token": p.textOr(param("aws_session_token"), "AWS_SESSION_TOKEN"),
		"role_arn": role, "external_id": externalID,
	})
}

// serviceAccount returns Google's credential if the setting has it as JSON or as a mapping. It returns "" for the path of a file.
func (p *planner) serviceAccount(s *setting) string {
	if s != nil && s.members != nil {
		return structured(p.textsByName(s))
	}
	if account := strings.TrimSpace(p.textOr(s, "VERTEXAI_CREDENTIALS")); strings.HasPrefix(account, "{") {
		return account
	}
	return ""
}

// useEntra gives a provider the deployment's service principal. The deployment's own settings win over the environment's.
func (p *planner) useEntra(x *client.Provider, d *deployment) {
	hasOwnKey, hasOwnPrincipal := d.param("api_key") != nil, d.param("client_secret") != nil
	if x.Credential != "" && (hasOwnKey || !hasOwnPrincipal) {
		return
	}
	tenant, app := p.textOr(d.param("tenant_id"), "AZURE_TENANT_ID"), p.textOr(d.param("client_id"), "AZURE_CLIENT_ID")
	if secret := p.textOr(d.param("client_secret"), "AZURE_CLIENT_SECRET"); tenant != "" && app != "" && secret != "" {
		x.Credential = structured(map[string]string{
			"type": "entra", "tenant_id": tenant, "client_id": app, "client_secret": secret,
			"scope": p.textOr(d.param("azure_scope"), "AZURE_SCOPE"), "authority": p.variable("AZURE_AUTHORITY_HOST"),
		})
	} else if hasOwnPrincipal {
		p.problem(d.where, "This deployment needs all three of tenant_id, client_id and client_secret.")
	} else {
		p.useAzureIdentity(x, d)
	}
}

// mantleHost matches Mantle's own address, which has the region.
var mantleHost = regexp.MustCompile(`^https://bedrock-mantle\.([a-z0-9-]+)\.api\.aws(/|$)`)

// mantlePath matches what LiteLLM takes off the end of an address of Mantle.
var mantlePath = regexp.MustCompile(`(/openai|/anthropic)?/v1(/responses|/chat/completions|/messages)?$`)

func (p *planner) adaptMantle(x *client.Provider, d *deployment) {
	x.BaseURL = mantlePath.ReplaceAllString(x.BaseURL, "")
	usual := cmp.Or(p.textOr(nil, "BEDROCK_MANTLE_REGION AWS_REGION_NAME AWS_REGION"), "us-east-1")
	x.Region = cmp.Or(p.text(d.param("aws_region_name")), d.region, usual)
	if host := mantleHost.FindStringSubmatch(x.BaseURL); host != nil { // a signature must name the host's region
		x.Region = host[1]
	}
}

// foundryHosts end the names of Azure's resources. Any other address of azure_ai is a server for one model.
var foundryHosts = []string{".services.ai.azure.com", ".openai.azure.com", ".cognitiveservices.azure.com"}

func (p *planner) adaptFoundry(x *client.Provider, d *deployment) {
	address, err := url.Parse(x.BaseURL)
	if err != nil || address.Host == "" { // the provider's own check reports it
		return
	}
	d.atResource = slices.ContainsFunc(foundryHosts, func(end string) bool { return strings.HasSuffix(address.Hostname(), end) })
	if d.atResource {
		x.Kind, x.BaseURL = gateway.KindAzure, address.Scheme+"://"+address.Host
	} else if d.isClaude() {
		x.Kind = gateway.KindAzure
		x.BaseURL, _, _ = strings.Cut(x.BaseURL, "/anthropic")
	}
	if x.Kind == gateway.KindAzure {
		p.useEntra(x, d)
	}
}
