package enforcer

import (
	"fmt"
	"math"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
)

// If a call names a model and gives no usd, its usd is derived from the price book. A check uses
// the version in force now, an event the version in force at its time, as this node's replica shows
// it. The event carries the version and the terms into the ledger, so no other node computes its
// price again.

// pricing is a version of the price book with the time in which it is in force, [from, until).
type pricing struct {
	version     fsm.PriceVersion
	book        *price.Book // nil: before the first version
	from, until int64
}

// fieldUSD names the derived amount in errors.
const fieldUSD = "usage." + fsm.CapUSD

// pricesAt returns the prices in force at a time (Unix milliseconds). The present ones are cached;
// others are read from the store. Errors: ErrUnavailable.
func (e *Enforcer) pricesAt(at int64) (*pricing, error) {
	if p := e.prices.Load(); p != nil && p.from <= at && at < p.until {
		return p, nil
	}
	p := e.pricesOf(at)
	if p.version.Version != 0 {
		var err error
		if p.book, err = e.m.PriceBook(p.version); err != nil {
			return nil, fmt.Errorf("%w: read the price book: %w", ErrUnavailable, err)
		}
	}
	if now := e.now(); p.from <= now && now < p.until {
		// Cached only under a view that still shows the same version, so the forgetPrices that
		// follows a change cannot come first.
		e.m.View(func(v *fsm.View) {
			if version, until, _ := v.PricesAt(at); version == p.version && until == p.until {
				e.prices.Store(p)
			}
		})
	}
	return p, nil
}

// pricesOf finds the version in force at a time.
func (e *Enforcer) pricesOf(at int64) *pricing {
	p := &pricing{from: math.MinInt64}
	e.m.View(func(v *fsm.View) {
		var ok bool
		if p.version, p.until, ok = v.PricesAt(at); ok {
			p.from = p.version.EffectiveAt
		}
	})
	return p
}

// forgetPrices makes the next call look up the present prices again.
func (e *Enforcer) forgetPrices() { e.prices.Store(nil) }

// priceCall adds what a check's usage costs now. A model without a price adds nothing.
func (e *Enforcer) priceCall(c *Call, sc *scratch) error {
	if len(c.Model) == 0 || sc.find(unitUSD) >= 0 {
		return nil
	}
	p, err := e.pricesAt(e.now())
	if err != nil {
		return err
	}
	m := p.book.Find(c.Model)
	if m == nil {
		return nil
	}
	var q price.Quantities
	for i := range c.Usage {
		e.quantity(&q, c.Usage[i].Capability, c.Usage[i].Amount)
	}
	nano, _, err := m.Cost(q, c.Tier, nil)
	if err != nil {
		return errCost()
	}
	sc.usage = append(sc.usage, unitAmount{unit: unitUSD, amount: nano})
	return nil
}

// priceEvent adds what an event's usage cost at its time, and by which version and terms. If the
// node that forwarded the event has priced it, it keeps that price.
func (e *Enforcer) priceEvent(ev *fsm.Event, sc *scratch) error {
	if ev.Model == "" || ev.Pricing != nil || sc.find(unitUSD) >= 0 {
		return nil
	}
	p, err := e.pricesAt(ev.At)
	if err != nil {
		return err
	}
	pr := &fsm.Pricing{Version: p.version.Version, Unpriced: true}
	m := p.book.Find([]byte(ev.Model))
	if m == nil {
		ev.Pricing = pr
		return nil
	}
	var q price.Quantities
	for _, u := range ev.Usage {
		e.quantity(&q, []byte(u.Capability), u.Amount)
	}
	if i := sc.find(unitTokens); i >= 0 {
		q.SetUnsplit(sc.usage[i].amount)
	}
	nano, complete, err := m.Cost(q, ev.Tier, &pr.Terms)
	if err != nil {
		return errCost()
	}
	pr.Model, pr.Unpriced = m.Name, !complete
	ev.Pricing = pr
	if complete || nano > 0 {
		sc.usage = append(sc.usage, unitAmount{unit: unitUSD, amount: nano})
		ev.Usage = addQuantity(slices.Clone(ev.Usage), fsm.CapUSD, nano)
	}
	return nil
}

// unprice undoes priceEvent. An amount of usd that the caller gave stays.
func unprice(ev *fsm.Event) {
	if ev.Pricing != nil {
		ev.Pricing = nil
		ev.Usage = slices.DeleteFunc(slices.Clone(ev.Usage), func(q fsm.Quantity) bool { return q.Capability == fsm.CapUSD })
	}
}

// quantity adds one amount of a call, if its capability can have a price.
func (e *Enforcer) quantity(q *price.Quantities, capability []byte, amount int64) {
	if u := price.UsageOf(capability); u != 0 {
		q.Set(u, amount, e.decimals(capability))
	}
}

// decimals returns the number of decimals of a capability. It never changes.
func (e *Enforcer) decimals(capability []byte) (n uint8) {
	if known := e.units.decimals.get(capability); known != nil {
		return *known
	}
	e.m.View(func(v *fsm.View) {
		if c := v.Capability(string(capability)); c != nil {
			n = c.Decimals
		}
	})
	return *e.units.decimals.put(string(capability), func(known *uint8) { *known = n })
}

func errCost() error {
	return &RequestError{Field: fieldUSD, Message: fmt.Sprintf("which is derived from the price book, must be between 0 and %d", fsm.MaxAmount)}
}
