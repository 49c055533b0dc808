package schema

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// A feature is a capability that a vendor defines, such as images, and that has a price in another capability, such as
// credits. If an image costs 10 credits, and a dollar of cost uses 100 credits, then calls are charged as follows:
//
//	images: 3                30 credits
//	images: 3, usd: $1       30 credits; the vendor bears the dollar cost
//	images: 0, usd: $1      100 credits
//	images: 3, credits: 7     7 credits; an amount that the caller gives wins
//
// The ledger line records the features and their prices under MetadataRate, in place of a rate per dollar, as in
// "images*10 slides*2.5". If the caller gave the amount, the price is left out, as in "images*". A part of the call
// that uses no feature has the rate 0 per dollar.

const (
	// maxFormerRates is how many replaced price lists a capability keeps, for open reservations and late events.
	maxFormerRates = 32
	// FeaturePriceSeparator separates a feature from its price in a ledger line's metadata, as in "images*10". No
	// capability's ID contains this character.
	FeaturePriceSeparator = "*"
)

// FeatureRate is the price of one feature, such as an image, in another capability, such as credits.
type FeatureRate struct {
	Feature string `msgpack:"f"`
	// Rate is the price of one whole unit of the feature.
	Rate CostRate `msgpack:"r"`
	// Decimals is the number of decimal places in the feature's amounts. The state machine sets it, not the command.
	Decimals uint8 `msgpack:"d,omitempty"`
}

// Of returns the price of an amount of the feature, in a capability with the given decimals. The amount and the price
// are in their capabilities' smallest units. The price is rounded up, and at most MaxAmount.
func (f FeatureRate) Of(amount int64, decimals uint8) int64 {
	hi, lo := bits.Mul64(uint64(max(0, amount)), uint64(f.Rate))
	shift := rateDigits + int(f.Decimals) - int(decimals)
	// Divide by 10^shift, one digit at a time. Rounding up at each step equals rounding up once at the end.
	for ; shift > 0; shift-- {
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

// FeatureRates is a list of the prices of features, ascending by feature.
type FeatureRates []FeatureRate

// Find returns the price of a feature, or false if the list has no price for the feature. It allocates nothing.
func (all FeatureRates) Find(feature string) (rate FeatureRate, ok bool) {
	i, ok := slices.BinarySearchFunc(all, feature, func(f FeatureRate, id string) int { return cmp.Compare(f.Feature, id) })
	if !ok {
		return rate, false
	}
	return all[i], true
}

// Texts returns a map from each feature to its price as a decimal number, or nil if the list is empty.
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

// UsedIn returns the prices of those features that have a positive amount in the given usage.
func (all FeatureRates) UsedIn(usage []Quantity) (used FeatureRates) {
	for _, q := range usage {
		if f, ok := all.Find(q.Capability); ok && q.Amount > 0 {
			used = append(used, f)
		}
	}
	return used
}

// charge prices the features in usage, such as images, and adds the total to usage as an amount of the capability c,
// unless the caller already reported that amount. It also returns the prices as text, for the ledger line's metadata.
func (all FeatureRates) charge(usage []Quantity, c *Capability) (_ []Quantity, text string) {
	isGiven := HasCapability(usage, c.ID)
	var price int64
	var texts []string
	for _, f := range all.UsedIn(usage) {
		price = saturate.Add(price, f.Of(AmountOf(usage, f.Feature), c.Decimals))
		if isGiven {
			texts = append(texts, f.Feature+FeaturePriceSeparator)
		} else {
			texts = append(texts, f.Feature+FeaturePriceSeparator+f.Rate.String())
		}
	}
	text = strings.Join(texts, " ")
	if isGiven {
		return usage, text
	}
	return AddUsage(usage, c.ID, min(price, MaxAmount)), cmp.Or(text, CostRate(0).String())
}

// FeaturePrices holds the current prices of features in one capability, and the price lists that applied earlier.
type FeaturePrices struct {
	Rates FeatureRates `msgpack:"r,omitempty"`
	// Former holds the replaced price lists, oldest first. A command never sets this field.
	Former []FormerRates `msgpack:"f,omitempty"`
}

// FormerRates is a replaced list of the prices of features. The list applied before Until, in Unix milliseconds.
type FormerRates struct {
	Rates FeatureRates `msgpack:"r,omitempty"`
	Until int64        `msgpack:"u"`
}

// Now returns the current prices of features. The receiver may be nil.
func (p *FeaturePrices) Now() FeatureRates { return p.At(0) }

// At returns the prices of features at a time in Unix milliseconds, or the current prices for 0. p may be nil.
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

// FollowedBy returns the FeaturePrices in which a new price list replaces the current list at the time now. The
// receiver is not changed, and may be nil.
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

// DeriveWith computes the event's amount of a capability such as credits, adds the amount to the usage, and returns it.
// features is the price list for this call. If the call used a listed feature, such as images, the features' prices
// give the amount. Otherwise the amount is computed from cost, as in Derive.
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

// underive removes the amounts and rates that an earlier derivation of a capability added to the event. It copies the
// usage, parts and metadata that it changes, because other events may share them.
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

// priceFeatures adds the total price of the event's features to its usage, and records each price in its metadata.
func (e *Event) priceFeatures(features FeatureRates, c *Capability) {
	parts := slices.Clone(e.Parts())
	rates := make(LineRates, 1+len(parts))
	if len(parts) == 0 {
		e.Usage, rates[0] = features.charge(e.Usage, c)
	} else {
		// The call has separately priced parts, which hold all its usage of features (see JoinParts). Sum their prices.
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

// PricedFeatures returns the sorted IDs of the features that the call used, and that had a price at the time.
func (e *Event) PricedFeatures() (features []string) {
	isSeparator := func(r rune) bool { return r == ',' || r == ' ' }
	for name, rates := range e.Metadata {
		if !strings.HasPrefix(name, MetadataRate) {
			continue
		}
		for text := range strings.FieldsFuncSeq(rates, isSeparator) {
			if feature, _, ok := strings.Cut(text, FeaturePriceSeparator); ok {
				features = append(features, feature)
			}
		}
	}
	sorting.Strings(features)
	return slices.Compact(features)
}

// FeatureGroup returns the name under which a report by feature groups the event, such as "images" or "images+slides".
// The name is empty if the call used no feature with a price.
func (e *Event) FeatureGroup() string { return strings.Join(e.PricedFeatures(), "+") }
