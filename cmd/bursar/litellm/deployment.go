package litellm

import (
	"cmp"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// deployment is an item of model_list.
type deployment struct {
	where        string
	name         string // that clients send; deployments of one name are a group
	params, info section
	id           string // model_info.id, which clients may send in place of name
	written      string // litellm_params.model
	provider     string // in LiteLLM's terms; empty: unknown
	model        string // the provider's name for the model
	region       string // that written names
	blocked      bool
	unknown      []string // the settings that have no counterpart
}

// inAccessGroup reports whether a list of models has one of the deployment's access groups.
func (d *deployment) inAccessGroup(listed ...string) bool {
	return slices.ContainsFunc(listed, func(item string) bool { return slices.Contains(d.info.list("access_groups"), any(item)) })
}

// The settings of a deployment that are imported, or that only describe it.
var (
	usedFields = []string{"model_name", "litellm_params", "model_info", "rpm", "tpm"}
	usedParams = []string{
		"model", "custom_llm_provider", "api_base", "base_url", "api_key", "extra_headers", "litellm_credential_name", "weight", "order", "rpm", "tpm",
		"base_model", "aws_region_name", "aws_access_key_id", "aws_secret_access_key", "aws_session_token", "aws_bedrock_runtime_endpoint",
		"vertex_project", "vertex_location", "vertex_credentials",
	}
	usedInfo = []string{"id", "base_model", "access_groups", "order", "blocked", "supported_environments", "team_id", "mode", "description"}
)

// readDeployments reads the items of model_list that LiteLLM loads.
func (p *planner) readDeployments() {
	for _, item := range p.config.items {
		s := item.fields
		d := &deployment{where: place(item.file, "model_list", item.n, s.text("model_name")), params: p.params(s), info: s.section("model_info")}
		problems := len(p.Problems)
		d.name, d.written = p.resolve(d.where, "model_name", s.text("model_name")), p.resolve(d.where, "model", d.params.text("model"))
		if len(p.Problems) == problems && (d.name == "" || d.written == "") {
			p.problem(d.where, "needs model_name and litellm_params.model")
		}
		if len(p.Problems) > problems || !p.isLoaded(d) {
			continue
		}
		d.id = p.resolve(d.where, "id", d.info.text("id"))
		d.blocked = slices.Contains([]string{"true", "yes", "on", "1"}, strings.ToLower(p.resolve(d.where, "blocked", d.info.text("blocked"))))
		d.unknown = slices.Concat(s.unknown(usedFields), d.params.unknown(usedParams))
		for _, name := range d.info.unknown(usedInfo) {
			d.unknown = append(d.unknown, "model_info."+name)
		}
		p.split(d)
		p.deployments = append(p.deployments, d)
	}
}

// params returns an item's litellm_params together with the item of credential_list that they name.
func (p *planner) params(item section) section {
	params, own := section{}, item.section("litellm_params")
	credential, _ := p.value(own.text("litellm_credential_name"))
	for _, listed := range p.config.top.list("credential_list") {
		if fields, _ := listed.(map[string]any); credential != "" && section(fields).text("credential_name") == credential {
			maps.Copy(params, section(fields).section("credential_values"))
		}
	}
	for _, name := range []string{"rpm", "tpm"} {
		params[name] = item[name]
	}
	for _, name := range own.unknown(nil) {
		params[name] = own[name]
	}
	return params
}

func (p *planner) isLoaded(d *deployment) bool {
	if d.info["supported_environments"] == nil {
		return true
	}
	environment := p.resolve(d.where, "supported_environments", "os.environ/LITELLM_ENVIRONMENT")
	return slices.Contains(d.info.list("supported_environments"), any(environment))
}

// routePrefixes choose one of a provider's APIs in LiteLLM, and are not sent.
var routePrefixes = map[string][]string{
	"openai":  {"responses/"},
	"azure":   {"responses/", "o_series/", "gpt5_series/"},
	"xai":     {"responses/"},
	"bedrock": {"converse/", "converse_like/", "invoke/"},
}

var awsRegion = regexp.MustCompile(`^[a-z]{2}(-gov)?-[a-z]+-[0-9]$`)

// split finds a deployment's provider, and that provider's name for the model.
func (p *planner) split(d *deployment) {
	if d.provider = p.resolve(d.where, "custom_llm_provider", d.params.text("custom_llm_provider")); d.provider != "" {
		d.model = strings.TrimPrefix(d.written, d.provider+"/")
	} else if provider, model, ok := strings.Cut(d.written, "/"); ok {
		d.provider, d.model = provider, model
	} else {
		d.provider, d.model = makerOf(d.written), d.written
	}
	for before := ""; before != d.model; {
		before = d.model
		for _, prefix := range routePrefixes[d.provider] {
			d.model = strings.TrimPrefix(d.model, prefix)
		}
		if region, model, ok := strings.Cut(d.model, "/"); ok && d.provider == "bedrock" && awsRegion.MatchString(region) {
			d.region, d.model = region, model
		}
	}
	if d.provider == "fireworks_ai" && !strings.HasPrefix(d.model, "accounts/") && !strings.Contains(d.model, "#") {
		d.model = "accounts/fireworks/models/" + d.model
	}
	address, _ := p.value(d.params.text("api_base"))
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

// number returns a deployment's setting, or otherwise if it has none.
func (p *planner) number(d *deployment, name, text string, otherwise float64) float64 {
	if text = p.resolve(d.where, name, text); text == "" {
		return otherwise
	}
	n, err := strconv.ParseFloat(strings.ReplaceAll(text, "_", ""), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) || n < 0 && name != "order" {
		p.problem(d.where, "%s must be a number, 0 or more", name)
		return otherwise
	}
	return n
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
		order := p.number(d, "order", cmp.Or(d.params.text("order"), d.info.text("order")), math.Inf(1))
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
				} else if w := p.number(d, metric, d.params.text(metric), 0); w > 0 {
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
