package enforcer

import (
	"cmp"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
)

// What a reservation holds is priced under the conditions of its check for as long as it lives: when it
// grows, and when it is recorded on expiry.

// maxHeldUsage bounds the capabilities of a reservation that has grown.
const maxHeldUsage = fsm.MaxCallUsage + 1 // and usd

// priceGrowth makes c the call that asks for a growth, and notes in g what is kept of the grown one. The
// growth costs the difference between the two. So it has the prices of a long context if the call has, and
// many small steps cost what one large one does. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) priceGrowth(c *Call, g *growth, req *ExtendRequest) error {
	var surplus int64
	g.at, surplus = caller(g.rec.Caller).read(c)
	held, grown := *c, *c
	if as := req.As; as != nil {
		if grown.Tier, grown.Conditions = as.Tier, as.Conditions; len(as.Model) > 0 {
			grown.Model = as.Model
		}
	}
	c.Usage = sumUsage(nil, req.Add)
	grown.Usage = sumUsage(held.Usage, req.Add)
	before, err := e.costOf(&held, nil)
	if err == nil {
		err = cmp.Or(e.sumGiven(&held, &grown, c.Usage), e.sumGivenDerived(&held, &grown, c.Usage))
	}
	if err != nil {
		return err
	}
	after, err := e.costOf(&grown, nil)
	if err != nil {
		return err
	}
	if _, given := usdOf(c.Usage); after.known && !given {
		more := after.nano - before.nano - surplus
		c.Usage, surplus = sumUsage(c.Usage, []fsm.Quantity{{Capability: fsm.CapUSD, Amount: max(0, more)}}), max(0, -more)
	}
	c.Model, c.Conditions, c.Parts, c.Alternatives = nil, Conditions{}, nil, nil
	if n := len(appendExtension(nil, &grown, 0)) + len(grown.Subjects); n > maxExtensionBytes {
		return errExtension("as", n)
	}
	if len(grown.Usage) > maxHeldUsage {
		return &RequestError{Field: "add", Message: "would make the reservation hold too many capabilities"}
	}
	g.grown, g.caller = grown, appendCaller(nil, &grown, g.at, surplus)
	return nil
}

// sumGiven gives a grown call the usd of both its halves if one of them came with its usd: that amount
// alone would stand for the whole.
func (e *Enforcer) sumGiven(held, grown *Call, add []Usage) error {
	if _, given := usdOf(grown.Usage); !given {
		return nil
	}
	was, more := *held, *grown
	was.Parts, more.Parts, more.Usage = nil, nil, add
	for _, half := range []*Call{&was, &more} {
		if _, given := usdOf(half.Usage); !given {
			cost, err := e.costOf(half, nil)
			if err != nil {
				return err
			}
			grown.Usage = sumUsage(grown.Usage, []fsm.Quantity{{Capability: fsm.CapUSD, Amount: cost.nano}})
		}
	}
	return nil
}

// heldBy gives an event what a reservation holds: the usage of its call by the most expensive model, and
// its parts.
func (e *Enforcer) heldBy(c *Call, ev *fsm.Event) {
	cost, _ := e.costOf(c, nil) // without prices the call's own model counts, and the event is priced later
	own := c.candidate(cost.dearest).Stored()
	ev.Model, ev.Tier, ev.Usage, ev.Billing = own.Model, own.Tier, own.Usage, &fsm.Billing{Conditions: own.Conditions}
	for n := len(c.Alternatives); n < c.others(); n++ {
		ev.Billing.Parts = append(ev.Billing.Parts, c.other(n).Stored())
	}
	_ = ev.JoinParts() // a sum that is too large is refused when the event is resolved
}

// Stored returns a part in the form of an event, which does not point into the request.
func (p CallPart) Stored() fsm.CallPart {
	c := &p.Conditions
	out := fsm.CallPart{Model: string(p.Model), Tier: p.Tier, Conditions: fsm.Conditions{
		Speed: string(c.Speed), Region: string(c.Region), Size: string(c.Size), Quality: string(c.Quality), Factor: c.Factor,
	}}
	for _, name := range c.PriceAs {
		out.Conditions.PriceAs = append(out.Conditions.PriceAs, string(name))
	}
	for _, u := range p.Usage {
		out.Usage = append(out.Usage, fsm.Quantity{Capability: string(u.Capability), Amount: u.Amount})
	}
	return out
}

// journalled returns a caller as the journal may have it. While the cluster is at Version1, an older
// program may come to read the journal. So it gets one model, and the sum of the usage with its usd.
func (e *Enforcer) journalled(b caller) caller {
	if b.hasSubjects() && !e.keepsSubjects() {
		b = b.withoutSubjects()
	}
	if !b.extended() {
		return b
	}
	if p, err := e.pricesAt(e.now()); err == nil && !p.old() {
		return b
	}
	var c Call
	var ev fsm.Event
	at, _ := b.read(&c)
	e.heldBy(&c, &ev)
	ev.Usage = slices.DeleteFunc(ev.Usage, func(q fsm.Quantity) bool {
		_, defined := e.unit([]byte(q.Capability))
		return !defined || q.Capability == fsm.CapUSD || q.Capability == fsm.CapTokens && len(ev.Parts()) > 0 // derived, and it would not grow
	})
	if cost, err := e.costOf(&c, nil); err == nil && cost.known {
		ev.Usage = addQuantity(ev.Usage, fsm.CapUSD, cost.nano)
	}
	old := Call{Model: []byte(ev.Model), Member: c.Member, key: c.key, OnExpiry: c.OnExpiry, Entities: c.Entities, Usage: sumUsage(nil, ev.Usage)}
	if !ev.Tier.Extended() {
		old.Tier = ev.Tier
	}
	return appendCaller(nil, &old, at, 0)
}
