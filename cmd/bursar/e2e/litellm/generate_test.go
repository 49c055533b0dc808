package litellm

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
)

type object = map[string]any

// installation is a generated LiteLLM proxy, and calls to make of it.
type installation struct {
	files   map[string]any // by path; config.yaml is the main one
	env     map[string]string
	calls   []call
	written []string // the deployments' own models
	unknown []string // invented settings, which the report must name

	inConfigMap bool // the import gets the YAML files as Kubernetes has them
}

type virtualKey struct {
	Name       string   `json:"-"`
	Models     []string `json:"models"`
	TeamModels []string `json:"team_models"` // nil: it has no team
	Permission object   `json:"object_permission"`
}

type call struct {
	Model   string            `json:"model"`
	Key     virtualKey        `json:"key"`
	Headers map[string]string `json:"headers"`
	Body    object            `json:"body"`

	Responses bool   `json:"responses"` // in that API, not in Chat Completions
	Forbidden bool   `json:"forbidden"` // its text is one that the guardrail blocks
	Tool      string `json:"tool"`      // it calls this tool of the MCP server that Model names
}

const (
	blockedCustomer = "blocked"
	modeResponses   = "openai/house-reasoner" // gets that mode in its model_info
	leftOutServer   = "left-out"              // of the deployments whose provider has no counterpart
)

// The pools are small, so that names, models and servers meet.
var (
	groupNames = []string{"gpt-4o", "gpt-4o-mini", "private", "eu-chat", "Private", "openai/gpt-4o", "groq/fast", "claude-sonnet-4-5", "team/a"}
	patterns   = [][2]string{
		{"*", "openai/*"}, {"*", "hosted_vllm/llama"}, {"openai/*", "openai/*"}, {"openai/gpt-4*", "azure/gpt-4*"}, {"groq/*", "groq/*"},
		{"gpt-*", "azure/gpt-*"}, {"gpt-4o*", "openai/gpt-4o"}, {"team/*", "hosted_vllm/*"}, {"team/a*", "openai/a*"}, {"anthropic/*", "anthropic/*"},
	}
	models = []string{
		"openai/gpt-4o", "openai/gpt-4o", "azure/gpt-4o", "gpt-4o-mini", "hosted_vllm/llama", "azure/o_series/o3", "nvidia_nim/meta/llama",
		"perplexity/sonar", "deepinfra/llama", "sambanova/llama", "azure_ai/llama", "groq/meta/llama", "mistral/small", "deepseek/chat", "fireworks_ai/llama", "together_ai/llama", "xai/grok",
		"cerebras/llama", "openrouter/openai/gpt-4o", "litellm_proxy/gpt-4o", "lm_studio/llama",
	}
	responsesModels = []string{"openai/responses/gpt-5", "azure/responses/gpt-5", "openai/gpt-5-pro", "o3-pro", "azure/gpt-5.1-codex", modeResponses}
	servers         = []string{"eu", "us", "inhouse"}
	aliasNames      = []string{"fast", "smart", "gpt-4o", "team/alias"}
	otherNames      = []string{"gpt-4.1", "gpt-unknown", "o3", "openai/gpt-4.1", "openai/o3", "groq/other", "team/ab", "team/b", "anthropic/claude-opus-4-5", "claude-opus-4-5", "llama", "gpt-5-pro"}
	accessGroups    = []string{"beta", "staff"}
	// addressVariables has a provider's variables for its address, then for its key.
	addressVariables = map[string][2][]string{
		"openai": {{"OPENAI_BASE_URL", "OPENAI_API_BASE"}, {"OPENAI_API_KEY"}}, "anthropic": {{"ANTHROPIC_BASE_URL", "ANTHROPIC_API_BASE"}, {"ANTHROPIC_API_KEY"}},
		"azure": {{"AZURE_API_BASE"}, {"AZURE_API_KEY", "AZURE_OPENAI_API_KEY"}}, "hosted_vllm": {{"HOSTED_VLLM_API_BASE"}, {"HOSTED_VLLM_API_KEY"}},
		"groq": {{"GROQ_API_BASE"}, {"GROQ_API_KEY"}}, "mistral": {{"MISTRAL_AZURE_API_BASE"}, {"MISTRAL_API_KEY", "MISTRAL_AZURE_API_KEY"}},
		"deepseek": {{"DEEPSEEK_API_BASE"}, {"DEEPSEEK_API_KEY"}}, "fireworks_ai": {{"FIREWORKS_API_BASE"}, {"FIREWORKS_API_KEY", "FIREWORKS_AI_API_KEY"}},
		"together_ai": {{"TOGETHER_AI_API_BASE"}, {"TOGETHERAI_API_KEY", "TOGETHER_API_KEY"}}, "xai": {{"XAI_API_BASE"}, {"XAI_API_KEY"}},
		"cerebras": {{"CEREBRAS_API_BASE"}, {"CEREBRAS_API_KEY"}}, "openrouter": {{"OPENROUTER_API_BASE"}, {"OPENROUTER_API_KEY"}},
		"litellm_proxy": {{"LITELLM_PROXY_API_BASE"}, {"LITELLM_PROXY_API_KEY"}}, "lm_studio": {{"LM_STUDIO_API_BASE"}, {"LM_STUDIO_API_KEY"}},
		"nvidia_nim": {{"NVIDIA_NIM_API_BASE"}, {"NVIDIA_NIM_API_KEY"}}, "perplexity": {{"PERPLEXITY_API_BASE"}, {"PERPLEXITY_API_KEY", "PERPLEXITYAI_API_KEY"}},
		"deepinfra": {{"DEEPINFRA_API_BASE"}, {"DEEPINFRA_API_KEY"}}, "sambanova": {{"SAMBANOVA_API_BASE"}, {"SAMBANOVA_API_KEY"}},
		"azure_ai": {{"AZURE_AI_API_BASE"}, {"AZURE_AI_API_KEY"}},
	}
)

type generator struct {
	*rand.Rand
	installation
	mock        string // its URL
	deployments []any
	names       []string // that the configuration has, without patterns
	variables   map[string]string
	mcpNames    []string // by which a permission may name an MCP server
	mcpIDs      []string
}

func pick[T any](g *generator, from []T) T { return from[g.IntN(len(from))] }

// some returns up to most different items.
func some[T any](g *generator, from []T, most int) []T {
	all := slices.Clone(from)
	g.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:g.IntN(min(most, len(all))+1)]
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// generate returns the installation of a seed. Every address in it is the mock's.
func generate(seed uint64, mock string) installation {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), mock: mock, variables: map[string]string{}}
	g.env = map[string]string{"LITELLM_ENVIRONMENT": "production"}
	g.deploy("base", "openai/gpt-4o", object{}, object{})
	g.names = []string{"base"}
	for _, name := range some(g, groupNames, 4) {
		g.group(name, "")
		g.names = append(g.names, name)
	}
	for _, name := range singleNames {
		params := object{}
		model := pick(g, pick(g, [][]string{models, models, responsesModels}))
		if slices.Contains(models, model) && g.oneIn(6) {
			params["use_chat_completions_api"] = true
		}
		g.deploy(name, model, params, object{})
	}
	used := map[string]bool{}
	for _, p := range some(g, patterns, 3) {
		if !used[p[0]] {
			used[p[0]] = true
			g.group(p[0], p[1])
			if p[0] == "openai/*" {
				g.names = append(g.names, "openai/o3-pro")
			}
		}
	}
	g.Shuffle(len(g.deployments), func(i, j int) { g.deployments[i], g.deployments[j] = g.deployments[j], g.deployments[i] })
	g.configure()
	g.addServices()
	g.export(seed)
	g.inConfigMap = g.oneIn(3)
	return g.installation
}

// indirect returns a value, or sometimes a reference to a variable that has it.
func (g *generator) indirect(value string) string {
	if !g.oneIn(6) {
		return value
	}
	name := fmt.Sprint("VALUE_", len(g.env))
	g.env[name] = value
	return "os.environ/" + name
}

// group adds the deployments of one name. All of them speak one API: the gateway tries those that need no translation first.
func (g *generator) group(name, model string) {
	if model == "" && g.oneIn(8) {
		model = "anthropic/claude-sonnet-4-5"
	}
	pool := pick(g, [][]string{models, models, models, responsesModels})
	plain, metric := g.oneIn(3), pick(g, []string{"weight", "weight", "rpm", "tpm"})
	for range pick(g, []int{1, 1, 1, 2, 2, 3}) {
		params, info, own := object{}, object{}, model
		if own == "" {
			own = pick(g, pool)
		}
		switch {
		case plain && g.oneIn(3) && !strings.HasPrefix(own, "anthropic/"):
			own = "empower/llama"
		case plain && g.oneIn(5):
			info["blocked"] = true
		case plain && g.oneIn(5):
			info["supported_environments"] = []string{pick(g, []string{"production", "staging"})}
		case !plain:
			if g.oneIn(2) {
				pick(g, []object{params, params, info})["order"] = g.IntN(3)
			}
			if !g.oneIn(3) {
				params[pick(g, []string{metric, metric, metric, "rpm"})] = g.IntN(4) * 100_000
			}
		}
		if g.oneIn(3) {
			info["access_groups"] = []string{pick(g, accessGroups)}
		}
		if g.oneIn(10) && model == "" {
			info["id"] = fmt.Sprint("deployment-", len(g.deployments))
			g.names = append(g.names, info["id"].(string))
		}
		g.deploy(name, own, params, info)
	}
}

// deploy adds a deployment, with one of the ways to say where it is.
func (g *generator) deploy(name, model string, params, info object) {
	provider, bare, prefixed := strings.Cut(model, "/")
	if !prefixed {
		provider = "openai"
	}
	server := pick(g, servers)
	switch variables, known := addressVariables[provider]; {
	case !known:
		params["api_base"], params["api_key"] = g.mock+"/"+leftOutServer, "key"
	case g.oneIn(8):
		for i, prefix := range []string{g.mock + "/", "key-"} {
			for _, variable := range append(some(g, variables[i], 1), pick(g, variables[i])) {
				g.variables[variable] = prefix + variable
			}
		}
	case g.oneIn(10):
		params["litellm_credential_name"] = "shared"
	case provider == "openai" && g.oneIn(10) && !slices.Contains(singleNames, name): // LiteLLM ignores base_url in a call of Responses
		params["base_url"], params["api_key"] = g.mock+"/"+server, "key-"+server
	case provider == "azure" && !strings.Contains(bare, "/") && g.oneIn(5):
		params["api_base"], params["api_key"] = g.mock+"/"+server+"/openai/deployments/named", "key-"+server
	default:
		params["api_base"], params["api_key"] = g.indirect(g.mock+"/"+server), g.indirect("key-"+server)
	}
	if provider == "hosted_vllm" && bare == "llama" && g.oneIn(3) {
		model, params["custom_llm_provider"] = bare, provider
	}
	if model == modeResponses {
		info["mode"] = g.indirect("responses")
	}
	if g.oneIn(5) {
		params["guardrails"] = []string{guardrailName}
	}
	params["model"], g.written = g.indirect(model), append(g.written, model)
	if name == "base" {
		pick(g, []object{params, info})[g.invent()] = 1
	}
	g.deployments = append(g.deployments, object{"model_name": g.indirect(name), "litellm_params": params, "model_info": info})
}

func (g *generator) invent() string {
	g.unknown = append(g.unknown, fmt.Sprint("invented_", len(g.unknown)))
	return g.unknown[len(g.unknown)-1]
}

// configure spreads the deployments and settings over a main file and its includes.
func (g *generator) configure() {
	main := object{
		"general_settings": object{g.invent(): true},
		"credential_list":  []any{object{"credential_name": "shared", "credential_info": object{}, "credential_values": object{"api_base": g.mock + "/shared", "api_key": "key-shared"}}},
	}
	g.files = map[string]any{"config.yaml": main}
	parts, targets := []object{main}, slices.Concat(g.names, g.names, otherNames[:4], aliasNames[:1])
	for _, name := range some(g, []string{"a.yaml", "b.yaml", "c.yaml"}, 3) {
		part, from := object{"model_list": []any{}}, pick(g, parts)
		includes, _ := from["include"].([]string)
		from["include"], g.files[name], parts = append(includes, name), part, append(parts, part)
	}
	for _, d := range g.deployments {
		part := pick(g, parts)
		list, _ := part["model_list"].([]any)
		part["model_list"] = append(list, d)
	}
	aliases := func(most int) object {
		all := object{}
		for _, alias := range some(g, aliasNames, most) {
			if target := pick(g, targets); target != alias && !strings.HasPrefix(target, "deployment-") {
				all[alias], g.names = target, append(g.names, alias)
			}
		}
		return all
	}
	for _, part := range parts {
		if g.oneIn(2) {
			part["router_settings"] = object{"model_group_alias": aliases(2)}
		}
		if g.oneIn(4) {
			part["litellm_settings"] = pick(g, []object{{"max_budget": 50 * (1 + g.IntN(9)), "budget_duration": "30d"}, {"model_alias_map": aliases(1)}})
		}
	}
	inFile := object{}
	for _, name := range slices.Sorted(maps.Keys(g.variables)) {
		if g.env[name] = g.variables[name]; g.oneIn(4) {
			g.env[name], inFile[name] = g.mock+"/overridden", g.variables[name]
		}
	}
	main["environment_variables"] = inFile
}

// export adds the keys, their teams, a blocked customer, and the calls.
func (g *generator) export(seed uint64) {
	grants := slices.Concat(g.names, g.names, accessGroups, accessGroups, []string{"openai/*", "gpt-*", "team/*", "groq/*", "team/ab", "gpt-4.1", "all-team-models"})
	keys, rows, teams := []virtualKey{}, []any{}, []any{}
	for i := range 3 {
		k := virtualKey{Name: fmt.Sprintf("key-%d-%d", seed, i), Models: []string{}}
		row := object{"token": fmt.Sprintf("%x", sha256.Sum256([]byte(secretOf(k.Name)))), "key_alias": k.Name}
		if i == 0 {
			row[g.invent()] = true
		} else {
			k.Models = append(some(g, grants, 2), pick(g, grants))
		}
		if i == 2 {
			k.TeamModels, row["team_id"] = some(g, grants, 3), k.Name
			teams = append(teams, object{"team_id": k.Name, "models": k.TeamModels, "team_memberships": []any{}})
		}
		if i == 1 {
			k.Permission = g.permission()
			row["object_permission"] = k.Permission
		}
		row["models"] = k.Models
		keys, rows = append(keys, k), append(rows, row)
	}
	g.files["keys.json"], g.files["teams.json"] = object{"keys": rows}, teams
	g.files["customers.json"] = []any{object{"user_id": blockedCustomer, "blocked": true}}

	names := slices.Compact(slices.Sorted(slices.Values(slices.Concat(g.names, some(g, otherNames, 5), some(g, g.written, 1)))))
	for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.Contains(name, "*") }) {
		for _, k := range []virtualKey{keys[0], keys[1+g.IntN(2)]} {
			g.calls = append(g.calls, newCall(name, k))
		}
	}
	g.calls = append(g.calls, g.customerCall(keys[0]))
	g.addServiceCalls(keys[:2])
}

func newCall(model string, k virtualKey) call {
	return call{Model: model, Key: k, Headers: map[string]string{}, Body: object{}}
}

// customerCall names customers in several of LiteLLM's ways at once, so that their order matters.
func (g *generator) customerCall(k virtualKey) call {
	c := newCall("base", k)
	for _, way := range some(g, []string{"x-litellm-customer-id", "x-litellm-end-user-id", "user", "safety_identifier", "metadata", "litellm_metadata"}, 3) {
		switch id := pick(g, []string{blockedCustomer, " " + blockedCustomer, "other", ""}); way {
		case "user", "safety_identifier":
			c.Body[way] = id
		case "metadata":
			c.Body[way] = object{"user_id": id}
		case "litellm_metadata":
			c.Body[way] = pick(g, []any{object{"user": id}, fmt.Sprintf(`{"user":%q}`, id)})
		default:
			c.Headers[way] = id
		}
	}
	return c
}
