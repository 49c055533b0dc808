package fsm

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// MaxFeatureRates bounds the features that have a price in one capability.
const MaxFeatureRates = 100

// resetFeaturePrices brings back the changes of rates that lie ahead, or calls would be charged former rates until then.
func (t *txn) resetFeaturePrices() {
	for _, old := range (&View{s: t.s}).Computed() {
		if old.Features == nil {
			continue
		}
		c := *old
		c.Features = &schema.FeaturePrices{Rates: old.Features.Rates}
		for _, former := range old.Features.Former {
			c.Features.Former = append(c.Features.Former,
				schema.FormerRates{Rates: former.Rates, Until: min(former.Until, t.s.now)})
		}
		t.s.caps[c.ID] = &c
		t.put(schema.CapabilityKey(c.ID), &c)
		t.changes.c.Global = true
	}
}

// checkFeatures also gives each item the prices that it is to have: one that says nothing keeps its own. put has the
// items by id, with their derivations.
func (t *txn) checkFeatures(f *schema.Faults, items []schema.Capability, put map[string]*schema.Capability) {
	after := map[string]*schema.Capability{}
	maps.Copy(after, t.s.caps)
	maps.Copy(after, put)
	for i := range items {
		c, field := &items[i], schema.ItemField("capabilities", i)+".feature_rates"
		old := cmp.Or(t.capability(c.ID), &schema.Capability{})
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
			c.Features = old.Features.FollowedBy(t.readFeatureRates(f, field, given.Rates, after), t.s.now)
		}
	}
	withPrices := 0
	for _, id := range sorting.Keys(after) {
		rates := after[id].Features.Now()
		withPrices += min(len(rates), 1)
		for _, rate := range rates {
			if feature := after[rate.Feature]; feature.FromCost != nil || len(feature.Features.Now()) > 0 {
				f.Add("capabilities", "The metric %[2]q cannot have a rate for the feature %[1]q, because %[1]q is itself calculated from cost or from other features. Remove the rate for %[1]q from %[2]q.", feature.ID, id)
			}
		}
	}
	if withPrices > schema.MaxDerived {
		f.Add("capabilities", "This change would give you %d metrics with feature rates, and the maximum is %d. Add the rates to a metric that already has feature rates.", withPrices, schema.MaxDerived)
	}
}

// readFeatureRates returns the valid rates of a command, in order and with their features' decimals.
func (t *txn) readFeatureRates(
	f *schema.Faults, field string, given schema.FeatureRates, defined map[string]*schema.Capability,
) (rates schema.FeatureRates) {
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
	slices.SortFunc(rates, func(a, b schema.FeatureRate) int { return cmp.Compare(a.Feature, b.Feature) })
	return rates
}

// followFeatures returns by how much a correction moves the price of a part, or for -1 of the call itself. text has its rates
// in the line. ok is false if it has no priced feature, before or after.
func (t *txn) followFeatures(x *correction, c *schema.Capability, part int, text string) (moved int64, ok bool) {
	was, by := x.event.Counts(), x.delta
	if part >= 0 {
		was, by = x.event.parts[part].Usage, x.parts[part].Usage
	} else if len(x.parts) > 0 {
		return 0, false // its parts have all its features
	}
	is := slices.Clone(was)
	for _, q := range by {
		is = schema.AddUsage(is, q.Capability, q.Amount)
	}
	features := t.ratesOfLine(&x.event.line.Event, c, text)
	perDollar, _ := schema.ParseCostRate(text) // 0 in a line that has features
	priceOf := func(usage []schema.Quantity) (price int64) {
		used := features.UsedIn(usage)
		if len(used) == 0 {
			return perDollar.Of(schema.AmountOf(usage, schema.CapUSD), c.Decimals)
		}
		ok = true
		for _, f := range used {
			price = saturate.Add(price, f.Of(schema.AmountOf(usage, f.Feature), c.Decimals))
		}
		return price
	}
	moved = priceOf(is) - priceOf(was)
	return moved, ok
}

// ratesOfLine returns the rates in a line's text, and those of its time for the features that it lacks.
func (t *txn) ratesOfLine(e *schema.Event, c *schema.Capability, text string) schema.FeatureRates {
	isInLine := func(f schema.FeatureRate) bool { return schema.AmountOf(e.Usage, f.Feature) > 0 }
	rates := slices.DeleteFunc(slices.Clone(c.Features.At(e.At)), isInLine)
	for field := range strings.FieldsSeq(text) {
		id, number, _ := strings.Cut(field, schema.FeaturePriceSeparator)
		rate, isPriced := schema.ParseCostRate(number)
		if feature := t.s.caps[id]; isPriced && feature != nil {
			rates = append(rates, schema.FeatureRate{Feature: id, Rate: rate, Decimals: feature.Decimals})
		}
	}
	slices.SortFunc(rates, func(a, b schema.FeatureRate) int { return cmp.Compare(a.Feature, b.Feature) })
	return rates
}

// withMissingRates returns a line's metadata with the rate 0 for each capability with features of which it has no amount. A
// correction may give it a feature.
func (t *txn) withMissingRates(e *schema.Event) map[string]string {
	line := schema.Event{Metadata: e.Metadata}
	for _, c := range (&View{s: t.s}).Computed() {
		if _, hasRates := e.Metadata[schema.MetadataRate+c.ID]; c.Features != nil && !hasRates &&
			!schema.HasCapability(e.Usage, c.ID) {
			line.SetRates(c.ID, schema.LineRates{schema.CostRate(0).String()})
		}
	}
	return line.Metadata
}
