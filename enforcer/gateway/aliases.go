package gateway

import (
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/enforcer/gateway/demo"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/seller"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A prompt goes only to a provider that somebody chose for its model. So a shared provider without a list of models gets no
// name that another provider lists exactly or as an alias, or hosts under a pattern, unless it comes first by priority.
//
// A provider with AliasesOnly claims the names that its aliases match. A claimed name reaches only the providers
// that match it most closely, also if they are down or speak another API.

// closeness says how closely a provider matches a name: the length of an alias pattern's prefix, or one of these.
type closeness int

const (
	noMatch     closeness = -2
	byModelList closeness = -1 // a pattern in Models, or an empty list
	exactly     closeness = math.MaxInt
)

// resolve returns p's name for a model that a client has named. It is empty if p does not serve that model.
func (p *Provider) resolve(name string) (model string, match closeness) {
	if model, ok := p.Aliases[name]; ok && (!p.AliasesOnly || !strings.HasSuffix(name, "*")) {
		return model, exactly
	}
	if !p.AliasesOnly {
		switch model = p.plainName(name); {
		case slices.Contains(p.Models, model), p.isDemoOf(model) && p.has(model):
			return model, exactly
		case p.has(model):
			return model, byModelList
		}
		return "", noMatch
	}
	match = noMatch
	for alias, target := range p.Aliases {
		if prefix, ok := strings.CutSuffix(alias, "*"); ok && strings.HasPrefix(name, prefix) && closeness(len(prefix)) > match {
			model, match = strings.Replace(target, "*", name[len(prefix):], 1), closeness(len(prefix))
		}
	}
	return p.plainName(model), match
}

// isDemoOf reports whether p is a demo, and model is the demo's own.
func (p *Provider) isDemoOf(model string) bool { return p.Kind == KindDemo && model == demo.Model }

// IsIdleAmong reports whether p is a demo that serves nothing, because it lists no models and a real provider exists.
// Otherwise a forgotten demo would make up a response for each model that the real providers lack.
func (p *Provider) IsIdleAmong(all []Provider) bool {
	if p.Kind != KindDemo || len(p.Models) > 0 || p.AliasesOnly {
		return false
	}
	for i := range all {
		if all[i].Kind != KindDemo {
			return true
		}
	}
	return false
}

// isNamed reports whether the operator has said that r has this very model: by its name, by an alias, or by a pattern at a
// self-hosted server. A lone star says nothing about a model.
func (r route) isNamed() bool {
	if r.match == exactly {
		return true
	}
	if len(r.Models) == 0 || !r.identity().IsSelfHosted() {
		return false
	}
	return slices.ContainsFunc(r.Models, func(pattern string) bool {
		return strings.Trim(pattern, "*") != "" && covers(pattern, r.model)
	})
}

func (p *Provider) plainName(model string) string {
	if n, ok := p.kind().(namer); ok {
		return n.plainName(model)
	}
	return model
}

// candidates returns the providers that a name may reach, whatever their API, in the order that counts at equal
// priority. e is the call's endpoint, or nil.
func candidates(all []Provider, e *provider.Endpoint, name string) []route {
	found := matching(all, name)
	lister, isListed := firstLister(found)
	isBlocked := slices.ContainsFunc(found, func(r route) bool { return r.Sellers.Blocked && r.Kind != KindDemo })
	found = chooseSellers(found, e, name)
	if isListed {
		found = slices.DeleteFunc(found, func(r route) bool { return r.isUnchosenBeside(lister) })
	}
	if isBlocked || slices.ContainsFunc(found, func(r route) bool { return r.displacesDemo(e) }) {
		found = slices.DeleteFunc(found, func(r route) bool { return r.Kind == KindDemo })
	}
	return found
}

// firstLister returns the first by priority of the providers for which the operator has named a model. A demo counts only
// for its own model.
func firstLister(found []route) (first route, ok bool) {
	for _, r := range found {
		isDemoOfOtherModel := r.Kind == KindDemo && !r.isDemoOf(r.model)
		if !r.isNamed() || isDemoOfOtherModel {
			continue
		}
		if !ok || compareRoutes(r, first) < 0 {
			first, ok = r, true
		}
	}
	return first, ok
}

// isUnchosenBeside reports whether nobody has chosen r for a name that lister lists. The list of a known seller is what the
// price book has for that seller.
func (r route) isUnchosenBeside(lister route) bool {
	hasList := r.match != byModelList || len(r.Models) > 0
	if hasList || r.Own || compareRoutes(r, lister) < 0 {
		return false
	}
	id := r.identity()
	isSold := id.FollowsBook() && r.Sellers.Directory != nil && r.Sellers.Lists(id.Seller.ID, r.model)
	return !isSold
}

// displacesDemo reports whether r keeps a call from the demo, whose made-up answer must not stand in for a real one. A provider
// that takes every name does so only in the APIs that it serves. e may be nil.
func (r route) displacesDemo(e *provider.Endpoint) bool {
	if r.Kind == KindDemo {
		return false
	}
	takesEveryName := r.match == byModelList && r.identity().Scope == seller.AnyModel
	return !takesEveryName || e == nil || r.Translate || r.serves(e, r.model)
}

// matching returns the providers whose aliases and lists of models admit a name, in the order of all.
func matching(all []Provider, name string) []route {
	type scope struct {
		claimed bool
		closest closeness
	}
	own, shared := scope{closest: noMatch}, scope{closest: noMatch}
	scopeOf := func(p *Provider) *scope {
		if p.Own {
			return &own
		}
		return &shared
	}
	var found []route
	for i := range all {
		p := &all[i]
		if model, match := p.resolve(name); match != noMatch && !p.IsIdleAmong(all) {
			s := scopeOf(p)
			s.claimed, s.closest = s.claimed || p.AliasesOnly, max(s.closest, match)
			found = append(found, route{Provider: p, model: model, match: match})
		}
	}
	if !own.claimed && !shared.claimed {
		return found
	}
	for i := range found {
		found[i].alias = name
	}
	// The cluster's claim does not keep an account from its own providers.
	return slices.DeleteFunc(found, func(r route) bool {
		s := scopeOf(r.Provider)
		return r.AliasesOnly && r.model == "" || s.claimed && r.match < s.closest || own.claimed && !r.Own
	})
}

// validateAliases reports what a provider with AliasesOnly cannot have.
func (p *Provider) validateAliases(bad func(field, format string, a ...any)) {
	if !p.AliasesOnly {
		return
	}
	if len(p.Models) > 0 {
		bad("models", "A provider that serves only aliases cannot list models. Remove the list, and add an alias for each model, such as gpt-4o=gpt-4o.")
	}
	if len(p.Aliases) == 0 {
		bad("aliases", "A provider that serves only aliases needs at least one alias.")
	}
	for _, alias := range sorting.Keys(p.Aliases) {
		prefix, isPattern := strings.CutSuffix(alias, "*")
		switch stars := strings.Count(p.Aliases[alias], "*"); {
		case alias == "" || strings.Contains(prefix, "*"):
			bad("aliases", "%.64q is not a valid alias. Enter a name, or a pattern with a single * at its end, such as groq/*.", alias)
		case stars > 1 || stars == 1 && !isPattern:
			bad("aliases", "The model that the alias %.64q points to has too many wildcards (*). It may have one, and only if the alias itself ends with *.", alias)
		}
	}
}
