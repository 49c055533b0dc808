package enforcer

import (
	"github.com/bursar-dev/bursar/fsm/price"
)

// Quotation is what usage costs, in nano-dollars.
type Quotation struct {
	Nano     int64
	Complete bool // everything in it has a price
	Version  uint64
}

// Quote prices a call as its event will be priced. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) Quote(c *Call) (out Quotation, err error) {
	p, err := e.pricesAt(e.now())
	if err != nil {
		return out, err
	}
	out.Version = p.version.Version
	m := p.book.Find(c.Model)
	if m == nil {
		return out, nil
	}
	var q price.Quantities
	for _, u := range c.Usage {
		e.quantity(&q, u.Capability, u.Amount)
	}
	if out.Nano, out.Complete, err = m.Cost(q, c.Tier, nil); err != nil {
		return out, errCost()
	}
	return out, nil
}
