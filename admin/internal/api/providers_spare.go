package api

import (
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/enforcer/gateway"
	"github.com/bursar-dev/bursar/internal/input"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// An alias belongs to one provider, and may be what keeps prompts in a region. So it never fails over by itself.
// Whoever manages the providers is told instead.

const (
	maxAliasesWithoutSpare = 20     // of one provider
	maxSpareComparisons    = 20_000 // of one SpareSearch, in aliases times providers
)

// SpareSearch finds the aliases that an outage of their provider would stop, while their models would fail over.
type SpareSearch struct {
	Providers []gateway.Provider // as Routable returns them
	Account   string
	Operates  bool // the caller may see the cluster's providers

	comparisons int
}

// Of returns such aliases of one of the account's own providers; without an account, of one of the cluster's.
func (s *SpareSearch) Of(id string) (found []client.AliasWithoutSpare) {
	p := s.provider(id, s.Account != "")
	if p == nil || p.AliasesOnly { // that setting is there to keep the names from others
		return nil
	}
	for _, alias := range sorting.Keys(p.Aliases) {
		s.comparisons += len(s.Providers)
		if len(found) == maxAliasesWithoutSpare || s.comparisons > maxSpareComparisons {
			break
		}
		model := p.Aliases[alias]
		hasSpare := slices.ContainsFunc(s.routesBeside(p, alias), func(to client.Route) bool { return s.understands(to, alias) })
		if hasSpare || model == "" || model == alias {
			continue
		}
		if spares := s.routesBeside(p, model); len(spares) > 0 {
			found = append(found, s.describe(p, alias, spares[0]))
		}
	}
	return found
}

func (s *SpareSearch) provider(id string, own bool) *gateway.Provider {
	for i := range s.Providers {
		if p := &s.Providers[i]; p.ID == id && p.Own == own {
			return p
		}
	}
	return nil
}

// routesBeside returns where else than to p a name may go.
func (s *SpareSearch) routesBeside(p *gateway.Provider, name string) []client.Route {
	return slices.DeleteFunc(gateway.Candidates(s.Providers, name), func(to client.Route) bool {
		return s.provider(to.ProviderID, to.Own) == p
	})
}

// understands reports whether a provider can serve a name that reaches it. One without a list also gets made-up names.
func (s *SpareSearch) understands(to client.Route, name string) bool {
	p := s.provider(to.ProviderID, to.Own)
	isConfigured := to.Model != name || p.Aliases[name] != "" || slices.Contains(p.Models, name)
	isSold := func(seller preset.Preset) bool { return p.Sellers.Lists(seller.ID, name) }
	return isConfigured || slices.ContainsFunc(preset.All(), isSold)
}

func (s *SpareSearch) describe(p *gateway.Provider, alias string, spare client.Route) client.AliasWithoutSpare {
	const detail = "The alias %s cannot fail over: its calls fail while %s is down, although %s also serves %s."
	model := p.Aliases[alias]
	if isHidden := p.Own && !spare.Own && !s.Operates; isHidden {
		return client.AliasWithoutSpare{Alias: alias, Model: model, Detail: fmt.Sprintf(detail, alias, p.ID, "the cluster", model)}
	}
	command := input.Command("provider set %s --alias %s", spare.ProviderID, alias+"="+spare.Model)
	if spare.Own {
		command = input.Command("provider set %s --alias %s --account %s", spare.ProviderID, alias+"="+spare.Model, s.Account)
	}
	return client.AliasWithoutSpare{
		Alias:    alias,
		Model:    spare.Model,
		Spare:    spare.ProviderID,
		SpareOwn: spare.Own,
		Detail:   fmt.Sprintf(detail, alias, p.ID, spare.ProviderID, model),
		Command:  command,
	}
}
