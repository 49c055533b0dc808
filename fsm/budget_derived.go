package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm/replay"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A capability can be derived from cost: each model of a call uses its usd times a rate, rounded up to the
// capability's smallest unit. The node that accepts an event adds the amount to its usage and the rates to
// its metadata. A correction reads the rates from there, so a later change of them alters no history.

// Limits of derived capabilities.
const (
	MaxDerived        = 8 // of a cluster; every check computes each
	MaxRateExceptions = 64

	rateDigits = 9 // on each side of the point
)

// MetadataRate, followed by a capability, is the name under which a line's metadata has its rates: one for
// the whole call, or the call's own and then each part's, with commas. An amount that was given has none.
const MetadataRate = "bursar.rate."

// CostRate is how many units of a capability one dollar of cost uses, in billionths.
type CostRate uint64

// ParseCostRate reads a decimal such as 100 or 0.5.
func ParseCostRate(text string) (r CostRate, ok bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	if whole == "" || len(whole) > rateDigits || len(fraction) > rateDigits {
		return 0, false
	}
	n, err := strconv.ParseUint(whole+fraction+strings.Repeat("0", rateDigits-len(fraction)), 10, 64)
	return CostRate(n), err == nil
}

// String returns the shortest decimal.
func (r CostRate) String() string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%d.%09d", r/1e9, r%1e9), "0"), ".")
}

// Of returns what a cost in nano-dollars uses, in the smallest unit, rounded up; at most MaxAmount.
func (r CostRate) Of(nano int64, decimals uint8) int64 {
	divisor := uint64(1)
	for range maxDecimals - decimals {
		divisor *= 10
	}
	hi, lo := bits.Mul64(uint64(max(0, nano)), uint64(r))
	if hi >= divisor {
		return MaxAmount
	}
	n, rest := bits.Div64(hi, lo, divisor)
	return min(int64(min(n, uint64(MaxAmount))+min(rest, 1)), MaxAmount)
}

// Derivation says how a capability follows from cost.
type Derivation struct {
	Rate       CostRate        `msgpack:"r"`
	Exceptions []RateException `msgpack:"e,omitempty"` // the first that lists a model counts
	End        bool            `msgpack:"x,omitempty"` // in a command: the capability is derived no longer
}

// RateException is the rate of some models.
type RateException struct {
	Models Models   `msgpack:"m"`
	Rate   CostRate `msgpack:"r"`
}

// RateOf returns the rate of the model for which listed speaks.
func (d *Derivation) RateOf(listed func(Models) bool) CostRate {
	for _, x := range d.Exceptions {
		if listed(x.Models) {
			return x.Rate
		}
	}
	return d.Rate
}

// String returns the rates as the audit trail has them: "100; claude-opus-*=150". It is empty for nil.
func (d *Derivation) String() string {
	if d == nil {
		return ""
	}
	all := []string{d.Rate.String()}
	for _, x := range d.Exceptions {
		all = append(all, strings.Join(x.Models, ",")+"="+x.Rate.String())
	}
	return strings.Join(all, "; ")
}

// checkDerivations also gives each item the derivation that it is to have: one that says nothing keeps its own.
func (t *txn) checkDerivations(f *Faults, items []Capability) {
	count := len((&View{s: t.s}).Derived())
	for i := range items {
		c, field := &items[i], item("capabilities", i)+".from_cost"
		old := cmp.Or(t.capability(c.ID), &Capability{})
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
		case len(d.Exceptions) > MaxRateExceptions:
			f.Add(field+".exceptions", "The metric's conversion rate has %d exceptions. List at most %d, or use patterns such as claude-opus-*.", len(d.Exceptions), MaxRateExceptions)
		default:
			for n, x := range d.Exceptions {
				at := item(field+".exceptions", n) + ".models"
				if f.Models(at, x.Models); len(x.Models) == 0 {
					f.Add(at, "An exception to the metric's conversion rate names no model. Name at least one model, or remove the exception.")
				}
			}
		}
		if c.FromCost != nil {
			count++
		}
	}
	if count > MaxDerived {
		f.Add("capabilities", "This change would give you %d metrics that are calculated from cost, and the maximum is %d. Use one of the existing metrics instead of adding another.", count, MaxDerived)
	}
}

// Derived returns the capabilities that are derived from cost, by id.
func (v *View) Derived() []*Capability {
	return slices.DeleteFunc(v.Computed(), func(c *Capability) bool { return c.FromCost == nil })
}

// Computed returns the capabilities that are derived from cost or from features, by id.
func (v *View) Computed() (all []*Capability) {
	for _, c := range v.s.caps {
		if c.IsComputed() {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b *Capability) int { return cmp.Compare(a.ID, b.ID) })
	return all
}

// AdmittedAt returns the capability with the rates of a call that was admitted at a time, because its reservation holds
// no more than those give. 0 stands for a call without a reservation.
func (c *Capability) AdmittedAt(at int64) *Capability {
	if at == 0 || at >= c.RateSince {
		return c
	}
	was := *c
	was.FromCost = c.Before
	return &was
}

// lineRates are the texts of a line's rates; see MetadataRate.
type lineRates []string

// text returns the rates of a part, or for -1 those of the call itself.
func (l lineRates) text(part int) string {
	if len(l) == 1 {
		return l[0]
	}
	if part+1 >= len(l) {
		return ""
	}
	return l[part+1]
}

// at returns the rate per dollar of a part, or for -1 that of the call's own cost.
func (l lineRates) at(part int) (CostRate, bool) { return ParseCostRate(l.text(part)) }

// isGiven reports whether the sender gave the amount of a part, or for -1 of the call itself.
func (l lineRates) isGiven(part int) bool {
	return l.text(part) == "" || strings.HasSuffix(l.text(part), rateMark)
}

// setRates gives an event new metadata, which has its rates for a capability.
func (e *Event) setRates(id string, rates lineRates) {
	metadata := make(map[string]string, len(e.Metadata)+1)
	maps.Copy(metadata, e.Metadata)
	metadata[MetadataRate+id], e.Metadata = strings.Join(rates, ","), metadata
}

// Derive gives a priced event its amount of a derived capability, and returns that. What the sender gave
// stays; what an earlier Derive added is computed again. ok is false if the event has no amount. An event
// whose model has no price gets only the rates, for the day when it is repriced.
func (e *Event) Derive(c *Capability, estimated EstimatedCosts) (amount int64, ok bool) {
	if e.Model == "" && len(e.Parts()) == 0 && !has(e.Usage, CapUSD) {
		return amountOf(e.Usage, c.ID), has(e.Usage, c.ID)
	}
	name := MetadataRate + c.ID
	was := lineRates(strings.Split(e.Metadata[name], ","))
	rateOf := func(p *CallPart) CostRate {
		return c.FromCost.RateOf(func(m Models) bool { return m.Lists(p.Model, &p.Conditions) })
	}
	own, parts := e.whole(), slices.Clone(e.Parts())
	rest, rates := amountOf(e.Usage, CapUSD), make(lineRates, 1+len(parts))
	for i := range parts {
		p := &parts[i]
		if _, derived := was.at(i); derived {
			p.Usage = without(p.Usage, c.ID)
		}
		if rate := rateOf(p); !has(p.Usage, c.ID) {
			if rates[i+1] = rate.String(); has(p.Usage, CapUSD) {
				p.Usage = plus(p.Usage, c.ID, rate.Of(estimated.bound(i, amountOf(p.Usage, CapUSD)), c.Decimals))
			}
		}
		rest -= amountOf(p.Usage, CapUSD)
		amount, ok = saturate.Add(amount, amountOf(p.Usage, c.ID)), ok || has(p.Usage, c.ID)
	}
	if len(parts) > 0 {
		b := *e.Billing
		if b.Parts, e.Billing = parts, &b; parts[0].Model == own.Model {
			own.Conditions = parts[0].Conditions // JoinParts has moved them there
		}
	}
	if _, derived := was.at(-1); derived || !has(e.Usage, c.ID) {
		rate := rateOf(&own)
		rates[0] = rate.String()
		amount = saturate.Add(amount, rate.Of(estimated.bound(-1, rest), c.Decimals))
		ok = ok || has(e.Usage, CapUSD)
	} else if len(parts) == 0 {
		return amountOf(e.Usage, c.ID), true
	}
	if has(e.Usage, c.ID) {
		e.Usage = without(e.Usage, c.ID)
	}
	if amount = min(amount, MaxAmount); ok {
		e.Usage = plus(e.Usage, c.ID, amount)
	}
	if len(slices.Compact(slices.Clone(rates))) == 1 {
		rates = rates[:1]
	}
	e.setRates(c.ID, rates)
	return amount, ok
}

// followCost moves the derived amounts of an event with its cost or its features, at the rates of its line. An amount
// that the correction gives wins.
func (t *txn) followCost(x *correction) {
	if t.old(replay.CorrectionsIgnoreRates) {
		return
	}
	e := x.event
	metadata := t.withMissingRates(&e.line.Event)
	for _, name := range slices.Sorted(maps.Keys(metadata)) {
		id, derived := strings.CutPrefix(name, MetadataRate)
		c := t.s.caps[id]
		if !derived || c == nil || c.Builtin || x.c.Kind == KindVoid || has(x.c.Usage, id) {
			continue
		}
		if isRefunded := has(e.refunded, id) && e.usage[id] == 0; isRefunded && !t.old(replay.RefundedCallsFollowCost) {
			continue // a refunded call stays free, whatever it turns out to have cost
		}
		rates := lineRates(strings.Split(metadata[name], ","))
		moved := func(part int, usd, by, counts int64) int64 {
			if c.Features != nil && !rates.isGiven(part) {
				if by, hasFeatures := t.followFeatures(x, c, part, rates.text(part)); hasFeatures {
					return min(max(-counts, by), MaxAmount-counts)
				}
			}
			rate, ok := rates.at(part)
			if !ok {
				return 0
			}
			if by != 0 && !t.old(replay.CreditsFollowWorstCases) && x.isBounded(c, part, t.s.settings.EstimatesSince) {
				return max(-counts, x.followEstimate(c, rate, part, usd+by))
			}
			return max(-counts, rate.Of(usd+by, c.Decimals)-rate.Of(usd, c.Decimals))
		}
		sum, rest := int64(0), amountOf(x.delta, CapUSD)
		for i := range x.parts {
			was, by := e.parts[i].Usage, amountOf(x.parts[i].Usage, CapUSD)
			if d := moved(i, amountOf(was, CapUSD), by, amountOf(was, id)); d != 0 {
				x.parts[i].Usage, sum = plus(x.parts[i].Usage, id, d), saturate.Add(sum, d)
			}
			rest -= by
		}
		if sum = saturate.Add(sum, moved(-1, e.unparted(CapUSD), rest, e.unparted(id))); sum != 0 {
			x.delta = plus(x.delta, id, sum)
		}
	}
}
