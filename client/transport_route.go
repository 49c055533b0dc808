package client

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bursar-dev/bursar/internal/modelcall/failover"
	"github.com/bursar-dev/bursar/internal/modelcall/pricename"
	"github.com/bursar-dev/bursar/internal/modelcall/provider"
)

// maxModelBytes is the API's limit of a model's name.
const maxModelBytes = 256

// Route is a provider that a call may go to: how it names the model, and how it bills.
type Route struct {
	Provider   string // tells the prompt caches and speeds of providers apart
	ProviderID string `json:",omitempty"` // see CheckRequest.Provider
	Own        bool   // the provider is the calling account's own
	Model      string // the provider's name for the request's model
	Alias      string `json:",omitempty"` // see CheckRequest.Alias
	// Finishes: the provider goes on after a disconnect and bills all of the response.
	Finishes bool
	// Drains: it may do so. A stream is still held step by step, and ended at a hard limit.
	Drains bool
	// LimitField is the provider's name for a chat's output limit, for one that a strict policy adds. Empty: the model's name decides.
	LimitField string `json:"-"`
	// SendsOnce: a proxy carries the request, and cannot send it again.
	SendsOnce bool `json:"-"`
	// Choice is for the gateway alone. A call keeps that of its first route.
	Choice *failover.Choice `json:"-"`

	PriceAs     map[string]string // the price book's entry for a model
	PricePrefix string            // PREFIX/MODEL is looked up before MODEL
	KindPrefix  string            // PREFIX/MODEL is looked up after MODEL
	PriceFactor string            // a decimal that multiplies every price
	Region      string            // unless the request or the response names one

	// OwnPrices: a vendor's price counts only by PriceAs or PricePrefix, and never for a model that merely has the same name.
	OwnPrices bool `json:",omitempty"`

	// StandIns has, for each model that may lack a price, the entry of the relative whose price then counts.
	StandIns map[string]string `json:",omitempty"`

	// CloudPrefixes are looked up after PricePrefix and before MODEL, because a cloud has its own prices.
	CloudPrefixes []string
	// PricedAsAsked: the name that is sent decides the price. The response has the maker's name for the
	// model, which lacks the region.
	PricedAsAsked bool

	Cloud string // provider.CloudAzure or provider.CloudBedrock, whose prices are not the makers'; empty: any other
	Zone  string // with prices of its own, under the first of CloudPrefixes: an Azure data zone, or us-gov
	Tier  string // that the provider's settings choose, whatever the request asks for
}

// RegionOf returns the region that a provider's host stands for, such as "eu" for eu.api.openai.com, or
// nothing.
func RegionOf(host string) string {
	region, ok := strings.CutSuffix(strings.TrimSuffix(strings.ToLower(host), "."), ".api.openai.com")
	switch {
	case !ok || region == "mtls":
		return ""
	case region == "gov":
		return "fedramp"
	}
	return strings.TrimPrefix(region, "mtls-")
}

// isName reports whether the API takes s, which a provider or a client chose, in a field of that size.
func isName(s string, maxBytes int) bool {
	return len(s) <= maxBytes && utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// term returns a speed, a region, a size or a quality in a form that the API takes. One that it would
// refuse gets a name that has no price.
func term(s string) string {
	if !isName(s, MaxConditionBytes) {
		return "malformed"
	}
	return s
}

// part returns how p is priced at the call's provider, without its usage. An unknown tier stays as it is.
func (g *Governed) part(p provider.Part) Part {
	if !isName(p.Model, maxModelBytes) {
		p.Model = ""
	}
	said := ""
	if p.Asked == g.route.Model {
		said = g.said
		if slices.ContainsFunc(g.request.Others, func(o provider.OtherModel) bool {
			return !o.Extra && o.Model != "" && pricename.IsSnapshot(p.Model, o.Model)
		}) && !pricename.IsSnapshot(p.Model, p.Asked) {
			p.Asked, said = p.Model, "" // a fallback has served
		}
	}
	names := g.route.priceRules().Names(p.Model, p.Asked, said)
	if said != "" {
		names = append(slices.Clone(g.asked.PriceAs), names...)
	}
	if len(names) == 1 && names[0] == p.Asked && p.Model == "" {
		names = nil
	}
	return Part{
		Model: cmp.Or(p.Model, p.Asked), ServiceTier: term(p.Tier),
		PriceAs: names[:min(len(names), MaxPriceNames)], PriceFactor: g.route.PriceFactor,
		Speed: term(p.Speed), Region: term(cmp.Or(p.Region, g.route.Region)), Size: term(p.Size), Quality: term(p.Quality),
	}
}

// mainPart returns how the request's own model is priced.
func (g *Governed) mainPart() Part { return g.checkedPart(&provider.Answer{Tier: g.route.Tier}) }

// checkedPart returns the main part of an expected response, as checks have it. A completion window's discount counts only
// when the call is charged, because a cluster before version 12 refuses a speed that has no price.
func (g *Governed) checkedPart(expected *provider.Answer) Part {
	p := expected.Parts(g.request)[0]
	if g.request.HasCompletionWindow() {
		p.Speed = ""
	}
	return g.part(p)
}

// other returns how a further model of the request is priced.
func (g *Governed) other(o provider.OtherModel) Part {
	p := provider.Part{Asked: o.Model, Speed: o.Speed, Region: g.request.Region, Size: o.Size, Quality: o.Quality}
	if !o.Extra {
		p.Tier, _ = provider.TierOf(g.request.Tier)
	}
	part := g.part(p)
	if o.Implied { // it is only priced here, as it is only offered; judgeImplied has asked the policies
		part.Model = ""
		if part.PriceAs == nil {
			part.PriceAs = []string{o.Model}
		}
	}
	return part
}

// knownTier returns a tier as checks and events take it. They price an unknown one as standard.
func knownTier(tier string) string {
	if tier, known := provider.TierOf(tier); known {
		return tier
	}
	return ""
}

// amounts returns what a part has used, by capability.
func amounts(p provider.Part) Usage {
	u := Usage(p.Usage.Amounts())
	if p.Usage.Searches > 0 && (p.SearchContext == "low" || p.SearchContext == "high") {
		u["search_queries_"+p.SearchContext] = p.Usage.Searches
		delete(u, "search_queries") // those are of the medium size
	}
	return u
}
