package schema

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"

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
	for range MaxDecimals - decimals {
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

// LineRates are the texts of a line's rates; see MetadataRate.
type LineRates []string

// Text returns the rates of a part, or for -1 those of the call itself.
func (l LineRates) Text(part int) string {
	if len(l) == 1 {
		return l[0]
	}
	if part+1 >= len(l) {
		return ""
	}
	return l[part+1]
}

// At returns the rate per dollar of a part, or for -1 that of the call's own cost.
func (l LineRates) At(part int) (CostRate, bool) { return ParseCostRate(l.Text(part)) }

// IsGiven reports whether the sender gave the amount of a part, or for -1 of the call itself.
func (l LineRates) IsGiven(part int) bool {
	return l.Text(part) == "" || strings.HasSuffix(l.Text(part), RateMark)
}

// SetRates gives an event new metadata, which has its rates for a capability.
func (e *Event) SetRates(id string, rates LineRates) {
	metadata := make(map[string]string, len(e.Metadata)+1)
	maps.Copy(metadata, e.Metadata)
	metadata[MetadataRate+id], e.Metadata = strings.Join(rates, ","), metadata
}

// Derive gives a priced event its amount of a derived capability, and returns that. What the sender gave
// stays; what an earlier Derive added is computed again. ok is false if the event has no amount. An event
// whose model has no price gets only the rates, for the day when it is repriced.
func (e *Event) Derive(c *Capability, estimated EstimatedCosts) (amount int64, ok bool) {
	if e.Model == "" && len(e.Parts()) == 0 && !HasCapability(e.Usage, CapUSD) {
		return AmountOf(e.Usage, c.ID), HasCapability(e.Usage, c.ID)
	}
	name := MetadataRate + c.ID
	was := LineRates(strings.Split(e.Metadata[name], ","))
	rateOf := func(p *CallPart) CostRate {
		return c.FromCost.RateOf(func(m Models) bool { return m.Lists(p.Model, &p.Conditions) })
	}
	own, parts := e.Whole(), slices.Clone(e.Parts())
	rest, rates := AmountOf(e.Usage, CapUSD), make(LineRates, 1+len(parts))
	for i := range parts {
		p := &parts[i]
		if _, derived := was.At(i); derived {
			p.Usage = without(p.Usage, c.ID)
		}
		if rate := rateOf(p); !HasCapability(p.Usage, c.ID) {
			if rates[i+1] = rate.String(); HasCapability(p.Usage, CapUSD) {
				p.Usage = AddUsage(p.Usage, c.ID, rate.Of(estimated.Bound(i, AmountOf(p.Usage, CapUSD)), c.Decimals))
			}
		}
		rest -= AmountOf(p.Usage, CapUSD)
		amount, ok = saturate.Add(amount, AmountOf(p.Usage, c.ID)), ok || HasCapability(p.Usage, c.ID)
	}
	if len(parts) > 0 {
		b := *e.Billing
		if b.Parts, e.Billing = parts, &b; parts[0].Model == own.Model {
			own.Conditions = parts[0].Conditions // JoinParts has moved them there
		}
	}
	if _, derived := was.At(-1); derived || !HasCapability(e.Usage, c.ID) {
		rate := rateOf(&own)
		rates[0] = rate.String()
		amount = saturate.Add(amount, rate.Of(estimated.Bound(-1, rest), c.Decimals))
		ok = ok || HasCapability(e.Usage, CapUSD)
	} else if len(parts) == 0 {
		return AmountOf(e.Usage, c.ID), true
	}
	if HasCapability(e.Usage, c.ID) {
		e.Usage = without(e.Usage, c.ID)
	}
	if amount = min(amount, MaxAmount); ok {
		e.Usage = AddUsage(e.Usage, c.ID, amount)
	}
	if len(slices.Compact(slices.Clone(rates))) == 1 {
		rates = rates[:1]
	}
	e.SetRates(c.ID, rates)
	return amount, ok
}

// A slice is a lease that no call has asked for: at a period's start, with credits, after a node's start, or on top of an ask.
//
// The hazard: whatever a node has leased is in doubt when its machine is lost. So a slice covers a few
// large calls, or a few seconds at the pace that would spend the limit. More comes only from demand (rule N11).
//
//	$20 a day            $2, which is limit/2S
//	$10,000 prepaid      $5
//	$1,000 a minute      $66.66, four seconds of it

const (
	sliceUSD    = 5_000_000_000 // the worst case of one call with 128,000 output tokens at $25 a million is $3.20
	sliceTokens = 2_000_000     // twice the longest context
	SliceUnits  = 100           // whole units of any other capability
	sliceUses   = 10            // whole units of the dearest feature
	SliceMS     = 4_000         // as long as rule N11 looks ahead
)

// FewCalls returns the amount of a few large calls. It never falls, because nodes may have spent the slices that they have
// derived from it.
func (c *Capability) FewCalls() int64 {
	var amount int64
	switch {
	case c.FromCost != nil:
		amount = c.FromCost.Rate.Of(sliceUSD, c.Decimals)
	case c.ID == CapUSD:
		amount = sliceUSD
	case c.Builtin && (c.Unit == "token" || c.Unit == "character"):
		amount = sliceTokens
	default:
		amount = SliceUnits
		for range c.Decimals {
			amount = saturate.Mul(amount, 10)
		}
	}
	for _, f := range c.Features.Now() {
		f.Decimals = 0
		amount = max(amount, f.Of(sliceUses, c.Decimals))
	}
	return max(amount, c.FormerSlice)
}
