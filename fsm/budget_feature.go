package fsm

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

// MaxFeatureRates bounds the features that have a price in one capability.
const MaxFeatureRates = 100

const (
	maxFormerRates = 32  // changes of rates that a reservation or a late event can look back over
	rateMark       = "*" // no id has it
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

// usedIn returns the features of which a usage has more than 0.
func (all FeatureRates) usedIn(usage []Quantity) (used FeatureRates) {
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

// followedBy returns the prices after a write of a price list at a time. p may be nil.
func (p *FeaturePrices) followedBy(rates FeatureRates, now int64) *FeaturePrices {
	if slices.Equal(p.Now(), rates) {
		return p
	}
	var former []FormerRates
	if p != nil {
		former = p.Former[max(0, len(p.Former)+1-maxFormerRates):]
	}
	return &FeaturePrices{Rates: rates, Former: append(slices.Clip(former), FormerRates{p.Now(), now})}
}

// resetFeaturePrices brings back the changes of rates that lie ahead, or calls would be charged former rates until then.
func (t *txn) resetFeaturePrices() {
	for _, old := range (&View{s: t.s}).Computed() {
		if old.Features == nil {
			continue
		}
		c := *old
		c.Features = &FeaturePrices{Rates: old.Features.Rates}
		for _, former := range old.Features.Former {
			c.Features.Former = append(c.Features.Former, FormerRates{former.Rates, min(former.Until, t.s.now)})
		}
		t.s.caps[c.ID] = &c
		t.put(capabilityKey(c.ID), &c)
		t.changes.c.Global = true
	}
}

// checkFeatures also gives each item the prices that it is to have: one that says nothing keeps its own. put has the
// items by id, with their derivations.
func (t *txn) checkFeatures(f *Faults, items []Capability, put map[string]*Capability) {
	after := map[string]*Capability{}
	maps.Copy(after, t.s.caps)
	maps.Copy(after, put)
	for i := range items {
		c, field := &items[i], item("capabilities", i)+".feature_rates"
		old := cmp.Or(t.capability(c.ID), &Capability{})
		switch given := c.Features; {
		case given == nil:
			c.Features = old.Features
		case old.Builtin && len(given.Rates) > 0:
			f.Add(field, "The metric %q is built in, so it cannot have feature rates. Define a metric of your own, such as credits.", c.ID)
			return
		case len(given.Rates) > MaxFeatureRates:
			f.Add(field, "The metric has rates for %d features. List at most %d.", len(given.Rates), MaxFeatureRates)
			return
		default:
			c.Features = old.Features.followedBy(t.readFeatureRates(f, field, given.Rates, after), t.s.now)
		}
	}
	withPrices := 0
	for _, id := range slices.Sorted(maps.Keys(after)) {
		rates := after[id].Features.Now()
		withPrices += min(len(rates), 1)
		for _, rate := range rates {
			if feature := after[rate.Feature]; feature.FromCost != nil || len(feature.Features.Now()) > 0 {
				f.Add("capabilities", "The metric %[2]q cannot have a rate for the feature %[1]q, because %[1]q is itself calculated from cost or from other features. Remove the rate for %[1]q from %[2]q.", feature.ID, id)
			}
		}
	}
	if withPrices > MaxDerived {
		f.Add("capabilities", "This change would give you %d metrics with feature rates, and the maximum is %d. Add the rates to a metric that already has feature rates.", withPrices, MaxDerived)
	}
}

// readFeatureRates returns the valid rates of a command, in order and with their features' decimals.
func (t *txn) readFeatureRates(
	f *Faults, field string, given FeatureRates, defined map[string]*Capability,
) (rates FeatureRates) {
	for _, rate := range given {
		feature, stored := defined[rate.Feature], t.capability(rate.Feature)
		switch {
		case stored != nil && stored.Builtin:
			f.Add(field, "You cannot set a feature rate for %q, because it is a built-in metric. Define your own metric for the feature, such as images, and set a rate for that metric.", rate.Feature)
		case feature == nil:
			f.Add(field, "There is no metric %q for this feature. Define the metric first.", rate.Feature)
		default:
			rate.Decimals = feature.Decimals
			rates = append(rates, rate)
		}
	}
	slices.SortFunc(rates, func(a, b FeatureRate) int { return cmp.Compare(a.Feature, b.Feature) })
	return rates
}

// IsComputed reports whether nodes may compute a call's amount of the capability, from its cost or from its features.
func (c *Capability) IsComputed() bool { return c.FromCost != nil || c.Features != nil }

// DeriveWith is Derive for a capability that may have features' prices. features is its price list for this call.
func (e *Event) DeriveWith(features FeatureRates, c *Capability, estimated EstimatedCosts) (amount int64, ok bool) {
	if c.Features == nil {
		return e.Derive(c, estimated)
	}
	e.underive(c.ID)
	if len(features.usedIn(e.Usage)) > 0 {
		e.priceFeatures(features, c)
	} else if c.FromCost != nil {
		return e.Derive(c, estimated)
	}
	return amountOf(e.Usage, c.ID), has(e.Usage, c.ID)
}

// underive takes away what an earlier derivation has added to an event. It changes nothing that e points to.
func (e *Event) underive(id string) {
	text, wasDerived := e.Metadata[MetadataRate+id]
	if !wasDerived {
		return
	}
	was, parts := lineRates(strings.Split(text, ",")), slices.Clone(e.Parts())
	if len(parts) > 0 || !was.isGiven(-1) {
		e.Usage = without(e.Usage, id)
	}
	for i := range parts {
		if p := &parts[i]; !was.isGiven(i) {
			p.Usage = without(p.Usage, id)
		} else if has(p.Usage, id) {
			e.Usage = plus(e.Usage, id, amountOf(p.Usage, id))
		}
	}
	e.setParts(parts)
	e.Metadata = maps.Clone(e.Metadata)
	delete(e.Metadata, MetadataRate+id)
}

// priceFeatures adds the price of an event's features to its usage, and their rates to its metadata.
func (e *Event) priceFeatures(features FeatureRates, c *Capability) {
	parts := slices.Clone(e.Parts())
	rates := make(lineRates, 1+len(parts))
	if len(parts) == 0 {
		e.Usage, rates[0] = features.charge(e.Usage, c)
	} else { // JoinParts has left the call no features of its own
		var sum int64
		for i := range parts {
			parts[i].Usage, rates[i+1] = features.charge(parts[i].Usage, c)
			sum = saturate.Add(sum, amountOf(parts[i].Usage, c.ID))
		}
		e.Usage = plus(without(e.Usage, c.ID), c.ID, min(sum, MaxAmount))
		e.setParts(parts)
	}
	e.setRates(c.ID, rates)
}

// charge returns a usage with the price of its features, unless it has an amount of c, and the text of its rates.
func (all FeatureRates) charge(usage []Quantity, c *Capability) (_ []Quantity, text string) {
	isGiven := has(usage, c.ID)
	var price int64
	var texts []string
	for _, f := range all.usedIn(usage) {
		price = saturate.Add(price, f.Of(amountOf(usage, f.Feature), c.Decimals))
		if isGiven {
			texts = append(texts, f.Feature+rateMark)
		} else {
			texts = append(texts, f.Feature+rateMark+f.Rate.String())
		}
	}
	text = strings.Join(texts, " ")
	if isGiven {
		return usage, text
	}
	return plus(usage, c.ID, min(price, MaxAmount)), cmp.Or(text, CostRate(0).String())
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
			if feature, _, ok := strings.Cut(text, rateMark); ok {
				features = append(features, feature)
			}
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}

// FeatureGroup returns a line's group of ByFeature, such as images or images+slides; empty: it has no priced feature.
func (e *Event) FeatureGroup() string { return strings.Join(e.PricedFeatures(), "+") }

// followFeatures returns by how much a correction moves the price of a part, or for -1 of the call itself. text has its rates
// in the line. ok is false if it has no priced feature, before or after.
func (t *txn) followFeatures(x *correction, c *Capability, part int, text string) (moved int64, ok bool) {
	was, by := x.event.Counts(), x.delta
	if part >= 0 {
		was, by = x.event.parts[part].Usage, x.parts[part].Usage
	} else if len(x.parts) > 0 {
		return 0, false // its parts have all its features
	}
	is := slices.Clone(was)
	for _, q := range by {
		is = plus(is, q.Capability, q.Amount)
	}
	features := t.ratesOfLine(&x.event.line.Event, c, text)
	perDollar, _ := ParseCostRate(text) // 0 in a line that has features
	priceOf := func(usage []Quantity) (price int64) {
		used := features.usedIn(usage)
		if len(used) == 0 {
			return perDollar.Of(amountOf(usage, CapUSD), c.Decimals)
		}
		ok = true
		for _, f := range used {
			price = saturate.Add(price, f.Of(amountOf(usage, f.Feature), c.Decimals))
		}
		return price
	}
	moved = priceOf(is) - priceOf(was)
	return moved, ok
}

// ratesOfLine returns the rates in a line's text, and those of its time for the features that it lacks.
func (t *txn) ratesOfLine(e *Event, c *Capability, text string) FeatureRates {
	isInLine := func(f FeatureRate) bool { return amountOf(e.Usage, f.Feature) > 0 }
	rates := slices.DeleteFunc(slices.Clone(c.Features.At(e.At)), isInLine)
	for field := range strings.FieldsSeq(text) {
		id, number, _ := strings.Cut(field, rateMark)
		rate, isPriced := ParseCostRate(number)
		if feature := t.s.caps[id]; isPriced && feature != nil {
			rates = append(rates, FeatureRate{Feature: id, Rate: rate, Decimals: feature.Decimals})
		}
	}
	slices.SortFunc(rates, func(a, b FeatureRate) int { return cmp.Compare(a.Feature, b.Feature) })
	return rates
}

// withMissingRates returns a line's metadata with the rate 0 for each capability with features of which it has no amount. A
// correction may give it a feature.
func (t *txn) withMissingRates(e *Event) map[string]string {
	line := Event{Metadata: e.Metadata}
	for _, c := range (&View{s: t.s}).Computed() {
		if _, hasRates := e.Metadata[MetadataRate+c.ID]; c.Features != nil && !hasRates && !has(e.Usage, c.ID) {
			line.setRates(c.ID, lineRates{CostRate(0).String()})
		}
	}
	return line.Metadata
}
