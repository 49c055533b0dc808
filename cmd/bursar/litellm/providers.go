package litellm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// providers plans providers that serve only LiteLLM's names. Deployments with the same server, APIs,
// guardrails, priority and weight share one.
func (p *planner) providers() {
	p.checkPatterns()
	p.readModelGuardrails()
	servers := map[*deployment]client.Provider{}
	for _, d := range p.deployments {
		if x, ok := p.server(d); ok {
			servers[d] = x
		}
	}
	var refused []string
	routes := p.bridgedNames()
	names := append(p.namesInOrder(), sorting.Keys(routes)...)
	maps.Copy(routes, p.routes)
	for _, name := range names {
		r := routes[name]
		group := served(r.group, servers)
		p.serveGroup(name, r, group, servers, 0)
		if len(group) == 0 {
			refused = append(refused, name)
		}
	}
	p.serveFallbacks(names, servers)
	if len(p.Providers) == 0 {
		return
	}
	for _, name := range refused { // or a pattern would take their calls
		p.Providers[0].Aliases[name] = ""
	}
	if n := len(p.Providers); n > stored.MaxProviders {
		p.problem(p.config.file, "This file needs %d providers, but an account can have at most %d. Shorten model_list, or add --no-providers.", n, stored.MaxProviders)
	}
	if i := slices.IndexFunc(p.deployments, func(d *deployment) bool {
		_, ok := p.routeOf(d.written)
		return !ok && !strings.Contains(d.written, "*")
	}); i >= 0 {
		p.note(Refused, p.config.file, "Calls that name a model by its litellm_params.model, such as %.60q, will be refused. Have callers send the model_name or an alias instead.", p.deployments[i].written)
	}
}

// serveGroup has the deployments of a route serve a name, from a priority on.
func (p *planner) serveGroup(name string, r route, group []*deployment, servers map[*deployment]client.Provider, priority int) {
	shares := p.shares(group)
	for _, d := range group {
		x := servers[d]
		x.Priority, x.Weight = priority+shares[d].priority, shares[d].weight
		p.setTranslation(&x, d, r, group)
		p.serve(x, d, name, r.model(d))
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
	return append(names, sorting.Keys(rest)...)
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
	likeness, _ := json.Marshal([]any{x, d.guardrails}) // they have only strings and integers
	base := cmp.Or(d.ownPrices, d.baseModel)
	like := p.alike[string(likeness)]
	i := slices.IndexFunc(like, func(at int) bool {
		other := &p.Providers[at]
		return other.Aliases[name] == "" && (other.PriceAs[model] == base || !slices.Contains(slices.Collect(maps.Values(other.Aliases)), model))
	})
	if i < 0 {
		x.ID, x.Aliases, x.PriceAs = p.providerID(x.ID), map[string]string{}, map[string]string{}
		i, like, p.Providers = len(like), append(like, len(p.Providers)), append(p.Providers, x)
		p.alike[string(likeness)] = like
		p.providerIDs[d.provider] = append(p.providerIDs[d.provider], x.ID)
	}
	if p.Providers[like[i]].Aliases[name] = model; base != "" {
		p.Providers[like[i]].PriceAs[model] = base
	}
	for _, guardrail := range d.guardrails {
		if p.guardedProviders[guardrail] == nil {
			p.guardedProviders[guardrail] = map[string]bool{}
		}
		p.guardedProviders[guardrail][p.Providers[like[i]].ID] = true
	}
}

// leftOut says why a deployment cannot be imported, or "".
func (p *planner) leftOut(d *deployment) string {
	_, known := d.counterpart()
	guardrail, lacksGuardrail := p.missingGuardrail(d)
	switch stars := strings.Count(d.model, "*"); {
	case d.blocked:
		return "It is blocked in LiteLLM."
	case d.written == "*":
		return "Its model is *, but Bursar cannot choose the provider from the model's name. Add one deployment for each provider instead. For example, set both model_name and model to openai/*."
	case !known && slices.Contains(compatibleProviders, d.provider):
		return "It needs an api_base and an api_key of its own."
	case !known:
		return fmt.Sprintf("Bursar has no counterpart for the provider of %.80q.", d.written)
	case lacksGuardrail:
		return fmt.Sprintf("Its guardrail %.60q was not imported, so its calls would pass unscanned. Set up the guardrail in Bursar, and then add the model.", guardrail)
	case d.lacksCredential:
		return "Its litellm_credential_name is not in credential_list. Copy it there from LiteLLM's database."
	case d.forTeam:
		return "It is restricted to one team, and importing it would open it to the whole account."
	case strings.Contains(d.name, "*") && !isPattern(d.name) || stars > 1 || stars == 1 && !isPattern(d.name):
		return "Bursar does not support its wildcards. Use a single * at the end of model_name, and at most one * in litellm_params.model."
	case d.model == "":
		return "It names no model."
	case d.param("api_base") == nil && d.param("base_url") == nil && p.hasDefaultAddress():
		return "It relies on a default api_base, which is not imported. Set api_base in this deployment's litellm_params."
	}
	return ""
}

func (p *planner) hasDefaultAddress() bool {
	defaults := p.config.top.get("router_settings", "default_litellm_params")
	if p.setting("api_base") != nil {
		return true
	}
	return defaults != nil && cmp.Or(defaults.members["api_base"], defaults.members["base_url"]) != nil
}

// server returns the provider of a deployment, without aliases and APIs. Its id is LiteLLM's name for the provider.
func (p *planner) server(d *deployment) (x client.Provider, ok bool) {
	if why := p.leftOut(d); why != "" {
		p.leaveOut(Refused, d.item, "This deployment is left out. %s", why)
		return x, false
	}
	c, _ := d.counterpart()
	problems := len(p.Problems)
	x = client.Provider{ID: d.provider, Kind: c.kind, AliasesOnly: true, Credential: p.textOr(d.param("api_key"), c.keys), Headers: p.textsByName(d.param("extra_headers"))}
	x.BaseURL = strings.TrimRight(cmp.Or(p.textOr(firstOf(d.param("base_url"), d.param("api_base")), c.urls), c.baseURL), "/")
	x.OnHangup = preset.Find(d.provider).OnHangup
	p.adapt(&x, d)
	p.readBridges(d)
	if len(p.Problems) > problems {
		return x, false
	}
	if ownServer := x.Kind == gateway.KindOpenAI && x.BaseURL != c.baseURL; x.Credential == "" && !ownServer {
		p.leaveOut(Refused, d.item, "This deployment is left out, because its credential is neither in config.yaml nor in the environment. Add the provider with `bursar provider set`.")
		return x, false
	}
	if d.provider == "bedrock" && x.Region == "" && x.BaseURL == "" {
		p.problem(d.where, "This deployment has no region. Either set aws_region_name, or set the environment variable AWS_REGION_NAME.")
		return x, false
	}
	if IsShared(x) && !p.share(&x, d) {
		return x, false
	}
	if x.Kind == gateway.KindOpenAI && d.provider != "openai" {
		x.PricePrefix = d.provider
	}
	if d.isSelfHosted() {
		x.OwnPrices = new(true)
	}
	check := gateway.Provider{
		ID: x.ID, Kind: x.Kind, BaseURL: x.BaseURL, Region: x.Region, Project: x.Project,
		Credential: x.Credential, Headers: x.Headers, Own: !IsShared(x),
	}
	if d.baseModel != "" {
		check.PriceAs = map[string]string{d.model: d.baseModel}
	}
	if err := check.Validate(); err != nil {
		p.problem(d.where, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	p.readOwnPrices(d)
	p.noteDifferences(d)
	return x, true
}

func (p *planner) noteDifferences(d *deployment) {
	for _, s := range d.item.unread() {
		if strings.Contains(s.name, "cost_per_") || strings.HasSuffix(s.name, "_cost") {
			p.note(Changed, d.where, "The price %.60s is not imported, because either Bursar does not support that kind of price or the model's name has a *. Set the model's prices with `bursar prices set`.", s.name)
			dismiss(s)
		}
	}
	for _, filter := range []string{"tags", "tag_regex", "region_name"} {
		if d.param(filter) != nil {
			p.note(Unlimited, d.where, "Bursar does not route by %s, so this deployment gets a share of all calls for its model_name. To send it only certain calls, give it a model_name of its own.", filter)
		}
	}
	if rpm, tpm := d.param("rpm"), d.param("tpm"); rpm != nil || tpm != nil {
		dismiss(rpm, tpm)
		p.note(Unlimited, d.where, "Bursar uses rpm and tpm only to balance calls among the deployments of a model_name, and does not enforce them as limits.")
	}
	if d.provider == "fireworks_ai" && strings.HasSuffix(d.written, "fireworks_ai/*") {
		p.note(Refused, d.where, "Callers must omit accounts/fireworks/models/ from the model's name.")
	}
	if prefix := d.provider + "/"; d.name != "*" && isPattern(d.name) && (covers(d.name, prefix) || strings.HasPrefix(d.name, prefix)) {
		p.note(Refused, d.where, "To reach this deployment, callers must put %s before the model's name, except for OpenAI and Anthropic models that have a built-in price.", prefix)
	}
}

// noteUnpriced reports the models that LiteLLM would serve for nothing, and the gateway refuses under a hard budget.
func (p *planner) noteUnpriced() {
	if len(p.Providers) == 0 {
		return
	}
	const fix = "Set a price with `bursar prices set`, or turn on allow_unpriced in a policy."
	for _, d := range p.deployments {
		switch {
		case p.leftOut(d) != "" || d.ownPrices != "":
		case strings.Contains(d.model, "*"):
			p.note(Refused, d.where, "This deployment's wildcard may match models that have no built-in price. Calls to those models are refused under a hard budget. %s", fix)
		case d.isSelfHosted() && d.builtinEntry() == nil:
			p.note(Refused, d.where, "This deployment is self-hosted, so its calls are refused under a hard budget until it has a price. Give it input_cost_per_token and output_cost_per_token, which may be 0.")
		case d.builtinEntry() == nil:
			p.note(Refused, d.where, "This model has no built-in price, so its calls are refused under a hard budget. %s", fix)
		}
	}
}
