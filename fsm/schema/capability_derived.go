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

// A capability such as credits can be derived from cost. For each model of a call, the amount is the cost times a rate,
// rounded up to the capability's smallest unit. The node that accepts an event adds the amount to the event's usage,
// and the rates to its metadata. A correction reads the rates from the metadata, so changing a rate alters no history.

// Limits on capabilities that are derived from cost.
const (
	// MaxDerived limits a cluster's capabilities that are computed from cost, because each adds work to a budget check.
	MaxDerived = 8
	// MaxRateExceptions is the most exceptions that a derived capability's rate per dollar can have.
	MaxRateExceptions = 64

	// rateDigits is the most digits that a rate can have on each side of the decimal point.
	rateDigits = 9
)

// MetadataRate, followed by a capability's ID, is the metadata key under which a ledger line records the rates that
// converted its cost to that capability. The value is one rate for the whole call, or a comma-separated list: the rate
// for cost outside the call's parts, then each part's rate. The rate is empty where the caller reported the amount.
const MetadataRate = "bursar.rate."

// CostRate is how many units of a capability one dollar of cost uses, in billionths.
type CostRate uint64

// ParseCostRate parses a rate that is written as a decimal number, such as 100 or 0.5.
func ParseCostRate(text string) (r CostRate, ok bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	if whole == "" || len(whole) > rateDigits || len(fraction) > rateDigits {
		return 0, false
	}
	n, err := strconv.ParseUint(whole+fraction+strings.Repeat("0", rateDigits-len(fraction)), 10, 64)
	return CostRate(n), err == nil
}

// String returns the rate as a decimal number without trailing zeros.
func (r CostRate) String() string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%d.%09d", r/1e9, r%1e9), "0"), ".")
}

// Of converts a cost in nano-dollars to an amount of a capability with the given decimals. The amount is in the
// capability's smallest unit, rounded up, and at most MaxAmount.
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

// Derivation holds the rates at which a call's cost is converted to an amount of a capability, such as credits.
type Derivation struct {
	Rate CostRate `msgpack:"r"`
	// Exceptions gives some models other rates. The first exception that lists a model applies.
	Exceptions []RateException `msgpack:"e,omitempty"`
	// End asks to stop computing the capability from cost. It is set only in a command, never in a stored capability.
	End bool `msgpack:"x,omitempty"`
}

// RateException gives some models a rate per dollar that differs from the capability's usual rate.
type RateException struct {
	Models Models   `msgpack:"m"`
	Rate   CostRate `msgpack:"r"`
}

// RateOf returns a model's rate per dollar: that of the first exception that lists the model, or else the usual rate.
// The caller identifies the model through listed, which must report whether a list of models includes it.
func (d *Derivation) RateOf(listed func(Models) bool) CostRate {
	for _, x := range d.Exceptions {
		if listed(x.Models) {
			return x.Rate
		}
	}
	return d.Rate
}

// String formats the rates for the audit trail, as in "100; claude-opus-*=150". It returns "" for a nil Derivation.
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

// LineRates holds, as text, the rates that converted a ledger line's cost to a capability such as credits. A single
// element applies to the whole call. Otherwise the call has separately priced parts, such as several models: element 0
// is the rate for cost outside the parts, and element i+1 is the rate of part i.
type LineRates []string

// Text returns the recorded rates of the separately priced part of a call with the given index, or "" if there are
// none. Index -1 selects the usage that belongs to no part.
func (l LineRates) Text(part int) string {
	if len(l) == 1 {
		return l[0]
	}
	if part+1 >= len(l) {
		return ""
	}
	return l[part+1]
}

// At returns the rate per dollar of the separately priced part of a call with the given index, or false if there is
// none. Index -1 selects the usage that belongs to no part.
func (l LineRates) At(part int) (CostRate, bool) { return ParseCostRate(l.Text(part)) }

// IsGiven reports whether the caller, rather than a rate, supplied the amount for the separately priced part of a call
// with the given index. Index -1 selects the usage that belongs to no part.
func (l LineRates) IsGiven(part int) bool {
	return l.Text(part) == "" || strings.HasSuffix(l.Text(part), FeaturePriceSeparator)
}

// SetRates records the rates of a derived capability in a copy of the event's metadata, which replaces the original.
func (e *Event) SetRates(id string, rates LineRates) {
	metadata := make(map[string]string, len(e.Metadata)+1)
	maps.Copy(metadata, e.Metadata)
	metadata[MetadataRate+id], e.Metadata = strings.Join(rates, ","), metadata
}

// Derive computes a priced event's amount of a capability from the event's cost, adds the amount to the usage, and
// returns it. An amount that the caller reported stays, and an amount from an earlier Derive is recomputed. ok is false
// if the event gets no amount. If the model has no price, only the rates are recorded, for a later repricing.
func (e *Event) Derive(c *Capability, estimated EstimatedCosts) (amount int64, ok bool) {
	if e.Model == "" && len(e.Parts()) == 0 && !HasCapability(e.Usage, CapUSD) {
		return AmountOf(e.Usage, c.ID), HasCapability(e.Usage, c.ID)
	}
	name := MetadataRate + c.ID
	was := LineRates(strings.Split(e.Metadata[name], ","))
	rateOf := func(p *CallPart) CostRate {
		return c.FromCost.RateOf(func(m Models) bool { return m.Lists(p.Model, &p.Conditions) })
	}
	own, parts := e.AsPart(), slices.Clone(e.Parts())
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
			// The rate of the event's model depends on its alternative names, which JoinParts moved to parts[0].
			own.Conditions = parts[0].Conditions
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
