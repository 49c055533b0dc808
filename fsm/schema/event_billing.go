package schema

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/lease"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/internal/message"
	"github.com/bursar-dev/bursar/internal/modelname"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// One call may be billed for several models and tools. It stays one event and one line, whose Usage is
// the sum; Billing.Parts says which model used what. An event passes through three forms:
//
//	joined   the sender's own usage has become the first part, and Usage is the sum   (JoinParts)
//	priced   each part has its Pricing and usd; Unprice leads back to joined          (Price)
//	kept     as the ledger has it, without what was only needed to find the price     (keep)
//
// The log and the outbox have priced events. A Billing is never changed once its event is joined:
// copies of the event share it.

// Conditions are what chooses a price besides the model and the tier.
type Conditions struct {
	PriceAs []string      `msgpack:"n,omitempty"` // names to look for before the model's own
	Served  string        `msgpack:"m,omitempty"` // the model that the provider says it ran; not in a line
	Speed   string        `msgpack:"s,omitempty"`
	Region  string        `msgpack:"r,omitempty"`
	Size    string        `msgpack:"z,omitempty"`
	Quality string        `msgpack:"q,omitempty"`
	Factor  price.Decimal `msgpack:"f"` // zero: 1
}

// CallPart is usage that is priced by itself.
type CallPart struct {
	Model      string     `msgpack:"m,omitempty"`
	Tier       price.Tier `msgpack:"t,omitempty"`
	Conditions Conditions `msgpack:"c"`
	Usage      []Quantity `msgpack:"u,omitempty"` // including derived amounts, ascending by capability
	Pricing    *Pricing   `msgpack:"p,omitempty"` // nil: its usd was given, or is in the stated cost
}

// ReportedNumber is one number of a provider's usage object.
type ReportedNumber struct {
	Name  string `msgpack:"n"`
	Value string `msgpack:"v"` // as JSON writes it
}

// Billing is what an event says about its bill beyond one model, its tier and its usage.
type Billing struct {
	Conditions Conditions       `msgpack:"c"` // empty if there are parts: each has its own
	Parts      []CallPart       `msgpack:"p,omitempty"`
	Stated     bool             `msgpack:"s,omitempty"` // usd is what the provider says the whole call cost
	Uncertain  []string         `msgpack:"u,omitempty"` // why the cost may be wrong; ascending
	Reported   []ReportedNumber `msgpack:"r,omitempty"` // ascending by name
	Requested  string           `msgpack:"q,omitempty"` // in a line that counts under the served model: the one asked for
}

// plain reports whether the conditions have nothing but names.
func (c *Conditions) plain() bool {
	return c.Speed == "" && c.Region == "" && c.Size == "" && c.Quality == "" && c.Factor == price.Decimal{}
}

func (c *Conditions) empty() bool { return c.plain() && len(c.PriceAs) == 0 && c.Served == "" }

// plain reports whether b has nothing but names to find a price by.
func (b *Billing) plain() bool {
	return b == nil || b.Conditions.plain() && len(b.Parts) == 0 && !b.Stated && len(b.Uncertain) == 0 && len(b.Reported) == 0 && b.Requested == ""
}

// OrNil returns nil for a Billing that says nothing.
func (b *Billing) OrNil() *Billing {
	if b == nil || b.plain() && b.Conditions.empty() {
		return nil
	}
	return b
}

// Parts returns the parts of the call; most calls have none.
func (e *Event) Parts() []CallPart {
	if e.Billing == nil {
		return nil
	}
	return e.Billing.Parts
}

// Uncertain reports whether the sender, or the node that priced the event, doubts its cost.
func (e *Event) Uncertain() bool {
	return e.Billing != nil && len(e.Billing.Uncertain) > 0 || e.Pricing != nil && len(e.Pricing.Doubts) > 0
}

// IsUncertainFor reports whether an event's Billing has a reason to doubt its cost.
func (e *Event) IsUncertainFor(reason string) bool {
	return e.Billing != nil && slices.Contains(e.Billing.Uncertain, reason)
}

// SetUncertainFor adds such a reason or removes it. It changes nothing that e points to.
func (e *Event) SetUncertainFor(reason string, applies bool) {
	if e.IsUncertainFor(reason) == applies {
		return
	}
	b := *cmp.Or(e.Billing, &Billing{})
	b.Uncertain = slices.DeleteFunc(slices.Clone(b.Uncertain), func(other string) bool { return other == reason })
	if applies {
		b.Uncertain = append(b.Uncertain, reason)
		slices.Sort(b.Uncertain)
	}
	e.Billing = b.OrNil()
}

func (e *Event) saysAdmission() bool {
	return slices.ContainsFunc(e.Charges, func(c lease.Charge) bool { return c.Admitted != 0 })
}

// Whole returns an event without parts as its only part.
func (e *Event) Whole() CallPart {
	p := CallPart{Model: e.Model, Tier: e.Tier, Usage: e.Usage, Pricing: e.Pricing}
	if e.Billing != nil {
		p.Conditions = e.Billing.Conditions
	}
	return p
}

// JoinParts brings an event from the form in which it was sent, where parts come on top of Usage, into
// the joined one. Requests, and a stated cost, belong to the call and to no part. The error says which
// sum is too large.
func (e *Event) JoinParts() error {
	if e.Billing = e.Billing.OrNil(); len(e.Parts()) == 0 {
		return nil
	}
	b, own := e.Billing, e.Whole()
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

// Keep turns a priced event into what its line has of it. It changes nothing that e points to.
func (e *Event) Keep() {
	if e.Billing == nil && !e.Uncertain() { // without conditions, its Pricing has no names
		return
	}
	var b Billing
	if e.Billing != nil {
		b = *e.Billing
	}
	if e.Pricing != nil && len(e.Pricing.Doubts) > 0 {
		b.Uncertain = slices.Compact(slices.Sorted(slices.Values(slices.Concat(b.Uncertain, e.Pricing.Doubts))))
	}
	uncertain, asked := len(b.Uncertain) > 0, e.Model
	if !uncertain {
		b.Reported = nil
	}
	whole := e.Whole().kept(b.Stated, uncertain)
	e.Model, e.Pricing, b.Conditions = whole.Model, whole.Pricing, whole.Conditions
	b.Parts = slices.Clone(b.Parts)
	for i, p := range b.Parts {
		if b.Parts[i] = p.kept(b.Stated, uncertain); p.Conditions.Served != "" {
			e.Model = b.Parts[i].Model // only the sender's own part has a served model
		}
	}
	if e.Model != asked {
		b.Requested = asked
	}
	e.Billing = b.OrNil()
}

// kept returns a part as a line has it. Of its names, the one that found the price is enough. A part
// that is likely to be priced again keeps all of them.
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
	pr := *p.Pricing
	if c.PriceAs = pr.Names; uncertain || pr.Unpriced {
		c.PriceAs = names
	}
	if pr.Served {
		p.Model = served
	}
	pr.Names, pr.Served, pr.Doubts = nil, false, nil
	p.Pricing = &pr
	return p
}

// names returns the names to look for before the model's own.
func (c *Conditions) names() []string {
	if c.Served == "" || slices.Contains(c.PriceAs, c.Served) {
		return c.PriceAs
	}
	return append(slices.Clip(c.PriceAs), c.Served)
}

// servedNames returns the names up to the served model's own.
func (c *Conditions) servedNames() []string {
	names := c.names()
	return names[:slices.Index(names, c.Served)+1]
}

// sameModel reports whether a provider's name is that of the model that was asked for, perhaps with a date.
func sameModel(served, asked string) bool {
	return served == asked || modelname.Undated(served) == strings.TrimSuffix(asked, "-latest")
}

func findQuantity(qs []Quantity, capability string) (int, bool) {
	return slices.BinarySearchFunc(qs, capability, func(q Quantity, c string) int { return cmp.Compare(q.Capability, c) })
}

func HasCapability(qs []Quantity, capability string) bool {
	_, found := findQuantity(qs, capability)
	return found
}

func AmountOf(qs []Quantity, capability string) int64 {
	if i, found := findQuantity(qs, capability); found {
		return qs[i].Amount
	}
	return 0
}

// AddUsage returns a copy of qs with an amount added.
func AddUsage(qs []Quantity, capability string, amount int64) []Quantity {
	i, found := findQuantity(qs, capability)
	if !found {
		return slices.Concat(qs[:i], []Quantity{{capability, amount}}, qs[i:])
	}
	qs = slices.Clone(qs)
	qs[i].Amount = saturate.Add(qs[i].Amount, amount)
	return qs
}

// without returns a copy of qs that lacks a capability.
func without(qs []Quantity, capability string) []Quantity {
	return slices.DeleteFunc(slices.Clone(qs), func(q Quantity) bool { return q.Capability == capability })
}

func (p *CallPart) NamesStandIn() bool {
	return slices.ContainsFunc(p.Conditions.PriceAs, modelname.IsStandIn)
}

func (p *CallPart) HasMakersEntry() bool {
	return p.Pricing != nil && price.IsMakersEntry(p.Pricing.Model, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.PriceAs})
}
