package schema

import (
	"slices"
	"strconv"
	"strings"

	"github.com/bursar-dev/bursar/fsm/price"
)

// Pricing says how the usd of an event, or of one of its parts, was derived. That of an event with
// parts has no model and no terms.
type Pricing struct {
	Version  uint64       `msgpack:"v,omitempty"` // of the imported prices; 0: there were none at the event's time
	Model    string       `msgpack:"m,omitempty"` // name under which the price book has the model; empty: it does not have it
	Terms    []price.Term `msgpack:"t,omitempty"` // usd is their sum, rounded once
	Unpriced bool         `msgpack:"u,omitempty"` // the model, or some of its usage, has no price
	Revision uint64       `msgpack:"r,omitempty"` // of the other layers; 0: priced by price.Cost
	Layer    price.Layer  `msgpack:"l,omitempty"` // that has Model, if there is a Revision

	// What the node that priced the event tells the state machine; a line has none of it.
	Names  []string `msgpack:"n,omitempty"` // enough to find Model, together with the line's model
	Served bool     `msgpack:"s,omitempty"` // the line counts under the served model
	Doubts []string `msgpack:"d,omitempty"` // reasons to call the line uncertain; only in the event's Pricing
}

// maxDoubts bounds the reasons that pricing adds to those of the sender.
const maxDoubts = 16

// Reasons of uncertain lines.
const (
	doubtModel = "price.model" // its model has no price
	DoubtTotal = "usage.total" // some of its tokens are neither input nor output, and are priced as input

	// DoubtNoModel says that a hard budget could not count the cost of a line's tokens, because it names no model.
	DoubtNoModel = "usage.no_model"
)

// Pricer derives the usd of events from one edition of the price book. Its errors are price.ErrTooLarge.
type Pricer struct {
	Book              *price.Book // may be nil
	Version, Revision uint64
	Decimals          func(capability string) uint8 // called for capabilities that have prices

	// MarksPlain says that a doubt about an event that cannot be called uncertain makes it unpriced.
	MarksPlain bool

	// Former is price.Call's, to verify older lines.
	Former bool

	// TotalsHaveNoPrice prices a line from before cluster version 13: tokens that are not split into input and output
	// cost nothing.
	TotalsHaveNoPrice bool

	At int64 // of the event that is being priced

	// ForPart chooses the prices for each part of an event that is repriced. nil: these are for all.
	ForPart func(p *CallPart, q price.Quantities) *Pricer
}

// Price turns a joined event into a priced one. It leaves alone what has been given its usd, or has
// no model. After an error e must be thrown away.
func (r *Pricer) Price(e *Event) error {
	if e.Billing != nil && e.Billing.Stated {
		return nil
	}
	r.At = e.At
	// Programs that know nothing of uncertain lines compute their hashes without the mark, so an event
	// that such a program could have sent is only called unpriced.
	var doubts *[]string
	if e.Extended() || r.pricesTotal(e) {
		doubts = new([]string)
	}
	var err error
	if len(e.Parts()) > 0 {
		err = r.priceParts(e, doubts)
	} else {
		whole := e.Whole()
		err = r.pricePart(&whole, r.Revision == 0 && doubts == nil, doubts)
		e.Usage, e.Pricing = whole.Usage, whole.Pricing
	}
	if doubts != nil && r.Book.HasVendorRules() && e.isLongBySum() {
		*doubts = append(*doubts, DoubtTurns)
	}
	if doubts != nil && e.Pricing != nil && len(*doubts) > 0 {
		slices.Sort(*doubts)
		all := slices.Compact(*doubts)
		e.Pricing.Doubts = all[:min(len(all), maxDoubts)]
	}
	return err
}

// pricesTotal reports whether an event without parts has tokens beyond its input and output, which get a price.
func (r *Pricer) pricesTotal(e *Event) bool {
	split := AmountOf(e.Usage, CapInputTokens) + AmountOf(e.Usage, CapOutputTokens)
	return !r.TotalsHaveNoPrice && AmountOf(e.Usage, CapTokens) > split
}

// Again prices the event of a line once more, in the form of a line.
func (r *Pricer) Again(e *Event) (err error) {
	e.Unprice()
	if r.Revision != 0 || r.pricesTotal(e) {
		err = r.Price(e)
		e.Keep()
		return err
	}
	whole := e.Whole() // a line without a revision has nothing that needs the newer rule, whatever its capabilities are called
	err = r.pricePart(&whole, true, nil)
	e.Usage, e.Pricing = whole.Usage, whole.Pricing
	return err
}

// Extended reports whether an event has anything that price.Cost cannot price.
func (e *Event) Extended() bool {
	return e.Billing != nil || e.Tier.Extended() ||
		slices.ContainsFunc(e.Usage, func(q Quantity) bool { return price.UsageOf([]byte(q.Capability)).Extended() })
}

func (r *Pricer) priceParts(e *Event, doubts *[]string) error {
	b := *e.Billing
	b.Parts, e.Billing = slices.Clone(b.Parts), &b
	for i := range b.Parts {
		p := &b.Parts[i]
		if err := r.pricePart(p, false, doubts); err != nil {
			return err
		}
		if p.Pricing == nil {
			continue
		}
		if e.Pricing == nil {
			e.Pricing = &Pricing{Version: r.Version, Revision: r.Revision}
		}
		e.Pricing.Unpriced = e.Pricing.Unpriced || p.Pricing.Unpriced
		if HasCapability(p.Usage, CapUSD) {
			e.Usage = AddUsage(e.Usage, CapUSD, AmountOf(p.Usage, CapUSD))
		}
	}
	if AmountOf(e.Usage, CapUSD) > MaxAmount {
		return price.ErrTooLarge
	}
	return nil
}

// pricePart gives a part its Pricing, and usd unless none of it has a price. frozen chooses
// price.Cost. doubts may be nil.
func (r *Pricer) pricePart(p *CallPart, frozen bool, doubts *[]string) (err error) {
	if p.Model == "" || HasCapability(p.Usage, CapUSD) {
		return nil
	}
	var q price.Quantities
	for _, u := range p.Usage {
		if kind := price.UsageOf([]byte(u.Capability)); kind != 0 && !(frozen && kind.Extended()) {
			q.Set(kind, u.Amount, r.Decimals(u.Capability))
		}
	}
	hasRest := false
	if total := AmountOf(p.Usage, CapTokens); r.TotalsHaveNoPrice {
		q.SetUnsplit(total)
	} else {
		hasRest = q.SetTotal(total)
	}
	if r.ForPart != nil && !frozen {
		r = r.ForPart(p, q)
	}
	p.Pricing = &Pricing{Version: r.Version, Revision: r.Revision}
	var cost price.Cost
	var found []string
	if !frozen {
		cost, found, err = r.cost(p, q)
		if hasRest && cost.Model != "" && !cost.Free {
			found = append(found, DoubtTotal)
		}
		if doubts != nil {
			*doubts = append(*doubts, found...)
		}
	} else if m := r.Book.Find([]byte(p.Model)); m != nil {
		cost.Model = m.Name
		cost.Nano, cost.Complete, err = m.Cost(q, p.Tier, &p.Pricing.Terms)
	}
	// A tool's fee without a price makes a line uncertain. Only one that cannot say so is called unpriced.
	priced := cost.Model != "" && (cost.Complete || cost.OnlyFees && doubts != nil)
	p.Pricing.Model, p.Pricing.Unpriced = cost.Model, !priced
	if priced || cost.Nano > 0 {
		p.Usage = AddUsage(p.Usage, CapUSD, cost.Nano)
	}
	if doubts == nil && len(found) > 0 && r.MarksPlain {
		p.Pricing.Unpriced = true
	}
	return err
}

// cost prices a part under its conditions, and fills in its Pricing.
func (r *Pricer) cost(p *CallPart, q price.Quantities) (_ price.Cost, doubts []string, _ error) {
	c := &p.Conditions
	s := priceSearch{book: r.Book, q: q, call: price.Call[string]{
		Model: p.Model, PriceAs: c.names(), Tier: p.Tier, Speed: c.Speed, Region: c.Region, Size: c.Size,
		Quality: c.Quality, Factor: c.Factor, At: r.At,
		Former: r.Former,
	}}
	if p.Pricing.Served = c.Served != "" && !sameModel(c.Served, p.Model) && s.knowsServed(c); p.Pricing.Served {
		s.call.Model, s.call.PriceAs = c.Served, c.servedNames()
	}
	var detail price.Detail
	cost, err := price.Of(r.Book, &s.call, q, &detail)
	if err != nil {
		return cost, nil, err
	}
	if cost.Model == "" {
		detail.Uncertain = append(detail.Uncertain, doubtModel)
	} else {
		p.Pricing.Terms, p.Pricing.Layer, p.Pricing.Names = detail.Terms, cost.Layer, s.namesOf(cost)
	}
	return cost, detail.Uncertain, nil
}

// priceSearch finds out which of a call's names leads to its price.
type priceSearch struct {
	book *price.Book
	call price.Call[string]
	q    price.Quantities
}

// by returns the cost of the call under other names.
func (s *priceSearch) by(model string, priceAs ...string) price.Cost {
	call := s.call
	call.Model, call.PriceAs = model, priceAs
	cost, _ := price.Of(s.book, &call, s.q, nil) // the call itself will be too large, too
	return cost
}

// knowsServed reports whether the served model has a price of its own. Then that counts, in whichever
// layer it is: an override for the model that was asked for says nothing about another one.
func (s *priceSearch) knowsServed(c *Conditions) bool {
	names := c.servedNames()
	cost := s.by(c.Served, names...)
	if cost.Model == "" || cost.StandIn || cost.Model == s.by(s.call.Model).Model {
		return false
	}
	i := min(cost.Name, len(names)-1)
	name := names[i]
	if i > 0 && sameModel(names[i-1], name) { // a region has the served snapshot's price under the undated name
		name = names[i-1]
	}
	return name == c.Served || strings.HasSuffix(name, "/"+c.Served)
}

// namesOf returns as few names as a line needs besides its model to find a cost again.
func (s *priceSearch) namesOf(cost price.Cost) []string {
	all := s.call.PriceAs
	if len(all) == 0 {
		return nil
	}
	// The entry's own name comes before the one that found it, because the line has that text already.
	for _, names := range [][]string{nil, {cost.Model}, {all[min(cost.Name, len(all)-1)]}} {
		again := s.by(s.call.Model, names...)
		if again.Name = cost.Name; again == cost {
			return names
		}
	}
	return all
}

// Unprice undoes Price. An amount of usd that the sender gave stays.
func (e *Event) Unprice() {
	if e.Pricing == nil {
		return
	}
	e.Pricing, e.Usage = nil, without(e.Usage, CapUSD)
	if len(e.Parts()) == 0 {
		return
	}
	b := *e.Billing
	b.Parts, e.Billing = slices.Clone(b.Parts), &b
	for i := range b.Parts {
		if p := &b.Parts[i]; p.Pricing != nil {
			p.Pricing, p.Usage = nil, without(p.Usage, CapUSD)
		} else if HasCapability(p.Usage, CapUSD) {
			e.Usage = AddUsage(e.Usage, CapUSD, AmountOf(p.Usage, CapUSD))
		}
	}
}

// Anthropic reports the sum of a call's server-side turns, and each turn under usage.iterations. No source says whether
// the sum or each turn chooses the price of a long prompt. The sum chooses it here, and the line is marked.

const DoubtTurns = "usage.iterations"

// inputsOfTurns returns the input of each turn that the provider has reported, by its number.
func inputsOfTurns(reported []ReportedNumber) (inputs map[string]int64) {
	for _, n := range reported {
		rest, isTurn := strings.CutPrefix(n.Name, "iterations.")
		turn, field, _ := strings.Cut(rest, ".")
		isInput := field == "input_tokens" || field == "cache_read_input_tokens" || field == "cache_creation_input_tokens"
		if !isTurn || !isInput {
			continue
		}
		if inputs == nil {
			inputs = map[string]int64{}
		}
		tokens, _ := strconv.ParseInt(n.Value, 10, 32) // what is no count adds nothing
		inputs[turn] += tokens
	}
	return inputs
}

// isLongBySum reports whether a priced event has a long prompt's price that one of its turns would not have had alone.
func (e *Event) isLongBySum() bool {
	if e.Billing == nil {
		return false
	}
	main := e.Whole()
	if len(e.Parts()) > 0 {
		main = e.Parts()[0]
	}
	if main.Pricing == nil {
		return false
	}
	threshold := price.LongPromptThreshold(main.Pricing.Terms)
	if threshold == 0 {
		return false
	}
	var inputs []int64
	for _, tokens := range inputsOfTurns(e.Billing.Reported) {
		inputs = append(inputs, tokens)
	}
	isOneTurn := slices.Contains(inputs, AmountOf(main.Usage, CapInputTokens)) // the others are parts of their own
	return len(inputs) > 1 && !isOneTurn && slices.Min(inputs) <= threshold
}

// ListCost returns what a part costs without its conditions.
func (r *Pricer) ListCost(p *CallPart, q price.Quantities) price.Cost {
	cost, _ := price.Of(r.Book, &price.Call[string]{Model: p.Model, PriceAs: p.Conditions.names()}, q, nil)
	return cost
}

// HasOwnPrice reports whether a part's model has a price that is not a stand-in's. For a part that hadMakersPrice, only
// the cloud's price counts. For another the maker's does, too, since a cloud's may never be listed.
func (r *Pricer) HasOwnPrice(p *CallPart, q price.Quantities, hadMakersPrice bool) bool {
	cost := r.ListCost(p, q)
	waits := hadMakersPrice || p.NamesStandIn()
	switch {
	case cost.StandIn, cost.MakersPrice && hadMakersPrice:
		return false
	case cost.Complete || !waits:
		return cost.Complete || cost.Nano > 0
	}
	// The correction of a stand-in must not leave its input or its output free. Rarer usage may never get a price,
	// and must not hold up the other lines of its group.
	var plain price.Quantities
	plain.Set(price.InputTokens, AmountOf(p.Usage, CapInputTokens), 0)
	plain.Set(price.OutputTokens, AmountOf(p.Usage, CapOutputTokens), 0)
	return r.ListCost(p, plain).Complete && cost.Nano > 0
}
