package client

import (
	"encoding/json"
	"maps"
	"slices"
)

// Limits of what a check, a quote or an event says about its bill.
const (
	MaxParts             = 32  // of one call; a check may have as many alternatives
	MaxPriceNames        = 8   // of one PriceAs
	MaxConditionBytes    = 64  // of a speed, a region, a size or a quality
	MaxUncertain         = 16  // reasons of one event
	MaxProviderUsage     = 64  // numbers of one event
	MaxProviderNameBytes = 128 // of a reason, and of the name of such a number
	MaxNumberBytes       = 32  // of such a number as text
)

// Conditions are what chooses a price besides the model and the service tier. All are optional.
type Conditions struct {
	// PriceAs has names to look for in the price book, in order, before the model's own.
	// Policies do not judge them. See PriceApproximate.
	PriceAs     []string `json:"price_as,omitempty"`
	Speed       string   `json:"speed,omitempty"`        // as "fast"
	Region      string   `json:"region,omitempty"`       // as "us"
	Size        string   `json:"size,omitempty"`         // of an image, as "1024x1024"
	Quality     string   `json:"quality,omitempty"`      // of an image, as "hd"
	PriceFactor string   `json:"price_factor,omitempty"` // a decimal that multiplies every price, as "0.85"
}

// Part is usage that is priced by itself: that of an advisor, a fallback or a hosted tool. It comes on
// top of the call's own usage, and takes nothing from the call but an empty Model.
type Part struct {
	Model       string `json:"model,omitempty"`
	ServiceTier string `json:"service_tier,omitempty"`
	Conditions
	Usage Usage `json:"usage,omitempty"`
}

// ProviderUsage has the numbers of a provider's usage object by their paths, as
// "prompt_tokens_details.cached_tokens".
type ProviderUsage map[string]json.Number

func cloneParts(parts []Part) []Part {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].PriceAs, parts[i].Usage = slices.Clone(parts[i].PriceAs), maps.Clone(parts[i].Usage)
	}
	return parts
}

func (c *Conditions) empty() bool { return len(c.PriceAs) == 0 && c.plain() }

// plain reports whether the conditions have nothing but names.
func (c *Conditions) plain() bool {
	return c.Speed == "" && c.Region == "" && c.Size == "" && c.Quality == "" && c.PriceFactor == ""
}

// LedgerPart is a part of a call in its ledger line. In a line that corrects another, Usage has
// differences.
type LedgerPart struct {
	Model       string `json:"model"`
	ServiceTier string `json:"service_tier"`
	Conditions
	Usage        map[string]int64 `json:"usage" nullable:"false"`
	PriceVersion *int64           `json:"price_version"`
	PriceModel   *string          `json:"price_model"`
	PriceSource  string           `json:"price_source,omitempty"`
	PriceTerms   []PriceTerm      `json:"price_terms" nullable:"false"`
	Unpriced     bool             `json:"unpriced"`
}

// UsageByModel divides a line's usage among its models. What belongs to no part counts under the
// line's model, or under "" if it has none.
func (l *LedgerLine) UsageByModel() map[string]Usage {
	own := ""
	if l.Model != nil {
		own = *l.Model
	}
	all := map[string]Usage{own: {}}
	maps.Copy(all[own], l.Usage)
	for _, p := range l.Parts {
		if all[p.Model] == nil {
			all[p.Model] = Usage{}
		}
		for capability, n := range p.Usage {
			all[p.Model][capability] += n
			all[own][capability] -= n
		}
	}
	return all
}
