package enforcer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/bursar-dev/bursar/fsm"
	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// If a call names a model and gives no usd, its usd is derived from the price book. A check uses
// the version in force now, an event the version in force at its time, as this node's replica shows
// it. The event carries the version and the terms into the ledger, so no other node computes its
// price again.

// pricing is an edition of the price book, which says in which time it is in force.
type pricing struct {
	schema.PriceEdition
	book *price.Book // may be nil
}

// fieldUSD names the derived amount in errors.
const fieldUSD = "usage." + schema.CapUSD

// pricesAt returns the prices in force at a time (Unix milliseconds). The present ones are cached;
// others are read from the store. Errors: ErrUnavailable.
func (e *Enforcer) pricesAt(at int64) (*pricing, error) {
	if p := e.prices.Load(); p != nil && p.From <= at && at < p.Until {
		return p, nil
	}
	p := new(pricing)
	e.m.View(func(v *fsm.View) { p.PriceEdition = v.PriceEditionAt(at) })
	var err error
	if p.book, err = e.m.Book(p.PriceEdition); err != nil {
		return nil, fmt.Errorf("%w: read the price book: %w", ErrUnavailable, err)
	}
	if now := e.now(); p.From <= now && now < p.Until {
		// Cached only under a view that still shows the same edition, so the forgetPrices that
		// follows a change cannot come first.
		e.m.View(func(v *fsm.View) {
			if v.PriceEditionAt(at) == p.PriceEdition {
				e.prices.Store(p)
			}
		})
	}
	return p, nil
}

// PriceBook returns the prices in force now, which may be nil. Errors: ErrUnavailable.
func (e *Enforcer) PriceBook() (*price.Book, error) {
	p, err := e.pricesAt(e.now())
	if err != nil {
		return nil, err
	}
	return p.book.At(e.now()), nil
}

// forgetPrices makes the next call look up the present prices again.
func (e *Enforcer) forgetPrices() { e.prices.Store(nil) }

// priceCall adds what a check's usage costs now. A model without a price adds nothing.
func (e *Enforcer) priceCall(c *Call, sc *scratch) error {
	sc.priced, sc.costly = false, false
	if len(c.Parts) == 0 && (len(c.Model) == 0 && len(c.Alternatives) == 0 || sc.find(unitUSD) >= 0) {
		return nil
	}
	cost, err := e.costOf(c, nil)
	sc.ownCost = cost.own
	if err == nil && cost.known {
		sc.set(unitUSD, cost.nano)
		sc.priced, sc.costly = cost.priced, cost.costlyReasoning
	}
	return err
}

// priceEvent adds what an event's usage cost at its time, and by which version and terms. If the
// node that forwarded the event has priced it, it keeps that price.
func (e *Enforcer) priceEvent(ev *schema.Event, sc *scratch) error {
	if !ev.Extended() && (ev.Model == "" || ev.Pricing != nil || sc.find(unitUSD) >= 0) {
		return nil
	}
	p, err := e.pricesAt(ev.At)
	if err != nil {
		return err
	}
	pricer := e.pricer(p)
	pricer.MarksPlain = true
	if ev.Pricing == nil {
		priced := *ev
		if pricer.Price(&priced) != nil {
			return errCost()
		}
		ev.Usage, ev.Pricing, ev.Billing = priced.Usage, priced.Pricing, priced.Billing
		e.alertIfStandIn(ev)
	}
	if i := slices.IndexFunc(ev.Usage, func(q schema.Quantity) bool { return q.Capability == schema.CapUSD }); i >= 0 {
		sc.set(unitUSD, ev.Usage[i].Amount)
	}
	return nil
}

// Cost returns the usd that an event gets if it is recorded now, or nil if it has no price. Errors: ErrUnavailable.
func (e *Enforcer) Cost(ev schema.Event) (*int64, error) {
	ev.At = cmp.Or(ev.At, e.now())
	p, err := e.pricesAt(ev.At)
	if err != nil {
		return nil, err
	}
	pricer := e.pricer(p)
	isPriced := pricer.Price(&ev) == nil
	at := slices.IndexFunc(ev.Usage, func(q schema.Quantity) bool { return q.Capability == schema.CapUSD })
	if !isPriced || at < 0 {
		return nil, nil
	}
	return &ev.Usage[at].Amount, nil
}

func (e *Enforcer) pricer(p *pricing) schema.Pricer {
	return schema.Pricer{
		Book: p.book, Version: p.Version, Revision: p.Revision,
		Decimals: func(id string) uint8 { return e.decimals([]byte(id)) },
	}
}

// quantity adds one amount of a call, if its capability can have a price.
func (e *Enforcer) quantity(q *price.Quantities, capability []byte, amount int64) {
	if u := price.UsageOf(capability); u != 0 {
		q.Set(u, amount, e.decimals(capability))
	}
}

// decimals returns the number of decimals of a capability that has a price. Once it is defined, that
// never changes. Until then it has those with which it will be built in.
func (e *Enforcer) decimals(capability []byte) (n uint8) {
	if known := lookUp(e.units.decimals, capability); known != nil {
		return *known
	}
	defined := false
	e.m.View(func(v *fsm.View) {
		if c := v.Capability(string(capability)); c != nil {
			n, defined = c.Decimals, true
		}
	})
	if !defined {
		return price.UsageOf(capability).Decimals()
	}
	return *lookUpOrAdd(e.units.decimals, string(capability), func(known *uint8) { *known = n })
}

func errCost() error {
	return &RequestError{
		Field: fieldUSD, Message: fmt.Sprintf("The call's cost, calculated from its model's price, is more than %d nano-dollars. Check the amounts in its usage.", schema.MaxAmount),
	}
}
