package gateway

import (
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/client"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
	"github.com/bursar-dev/bursar/internal/preset"
	"github.com/bursar-dev/bursar/internal/seller"
)

// The price book decides which models a preset serves, and whose price stands in for a new one. Package seller has the
// rules; this file applies them to routes.

func (p *Provider) identity() seller.Identity {
	return seller.Identify(seller.Settings{
		ID: p.ID, Preset: p.Preset, Kind: p.Kind, BaseURL: p.BaseURL, PricePrefix: p.PricePrefix,
		Models: p.Models, AliasesOnly: p.AliasesOnly,
	})
}

// IsReplacedAmong reports whether p is from the environment, and one of the stored providers takes its place. That is a
// shared provider of the same vendor whose credential can be read.
func (p *Provider) IsReplacedAmong(stored []Provider) bool {
	return p.FromEnvironment && slices.ContainsFunc(stored, func(other Provider) bool {
		if other.Own || other.Discarded || other.Kind != p.Kind {
			return false
		}
		vendor := other.identity().Seller
		return other.ID == p.ID || vendor != nil && vendor.ID == p.Preset
	})
}

func followsBook(p Provider) bool { return p.identity().FollowsBook() }

func (p *Provider) hasStandIns() bool { return p.StandInPrices != nil && *p.StandInPrices }

func (p *Provider) validatePreset(bad func(field, format string, a ...any)) {
	if p.Preset != "" && preset.Check(p.Preset) != nil {
		bad("preset", "There is no preset %.40q. Choose one of %s.", p.Preset, strings.Join(preset.IDs(), ", "))
	}
	if s := p.identity().Seller; p.hasStandIns() && s != nil && s.SelfHosted {
		bad("stand_in_prices", "A provider that you host yourself cannot use a vendor's fallback prices. Set a price for %s/* instead.", s.PricePrefix)
	}
}

// chooseSellers narrows the providers that match a name to those that may sell its model. e may be nil.
func chooseSellers(found []route, e *provider.Endpoint, name string) []route {
	if e != nil && e.Cloud != "" { // the path has chosen the cloud
		found = slices.DeleteFunc(found, func(r route) bool { return r.Kind != e.Cloud })
	}
	if len(found) == 0 {
		return nil
	}
	isSettled := len(found) == 1 && found[0].Preset == "" && !found[0].Sellers.Blocked
	if isSettled {
		return found
	}
	offers := make([]seller.Offer, len(found))
	for i, r := range found {
		offers[i] = seller.Offer{
			Identity: r.identity(),
			Model:    r.plainName(name),
			ByName:   r.isNamed(),
			Speaks:   e == nil || r.Translate || r.serves(e, r.model),
			Blocked:  r.Sellers.Blocked,
			Own:      r.Own,
			Priority: r.Priority,
			Weight:   r.Weight,
		}
	}
	var chosen []route
	for _, i := range found[0].Sellers.Choose(offers) {
		chosen = append(chosen, found[i])
	}
	return chosen
}

// routeAround notes that a policy keeps a call from a provider, and returns the routes that are left. If there are none,
// it chooses again: a provider that the caller may not use must not keep a model from one that the caller may.
func (g *Gateway) routeAround(c *call, blocked route, left []route) []route {
	c.blocked = append(c.blocked, blocked)
	if len(left) > 0 || c.via != nil || blocked.Sellers.Directory == nil {
		return left
	}
	c.avoided = c.blocked
	c.request = c.asked
	c.request.Model = c.said
	left, _ = g.route(c) // the policy's refusal says more
	return left
}

// providersFor is providers, with those marked that a call's routes avoid. A mark changes which other providers get a name,
// so guardrails must see the marks by which the routes were chosen, and no later ones.
func (g *Gateway) providersFor(c *call) []Provider {
	all := g.providers(c.who.Account)
	if len(c.avoided) == 0 {
		return all
	}
	all = slices.Clone(all)
	for i := range all {
		p := &all[i]
		p.Sellers.Blocked = slices.ContainsFunc(c.avoided, func(r route) bool { return p.is(r.ID, r.scope()) })
	}
	return all
}

// standIns returns the relatives' entries for those models of a call that the provider's seller has no price for.
func (r route) standIns(to client.Route) (entries map[string]string) {
	if !r.hasStandIns() {
		return nil
	}
	models := []string{r.model}
	if r.request != nil {
		for _, other := range r.request.Others[:min(len(r.request.Others), client.MaxParts)] {
			models = append(models, other.Model)
		}
	}
	for _, model := range models {
		relative, ok := r.Sellers.StandIn(r.identity().Seller, model)
		if !ok || r.PriceAs[model] != "" {
			continue
		}
		// The relative may have a price of its own in the provider's region.
		to.Model = relative.Name
		names := to.PriceNames("")
		if i := slices.IndexFunc(names, r.Sellers.Lends); i >= 0 {
			relative.Entry = names[i]
		}
		if entries == nil {
			entries = map[string]string{}
		}
		entries[model] = relative.Entry
	}
	return entries
}
