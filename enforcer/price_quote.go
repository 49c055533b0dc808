package enforcer

import (
	"slices"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/price/listing"
	"github.com/bursar-dev/bursar/fsm/schema"
)

// Quotation is what usage costs, in nano-dollars.
type Quotation struct {
	Nano     int64
	Complete bool // everything in it has a price
	Version  uint64
	Model    string // entry of the price book for the call's own model; empty: none
	Missing  Missing

	CostlyReasoning bool // see Decision
}

// Missing is something without a price. The zero value is nothing.
type Missing struct {
	What  string // one of missingOrder
	Model string // as the call names it
	Name  string // of the tier, the speed, the region or the capability
}

// What a price can be missing for.
const (
	MissingModel  = "model"
	MissingTier   = "service_tier"
	MissingSpeed  = "speed"
	MissingRegion = "region"
	MissingUsage  = "usage"
)

// missingOrder has the gravest first.
var missingOrder = []string{MissingModel, MissingTier, MissingSpeed, MissingRegion, MissingUsage, ""}

// Lacks notes something without a price. The first of the gravest kind stands.
func (q *Quotation) Lacks(m Missing) {
	if slices.Index(missingOrder, m.What) < slices.Index(missingOrder, q.Missing.What) {
		q.Missing = m
	}
	q.Complete = false
}

// Quote prices a call as a check does. Errors: ErrUnavailable, *RequestError.
func (e *Enforcer) Quote(c *Call) (Quotation, error) {
	p, err := e.pricesAt(e.now())
	if err != nil {
		return Quotation{}, err
	}
	out := Quotation{Complete: true, Version: p.Version}
	all := *c // a quote is by the price book, whatever usd the call gives
	all.Usage = slices.DeleteFunc(slices.Clone(c.Usage), func(u Usage) bool { return string(u.Capability) == schema.CapUSD })
	own := true
	sum, err := e.costOf(&all, func(part CallPart, cost price.Cost) {
		if own {
			out.Model, own = cost.Model, false
		}
		out.note(&part, cost)
	})
	out.Nano, out.CostlyReasoning = sum.nano, sum.costlyReasoning
	return out, err
}

// Facts returns what the price book says about a model besides its prices. Errors: ErrUnavailable.
func (e *Enforcer) Facts(names []string) (price.Facts, error) {
	p, err := e.pricesAt(e.now())
	if err != nil {
		return 0, err
	}
	return listing.Facts(p.book, names)
}

// note notes what the cost of a part lacks.
func (q *Quotation) note(p *CallPart, cost price.Cost) {
	lacks := func(what, name string) { q.Lacks(Missing{What: what, Model: string(p.Model), Name: name}) }
	if cost.Model == "" {
		lacks(MissingModel, "")
		return
	}
	if cost.NoTier {
		lacks(MissingTier, p.Tier.String())
	}
	if cost.NoSpeed {
		lacks(MissingSpeed, string(p.Conditions.Speed))
	}
	if cost.NoRegion {
		lacks(MissingRegion, string(p.Conditions.Region))
	}
	if !cost.Complete {
		lacks(MissingUsage, cost.NoUsage.String())
	}
}
