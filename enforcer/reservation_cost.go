package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// What a reservation holds is priced under the conditions of its check for as long as it lives: when it
// grows, and when it is recorded on expiry.

// maxHeldUsage bounds the capabilities of a reservation that has grown.
const maxHeldUsage = schema.MaxCallUsage + 1 // and usd

// growCall makes c the whole call that a reservation is for, once it has grown. Its holds are then the difference
// to what it holds already. So it has the prices of a long context if the call has, and many small steps cost
// what one large one does. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) growCall(c *Call, g *growth, req *ExtendRequest) error {
	if g.at = caller(g.was.Caller).read(c); len(c.Usage) == 0 { // an older record lacks it
		c.Usage = sumUsage(nil, e.quantities(g.was.Holds))
	}
	c.stands = c.stands && !req.Begun
	c.Estimate = []byte(req.Estimate)
	limit := c.unpad()
	held := *c
	if as := req.As; as != nil {
		if c.Tier, c.Conditions = as.Tier, as.Conditions; len(as.Model) > 0 {
			c.Model = as.Model
		}
	}
	if len(req.Parts) > 0 {
		c.Parts = req.Parts
	}
	added := *c
	held.Parts, added.Parts, added.Usage = nil, nil, sumUsage(nil, req.Add)
	c.Usage = sumUsage(held.Usage, req.Add)
	derived := []string{schema.CapTokens, schema.CapUSD}
	for _, d := range e.derivations() {
		derived = append(derived, d.ID)
	}
	for _, capability := range derived {
		if err := e.sumGiven(c, capability, &held, &added); err != nil {
			return err
		}
	}
	c.padTo(limit)
	if n := len(appendExtension(nil, c)) + len(c.Subjects); n > maxExtensionBytes {
		if len(req.Parts) > 0 {
			return errExtension("parts", n)
		}
		return errExtension("as", n)
	}
	if len(c.Usage) > maxHeldUsage {
		return &RequestError{Field: "add", Message: "The reservation would hold too many metrics. Add fewer, or reserve them with a new check."}
	}
	return nil
}

// sumGiven gives a grown call the derived amount of both its halves, if only one of them names it. That amount
// alone would stand for the whole.
func (e *Enforcer) sumGiven(grown *Call, capability string, halves ...*Call) error {
	if _, given := givenOf(grown.Usage, capability); !given {
		return nil
	}
	for _, half := range halves {
		if _, given := givenOf(half.Usage, capability); given {
			continue
		}
		amount, err := e.derivedAmount(half, grown, capability)
		if err != nil {
			return err
		}
		grown.Usage = sumUsage(grown.Usage, []schema.Quantity{{Capability: capability, Amount: amount}})
	}
	return nil
}

// derivedAmount returns the tokens, the cost or the credits of one half of a grown call, which does not name them.
func (e *Enforcer) derivedAmount(c, grown *Call, capability string) (int64, error) {
	switch capability {
	case schema.CapTokens:
		input, _ := givenOf(c.Usage, schema.CapInputTokens)
		output, _ := givenOf(c.Usage, schema.CapOutputTokens)
		return saturate.Add(input, output), nil
	case schema.CapUSD:
		cost, err := e.costOf(c, nil)
		return cost.nano, err
	}
	of := e.derivedBy(e.units.number(capability))
	if of == nil {
		return 0, nil // it is no longer derived
	}
	amount, _, err := e.derivedOf(c, of, grown.featureRates(of))
	return amount, err
}

// sumUsage returns the amounts of a call with more, ascending by capability.
func sumUsage(us []Usage, more []schema.Quantity) []Usage {
	sum := slices.Clone(us)
	for _, q := range more {
		u := Usage{Capability: []byte(q.Capability), Amount: q.Amount}
		at, found := slices.BinarySearchFunc(sum, u, CompareUsage)
		if found {
			sum[at].Amount = saturate.Add(sum[at].Amount, q.Amount)
		} else {
			sum = slices.Insert(sum, at, u)
		}
	}
	return sum
}

// heldBy gives an event what a reservation holds: the usage of its call by the most expensive model, and
// its parts.
func (e *Enforcer) heldBy(c *Call, ev *schema.Event) {
	cost, _ := e.costOf(c, nil) // without prices the call's own model counts, and the event is priced later
	own := c.candidate(cost.dearest).Stored()
	ev.Model, ev.Tier, ev.Usage, ev.Billing = own.Model, own.Tier, own.Usage, &schema.Billing{Conditions: own.Conditions}
	for n := len(c.Alternatives); n < c.others(); n++ {
		ev.Billing.Parts = append(ev.Billing.Parts, c.other(n).Stored())
	}
	_ = ev.JoinParts() // a sum that is too large is refused when the event is resolved
}

// Stored returns a part in the form of an event, which does not point into the request.
func (p CallPart) Stored() schema.CallPart {
	c := &p.Conditions
	out := schema.CallPart{Model: string(p.Model), Tier: p.Tier, Conditions: schema.Conditions{
		Speed: string(c.Speed), Region: string(c.Region), Size: string(c.Size), Quality: string(c.Quality), Factor: c.Factor,
	}}
	for _, name := range c.PriceAs {
		out.Conditions.PriceAs = append(out.Conditions.PriceAs, string(name))
	}
	for _, u := range p.Usage {
		out.Usage = append(out.Usage, schema.Quantity{Capability: string(u.Capability), Amount: u.Amount})
	}
	return out
}
