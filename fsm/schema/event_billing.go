package schema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/sorting"
)

// One call may be billed for several models and tools. The call is still one event and one ledger line, whose Usage is
// the total. Billing.Parts says how much each model used. An event passes through three forms:
//
//	joined   the top-level usage has become the first part, and Usage is the total      (JoinParts)
//	priced   each part has its Pricing and its usd; Unprice leads back to joined        (Pricer.Price)
//	kept     the ledger's form, without the data that only served to find the price     (ToLedgerForm)
//
// The Raft log and a node's outbox hold priced events. Copies of an event share its Billing, so a Billing is never
// changed once the event is joined.

// Billing holds the details of an event's cost that go beyond one model, its service tier and its usage.
type Billing struct {
	// Conditions holds the properties that select the call's price, such as its region. It is empty if the call is
	// divided into Parts, because each part has its own conditions.
	Conditions Conditions `msgpack:"c"`
	// Parts divides the usage of a call that is billed for several models or tools.
	Parts []CallPart `msgpack:"p,omitempty"`
	// Stated is true if the event's usd is the provider's own figure for the cost of the whole call.
	Stated bool `msgpack:"s,omitempty"`
	// Uncertain lists, in ascending order, the reasons why the cost may be wrong.
	Uncertain []string `msgpack:"u,omitempty"`
	// Reported holds the numbers of the provider's usage object, ascending by name.
	Reported []ReportedNumber `msgpack:"r,omitempty"`
	// Requested is the model that the caller asked for. It is set only if the provider ran another model, and the
	// ledger line is recorded under that other model.
	Requested string `msgpack:"q,omitempty"`
}

// plain reports whether the Billing is nil, or holds nothing but model names under which to look for a price.
func (b *Billing) plain() bool {
	return b == nil || b.Conditions.plain() && len(b.Parts) == 0 && !b.Stated && len(b.Uncertain) == 0 && len(b.Reported) == 0 && b.Requested == ""
}

// OrNil returns nil if the Billing is empty, and otherwise the Billing itself.
func (b *Billing) OrNil() *Billing {
	if b == nil || b.plain() && b.Conditions.empty() {
		return nil
	}
	return b
}

// Conditions holds the properties of a call that select its price, apart from the model and the service tier.
type Conditions struct {
	// PriceAs lists alternative model names, which are looked up in the price book before the model's own name.
	PriceAs []string `msgpack:"n,omitempty"`
	// Served is the model that the provider says it ran. A ledger line does not store this field.
	Served  string `msgpack:"m,omitempty"`
	Speed   string `msgpack:"s,omitempty"`
	Region  string `msgpack:"r,omitempty"`
	Size    string `msgpack:"z,omitempty"`
	Quality string `msgpack:"q,omitempty"`
	// Factor multiplies every price. The zero value means 1.
	Factor price.Decimal `msgpack:"f"`
}

// plain reports whether the conditions set no speed, region, size, quality or factor. Model names do not count.
func (c *Conditions) plain() bool {
	return c.Speed == "" && c.Region == "" && c.Size == "" && c.Quality == "" && c.Factor == price.Decimal{}
}

func (c *Conditions) empty() bool { return c.plain() && len(c.PriceAs) == 0 && c.Served == "" }

// FactorText returns the price factor in plain decimal notation, or "" if no factor is set.
func (c *Conditions) FactorText() string {
	if c.Factor == (price.Decimal{}) {
		return ""
	}
	return c.Factor.String()
}

// names returns the model names to look up in the price book before the requested model: the alternative names in
// PriceAs, then the model that the provider says it ran.
func (c *Conditions) names() []string {
	if c.Served == "" || slices.Contains(c.PriceAs, c.Served) {
		return c.PriceAs
	}
	return append(slices.Clip(c.PriceAs), c.Served)
}

// servedNames returns the model names to look up in the price book, ending with the model that the provider ran.
func (c *Conditions) servedNames() []string {
	names := c.names()
	return names[:slices.Index(names, c.Served)+1]
}

// CallPart is a portion of a call's usage that is priced separately, such as the usage of a second model or a tool.
type CallPart struct {
	Model      string     `msgpack:"m,omitempty"`
	Tier       price.Tier `msgpack:"t,omitempty"`
	Conditions Conditions `msgpack:"c"`
	// Usage lists the part's amounts, including derived amounts such as the cost, ascending by capability.
	Usage []Quantity `msgpack:"u,omitempty"`
	// Pricing is nil if the sender gave the part's cost, or if the provider stated the cost of the whole call.
	Pricing *Pricing `msgpack:"p,omitempty"`
}

// NamesStandIn reports whether the part names a fallback model, whose price applies if the part's model has no price.
func (p *CallPart) NamesStandIn() bool {
	return slices.ContainsFunc(p.Conditions.PriceAs, modelname.IsStandIn)
}

// HasMakersEntry reports whether a cloud provider resold the part's model, but the part was charged the price that the
// model's maker lists.
func (p *CallPart) HasMakersEntry() bool {
	return p.Pricing != nil && price.IsMakersEntry(p.Pricing.Model, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.PriceAs})
}

// kept returns a part of a call in the form that a ledger line stores. It drops the alternative model names (PriceAs)
// that are not needed to find the price again, unless the part is uncertain or unpriced, and so may be repriced.
func (p CallPart) kept(stated, uncertain bool) CallPart {
	c := &p.Conditions
	names, served := c.names(), c.Served
	if p.Pricing != nil && p.Pricing.Served {
		names = c.servedNames()
	}
	c.PriceAs, c.Served = nil, ""
	if p.Pricing == nil {
		if stated && served != "" && !sameModel(served, p.Model) {
			p.Model = served
		}
		return p
	}
	pricing := *p.Pricing
	if c.PriceAs = pricing.Names; uncertain || pricing.Unpriced {
		c.PriceAs = names
	}
	if pricing.Served {
		p.Model = served
	}
	pricing.Names, pricing.Served, pricing.Doubts = nil, false, nil
	p.Pricing = &pricing
	return p
}

// ReportedNumber is one named number from the usage object in a provider's response. Value is the number's JSON text.
type ReportedNumber struct {
	Name  string `msgpack:"n"`
	Value string `msgpack:"v"`
}

// Parts returns the separately priced parts of the call. Most calls use one model, and have no parts.
func (e *Event) Parts() []CallPart {
	if e.Billing == nil {
		return nil
	}
	return e.Billing.Parts
}

func (e *Event) setParts(parts []CallPart) {
	if len(parts) > 0 {
		b := *e.Billing
		b.Parts, e.Billing = parts, &b
	}
}

// AsPart returns the event's model, tier, conditions, usage and pricing as one CallPart, for a call that has no parts.
func (e *Event) AsPart() CallPart {
	p := CallPart{Model: e.Model, Tier: e.Tier, Usage: e.Usage, Pricing: e.Pricing}
	if e.Billing != nil {
		p.Conditions = e.Billing.Conditions
	}
	return p
}

// Uncertain reports whether the event's cost may be wrong, according to the sender or the node that priced the event.
func (e *Event) Uncertain() bool {
	return e.Billing != nil && len(e.Billing.Uncertain) > 0 || e.Pricing != nil && len(e.Pricing.Doubts) > 0
}

// IsUncertainFor reports whether the given reason is among the reasons to doubt the cost in Billing.Uncertain.
func (e *Event) IsUncertainFor(reason string) bool {
	return e.Billing != nil && slices.Contains(e.Billing.Uncertain, reason)
}

// SetUncertainFor adds a reason to doubt the event's cost, or removes the reason if applies is false. It replaces the
// event's Billing with a copy, because other events may share the original.
func (e *Event) SetUncertainFor(reason string, applies bool) {
	if e.IsUncertainFor(reason) == applies {
		return
	}
	b := *cmp.Or(e.Billing, &Billing{})
	b.Uncertain = slices.DeleteFunc(slices.Clone(b.Uncertain), func(other string) bool { return other == reason })
	if applies {
		b.Uncertain = append(b.Uncertain, reason)
		sorting.Strings(b.Uncertain)
	}
	e.Billing = b.OrNil()
}

// saysAdmission reports whether any of the event's charges records the time at which the call was admitted.
func (e *Event) saysAdmission() bool {
	return slices.ContainsFunc(e.Charges, func(c lease.Charge) bool { return c.Admitted != 0 })
}

// JoinParts makes an event's Usage the total of a call with several separately priced parts. A sender reports the main
// model's usage in Usage, and only the further models and tools as parts. JoinParts turns that top-level usage into the
// first part. The request count and a cost that the provider stated belong to the whole call, and to no part. JoinParts
// returns an error if a total exceeds MaxAmount.
func (e *Event) JoinParts() error {
	if e.Billing = e.Billing.OrNil(); len(e.Parts()) == 0 {
		return nil
	}
	b, own := e.Billing, e.AsPart()
	ofCall := func(q Quantity) bool { return q.Capability == CapRequests || b.Stated && q.Capability == CapUSD }
	own.Usage = slices.DeleteFunc(slices.Clone(e.Usage), ofCall)
	e.Usage = slices.DeleteFunc(e.Usage, func(q Quantity) bool { return !ofCall(q) })
	b.Conditions = Conditions{}
	for i := range b.Parts {
		b.Parts[i].Model = cmp.Or(b.Parts[i].Model, e.Model)
	}
	if len(own.Usage) > 0 {
		b.Parts = slices.Insert(b.Parts, 0, own)
	} else if e.Model == "" {
		e.Model = b.Parts[0].Model
	}
	for i := range b.Parts {
		p := &b.Parts[i]
		if !HasCapability(p.Usage, CapTokens) &&
			(HasCapability(p.Usage, CapInputTokens) || HasCapability(p.Usage, CapOutputTokens)) {
			p.Usage = AddUsage(p.Usage, CapTokens, AmountOf(p.Usage, CapInputTokens)+AmountOf(p.Usage, CapOutputTokens))
		}
		for _, q := range p.Usage {
			if e.Usage = AddUsage(e.Usage, q.Capability, q.Amount); AmountOf(e.Usage, q.Capability) > MaxAmount {
				return message.New("The call reports too much usage of %s. Check the amounts: together they must be at most 10^18.", q.Capability)
			}
		}
	}
	return nil
}

// ToLedgerForm converts a priced event to the form that a ledger line stores, by dropping the data that only served to
// find the price. It copies the Billing and Pricing that it changes, because other events may share them.
func (e *Event) ToLedgerForm() {
	// An event with no Billing and no doubt about its cost is already in the ledger's form.
	if e.Billing == nil && !e.Uncertain() {
		return
	}
	var b Billing
	if e.Billing != nil {
		b = *e.Billing
	}
	if e.Pricing != nil && len(e.Pricing.Doubts) > 0 {
		b.Uncertain = slices.Compact(sorting.Collect(slices.Values(slices.Concat(b.Uncertain, e.Pricing.Doubts))))
	}
	uncertain, asked := len(b.Uncertain) > 0, e.Model
	if !uncertain {
		b.Reported = nil
	}
	whole := e.AsPart().kept(b.Stated, uncertain)
	e.Model, e.Pricing, b.Conditions = whole.Model, whole.Pricing, whole.Conditions
	b.Parts = slices.Clone(b.Parts)
	for i, p := range b.Parts {
		if b.Parts[i] = p.kept(b.Stated, uncertain); p.Conditions.Served != "" {
			// Only the call's first part, which JoinParts made from the event's top-level usage, can have Served (the
			// model that the provider ran). The model under which that part is stored becomes the event's model.
			e.Model = b.Parts[i].Model
		}
	}
	if e.Model != asked {
		b.Requested = asked
	}
	e.Billing = b.OrNil()
}

// EachShare splits a ledger line's usage by model, and calls f with each model's share as an event without parts. The
// first share is for the line's own model, and lists all the line's capabilities. f gets events, the line's effect on
// the event count (1, 0 or -1), with the first share and 0 with the others, so that a sum counts the call once.
func (event *Event) EachShare(events int64, f func(share *Event, events int64)) {
	if len(event.Parts()) == 0 {
		f(event, events)
		return
	}
	shares := []Event{*event}
	for _, p := range event.Parts() {
		i := slices.IndexFunc(shares, func(s Event) bool { return s.Model == p.Model })
		if i == 0 || len(p.Usage) == 0 {
			continue
		}
		if i < 0 {
			i = len(shares)
			shares = append(shares, *event)
			shares[i].Model = p.Model
			shares[i].Usage = nil
		}
		for _, q := range p.Usage {
			shares[i].Usage = AddUsage(shares[i].Usage, q.Capability, q.Amount)
			shares[0].Usage = AddUsage(shares[0].Usage, q.Capability, -q.Amount)
		}
	}
	for i := range shares {
		shares[i].Billing = nil
		f(&shares[i], events)
		events = 0
	}
}

// UsesModel reports whether a ledger line, or any part of its call, used the given model.
func UsesModel(model, lineModel string, parts []CallPart) bool {
	for i := range parts {
		if parts[i].Model == model {
			return true
		}
	}
	return lineModel == model
}

// sameModel reports whether the model that a provider served is the model that was asked for. A date at the end of the
// served name and "-latest" at the end of the requested name are ignored.
func sameModel(served, asked string) bool {
	return served == asked || modelname.Undated(served) == strings.TrimSuffix(asked, "-latest")
}
