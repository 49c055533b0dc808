package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
)

// priceCheck recomputes the price terms and the usd of each event, from the version of the price
// book that the event names. It skips corrections: their differences were computed from what the
// event counted as then, which their lines do not say.
type priceCheck struct {
	v        *verifier
	books    storedBooks
	decimals map[string]uint8 // of capabilities; they never change
}

func newPriceCheck(v *verifier) *priceCheck {
	return &priceCheck{v: v, books: storedBooks{get: v.get}, decimals: map[string]uint8{}}
}

// line checks one line.
func (c *priceCheck) line(seq uint64, l *Line) error {
	e := &l.Event
	if l.Kind != KindUsage || e.Pricing == nil {
		return nil
	}
	book, err := c.books.book(e.Pricing.Version, e.Pricing.Revision, e.At)
	if isStore(err) {
		return err
	}
	if err != nil {
		c.fault(seq, e, "a version of the price book", err.Error())
		return nil
	}
	// A line does not say under which cluster version it was priced, so it may follow the rules of any.
	pricer := Pricer{Book: book, Version: e.Pricing.Version, Revision: e.Pricing.Revision, Decimals: c.decimalsOf}
	pricer.MarksPlain = e.Pricing.Unpriced
	want, found := pricer.differenceTo(e)
	if want == "" {
		return nil
	}
	pricer.TotalsHaveNoPrice = true
	if former, _ := pricer.differenceTo(e); former == "" {
		return nil
	}
	pricer.Former = true
	if former, _ := pricer.differenceTo(e); former != "" {
		c.fault(seq, e, want, found)
	}
	return nil
}

// differenceTo prices the event of a line again, and describes the first difference. want is empty if there is none.
func (r *Pricer) differenceTo(e *Event) (want, found string) {
	again := *e
	if err := r.again(&again); err != nil {
		return "a cost", err.Error()
	}
	for i, p := range e.Parts() {
		want, found = priceDifference(again.Parts()[i], p)
		if want != "" {
			return want, found
		}
	}
	return priceDifference(again.whole(), e.whole())
}

// priceDifference compares the pricing and the usd of an event or of one of its parts.
func priceDifference(want, found CallPart) (string, string) {
	w, f := cmp.Or(want.Pricing, &Pricing{}), cmp.Or(found.Pricing, &Pricing{})
	priced, stored := has(want.Usage, CapUSD), has(found.Usage, CapUSD)
	switch usd, got := amountOf(want.Usage, CapUSD), amountOf(found.Usage, CapUSD); {
	case f.Model != w.Model || f.Unpriced != w.Unpriced || !slices.Equal(f.Terms, w.Terms):
		return describePricing(w), describePricing(f)
	case stored != priced:
		return fmt.Sprintf("usd %v", priced), fmt.Sprintf("usd %v", stored)
	case got != usd:
		return fmt.Sprintf("usd %d", usd), fmt.Sprintf("usd %d", got)
	}
	return "", ""
}

func (c *priceCheck) fault(seq uint64, e *Event, want, found string) {
	c.v.fault(LedgerFault{Kind: FaultPrice, Seq: seq, EventID: e.ID, Where: fmt.Sprintf("the cost of line %d by price version %d", seq, e.Pricing.Version), Want: want, Found: found})
}

// decimalsOf returns the decimals of a capability.
func (c *priceCheck) decimalsOf(id string) uint8 {
	n, known := c.decimals[id]
	if !known {
		n = price.UsageOf([]byte(id)).Decimals() // a built-in capability is not stored
		var capability Capability
		if ok, err := c.v.get(capabilityKey(id), &capability); ok && err == nil {
			n = capability.Decimals
		}
		c.decimals[id] = n
	}
	return n
}

// describePricing describes a pricing for a person.
func describePricing(p *Pricing) string {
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
