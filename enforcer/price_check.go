package enforcer

import (
	"fmt"

	"github.com/bursar-dev/bursar/fsm/price"
	"github.com/bursar-dev/bursar/fsm/schema"
	"github.com/bursar-dev/bursar/internal/saturate"
)

// A check costs what the most expensive of its model and its alternatives costs, and its parts on top.
// Nothing here allocates.

// peakMarginMS is how long before the end of a model's off-peak hours a check counts with the peak price.
const peakMarginMS = 10 * 60_000

// callCost is what a call costs at the present prices.
type callCost struct {
	own    price.Cost // of its own model, unless it states its cost
	nano   int64
	known  bool // some of it has a price, or was given its usd
	priced bool // all of it has a price in the price book

	costlyReasoning bool // see Decision.CostlyReasoning
	dearest         int  // the model that counts, as Call.candidate numbers them
}

// own returns the call's own model as a part.
func (c *Call) own() CallPart {
	return CallPart{Model: c.Model, Tier: c.Tier, Conditions: c.Conditions, Usage: c.Usage, admitted: c.periodsAt(0)}
}

// others returns the number of the call's alternatives and parts.
func (c *Call) others() int { return len(c.Alternatives) + len(c.Parts) }

// other returns an alternative, with the call's usage, or after those a part. It has a model if the call has.
func (c *Call) other(n int) (p CallPart) {
	if n < len(c.Alternatives) {
		p = c.Alternatives[n]
		p.Usage = c.Usage
	} else {
		p = c.Parts[n-len(c.Alternatives)]
	}
	if len(p.Model) == 0 {
		p.Model = c.Model
	}
	p.admitted = c.periodsAt(0)
	return p
}

// candidate returns the call's own model for 0, and then its others.
func (c *Call) candidate(n int) CallPart {
	if n == 0 {
		return c.own()
	}
	return c.other(n - 1)
}

// costOf prices a call. A quote gives each: its usage is final, and each is told of every part that is priced. Errors:
// ErrUnavailable, *RequestError.
func (e *Enforcer) costOf(c *Call, each func(CallPart, price.Cost)) (sum callCost, err error) {
	prices, err := e.pricesAt(c.periodsAt(e.now()))
	if err != nil {
		return sum, err
	}
	sum.priced = true
	for n := 0; n <= c.others(); n++ {
		p := c.candidate(n)
		p.billed = each != nil
		nano, given := usdOf(p.Usage)
		sum.priced = sum.priced && !given
		if sum.known = sum.known || given; !given {
			cost, err := e.partCost(prices.book, &p)
			if err != nil {
				return sum, errCost()
			}
			if n == 0 {
				sum.own = cost
			}
			sum.priced = sum.priced && cost.Model != "" && cost.Complete && !cost.NoTier && !cost.NoSpeed && !cost.NoRegion
			sum.priced = sum.priced && !cost.Guessed
			sum.costlyReasoning = sum.costlyReasoning || cost.CostlyReasoning && n <= len(c.Alternatives)
			if nano, sum.known = cost.Nano, sum.known || cost.Model != ""; each != nil {
				each(p, cost)
			}
		}
		if n > len(c.Alternatives) {
			sum.nano = saturate.Add(sum.nano, nano)
		} else if nano > sum.nano {
			sum.nano, sum.dearest = nano, n
		}
	}
	if sum.nano > schema.MaxAmount {
		return sum, errCost()
	}
	return sum, nil
}

// candidateCost prices candidate n of a check, which has a model and states no cost. priceCall has priced the first.
func (e *Enforcer) candidateCost(sc *scratch, book *price.Book, n int, p *CallPart) (price.Cost, error) {
	if n == 0 {
		return sc.ownCost, nil
	}
	return e.partCost(book, p)
}

// partCost prices one part.
func (e *Enforcer) partCost(book *price.Book, p *CallPart) (price.Cost, error) {
	if len(p.Model) == 0 {
		return price.Cost{}, nil
	}
	var q price.Quantities
	for i := range p.Usage {
		e.quantity(&q, p.Usage[i].Capability, p.Usage[i].Amount)
	}
	if total, given := givenOf(p.Usage, schema.CapTokens); given {
		q.SetTotal(total)
	}
	c := &p.Conditions
	call := price.Call[[]byte]{
		Model: p.Model, PriceAs: c.PriceAs, Tier: p.Tier, Speed: c.Speed, Region: c.Region, Size: c.Size, Quality: c.Quality, Factor: c.Factor,
		At: p.admitted,
	}
	if call.At == 0 {
		call.At = e.now()
	}
	cost, err := price.Of(book, &call, q, nil)
	if cost.OffPeak && !p.billed && p.admitted == 0 { // its event may be dated after the off-peak hours
		call.At += peakMarginMS
		cost, err = price.Of(book, &call, q, nil)
	}
	if err == nil && !p.billed && q.ReasoningToText() { // what may be reasoning may also be text, which may cost more
		var asText price.Cost
		asText, err = price.Of(book, &call, q, nil)
		cost.Nano = max(cost.Nano, asText.Nano)
	}
	return cost, err
}

func usdOf(usage []Usage) (nano int64, given bool) { return givenOf(usage, schema.CapUSD) }

func givenOf(usage []Usage, capability string) (amount int64, given bool) {
	for i := range usage {
		if string(usage[i].Capability) == capability {
			return usage[i].Amount, true
		}
	}
	return 0, false
}

// addParts adds the usage of a check's parts to its own, each with its derived tokens.
func (e *Enforcer) addParts(c *Call, sc *scratch) error {
	if c.ReserveTTL != 0 && c.extended() {
		if sc.caller = appendExtension(sc.caller[:0], c); len(sc.caller)+len(c.Subjects) > maxExtensionBytes {
			return errExtension("parts", len(sc.caller)+len(c.Subjects))
		}
	}
	if len(c.Parts) == 0 {
		return nil
	}
	part := getScratch()
	defer putScratch(part)
	for i := range c.Parts {
		part.usage = part.usage[:0]
		for _, u := range c.Parts[i].Usage {
			if err := part.addUsage(e, u.Capability, u.Amount); err != nil {
				return inPart(i, err)
			}
		}
		if err := part.deriveTokens(); err != nil {
			return inPart(i, err)
		}
		for _, u := range part.usage {
			if at := sc.find(u.unit); at >= 0 {
				u.amount = saturate.Add(u.amount, sc.usage[at].amount)
			}
			if u.amount > schema.MaxAmount {
				return &RequestError{Field: "parts", Message: fmt.Sprintf("The call's parts must add up to at most %d of each metric.", schema.MaxAmount)}
			}
			sc.set(u.unit, u.amount)
		}
	}
	return nil
}

// inPart makes an error of usage name the part that has it.
func inPart(i int, err error) error {
	if bad, ok := err.(*RequestError); ok {
		bad.Field = fmt.Sprintf("parts[%d].%s", i, bad.Field)
	}
	return err
}

// set sets an amount of the call.
func (sc *scratch) set(unit uint32, amount int64) {
	if i := sc.find(unit); i >= 0 {
		sc.usage[i].amount = amount
	} else {
		sc.usage = append(sc.usage, unitAmount{unit: unit, amount: amount})
	}
}
