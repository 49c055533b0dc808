package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A capability that is derived from cost is held like usd: the most that the call's model or one of its
// alternatives would use, and its parts on top. A call with a priced feature is held at that price instead. A check
// allocates nothing here.

// derivation is a capability that is derived from cost or from features.
type derivation struct {
	*schema.Capability
	unit uint32
}

// derivations returns them all. They are cached until the catalog changes.
func (e *Enforcer) derivations() []derivation {
	if all := e.units.derived.Load(); all != nil {
		return *all
	}
	all := new([]derivation)
	e.m.View(func(v *fsm.View) {
		for _, c := range v.Computed() {
			*all = append(*all, derivation{c, e.units.number(c.ID)})
		}
		e.units.derived.Store(all) // under the view, so what forgets them after a change cannot come first
	})
	return *all
}

// derivedBy returns the capability of a unit if that is derived, else nil.
func (e *Enforcer) derivedBy(unit uint32) *schema.Capability {
	for _, d := range e.derivations() {
		if d.unit == unit {
			return d.Capability
		}
	}
	return nil
}

// followsCost reports whether a unit is usd, or is derived from that for the present check.
func (sc *scratch) followsCost(e *Enforcer, unit uint32) bool {
	if unit == unitUSD {
		return true
	}
	if u := sc.find(unit); u >= 0 && sc.usage[u].ofFeatures {
		return false
	}
	of := e.derivedBy(unit)
	return of != nil && of.FromCost != nil
}

// featureRates returns the price list by which a call is charged a capability, or nil if it uses no feature of that list.
func (c *Call) featureRates(of *schema.Capability) schema.FeatureRates {
	rates := of.Features.At(c.periodsAt(0))
	if len(rates) == 0 {
		return nil
	}
	isPriced := func(u Usage) bool {
		_, ok := rates.Find(view(u.Capability))
		return ok && u.Amount > 0
	}
	usesFeature := slices.ContainsFunc(c.Usage, isPriced)
	for i := range c.Parts {
		usesFeature = usesFeature || slices.ContainsFunc(c.Parts[i].Usage, isPriced)
	}
	if !usesFeature {
		return nil
	}
	return rates
}

// deriveCall adds the derived amounts of a check.
func (e *Enforcer) deriveCall(c *Call, sc *scratch) error {
	hasCost := sc.find(unitUSD) >= 0
	for _, d := range e.derivations() {
		features := c.featureRates(d.Capability)
		followsCost := hasCost && d.FromCost != nil
		if features == nil && !followsCost {
			continue
		}
		amount, known, err := e.derivedOf(c, d.Capability, features)
		if err != nil {
			return err
		}
		if known {
			sc.set(d.unit, amount)
			sc.usage[sc.find(d.unit)].ofFeatures = features != nil
		}
	}
	return nil
}

// derivedOf returns what a call uses of a derived capability. known is false if none of it has a cost or a price.
// features are those of Call.featureRates.
func (e *Enforcer) derivedOf(c *Call, of *schema.Capability, features schema.FeatureRates) (sum int64, known bool, err error) {
	prices, err := e.pricesAt(c.periodsAt(e.now()))
	of = of.AdmittedAt(c.periodsAt(0))
	for n := 0; err == nil && n <= c.others(); n++ {
		p := c.candidate(n)
		var amount int64
		var ok bool
		amount, ok, err = e.partDerives(prices.book, &p, of, features)
		if known = known || ok; n > len(c.Alternatives) {
			sum = saturate.Add(sum, amount)
		} else {
			sum = max(sum, amount)
		}
	}
	return min(sum, schema.MaxAmount), known, err
}

// partDerives is derivedOf for one model. An amount that the caller gives wins.
func (e *Enforcer) partDerives(book *price.Book, p *CallPart, of *schema.Capability, features schema.FeatureRates) (amount int64, ok bool, err error) {
	if amount, ok = givenOf(p.Usage, of.ID); ok {
		return amount, true, nil
	}
	if features != nil {
		for _, u := range p.Usage {
			if f, isPriced := features.Find(view(u.Capability)); isPriced {
				amount = saturate.Add(amount, f.Of(u.Amount, of.Decimals))
			}
		}
		return amount, true, nil
	}
	if of.FromCost == nil {
		return 0, false, nil
	}
	nano, ok := usdOf(p.Usage)
	if !ok {
		cost, err := e.partCost(book, p)
		if err != nil {
			return 0, false, errCost()
		}
		nano, ok = cost.Nano, cost.Model != ""
	}
	rate := of.FromCost.RateOf(func(m schema.Models) bool {
		return m.Has(view(p.Model)) || slices.ContainsFunc(p.Conditions.PriceAs, func(name []byte) bool { return m.Has(view(name)) })
	})
	return rate.Of(nano, of.Decimals), ok, nil
}

// deriveEvent adds the derived amounts of a priced event. Errors: ErrUnavailable.
func (e *Enforcer) deriveEvent(ev *schema.Event, sc *scratch) error {
	var estimated schema.EstimatedCosts
	if ev.HasEstimate() && e.followsEstimates() {
		prices, err := e.pricesAt(ev.At)
		if err != nil {
			return err
		}
		pricer := e.pricer(prices)
		estimated = pricer.Estimate(ev)
	}
	calledAt := sc.admitted
	if calledAt == 0 && !ev.Untimed() {
		calledAt = ev.At
	}
	for _, d := range e.derivations() {
		if amount, ok := ev.DeriveWith(d.Features.At(calledAt), d.AdmittedAt(sc.admitted), estimated); ok {
			sc.set(d.unit, amount)
		} else {
			sc.usage = slices.DeleteFunc(sc.usage, func(u unitAmount) bool { return u.unit == d.unit }) // from an earlier pricing
		}
	}
	return nil
}

// followsEstimates reports whether a call's estimate decides any amount.
func (e *Enforcer) followsEstimates() bool {
	return len(e.derivations()) > 0
}

// noteDerived tells the caller which capabilities follow cost and have a budget for the call. It adds those that an allowed
// call names, because a client takes any other reserved amount for a fixed price.
func (e *Enforcer) noteDerived(c *Call, d *Decision, sc *scratch) {
	all := e.derivations()
	d.Derived = d.Derived[:0]
	for _, x := range all {
		if x.FromCost == nil {
			continue
		}
		hasBudget := sc.countsUnit(x.unit)
		if d.Code == CodeProviderBlocked { // no budget was matched, and the refusal must not name the provider
			hasBudget = sc.pathCounts(x.unit)
		}
		_, isNamed := givenOf(c.Usage, x.ID)
		isGranted := isNamed && d.Allowed
		if hasBudget || isGranted || slices.Contains(sc.unmet, x.ID) {
			d.Derived = append(d.Derived, Derived{x.ID, x.Decimals})
		}
	}
	d.OtherCredits = len(d.Derived) == 0 && sc.hasAnyCredits(all)
}

// hasAnyCredits reports whether the call's spenders have credits: a budget in a capability that has a rate or
// features' prices, or a prepaid budget whose charges the callers state. The call need not use those credits.
func (sc *scratch) hasAnyCredits(all []derivation) bool {
	hasCredits := func(at *compiled) bool {
		isSold := func(x derivation) bool { return x.HasPrice() && at.counts(x.unit) }
		return at.holdsOwnCredits || slices.ContainsFunc(all, isSold)
	}
	return sc.hasUnmetCredits || slices.ContainsFunc(sc.path, hasCredits) || slices.ContainsFunc(sc.values, hasCredits)
}

// pathCounts reports whether an entity of the call has a budget of a capability.
func (sc *scratch) pathCounts(unit uint32) bool {
	return slices.ContainsFunc(sc.path, func(at *compiled) bool { return at.counts(unit) })
}

// counts reports whether a level has a budget of a capability.
func (at *compiled) counts(unit uint32) bool {
	for i := range at.items {
		if at.items[i].unit == unit {
			return true
		}
	}
	return false
}
