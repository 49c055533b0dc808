package litellm

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/client"
	stored "github.com/bursar-dev/bursar/fsm/gateway"
)

// fallbackPriority is the step of priorities at which a gateway tries a provider only after all below it, whatever their APIs.
const fallbackPriority = 10_000

// readFallbacks returns the names that LiteLLM tries when a name fails; under "*", those for all other names.
// https://docs.litellm.ai/docs/proxy/reliability
func (p *planner) readFallbacks() map[string][]string {
	all := map[string][]string{}
	either := func(name string) *setting { return firstOf(p.config.top.get("router_settings", name), p.setting(name)) }
	for _, item := range p.items(either("fallbacks")) {
		for _, s := range p.members(item) {
			if all[s.name] == nil {
				all[s.name] = p.texts(s)
			}
		}
	}
	if defaults := p.texts(either("default_fallbacks")); all["*"] == nil {
		all["*"] = defaults
	}
	return all
}

// serveFallbacks lets the deployments of each name's fallbacks serve that name, too, after its own.
func (p *planner) serveFallbacks(names []string, servers map[*deployment]client.Provider) {
	fallbacks := p.readFallbacks()
	for _, name := range names {
		own, isListed := p.routes[name]
		targets, hasOwn := fallbacks[cmp.Or(own.target, name)]
		if !hasOwn {
			targets = fallbacks["*"]
		}
		if !isListed || own.byMaker || own.byID || len(served(own.group, servers)) == 0 {
			continue
		}
		for i, target := range targets {
			r, _ := p.routeOf(target)
			group := served(r.group, servers)
			switch {
			case target == cmp.Or(own.target, name):
			case len(group) == 0 || isPattern(target):
				p.note(Changed, p.config.file, "The fallback %.60q is left out, because no imported deployment has that model_name.", target)
			case len(p.Providers)+len(group) > stored.MaxProviders:
				p.note(Changed, p.config.file, "The fallback from %.60q to %.60q is not imported. It needs another provider, and an account can have at most %d.", name, target, stored.MaxProviders)
			default:
				p.serveGroup(name, r, group, servers, (i+1)*fallbackPriority)
			}
		}
	}
}

// served returns the deployments of a group that are imported.
func served(group []*deployment, servers map[*deployment]client.Provider) []*deployment {
	return slices.DeleteFunc(slices.Clone(group), func(d *deployment) bool { _, ok := servers[d]; return !ok })
}
