package verify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/ledger"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// priceCheck recomputes each event's unit prices and cost in USD, from the price book version that the event names. It
// skips corrections: a correction's difference depends on the event's amounts at the time of the correction, which the
// correction's line does not record.
type priceCheck struct {
	v     *verifier
	books schema.StoredBooks
	// decimals caches the number of decimal places of each capability. A capability's decimal places never change.
	decimals map[string]uint8
}

func newPriceCheck(v *verifier) *priceCheck {
	return &priceCheck{v: v, books: schema.StoredBooks{Get: v.Get}, decimals: map[string]uint8{}}
}

// line prices a ledger line's event again, and reports a fault if the stored prices or the stored cost differ.
func (c *priceCheck) line(seq uint64, l *schema.Line) error {
	e := &l.Event
	if l.Kind != schema.KindUsage || e.Pricing == nil {
		return nil
	}
	book, err := c.books.Book(e.Pricing.Version, e.Pricing.Revision, e.At)
	if ledger.IsReadFailure(err) {
		return err
	}
	if err != nil {
		c.fault(seq, e, "a version of the price book", err.Error())
		return nil
	}
	// A ledger line does not record the cluster version that priced it, so accept the pricing rules of any version.
	pricer := schema.Pricer{
		Book: book, Version: e.Pricing.Version, Revision: e.Pricing.Revision, Decimals: c.decimalsOf,
	}
	pricer.MarksPlain = e.Pricing.Unpriced
	want, found := priceDifferenceTo(&pricer, e)
	if want == "" {
		return nil
	}
	pricer.TotalsHaveNoPrice = true
	if former, _ := priceDifferenceTo(&pricer, e); former == "" {
		return nil
	}
	pricer.Former = true
	if former, _ := priceDifferenceTo(&pricer, e); former != "" {
		c.fault(seq, e, want, found)
	}
	return nil
}

func (c *priceCheck) fault(seq uint64, e *schema.Event, want, found string) {
	c.v.fault(Fault{
		Kind: FaultPrice, Seq: seq, EventID: e.ID, Where: fmt.Sprintf("the cost of line %d by price version %d", seq,
			e.Pricing.Version), Want: want, Found: found,
	})
}

// decimalsOf returns the number of decimal places in the amounts of a capability, such as usd or tokens.
func (c *priceCheck) decimalsOf(id string) uint8 {
	n, known := c.decimals[id]
	if !known {
		// Start with the built-in definition, because the store has no row for a built-in capability.
		n = price.UsageOf([]byte(id)).Decimals()
		var capability schema.Capability
		if ok, err := c.v.Get(schema.CapabilityKey(id), &capability); ok && err == nil {
			n = capability.Decimals
		}
		c.decimals[id] = n
	}
	return n
}

// priceDifferenceTo prices an event again, and describes the first difference from the event's stored prices and cost.
// The result want is empty if nothing differs.
func priceDifferenceTo(pricer *schema.Pricer, e *schema.Event) (want, found string) {
	again := *e
	if err := pricer.Reprice(&again); err != nil {
		return "a cost", err.Error()
	}
	for i, p := range e.Parts() {
		want, found = priceDifference(again.Parts()[i], p)
		if want != "" {
			return want, found
		}
	}
	return priceDifference(again.AsPart(), e.AsPart())
}

// priceDifference compares the recomputed and the stored prices and cost of an event, or of one part of an event. It
// describes the expected and the stored value, or returns two empty strings if they agree.
func priceDifference(want, found schema.CallPart) (string, string) {
	w, f := cmp.Or(want.Pricing, &schema.Pricing{}), cmp.Or(found.Pricing, &schema.Pricing{})
	priced, stored := schema.HasCapability(want.Usage, schema.CapUSD), schema.HasCapability(found.Usage, schema.CapUSD)
	switch usd, got := schema.AmountOf(want.Usage, schema.CapUSD), schema.AmountOf(found.Usage, schema.CapUSD); {
	case f.Model != w.Model || f.Unpriced != w.Unpriced || !slices.Equal(f.Terms, w.Terms):
		return describePricing(w), describePricing(f)
	case stored != priced:
		return fmt.Sprintf("usd %v", priced), fmt.Sprintf("usd %v", stored)
	case got != usd:
		return fmt.Sprintf("usd %d", usd), fmt.Sprintf("usd %d", got)
	}
	return "", ""
}

// describePricing formats an event's model, quantities and unit prices for the text of a fault.
func describePricing(p *schema.Pricing) string {
	var s strings.Builder
	fmt.Fprintf(&s, "model %q", p.Model)
	for i := range p.Terms {
		t := &p.Terms[i]
		fmt.Fprintf(&s, ", %d/10^%d %s at %s (%s)", t.Quantity, t.Decimals, t.Usage, t.Price, t.Field)
	}
	if p.Unpriced {
		s.WriteString(", unpriced")
	}
	return s.String()
}
