package fsm

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// A model is often called before its price is known. That price counts from its arrival on, whether it comes by an
// import, a refresh or a newer catalog. So repricing looks ahead for the first edition that has the model.

// Repricer reprices many lines, and remembers where it has found first prices: each edition that it looks at has to be
// compiled. Use one for a page of lines. It is not safe for concurrent use.
type Repricer struct {
	m     *Machine
	first map[string]*schema.Pricer // nil for a model without a later price

	then, announced *price.Book // of the latest withAnnouncements
}

// Repricer returns a new Repricer.
func (m *Machine) Repricer() *Repricer { return &Repricer{m: m, first: map[string]*schema.Pricer{}} }

// ownPrices returns the prices of an event's time if they have a part's model. Otherwise, with lookAhead, it returns the
// first that have it. It returns nil if there are none.
func (x *Repricer) ownPrices(
	then *schema.Pricer, p *schema.CallPart, q price.Quantities, lookAhead bool,
) (*schema.Pricer, error) {
	hadMakersPrice := then.ListCost(p, q).MakersPrice
	if then.HasOwnPrice(p, q, hadMakersPrice) {
		return then, nil
	}
	if !lookAhead {
		return nil, nil
	}
	var next int64
	x.m.View(func(v *View) { next = v.PriceEditionAt(then.At).Until })
	var key strings.Builder
	fmt.Fprintf(&key, "%d %q %q", next, p.Model, p.Conditions.PriceAs)
	for _, u := range p.Usage {
		fmt.Fprint(&key, u.Capability, u.Amount > 0)
	}
	first, known := x.first[key.String()]
	if !known {
		var err error
		if p.NamesStandIn() && !hadMakersPrice { // the cloud's price wins over the maker's, even if it came later
			first, err = x.firstAfter(then.At, p, q, true)
		}
		if first == nil && err == nil {
			first, err = x.firstAfter(then.At, p, q, hadMakersPrice)
		}
		if err != nil {
			return nil, err
		}
		x.first[key.String()] = first
	}
	if first != nil {
		first.At = then.At
	}
	return first, nil
}

// firstAfter returns the first prices after a time that have a part's model, with the discounts of that time; or nil.
// It bisects, since a daily refresh makes an edition a day.
func (x *Repricer) firstAfter(
	at int64, p *schema.CallPart, q price.Quantities, hadMakersPrice bool,
) (first *schema.Pricer, failed error) {
	var starts []int64
	var discounts []price.Discount
	x.m.View(func(v *View) {
		discounts = v.s.revisions.Discounts(at)
		for next := v.PriceEditionAt(at).Until; next != schema.Forever; next = period.Advance(next,
			v.PriceEditionAt(next).Until) {
			starts = append(starts, next)
		}
	})
	sort.Search(len(starts), func(i int) bool {
		later, err := x.m.pricerAt(starts[i], 0)
		failed = cmp.Or(failed, err)
		if err != nil || !later.HasOwnPrice(p, q, hadMakersPrice) {
			return false
		}
		first = later
		return true
	})
	if first != nil {
		first.Book = first.Book.Discounted(discounts)
	}
	return first, failed
}
