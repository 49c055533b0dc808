package seller

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/preset"
)

// Settings are those of a provider that tell which seller it is.
type Settings struct {
	ID, Preset, Kind, BaseURL, PricePrefix string
	Models                                 []string
	AliasesOnly                            bool
}

// Scope says what decides which models a provider serves.
type Scope uint8

// The scopes.
const (
	OwnModels     Scope = iota // the operator has listed them
	SellersModels              // it has a preset and no list
	Narrowed                   // it has no preset, but is plainly a seller: it serves what it did, less the others' models
	AnyModel                   // nothing says what it has, so it gets every name
)

// Identity is what a provider's settings say about it.
type Identity struct {
	Seller *preset.Preset // nil: it may be anybody's server
	Scope  Scope
	demo   bool
}

// Identify returns the identity of a provider. It allocates nothing.
func Identify(s Settings) Identity {
	if s.Kind == "demo" {
		return Identity{demo: true}
	}
	hasList := len(s.Models) > 0 || s.AliasesOnly
	if s.Preset != "" {
		id := Identity{Seller: findPreset(func(p *preset.Preset) bool { return p.ID == s.Preset })}
		if !hasList && id.Seller != nil {
			id.Scope = SellersModels
		}
		return id
	}
	p := cmp.Or(findPreset(s.isAt), findPreset(s.resembles))
	isVendor := p != nil && p.Sells != preset.Deployments && !s.AliasesOnly
	switch {
	case isVendor && s.hasFormerModels(p), isVendor && !hasList && s.isAt(p):
		return Identity{Seller: p, Scope: Narrowed}
	case hasList:
		return Identity{Seller: p, Scope: OwnModels}
	}
	return Identity{Seller: p, Scope: AnyModel}
}

// isAt reports whether a provider has a hosted seller's own address.
func (s Settings) isAt(p *preset.Preset) bool {
	return !p.SelfHosted && s.Kind == p.Kind && strings.TrimRight(s.BaseURL, "/") == p.BaseURL
}

// resembles reports whether a provider at another address, such as a proxy's, has what a preset stored.
func (s Settings) resembles(p *preset.Preset) bool {
	switch {
	case s.Kind != p.Kind:
		return false
	case p.PricePrefix != "":
		return cmp.Or(s.PricePrefix, s.ID) == p.PricePrefix
	}
	isCloud := p.BaseURL == ""
	return isCloud || s.hasFormerModels(p)
}

func (s Settings) hasFormerModels(p *preset.Preset) bool {
	return slices.Equal(s.Models, preset.FormerModels(p.ID))
}

// FollowsBook reports whether the price book decides which models a provider serves.
func (id Identity) FollowsBook() bool { return id.Scope == SellersModels || id.Scope == Narrowed }

// IsSelfHosted reports whether a provider is known to be a server that its operator runs.
func (id Identity) IsSelfHosted() bool { return id.Seller != nil && id.Seller.SelfHosted }

// isPrivate reports whether the operator chooses the names of a provider's models.
func (id Identity) isPrivate() bool { return id.maySelfHost() || id.isAzure() }

func (id Identity) isAzure() bool { return id.Seller != nil && id.Seller.ID == "azure" }

func (id Identity) maySelfHost() bool {
	if id.Seller == nil {
		return !id.demo
	}
	return id.Seller.SelfHosted
}

// AskForModels ends every Warning.
const AskForModels = " List the models that it has."

// Warning says what is unclear about a provider's models beside others, and how to settle it; or nothing.
func (id Identity) Warning(others []Identity) string {
	besideSeller := slices.ContainsFunc(others, func(o Identity) bool { return o.Seller != nil })
	switch {
	case !besideSeller:
		return ""
	case id.Scope == AnyModel:
		return "Without a list of models, this provider gets prompts for other providers' models, too." + AskForModels
	case id.Scope == SellersModels && id.isPrivate():
		return "Without a list of models, this provider loses the names that another one sells, " +
			"and may get a vendor's new models." + AskForModels
	}
	return ""
}
