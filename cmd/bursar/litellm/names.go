package litellm

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/catalog"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// route is where LiteLLM sends the calls for one name or pattern.
type route struct {
	group   []*deployment // empty: LiteLLM refuses the name
	matched string        // what the star of the group's name stands for; a star if the route is a pattern itself
	byID    bool          // the name is a deployment's id, which no access group grants
	byMaker bool          // the name has matched as MAKER/NAME
	target  string        // the name that it is an alias of; empty: it is none

	siblings   []*deployment // of an id: all deployments of its model_name
	lookalikes []*deployment // of an id or a name in model_alias_map: the deployments whose model_name matches it
}

// model returns a deployment's model for the route.
func (r route) model(d *deployment) string { return strings.Replace(d.model, "*", r.matched, 1) }

// isPattern reports whether a name has a star at its end and no other, as a provider's alias may.
func isPattern(name string) bool { return name != "" && strings.Index(name, "*") == len(name)-1 }

// covers reports whether a pattern matches every name that a name or another pattern does.
func covers(pattern, name string) bool {
	return isPattern(pattern) && strings.HasPrefix(name, strings.TrimSuffix(pattern, "*"))
}

// builtinPrices returns the entries of the built-in price book, which is made from LiteLLM's list of models.
var builtinPrices = sync.OnceValue(func() []price.Entry {
	entries, _ := price.ParseCompact(catalog.Builtin().Text) // a test of the catalog reads it
	return entries
})

var builtinBook = sync.OnceValues(func() (*price.Book, error) { return price.NewBook(builtinPrices()) })

// knownModels returns the maker of each model that LiteLLM knows without a prefix.
var knownModels = sync.OnceValue(func() map[string]string {
	makers := map[string]string{}
	for _, e := range builtinPrices() {
		if maker := makerOf(e.Name); maker != "" && !strings.ContainsAny(e.Name, "*/") {
			makers[e.Name] = maker
		}
	}
	return makers
})

// nameRoutes fills p.routes with every name and pattern that clients may send. LiteLLM replaces an alias, then looks
// for a group or an id, then for the longest pattern, then for a pattern of MAKER/NAME.
func (p *planner) nameRoutes() {
	groups := map[string][]*deployment{}
	for _, d := range p.deployments {
		if !strings.Contains(d.name, "*") || isPattern(d.name) {
			groups[d.name] = append(groups[d.name], d)
		}
	}
	p.routes = map[string]route{}
	for _, d := range p.deployments {
		if d.id != "" && !strings.Contains(d.id+d.name, "*") {
			p.routes[d.id] = route{group: []*deployment{d}, byID: true, siblings: groups[d.name], lookalikes: p.matching(d.id)}
		}
	}
	for name, group := range groups {
		p.routes[name] = route{group: group, matched: "*"}
	}
	for name, maker := range knownModels() {
		if _, taken := p.routeOf(name); !taken {
			if r, ok := p.routeOf(maker + "/" + name); ok && isPattern(r.group[0].name) {
				r.byMaker = true
				p.routes[name] = r
			}
		}
	}
	p.addAliases("router_settings", "model_group_alias")
	p.addAliases("litellm_settings", "model_alias_map")
}

// matching returns the deployments whose model_name is a name, or a pattern that has it.
func (p *planner) matching(name string) []*deployment {
	return slices.DeleteFunc(slices.Clone(p.deployments), func(d *deployment) bool { return !matches(d.name, name) })
}

// routeOf returns the route of a name that is no pattern.
func (p *planner) routeOf(name string) (route, bool) {
	if r, ok := p.routes[name]; ok {
		return r, true
	}
	for n := len(name); n >= 0; n-- {
		if r, ok := p.routes[name[:n]+"*"]; ok {
			r.matched = name[n:]
			return r, true
		}
	}
	return route{}, false
}

// addAliases adds the aliases of one setting. They hide a group of the same name, and cannot refer to each other.
func (p *planner) addAliases(part, setting string) {
	added := map[string]route{}
	for _, s := range p.members(p.config.top.get(part, setting)) {
		where, _ := s.locate()
		dismiss(s.get("hidden")) // from the list of models
		alias, target := s.name, p.text(cmp.Or(s.get("model"), s))
		if alias == "" || strings.Contains(alias+target, "*") {
			p.note(Refused, where, "In %s, the alias %.60q is left out, because Bursar does not support a * in an alias.", setting, alias)
			continue
		}
		r, ok := p.routeOf(target)
		if !ok {
			p.note(Refused, where, "The alias %.60[2]q in %[1]s points to %.60[3]q, which matches no model_name. Calls to this alias will be refused. Point it to a model_name in model_list.", setting, alias, target)
		}
		r.target, r.byMaker = target, false
		if setting == "model_alias_map" {
			r.lookalikes = p.matching(alias)
		}
		added[alias] = r
	}
	maps.Copy(p.routes, added)
}

// checkPatterns refuses a model_name that cannot be imported if its calls would then match another pattern.
func (p *planner) checkPatterns() {
	for _, d := range p.deployments {
		prefix, _, hasStar := strings.Cut(d.name, "*")
		if !hasStar || isPattern(d.name) {
			continue
		}
		for _, other := range sorting.Keys(p.routes) {
			if isPattern(other) && (covers(other, prefix) || covers(prefix+"*", other)) {
				p.problem(d.where, "This deployment's model_name has a * in the middle, which Bursar does not support. Calls meant for this deployment would go to %.60q. Change the model_name to have only one *, at the end.", other)
				break
			}
		}
	}
}
