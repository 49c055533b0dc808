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

// priceCheck recomputes the price terms and the usd of each event, from the version of the price
// book that the event names. It skips corrections: their differences were computed from what the
// event counted as then, which their lines do not say.
type priceCheck struct {
	v        *verifier
	books    schema.StoredBooks
	decimals map[string]uint8 // of capabilities; they never change
}

func newPriceCheck(v *verifier) *priceCheck {
	return &priceCheck{v: v, books: schema.StoredBooks{Get: v.Get}, decimals: map[string]uint8{}}
}

// line checks one line.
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
	// A line does not say under which cluster version it was priced, so it may follow the rules of any.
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

// priceDifference compares the pricing and the usd of an event or of one of its parts.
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

func (c *priceCheck) fault(seq uint64, e *schema.Event, want, found string) {
	c.v.fault(Fault{
		Kind: FaultPrice, Seq: seq, EventID: e.ID, Where: fmt.Sprintf("the cost of line %d by price version %d", seq,
			e.Pricing.Version), Want: want, Found: found,
	})
}

// decimalsOf returns the decimals of a capability.
func (c *priceCheck) decimalsOf(id string) uint8 {
	n, known := c.decimals[id]
	if !known {
		n = price.UsageOf([]byte(id)).Decimals() // a built-in capability is not stored
		var capability schema.Capability
		if ok, err := c.v.Get(schema.CapabilityKey(id), &capability); ok && err == nil {
			n = capability.Decimals
		}
		c.decimals[id] = n
	}
	return n
}

// describePricing describes a pricing for a person.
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

// priceDifferenceTo prices the event of a line again, and describes the first difference. want is empty if there is none.
func priceDifferenceTo(r *schema.Pricer, e *schema.Event) (want, found string) {
	again := *e
	if err := r.Again(&again); err != nil {
		return "a cost", err.Error()
	}
	for i, p := range e.Parts() {
		want, found = priceDifference(again.Parts()[i], p)
		if want != "" {
			return want, found
		}
	}
	return priceDifference(again.Whole(), e.Whole())
}
