package fsm

import (
	"cmp"
	"fmt"
	"sort"
	"strings"

	"github.com/bursar-dev/bursar/fsm/period"
	"github.com/bursar-dev/bursar/fsm/price"
)

// A model is often called before its price is known. That price counts from its arrival on, whether it comes by an
// import, a refresh or a newer catalog. So repricing looks ahead for the first edition that has the model.

// Repricer reprices many lines, and remembers where it has found first prices: each edition that it looks at has to be
// compiled. Use one for a page of lines. It is not safe for concurrent use.
type Repricer struct {
	m     *Machine
	first map[string]*Pricer // nil for a model without a later price

	then, announced *price.Book // of the latest withAnnouncements
}

// Repricer returns a new Repricer.
func (m *Machine) Repricer() *Repricer { return &Repricer{m: m, first: map[string]*Pricer{}} }

// listCost returns what a part costs without its conditions.
func (r *Pricer) listCost(p *CallPart, q price.Quantities) price.Cost {
	cost, _ := price.Of(r.Book, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.names()}, q, nil)
	return cost
}

// hasOwnPrice reports whether a part's model has a price that is not a stand-in's. For a part that hadMakersPrice, only
// the cloud's price counts. For another the maker's does, too, since a cloud's may never be listed.
func (r *Pricer) hasOwnPrice(p *CallPart, q price.Quantities, hadMakersPrice bool) bool {
	cost := r.listCost(p, q)
	waits := hadMakersPrice || p.namesStandIn()
	switch {
	case cost.StandIn, cost.MakersPrice && hadMakersPrice:
		return false
	case cost.Complete || !waits:
		return cost.Complete || cost.Nano > 0
	}
	// The correction of a stand-in must not leave its input or its output free. Rarer usage may never get a price,
	// and must not hold up the other lines of its group.
	var plain price.Quantities
	plain.Set(price.InputTokens, amountOf(p.Usage, CapInputTokens), 0)
	plain.Set(price.OutputTokens, amountOf(p.Usage, CapOutputTokens), 0)
	return r.listCost(p, plain).Complete && cost.Nano > 0
}

// ownPrices returns the prices of an event's time if they have a part's model. Otherwise, with lookAhead, it returns the
// first that have it. It returns nil if there are none.
func (x *Repricer) ownPrices(then *Pricer, p *CallPart, q price.Quantities, lookAhead bool) (*Pricer, error) {
	hadMakersPrice := then.listCost(p, q).MakersPrice
	if then.hasOwnPrice(p, q, hadMakersPrice) {
		return then, nil
	}
	if !lookAhead {
		return nil, nil
	}
	var next int64
	x.m.View(func(v *View) { next = v.PriceEditionAt(then.at).Until })
	var key strings.Builder
	fmt.Fprintf(&key, "%d %q %q", next, p.Model, p.Conditions.PriceAs)
	for _, u := range p.Usage {
		fmt.Fprint(&key, u.Capability, u.Amount > 0)
	}
	first, known := x.first[key.String()]
	if !known {
		var err error
		if p.namesStandIn() && !hadMakersPrice { // the cloud's price wins over the maker's, even if it came later
			first, err = x.firstAfter(then.at, p, q, true)
		}
		if first == nil && err == nil {
			first, err = x.firstAfter(then.at, p, q, hadMakersPrice)
		}
		if err != nil {
			return nil, err
		}
		x.first[key.String()] = first
	}
	if first != nil {
		first.at = then.at
	}
	return first, nil
}

// firstAfter returns the first prices after a time that have a part's model, with the discounts of that time; or nil.
// It bisects, since a daily refresh makes an edition a day.
func (x *Repricer) firstAfter(at int64, p *CallPart, q price.Quantities, hadMakersPrice bool) (first *Pricer, failed error) {
	var starts []int64
	var discounts []price.Discount
	x.m.View(func(v *View) {
		discounts = v.s.revisions.discounts(at)
		for next := v.PriceEditionAt(at).Until; next != Forever; next = period.Advance(next, v.PriceEditionAt(next).Until) {
			starts = append(starts, next)
		}
	})
	sort.Search(len(starts), func(i int) bool {
		later, err := x.m.pricerAt(starts[i], 0)
		failed = cmp.Or(failed, err)
		if err != nil || !later.hasOwnPrice(p, q, hadMakersPrice) {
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
