package schema

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
)

// A feature is a capability of the vendor's own, such as images, that has a price in another, such as credits. With
// images at 10 credits, and credits at 100 a dollar:
//
//	images: 3                30 credits
//	images: 3, usd: $1       30 credits; the cost is the vendor's
//	images: 0, usd: $1      100 credits
//	images: 3, credits: 7     7 credits; an amount that the caller gives wins
//
// The line keeps the features and their rates under MetadataRate, in the place of a rate per dollar: "images*10 slides*2.5",
// or "images*" where the caller gave the amount. A part without a feature has the rate 0 per dollar.

const (
	maxFormerRates = 32  // changes of rates that a reservation or a late event can look back over
	RateMark       = "*" // no id has it
)

// FeatureRate is the price of one feature.
type FeatureRate struct {
	Feature  string   `msgpack:"f"`
	Rate     CostRate `msgpack:"r"`           // for one whole unit of the feature
	Decimals uint8    `msgpack:"d,omitempty"` // the feature's; a command leaves them out
}

// Of returns the price of an amount of the feature, rounded up; at most MaxAmount. Both are in their smallest units.
func (f FeatureRate) Of(amount int64, decimals uint8) int64 {
	hi, lo := bits.Mul64(uint64(max(0, amount)), uint64(f.Rate))
	shift := rateDigits + int(f.Decimals) - int(decimals)
	for ; shift > 0; shift-- { // rounding up at each digit is rounding up once
		var rest, carry uint64
		lo, rest = bits.Div64(hi%10, lo, 10)
		lo, carry = bits.Add64(lo, min(rest, 1), 0)
		hi = hi/10 + carry
	}
	if hi > 0 || lo > uint64(MaxAmount) {
		return MaxAmount
	}
	price := int64(lo)
	for ; shift < 0; shift++ {
		price = saturate.Mul(price, 10)
	}
	return min(price, MaxAmount)
}

// FeatureRates is a price list, ascending by feature.
type FeatureRates []FeatureRate

// Find returns the price of a feature. It allocates nothing.
func (all FeatureRates) Find(feature string) (rate FeatureRate, ok bool) {
	i, ok := slices.BinarySearchFunc(all, feature, func(f FeatureRate, id string) int { return cmp.Compare(f.Feature, id) })
	if !ok {
		return rate, false
	}
	return all[i], true
}

// Texts returns the rates as decimals, by feature; nil if there are none.
func (all FeatureRates) Texts() map[string]string {
	if len(all) == 0 {
		return nil
	}
	texts := make(map[string]string, len(all))
	for _, f := range all {
		texts[f.Feature] = f.Rate.String()
	}
	return texts
}

// UsedIn returns the features of which a usage has more than 0.
func (all FeatureRates) UsedIn(usage []Quantity) (used FeatureRates) {
	for _, q := range usage {
		if f, ok := all.Find(q.Capability); ok && q.Amount > 0 {
			used = append(used, f)
		}
	}
	return used
}

// FeaturePrices has the price list of a capability, and the lists before it.
type FeaturePrices struct {
	Rates  FeatureRates  `msgpack:"r,omitempty"`
	Former []FormerRates `msgpack:"f,omitempty"` // oldest first; never in a command
}

// FormerRates is a price list that has been replaced.
type FormerRates struct {
	Rates FeatureRates `msgpack:"r,omitempty"`
	Until int64        `msgpack:"u"`
}

// Now returns the present price list. p may be nil.
func (p *FeaturePrices) Now() FeatureRates { return p.At(0) }

// At returns the price list of a time, or for 0 the present one. p may be nil.
func (p *FeaturePrices) At(at int64) FeatureRates {
	if p == nil {
		return nil
	}
	rates := p.Rates
	for i := len(p.Former) - 1; i >= 0 && at != 0 && at < p.Former[i].Until; i-- {
		rates = p.Former[i].Rates
	}
	return rates
}

// FollowedBy returns the prices after a write of a price list at a time. p may be nil.
func (p *FeaturePrices) FollowedBy(rates FeatureRates, now int64) *FeaturePrices {
	if slices.Equal(p.Now(), rates) {
		return p
	}
	var former []FormerRates
	if p != nil {
		former = p.Former[max(0, len(p.Former)+1-maxFormerRates):]
	}
	return &FeaturePrices{Rates: rates, Former: append(slices.Clip(former), FormerRates{p.Now(), now})}
}

// IsComputed reports whether nodes may compute a call's amount of the capability, from its cost or from its features.
func (c *Capability) IsComputed() bool { return c.FromCost != nil || c.Features != nil }

// DeriveWith is Derive for a capability that may have features' prices. features is its price list for this call.
func (e *Event) DeriveWith(features FeatureRates, c *Capability, estimated EstimatedCosts) (amount int64, ok bool) {
	if c.Features == nil {
		return e.Derive(c, estimated)
	}
	e.underive(c.ID)
	if len(features.UsedIn(e.Usage)) > 0 {
		e.priceFeatures(features, c)
	} else if c.FromCost != nil {
		return e.Derive(c, estimated)
	}
	return AmountOf(e.Usage, c.ID), HasCapability(e.Usage, c.ID)
}

// underive takes away what an earlier derivation has added to an event. It changes nothing that e points to.
func (e *Event) underive(id string) {
	text, wasDerived := e.Metadata[MetadataRate+id]
	if !wasDerived {
		return
	}
	was, parts := LineRates(strings.Split(text, ",")), slices.Clone(e.Parts())
	if len(parts) > 0 || !was.IsGiven(-1) {
		e.Usage = without(e.Usage, id)
	}
	for i := range parts {
		if p := &parts[i]; !was.IsGiven(i) {
			p.Usage = without(p.Usage, id)
		} else if HasCapability(p.Usage, id) {
			e.Usage = AddUsage(e.Usage, id, AmountOf(p.Usage, id))
		}
	}
	e.setParts(parts)
	e.Metadata = maps.Clone(e.Metadata)
	delete(e.Metadata, MetadataRate+id)
}

// priceFeatures adds the price of an event's features to its usage, and their rates to its metadata.
func (e *Event) priceFeatures(features FeatureRates, c *Capability) {
	parts := slices.Clone(e.Parts())
	rates := make(LineRates, 1+len(parts))
	if len(parts) == 0 {
		e.Usage, rates[0] = features.charge(e.Usage, c)
	} else { // JoinParts has left the call no features of its own
		var sum int64
		for i := range parts {
			parts[i].Usage, rates[i+1] = features.charge(parts[i].Usage, c)
			sum = saturate.Add(sum, AmountOf(parts[i].Usage, c.ID))
		}
		e.Usage = AddUsage(without(e.Usage, c.ID), c.ID, min(sum, MaxAmount))
		e.setParts(parts)
	}
	e.SetRates(c.ID, rates)
}

// charge returns a usage with the price of its features, unless it has an amount of c, and the text of its rates.
func (all FeatureRates) charge(usage []Quantity, c *Capability) (_ []Quantity, text string) {
	isGiven := HasCapability(usage, c.ID)
	var price int64
	var texts []string
	for _, f := range all.UsedIn(usage) {
		price = saturate.Add(price, f.Of(AmountOf(usage, f.Feature), c.Decimals))
		if isGiven {
			texts = append(texts, f.Feature+RateMark)
		} else {
			texts = append(texts, f.Feature+RateMark+f.Rate.String())
		}
	}
	text = strings.Join(texts, " ")
	if isGiven {
		return usage, text
	}
	return AddUsage(usage, c.ID, min(price, MaxAmount)), cmp.Or(text, CostRate(0).String())
}

func (e *Event) setParts(parts []CallPart) {
	if len(parts) > 0 {
		b := *e.Billing
		b.Parts, e.Billing = parts, &b
	}
}

// PricedFeatures returns the features that had a price when a line's call was made, in order.
func (e *Event) PricedFeatures() (features []string) {
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' }
	for name, rates := range e.Metadata {
		if !strings.HasPrefix(name, MetadataRate) {
			continue
		}
		for text := range strings.FieldsFuncSeq(rates, isSeparator) {
			if feature, _, ok := strings.Cut(text, RateMark); ok {
				features = append(features, feature)
			}
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}

// FeatureGroup returns a line's group of ByFeature, such as images or images+slides; empty: it has no priced feature.
func (e *Event) FeatureGroup() string { return strings.Join(e.PricedFeatures(), "+") }
