package gateway

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// A provider with AliasesOnly claims the names that its aliases match. A claimed name reaches only the providers
// that match it most closely, also if they are down or speak another API. Otherwise a prompt for an in-house model
// could go to whichever vendor serves all models.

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
		case slices.Contains(p.Models, model):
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

func (p *Provider) plainName(model string) string {
	if n, ok := p.kind().(namer); ok {
		return n.plainName(model)
	}
	return model
}

// candidates returns the providers that a name may reach, whatever their API, in the order that counts at equal
// priority. e is the call's endpoint, or nil.
func candidates(all []Provider, e *provider.Endpoint, name string) []route {
	return chooseSellers(matching(all, name), e, name)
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
		if model, match := p.resolve(name); match != noMatch {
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
		bad("models", "a provider with aliases_only has none; make each model an alias, such as gpt-4o=gpt-4o")
	}
	if len(p.Aliases) == 0 {
		bad("aliases", "a provider with aliases_only needs at least one")
	}
	for _, alias := range slices.Sorted(maps.Keys(p.Aliases)) {
		prefix, isPattern := strings.CutSuffix(alias, "*")
		switch stars := strings.Count(p.Aliases[alias], "*"); {
		case alias == "" || strings.Contains(prefix, "*"):
			bad("aliases", "%.64q is neither a name nor a pattern with one star at its end, such as groq/*", alias)
		case stars > 1 || stars == 1 && !isPattern:
			bad("aliases", "the model of %.64q has a star too many; a star stands for what the alias's star has matched", alias)
		}
	}
}
