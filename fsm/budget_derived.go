package fsm

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// checkDerivations also gives each item the derivation that it is to have: one that says nothing keeps its own.
func (t *txn) checkDerivations(f *schema.Faults, items []schema.Capability) {
	count := len((&View{s: t.s}).Derived())
	for i := range items {
		c, field := &items[i], schema.ItemField("capabilities", i)+".from_cost"
		old := cmp.Or(t.capability(c.ID), &schema.Capability{})
		if old.FromCost != nil {
			count--
		}
		switch d := c.FromCost; {
		case d == nil:
			c.FromCost = old.FromCost
		case d.End:
			c.FromCost = nil
		case old.Builtin:
			f.Add(field, "The metric %q is built in, so it cannot be derived from cost. Define a metric of your own, such as credits.", c.ID)
		case len(d.Exceptions) > schema.MaxRateExceptions:
			f.Add(field+".exceptions", "The metric's conversion rate has %d exceptions. List at most %d, or use patterns such as claude-opus-*.", len(d.Exceptions), schema.MaxRateExceptions)
		default:
			for n, x := range d.Exceptions {
				at := schema.ItemField(field+".exceptions", n) + ".models"
				if f.Models(at, x.Models); len(x.Models) == 0 {
					f.Add(at, "An exception to the metric's conversion rate names no model. Name at least one model, or remove the exception.")
				}
			}
		}
		if c.FromCost != nil {
			count++
		}
	}
	if count > schema.MaxDerived {
		f.Add("capabilities", "This change would give you %d metrics that are calculated from cost, and the maximum is %d. Use one of the existing metrics instead of adding another.", count, schema.MaxDerived)
	}
}

// Derived returns the capabilities that are derived from cost, by id.
func (v *View) Derived() []*schema.Capability {
	return slices.DeleteFunc(v.Computed(), func(c *schema.Capability) bool { return c.FromCost == nil })
}

// Computed returns the capabilities that are derived from cost or from features, by id.
func (v *View) Computed() (all []*schema.Capability) {
	for _, c := range v.s.caps {
		if c.IsComputed() {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *schema.Capability) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// IsInCredits reports whether a budget is one of credits, whose spenders must learn no cost in dollars.
func (v *View) IsInCredits(a *schema.Assignment) bool {
	return v.Capability(a.Capability).HasPrice() || v.HoldsOwnCredits(a)
}

// HoldsOwnCredits reports whether a budget is prepaid, and in a capability that is not built in.
func (v *View) HoldsOwnCredits(a *schema.Assignment) bool {
	return v.s.isForCredits(a) && !v.Capability(a.Capability).Builtin
}

// followCost moves the derived amounts of an event with its cost or its features, at the rates of its line. An amount
// that the correction gives wins.
func (t *txn) followCost(x *correction) {
	if t.old(replay.CorrectionsIgnoreRates) {
		return
	}
	e := x.event
	metadata := t.withMissingRates(&e.line.Event)
	for _, name := range sorting.Keys(metadata) {
		id, derived := strings.CutPrefix(name, schema.MetadataRate)
		c := t.s.caps[id]
		if !derived || c == nil || c.Builtin || x.c.Kind == schema.KindVoid || schema.HasCapability(x.c.Usage, id) {
			continue
		}
		if isRefunded := schema.HasCapability(e.refunded, id) && e.usage[id] == 0; isRefunded &&
			!t.old(replay.RefundedCallsFollowCost) {
			continue // a refunded call stays free, whatever it turns out to have cost
		}
		rates := schema.LineRates(strings.Split(metadata[name], ","))
		moved := func(part int, usd, by, counts int64) int64 {
			if c.Features != nil && !rates.IsGiven(part) {
				if by, hasFeatures := t.followFeatures(x, c, part, rates.Text(part)); hasFeatures {
					return min(max(-counts, by), schema.MaxAmount-counts)
				}
			}
			rate, ok := rates.At(part)
			if !ok {
				return 0
			}
			if by != 0 && !t.old(replay.CreditsFollowWorstCases) && x.isBounded(c, part, t.s.settings.EstimatesSince) {
				return max(-counts, x.followEstimate(c, rate, part, usd+by))
			}
			return max(-counts, rate.Of(usd+by, c.Decimals)-rate.Of(usd, c.Decimals))
		}
		sum, rest := int64(0), schema.AmountOf(x.delta, schema.CapUSD)
		for i := range x.parts {
			was, by := e.parts[i].Usage, schema.AmountOf(x.parts[i].Usage, schema.CapUSD)
			if d := moved(i, schema.AmountOf(was, schema.CapUSD), by, schema.AmountOf(was, id)); d != 0 {
				x.parts[i].Usage, sum = schema.AddUsage(x.parts[i].Usage, id, d), saturate.Add(sum, d)
			}
			rest -= by
		}
		if sum = saturate.Add(sum, moved(-1, e.unparted(schema.CapUSD), rest, e.unparted(id))); sum != 0 {
			x.delta = schema.AddUsage(x.delta, id, sum)
		}
	}
}
