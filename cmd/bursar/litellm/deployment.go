package litellm

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
)

// deployment is an item of model_list.
type deployment struct {
	where            string
	item, info       *setting
	credential       *setting // the credential_values of the item of credential_list that it names
	lacksCredential  bool     // credential_list has no such item
	name             string   // that clients send; deployments of one name are a group
	id               string   // model_info.id, which clients may send in place of name
	written          string   // litellm_params.model
	provider         string   // in LiteLLM's terms; empty: unknown
	model            string   // the provider's name for the model
	prefixes         []string // the routePrefixes in written
	region           string   // that written names
	baseModel        string   // the entry of the price book
	ownPrices        string   // the entry that is made of the prices that it states; empty: it states none
	accessGroups     []string
	guardrails       []string // LiteLLM's names, of its whole group
	blocked, forTeam bool

	toResponses, toChat bool // LiteLLM bridges calls of the other API to this one
	atResource          bool // of azure_ai: its address is a resource of Azure, which has both APIs
}

// param returns one of the deployment's litellm_params, or of its credential's values.
func (d *deployment) param(name string) *setting {
	own, shared := d.item.get("litellm_params", name), d.credential.get(name)
	if name == "rpm" || name == "tpm" {
		shared = d.item.get(name)
	}
	return firstOf(own, shared)
}

// inAccessGroup reports whether a list of models has one of the deployment's access groups.
func (d *deployment) inAccessGroup(listed ...string) bool {
	return slices.ContainsFunc(listed, func(item string) bool { return slices.Contains(d.accessGroups, item) })
}

// readDeployments reads the items of model_list that LiteLLM loads.
func (p *planner) readDeployments() {
	credentials := p.listed("credential_list", "credential_name")
	named := map[*setting]bool{}
	for _, item := range p.listed("model_list", "model_name") {
		d := &deployment{where: item.where, item: item, info: item.get("model_info")}
		problems := len(p.Problems)
		if name := p.text(d.param("litellm_credential_name")); name != "" {
			i := slices.IndexFunc(credentials, func(c *setting) bool { return p.text(c.get("credential_name")) == name })
			if d.lacksCredential = i < 0; !d.lacksCredential {
				d.credential, named[credentials[i]] = credentials[i].get("credential_values"), true
			}
		}
		d.name, d.written = p.text(item.get("model_name")), p.text(d.param("model"))
		if len(p.Problems) == problems && (d.name == "" || d.written == "") {
			p.problem(d.where, "This deployment needs both model_name and litellm_params.model.")
		}
		if len(p.Problems) > problems || !p.isLoaded(d) {
			dismiss(item)
			continue
		}
		d.id, d.accessGroups = p.text(d.info.get("id")), p.texts(d.info.get("access_groups"))
		d.blocked, d.forTeam = p.flag(d.info.get("blocked"), false), p.text(d.info.get("team_id")) != ""
		d.baseModel = cmp.Or(p.text(d.info.get("base_model")), p.text(d.param("base_model")))
		dismiss(d.info.get("description"))
		p.split(d)
		p.deployments = append(p.deployments, d)
	}
	for _, c := range credentials {
		if dismiss(c.get("credential_info")); !named[c] || p.NoProviders { // neither decides a call
			dismiss(c)
		}
	}
}

func (p *planner) isLoaded(d *deployment) bool {
	supported := d.info.get("supported_environments")
	if supported == nil {
		return true
	}
	environment := p.variable("LITELLM_ENVIRONMENT")
	if environment == "" {
		p.wrong(supported, ` needs the environment variable "LITELLM_ENVIRONMENT", which is not set. Run the import with LiteLLM's environment variables.`)
	}
	return slices.Contains(p.texts(supported), environment)
}

// routePrefixes choose one of a provider's APIs in LiteLLM, and are not sent.
var routePrefixes = map[string][]string{
	"openai":  {"responses/", "chat_completions/"},
	"azure":   {"responses/", "o_series/", "gpt5_series/"},
	"xai":     {"responses/"},
	"bedrock": {"converse/", "converse_like/", "invoke/"},
}

var awsRegion = regexp.MustCompile(`^[a-z]{2}(-gov)?-[a-z]+-[0-9]$`)

// split finds a deployment's provider, and that provider's name for the model.
func (p *planner) split(d *deployment) {
	if d.provider = p.text(d.param("custom_llm_provider")); d.provider != "" {
		d.model = strings.TrimPrefix(d.written, d.provider+"/")
	} else if provider, model, ok := strings.Cut(d.written, "/"); ok {
		d.provider, d.model = provider, model
	} else {
		d.provider, d.model = makerOf(d.written), d.written
	}
	if model, ok := strings.CutPrefix(d.model, "mantle/"); ok && d.provider == "bedrock" {
		d.provider = "bedrock_mantle"
		d.model = model
	}
	for before := ""; before != d.model; {
		before = d.model
		for _, prefix := range routePrefixes[d.provider] {
			if rest, ok := strings.CutPrefix(d.model, prefix); ok {
				d.model, d.prefixes = rest, append(d.prefixes, prefix)
			}
		}
		if region, model, ok := strings.Cut(d.model, "/"); ok && strings.HasPrefix(d.provider, "bedrock") && awsRegion.MatchString(region) {
			d.region, d.model = region, model
		}
	}
	if d.provider == "fireworks_ai" && !strings.HasPrefix(d.model, "accounts/") && !strings.Contains(d.model, "#") {
		d.model = "accounts/fireworks/models/" + d.model
	}
	address := d.param("api_base").written() // a variable that is not set matters only if providers are imported
	if name, ok := d.param("api_base").variableName(); ok {
		address = p.variable(name)
	}
	if _, path, ok := strings.Cut(address, azureDeployments); ok && d.provider == "azure" { // the address wins
		named, _, _ := strings.Cut(path, "/")
		d.model = cmp.Or(named, d.model)
	}
}

const azureDeployments = "/openai/deployments/"

// makerOf returns the provider that LiteLLM takes for a model without a prefix, or "".
func makerOf(model string) string {
	for _, usual := range []string{"gpt-", "chatgpt-", "o1", "o3", "o4", "ft:gpt-", "text-embedding-3", "text-embedding-ada", "dall-e", "whisper", "tts-"} {
		if strings.HasPrefix(model, usual) {
			return "openai"
		}
	}
	if strings.HasPrefix(model, "claude-") {
		return "anthropic"
	}
	return ""
}

// share is where a deployment stands in its group, as a provider's priority and weight.
type share struct{ priority, weight int }

const maxWeight = 1000

// shares translates LiteLLM's choice within a group. The lowest order is used first, and no order last. Within an
// order, calls are shared by the first of weight, rpm and tpm that any deployment has. One that has none of it, or
// 0, is used only when the others fail, and so gets the next priority.
func (p *planner) shares(group []*deployment) map[*deployment]share {
	byOrder := map[float64][]*deployment{}
	for _, d := range group {
		order, ok := p.number(firstOf(d.param("order"), d.info.get("order")), math.Inf(-1))
		if !ok {
			order = math.Inf(1)
		}
		byOrder[order] = append(byOrder[order], d)
	}
	all, priority := map[*deployment]share{}, 0
	for _, order := range slices.Sorted(maps.Keys(byOrder)) {
		left := byOrder[order]
		for _, metric := range []string{"weight", "rpm", "tpm", ""} {
			weights := map[*deployment]float64{}
			for _, d := range left {
				if metric == "" {
					weights[d] = 1
				} else if w, _ := p.number(d.param(metric), 0); w > 0 {
					weights[d] = w
				}
			}
			if len(weights) == 0 {
				continue
			}
			for d, weight := range wholeWeights(weights) {
				all[d] = share{priority, weight}
			}
			left = slices.DeleteFunc(left, func(d *deployment) bool { return weights[d] > 0 })
			priority++
		}
	}
	return all
}

// wholeWeights returns the smallest whole numbers up to maxWeight that are in proportion to weights, or nearly so.
func wholeWeights(weights map[*deployment]float64) map[*deployment]int {
	largest, whole := slices.Max(slices.Collect(maps.Values(weights))), map[*deployment]int{}
	for top, exact := 1, false; top <= maxWeight && !exact; top++ {
		exact = true
		for d, weight := range weights {
			scaled := weight / largest * float64(top)
			whole[d] = max(1, int(math.Round(scaled)))
			exact = exact && math.Abs(scaled-float64(whole[d])) < 1e-9
		}
	}
	return whole
}

// isSelfHosted reports whether the deployment's provider is a server that people run themselves.
func (d *deployment) isSelfHosted() bool {
	return slices.Contains([]string{"hosted_vllm", "llamafile", "lm_studio", "ollama", "ollama_chat"}, d.provider)
}
